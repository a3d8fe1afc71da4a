//! What an administrator does. Sending a change is apart from following it in the model, so that it can overlap another step.

use std::collections::BTreeSet;

use hellojohn_control::Timestamp;
use serde_json::{Value, json};

use super::accounts::{Author, TENANT};
use super::cast::{Actor, Company, RoleSource};
use super::enforcement::Guests;
use super::rights::{Rules, Switch, names};
use super::stage::Stage;
use super::step::Step;
use crate::roles::tenant_roles::AUDITOR;

/// The step's `is_on` gives the direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// Only the step's pause passes.
    Wait,
    Turn(Switch),
    /// Deletes the client, and creates one of the same name.
    ReplaceClient(&'static str),
    ReplaceProvider,
    ReplaceSource,
    EnableProvider,
    SsoOnly,
    /// Sets `ssoEnforced` of an organization's provider. With `is_private`, it allows guests.
    EnforceSso,
    EnableOrganization,
    SuspendOrganization,
    /// With a password, and a verified email address if `is_on`.
    CreateUser,
    EnableUser,
    Role(&'static str),
    /// The user is in `staff` for five minutes.
    BriefStaff,
    SetPassword,
    /// The user's account gets the actor's email address.
    SetEmail,
    RemoveFactors,
    EndSessions,
    RemoveLinks,
    /// As an owner if `is_on`.
    AddMember,
    /// The same for the owner of an email address, whom the administrator does not know.
    AddMemberByEmail,
    /// Imports or updates the user. Without `is_on`, the email address is unverified, and the actor knows the password.
    Import,
    /// From now on the actor reads the user's mailbox. The product does not hear of that.
    HandOver,
    Invite,
    RemoveMember,
    /// A service account with `sys:tenant-users` tries the change.
    ByBackend(&'static Self),
}

impl Change {
    pub(super) const ALL: [Self; 48] = [
        Self::Wait,
        Self::Turn(Switch::PrivilegedScopes),
        Self::Turn(Switch::ShortLifetime),
        Self::Turn(Switch::EndsWithSession),
        Self::Turn(Switch::ProdApi),
        Self::Turn(Switch::WriteScope),
        Self::Turn(Switch::ProdInOffice),
        Self::Turn(Switch::TenantInOffice),
        Self::Turn(Switch::MaxAge),
        Self::Turn(Switch::GlobexMfa),
        Self::Turn(Switch::SelfEmailChange),
        Self::Turn(Switch::RefusingHook),
        Self::Turn(Switch::ClaimsHook),
        Self::Turn(Switch::GrantException),
        Self::ReplaceClient("web"),
        Self::ReplaceClient("partner"),
        Self::ReplaceClient("robot"),
        Self::ReplaceProvider,
        Self::ReplaceSource,
        Self::EnableProvider,
        Self::SsoOnly,
        Self::EnforceSso,
        Self::EnableOrganization,
        Self::SuspendOrganization,
        Self::CreateUser,
        Self::EnableUser,
        Self::Role("staff"),
        Self::Role(AUDITOR),
        Self::BriefStaff,
        Self::ByBackend(&Self::EnableUser),
        Self::ByBackend(&Self::Role("staff")),
        Self::ByBackend(&Self::Role(AUDITOR)),
        Self::ByBackend(&Self::SetPassword),
        Self::ByBackend(&Self::SetEmail),
        Self::ByBackend(&Self::AddMember),
        Self::ByBackend(&Self::Invite),
        Self::ByBackend(&Self::RemoveMember),
        Self::SetPassword,
        Self::SetEmail,
        Self::RemoveFactors,
        Self::EndSessions,
        Self::RemoveLinks,
        Self::AddMember,
        Self::AddMemberByEmail,
        Self::Import,
        Self::HandOver,
        Self::Invite,
        Self::RemoveMember,
    ];
}

impl Stage<'_> {
    pub(super) async fn administer(&mut self, step: &Step, change: Change) {
        let account = self.account_of(step.user(), step.skipped);
        if Box::pin(self.send_change(step, change, account.as_deref())).await {
            Box::pin(self.follow_change(step, change, account.as_deref())).await;
        }
    }

    /// Whether the product has made the change. A replacement only removes here.
    pub(super) async fn send_change(&self, step: &Step, change: Change, account: Option<&str>) -> bool {
        let (world, name, slug) = (self.world, step.company.name(), step.owned_organization());
        let set_provider = async |name: &str, settings: Value| {
            Box::pin(world.set(json!({"socialProviders": {name: settings}}))).await;
        };
        match change {
            Change::Wait | Change::HandOver => {}
            Change::Import => return Box::pin(self.import_user(step)).await,
            Change::ByBackend(tried) => return Box::pin(self.send_as_backend(step, *tried, account)).await,
            Change::Turn(switch) => {
                let mut rules = self.rules.clone();
                turn(&mut rules.switches, switch, step.is_on);
                Box::pin(self.write_switch(&rules, switch)).await;
            }
            Change::ReplaceClient(client) => Box::pin(world.delete_client("acme", client)).await,
            Change::ReplaceProvider => set_provider(name, Value::Null).await,
            Change::ReplaceSource => Box::pin(self.sources[&step.company].0.set(Value::Null)).await,
            Change::EnableProvider => set_provider(name, json!({"enabled": step.is_on})).await,
            Change::SsoOnly if self.rules.sso_only.is_some_and(|other| other != step.company) => {
                return false;
            }
            Change::SsoOnly => set_provider(name, json!({"ssoOnly": step.is_on})).await,
            Change::EnforceSso => {
                set_provider(slug, json!({"ssoEnforced": step.is_on, "allowGuests": step.is_private})).await;
            }
            Change::EnableOrganization | Change::SuspendOrganization => {
                let status = match (change, step.is_on) {
                    (Change::SuspendOrganization, true) => "suspended",
                    (Change::EnableOrganization, false) => "disabled",
                    _ => "active",
                };
                let status = json!({"status": status});
                return world
                    .at_organizations("PATCH", &format!("/{slug}"), status)
                    .await
                    .status
                    .is_success();
            }
            Change::CreateUser => {
                let (email, password) = (step.email_of(step.user()), self.new_password());
                let user = json!({"tenant_id": "acme", "email": email, "password": password, "email_verified": step.is_on});
                return world.ask("POST", "/v1/admin/users", &world.root(), user).await.status.is_success();
            }
            Change::Invite => {
                let invitation =
                    json!({"email": self.address_of(step.user(), step), "roles": [step.member_role()]});
                return world
                    .at_organizations("POST", &format!("/{slug}/invitations"), invitation)
                    .await
                    .status
                    .is_success();
            }
            _ => {
                let Some(id) = account else { return false };
                return Box::pin(self.change_account(step, change, id)).await;
            }
        }
        true
    }

    async fn change_account(&self, step: &Step, change: Change, id: &str) -> bool {
        let (world, root) = (self.world, self.world.root());
        let (user, member) = (
            format!("/v1/admin/users/{id}?tenant_id=acme"),
            format!("/{}/members/{id}", step.owned_organization()),
        );
        let response = match change {
            Change::EnableUser => {
                world.on_user("POST", id, if step.is_on { "/enable" } else { "/disable" }).await
            }
            Change::Role(role) => {
                world.change_role(&root, id, json!({if step.is_on { "add" } else { "remove" }: [role]})).await
            }
            Change::BriefStaff => {
                world.change_role(&root, id, json!({"remove": ["staff"]})).await;
                let until = Timestamp::from_secs(self.rules.now + 300);
                world.change_role(&root, id, json!({"add": ["staff"], "until": until})).await
            }
            Change::SetPassword => {
                world.ask("PATCH", &user, &root, json!({"password": self.new_password()})).await
            }
            Change::SetEmail => {
                world
                    .ask(
                        "PATCH",
                        &user,
                        &root,
                        json!({"email": step.email_of(step.actor), "email_verified": true}),
                    )
                    .await
            }
            Change::RemoveFactors => world.on_user("DELETE", id, "/mfa").await,
            Change::EndSessions => world.on_user("DELETE", id, "/sessions").await,
            Change::AddMember | Change::AddMemberByEmail => {
                let body = json!({"roles": [step.member_role()], "by_email": change != Change::AddMember});
                world.at_organizations("PUT", &member, body).await
            }
            Change::RemoveMember => world.at_organizations("DELETE", &member, Value::Null).await,
            _ => {
                world.remove_links(id, "provider").await;
                return true;
            }
        };
        response.status.is_success()
    }

    /// Brings the model up to date after a change that the product has made.
    pub(super) async fn follow_change(&mut self, step: &Step, change: Change, account: Option<&str>) {
        let change = if let Change::ByBackend(made) = change { *made } else { change };
        let (invited, before) = (self.address_of(step.user(), step), self.rules.accounts.clone());
        Box::pin(self.follow_configuration(step, change)).await;
        // An administrator tells a new password to the user.
        let is_for_user = matches!(change, Change::CreateUser | Change::SetPassword)
            || change == Change::Import && step.is_on;
        let actor = if is_for_user { step.user() } else { step.actor };
        self.settle(actor, &Author::Administrator).await;
        match change {
            Change::Invite => self.note_invitation(step, invited, None),
            Change::HandOver => {
                let mails_sent = self.mails_sent();
                self.rules.mailboxes.hand_over(&invited, actor, mails_sent);
                if let Some(id) = self.account_with(&invited) {
                    self.rules.standing(&id).vouch_for(actor, None);
                }
            }
            Change::CreateUser | Change::Import => {
                let id = self.account_with(&step.email_of(step.user())).unwrap_or_default();
                let standing = self.rules.standing(&id);
                if is_for_user || before.contains_key(&id) {
                    standing.vouch_for(actor, None);
                } else {
                    standing.strangers.insert(actor);
                }
                if change == Change::Import {
                    standing.former_id.get_or_insert(format!("auth0|{}", step.email_of(step.user())));
                }
            }
            _ => {}
        }
        let Some((id, before)) = account.and_then(|id| Some((id, before.get(id)?))) else { return };
        let (rules, slug) = (&mut self.rules, step.owned_organization());
        let standing = rules.standing(id);
        match change {
            Change::EnableUser => turn(&mut standing.blocks, None, !step.is_on),
            Change::Role(role) => {
                turn(standing.by_hand.entry(TENANT.to_owned()).or_default(), role.to_owned(), step.is_on);
            }
            Change::BriefStaff => {
                turn(standing.by_hand.entry(TENANT.to_owned()).or_default(), "staff".to_owned(), true);
            }
            Change::AddMember | Change::AddMemberByEmail => {
                standing.by_hand.insert(slug.to_owned(), names(step.member_role()));
                if change == Change::AddMemberByEmail && !before.memberships.contains_key(slug) {
                    standing.meant_for.insert(slug.to_owned(), standing.holders_in(slug));
                }
            }
            Change::EndSessions => rules.revoke_of(id, |_| true),
            Change::RemoveLinks => {
                standing.groups.retain(|(_, source)| *source != RoleSource::Provider);
                let has_link = |company| {
                    Actor::ALL.iter().any(|actor| before.links.contains(&rules.subject(company, *actor)))
                };
                if Company::ALL.map(Some).into_iter().chain([None]).any(has_link) {
                    rules.revoke_of(id, |_| true);
                }
            }
            _ => {}
        }
        if matches!(change, Change::SetPassword | Change::SetEmail)
            || change == Change::Role(AUDITOR) && step.is_on
        {
            rules.standing(id).accept_strangers();
        }
    }

    async fn follow_configuration(&mut self, step: &Step, change: Change) {
        let (rules, company, is_on) = (&mut self.rules, step.company, step.is_on);
        match change {
            Change::Turn(switch) => {
                turn(&mut rules.switches, switch, is_on);
                rules.revoke(move |held| {
                    switch == Switch::GrantException && !is_on && held.is_by_password_grant()
                });
            }
            Change::ReplaceClient(client) => {
                rules.revoke(move |held| held.client == client);
                Box::pin(self.check_credentials(true)).await;
                Box::pin(self.write_client(&self.rules, client)).await;
                if client == "robot" {
                    self.robot_secret = self.world.secret("acme", client).await;
                }
            }
            Change::ReplaceProvider => {
                rules.revoke(move |held| held.began_at(company));
                rules.sso_only = rules.sso_only.filter(|other| *other != company);
                rules.disabled_providers.remove(&company);
                rules.enforce(company, None);
                rules.replaced_providers.push(company);
                for standing in rules.standings.values_mut() {
                    standing.groups.remove(&(company, RoleSource::Provider));
                }
                Box::pin(self.add_provider(company)).await;
            }
            Change::ReplaceSource => {
                rules.standings.values_mut().for_each(|standing| standing.forget_source(company));
                Box::pin(self.add_source(company)).await;
            }
            Change::EnableProvider => rules.enable_provider(company, is_on),
            Change::EnforceSso => {
                rules.enforce(step.owned_company(), is_on.then(|| Guests::allowed_if(step.is_private)));
            }
            Change::SsoOnly => {
                rules.sso_only = is_on.then_some(company);
                for (id, account) in rules.accounts.clone() {
                    if rules.enforced_provider(&account).is_some() {
                        rules.revoke_of(&id, move |held| !held.began_at(company));
                    }
                }
            }
            Change::SuspendOrganization => {
                turn(&mut rules.disabled_organizations, step.owned_organization(), is_on);
            }
            Change::EnableOrganization => {
                let slug = step.owned_organization();
                turn(&mut rules.disabled_organizations, slug, !is_on);
                rules.revoke(move |held| {
                    !is_on && (held.is_token_of(slug) || held.provider_organization() == Some(slug))
                });
            }
            _ => {}
        }
    }
}

impl Rules {
    pub(super) fn enable_provider(&mut self, company: Company, is_on: bool) {
        turn(&mut self.disabled_providers, company, !is_on);
        self.revoke(move |held| !is_on && held.began_at(company));
    }

    /// Unlike `ssoOnly`, it revokes nothing.
    pub(super) fn enforce(&mut self, company: Company, guests: Option<Guests>) {
        match guests {
            Some(guests) => self.sso_enforced.insert(company, guests),
            None => self.sso_enforced.remove(&company),
        };
    }
}

fn turn<T: Ord>(set: &mut BTreeSet<T>, item: T, is_in: bool) {
    if is_in {
        set.insert(item);
    } else {
        set.remove(&item);
    }
}
