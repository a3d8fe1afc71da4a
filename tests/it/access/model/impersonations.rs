//! A member of support, who is none of the actors, impersonates their accounts at `web`.

use std::collections::BTreeSet;

use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Value, json};

use super::accounts::Author;
use super::cast::Network;
use super::stage::{Agreement, Stage};
use super::step::Step;
use crate::access::impersonation::{COOKIE, SupportAccount, SupportLogin, code_at};
use crate::roles::tenant_roles::IMPERSONATOR;
use crate::world::answer::payload;
use crate::world::text_of;

const LIFE: i64 = 30 * 60;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SupportStep {
    /// Logs in, starts an impersonation of the user, and gets a token with the step's scope.
    Impersonate,
    /// Gets another token with the cookie.
    Authorize,
    End,
    /// The administrator gives the role if `is_on`, and else takes it.
    Role,
    /// The step's organization allows impersonation if `is_on`.
    OptIn,
}

impl SupportStep {
    pub(super) const ALL: [Self; 5] =
        [Self::Impersonate, Self::Authorize, Self::End, Self::Role, Self::OptIn];
}

#[derive(Default)]
pub(super) struct Support<'a> {
    /// It is made at its first step.
    account: Option<SupportAccount>,
    lacks_role: bool,
    opted_out: BTreeSet<&'static str>,
    /// The latest one.
    impersonation: Option<HeldImpersonation<'a>>,
}

struct HeldImpersonation<'a> {
    login: SupportLogin<'a>,
    id: String,
    user: String,
    /// When it expires, or was ended.
    end: i64,
    token: Option<String>,
}

impl Stage<'_> {
    pub(super) async fn act_as_support(&mut self, step: &Step, action: SupportStep) {
        let world = self.world;
        if self.support.account.is_none() {
            self.servers.traffic.come_from(Network::Office);
            self.support.account = Some(Box::pin(world.hire_support()).await);
            self.servers.traffic.come_from(step.network);
        }
        let account = self.support.account.clone().unwrap();
        match action {
            SupportStep::Impersonate => Box::pin(self.impersonate(step, &account)).await,
            SupportStep::Authorize => Box::pin(self.authorize_impersonation(step)).await,
            SupportStep::End => {
                if let Some(held) = &mut self.support.impersonation {
                    world.on_user("DELETE", &held.user, &format!("/impersonations/{}", held.id)).await;
                    held.end = self.rules.now;
                }
            }
            SupportStep::Role => {
                let change = if step.is_on { "add" } else { "remove" };
                world.change_role(&world.root(), &account.id, json!({change: [IMPERSONATOR]})).await;
                self.support.lacks_role = !step.is_on;
            }
            SupportStep::OptIn => {
                let slug = step.owned_organization();
                world
                    .at_organizations(
                        "PATCH",
                        &format!("/{slug}"),
                        json!({"allow_impersonation": step.is_on}),
                    )
                    .await;
                self.support.opted_out.retain(|other| *other != slug);
                self.support.opted_out.extend((!step.is_on).then_some(slug));
            }
        }
        // The login has waited for a new TOTP code.
        self.wait(0);
        // A visitor may change no account.
        Box::pin(self.settle(step.actor, &Author::Visitor)).await;
    }

    fn may_impersonate(&self, user: &str) -> bool {
        !self.support.lacks_role
            && self.rules.accounts.get(user).is_some_and(|account| {
                account.is_active
                    && !account.is_administrator()
                    && account.memberships.keys().all(|slug| !self.support.opted_out.contains(slug.as_str()))
            })
    }

    async fn impersonate(&mut self, step: &Step, account: &SupportAccount) {
        let Some(user) = self.account_of(step.user(), step.skipped) else { return };
        let Some(mut login) = Box::pin(account.try_log_in(self.blank.clone())).await else { return };
        let new =
            json!({"client_id": "web", "reason": "Ticket", "organization": step.company.organization()});
        let started = login.try_start(&user, new).await;
        let (has_started, may) = (started.status == 201, self.may_impersonate(&user));
        if has_started != may && (has_started || self.agreement == Agreement::Exact) {
            self.faults.push(format!("the start of an impersonation gave {}", started.text()));
        }
        if has_started {
            login.browser.open(&text_of(&started.json(), "url")).await;
            let (id, end) = (text_of(&started.json(), "id"), self.world.clock.now().secs() + LIFE);
            self.support.impersonation = Some(HeldImpersonation { login, id, user, end, token: None });
            Box::pin(self.authorize_impersonation(step)).await;
        }
    }

    async fn authorize_impersonation(&mut self, step: &Step) {
        let Some(held) = &mut self.support.impersonation else { return };
        // Otherwise the impersonator's own session would get the code after the end.
        let mut browser = held.login.browser.clone();
        browser.jar.retain(|name, _| name == COOKIE);
        let Some(code) = code_at(&mut browser, "web", &[("scope", step.request.1)]).await else { return };
        let tokens = self.world.redeem(&code, &[("client_id", "web")]).await.json();
        let Some(access) = tokens["access_token"].as_str() else { return };
        let (claims, scope) = (payload(access), text_of(&tokens, "scope"));
        let is_confined = claims["sub"] == held.user
            && claims["act"]["sub"] == self.support.account.as_ref().unwrap().id
            && claims["aud"] == "web"
            && claims["exp"].as_i64().unwrap() <= held.end
            && tokens["refresh_token"].is_null()
            && ["account", "sys:admin", "offline_access", "organizations:manage"]
                .iter()
                .all(|name| !scope.contains(name));
        if !is_confined {
            self.faults.push(format!("an impersonation got {claims}"));
        }
        (held.token, self.has_given) = (Some(access.to_owned()), true);
    }

    /// After every step. The token lasts a shorter time than the impersonation, so the scenes let no time pass.
    pub(super) async fn check_impersonation(&mut self) {
        let Some(HeldImpersonation { user, end, token: Some(token), .. }) = &self.support.impersonation
        else {
            return;
        };
        let is_active = self.introspect(token).await["active"] == true;
        let may_be = self.may_impersonate(user) && self.rules.now < *end;
        if is_active != may_be && (is_active || self.agreement == Agreement::Exact) {
            self.faults.push(format!("the impersonation of {user} is active: {is_active}"));
        }
        for path in ["/v1/me", "/v1/me/organizations", "/v1/admin/ping"] {
            if is_active && self.world.ask("GET", path, token, Value::Null).await.status != 401 {
                self.faults.push(format!("an impersonation opens {path}"));
            }
        }
    }
}
