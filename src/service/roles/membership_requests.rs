//! A user whom an application refuses asks to join a group. One of the group's approvers decides, without a `sys:` role.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::documents::{Client, Group, SourceKind, Tenant};
use hellojohn_control::{ClientId, TenantEntry, Timestamp};
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_domain::roles::expiry::earlier_expiry;
use hellojohn_domain::roles::held_roles::{HeldRoles, roles_that_give};
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::runtime::rng;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::roles::membership_requests::MembershipRequest;
use uuid::Uuid;

use super::RoleService;
use crate::access::{AccessPoint, AccessRefusal, AccountFacts, FactSource, check_account};
use crate::accounts::expiry::check_added_roles_expire;
use crate::accounts::fields::FieldErrors;
use crate::audit::{AccountAction, AccountEvent, AdminAction, AdminEvent, Administrator, Requester};
use crate::sessions::BrowserUser;
use crate::{AdminRights, Code, Error, Result};

/// How long a request waits. The user cannot ask for the same group again meanwhile.
const REQUEST_LIFE: Duration = Duration::from_secs(7 * 24 * 60 * 60);
/// Most groups that are offered for one application.
const MAX_OFFERED: usize = 10;
/// Most approvers who get a mail, and most groups and roles that are searched for them.
const MAX_MAILED: usize = 20;

/// A group that would let a refused user in.
#[derive(Debug)]
pub struct RequestableGroup {
    pub name: String,
    pub description: Option<String>,
    /// Whether the user has a request for it, open or declined.
    pub is_requested: bool,
    pub is_declined: bool,
}

impl RoleService {
    /// The groups that this user can ask for. Empty unless the client refuses the user for the lack of a group.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`.
    pub async fn list_requestable_groups(
        &self,
        login: &BrowserUser,
        client: &Client,
    ) -> Result<Vec<RequestableGroup>> {
        let entry = self.entry_of_login(login)?;
        if groups_to_request(&entry.tenant, client).is_empty() {
            return Ok(Vec::new());
        }
        let mut work = self.0.stores.read(&entry.tenant).await?;
        Box::pin(self.find_requestable(&mut work, &entry, login, client)).await
    }

    async fn find_requestable(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        login: &BrowserUser,
        client: &Client,
    ) -> Result<Vec<RequestableGroup>> {
        let request = login.access_request(AccessPoint::Authorize, entry, Some(client));
        if self.0.access.check(FactSource::Work(&mut *work), request).await? != Err(AccessRefusal::NotAllowed)
        {
            return Ok(Vec::new());
        }
        let requested = work.roles().requested_groups(login.user.id).await?;
        let describe = |(name, group): (&String, &Group)| RequestableGroup {
            name: name.clone(),
            description: group.description.clone(),
            is_requested: requested.contains_key(name),
            is_declined: requested.get(name) == Some(&true),
        };
        Ok(groups_to_request(&entry.tenant, client).into_iter().map(describe).collect())
    }

    /// Stores a request, and mails the approvers. Repeating it has no further effect.
    ///
    /// # Errors
    /// `forbidden` for a group that the user cannot ask for; `email_unverified` if a stranger may have registered the account;
    /// `validation_failed` for the reason; `client_not_found`, `invalid_token`, `storage_unavailable`.
    pub async fn request_membership(
        &self,
        requester: &Requester,
        login: &BrowserUser,
        client_id: &ClientId,
        group: &str,
        reason: Option<&str>,
    ) -> Result<()> {
        let (entry, mut findings) = (self.entry_of_login(login)?, FieldErrors::default());
        let (tenant, client) = (&entry.tenant, entry.clients.get(client_id).ok_or(Code::ClientNotFound)?);
        let reason = findings.name("reason", reason);
        findings.into_result()?;
        let mut work = self.0.stores.begin(tenant).await?;
        let user = work.users().find_for_update(login.user.id).await?.ok_or(Code::InvalidToken)?;
        let offered = Box::pin(self.find_requestable(&mut work, &entry, login, client)).await?;
        if offered.iter().find(|offer| offer.name == group).ok_or(Code::Forbidden)?.is_requested {
            return Ok(());
        }
        // The approvers know the user by the email address.
        Box::pin(self.0.accounts.check_owns_email(&mut work, &user, "email")).await.map_err(|error| {
            if error.code() == Code::ValidationFailed { Error::new(Code::EmailUnverified) } else { error }
        })?;
        let request = MembershipRequest {
            id: rng::uuid(self.0.rng.as_ref()),
            user,
            group: group.to_owned(),
            client_id: client_id.to_string(),
            reason,
            created_at: self.0.clock.now(),
        };
        work.roles().add_request(&request, request.created_at.plus(REQUEST_LIFE)).await?;
        let approvers = Box::pin(find_approvers(&mut work, tenant, &request)).await?;
        let kind = MailKind::AccessRequested;
        Box::pin(self.mail_about_request(&mut work, &entry, kind, &request, &approvers)).await?;
        let (action, account) = (AccountAction::RequestAccess, (&tenant.slug, login.user.id));
        let event = AccountEvent::on_own_account(requester, action, account, Some(client_id.as_str()));
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(())
    }

    /// Whether this session has the role of an approver. Reads nothing in a tenant without approvers.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`.
    pub async fn is_approver(&self, login: &BrowserUser) -> Result<bool> {
        let entry = self.entry_of_login(login)?;
        if entry.tenant.settings.groups.values().all(|group| group.approvers.is_empty()) {
            return Ok(false);
        }
        let roles = self.0.stores.read(&entry.tenant).await?.roles().held(login.user.id).await?;
        Ok(!groups_to_approve(&entry.tenant, &roles, login).is_empty())
    }

    /// The oldest open requests that this user may decide.
    ///
    /// # Errors
    /// The refusal of a session that no application would accept; `storage_unavailable`.
    pub async fn list_membership_requests(&self, login: &BrowserUser) -> Result<Vec<MembershipRequest>> {
        let entry = self.entry_of_login(login)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let roles = Box::pin(self.read_approver_roles(&mut work, &entry, login)).await?;
        let groups = groups_to_approve(&entry.tenant, &roles, login);
        Ok(work.roles().open_requests(&groups, login.user.id).await?)
    }

    /// Approves or declines a request.
    ///
    /// # Errors
    /// `forbidden` for a request that is decided, is the user's own, or is for other approvers; `validation_failed` for an
    /// approval with an expiry of a group that a provider maps; those of [`Self::list_membership_requests`].
    pub async fn decide_membership_request(
        &self,
        requester: &Requester,
        login: &BrowserUser,
        id: Uuid,
        is_approved: bool,
    ) -> Result<()> {
        let by = Administrator {
            actor: login.principal().actor(),
            rights: AdminRights::None,
            rights_expire_at: None,
            requester: requester.clone(),
        };
        let action = if is_approved { AdminAction::ApproveAccess } else { AdminAction::DeclineAccess };
        let event = AdminEvent::of_tenant(&by, action, &login.session.tenant);
        let decided = Box::pin(self.try_decide_request(&event, login, id, is_approved)).await;
        self.0.stores.audit_refusal(&event, decided).await
    }

    async fn try_decide_request(
        &self,
        event: &AdminEvent<'_>,
        login: &BrowserUser,
        id: Uuid,
        is_approved: bool,
    ) -> Result<()> {
        let entry = self.entry_of_login(login)?;
        let (tenant, mut work) = (&entry.tenant, self.0.stores.begin(&entry.tenant).await?);
        let request = work.roles().find_request(id).await?.ok_or(Code::Forbidden)?;
        // In the order of their ids, so that two approvers cannot deadlock. The lock keeps the approver's roles as they are.
        for user in BTreeSet::from([login.user.id, request.user.id]) {
            work.users().find_for_update(user).await?.ok_or(Code::Forbidden)?;
        }
        let roles = Box::pin(self.read_approver_roles(&mut work, &entry, login)).await?;
        if request.user.id == login.user.id
            || !groups_to_approve(tenant, &roles, login).contains(&request.group.as_str())
            || !work.roles().close_request(id, is_approved).await?
        {
            return Err(Code::Forbidden.into());
        }
        let object = request.user.id.to_string();
        let mut events = vec![event.to(&object)];
        if is_approved {
            let now = self.0.clock.now();
            let until = end_of_approval(tenant, &request.group, &roles, login, now);
            if Box::pin(add_member(&mut work, tenant, &request, until, now)).await? {
                events.push(AdminEvent { action: AdminAction::ChangeRoles, ..event.to(&object) });
                events.push(AdminEvent { action: AdminAction::ChangeGroup, ..event.to(&request.group) });
            }
            let (kind, to) = (MailKind::AccessApproved, std::slice::from_ref(&request.user));
            Box::pin(self.mail_about_request(&mut work, &entry, kind, &request, to)).await?;
        }
        self.0.stores.commit_with_audit(work, &events).await?;
        Ok(())
    }

    /// The account pages open without a required second factor. An approver needs what an application would need.
    async fn read_approver_roles(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        login: &BrowserUser,
    ) -> Result<HeldRoles> {
        let facts = AccountFacts::read(work, &entry.tenant, login.user.id).await?;
        let request = login.access_request(AccessPoint::Authorize, entry, None);
        self.0.access.check(FactSource::Known(&facts), request).await??;
        Ok(facts.roles)
    }

    /// An unconfirmed email address gets none, because it may be another user's.
    async fn mail_about_request(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        kind: MailKind,
        request: &MembershipRequest,
        recipients: &[User],
    ) -> Result<()> {
        let name = entry.clients.get(request.client_id.as_str()).map(|client| &client.name);
        let application = name.filter(|name| !name.is_empty()).unwrap_or(&request.client_id);
        let now = self.0.clock.now();
        for user in recipients {
            if user.email_verified
                && check_account(user, now).is_ok()
                && let Some(mail) =
                    self.0.mails.access_request_notice(&entry.tenant, kind, user, application, now)?
            {
                work.mail_tokens().queue_notice(user.id, &mail, now).await?;
            }
        }
        Ok(())
    }

    fn entry_of_login(&self, login: &BrowserUser) -> Result<Arc<TenantEntry>> {
        Ok(self.0.plane.view().tenant(&login.session.tenant).cloned().ok_or(Code::InvalidToken)?)
    }
}

/// The groups with approvers whose members the client allows, by name.
fn groups_to_request<'a>(tenant: &'a Tenant, client: &Client) -> Vec<(&'a String, &'a Group)> {
    let Some(access) = &client.access else { return Vec::new() };
    let groups = tenant.settings.groups.iter().filter(|(name, group)| {
        !group.approvers.is_empty() && {
            let given = tenant.with_included_roles([name.as_str()]);
            access.allow.iter().any(|allowed| given.contains(allowed.as_str()))
        }
    });
    groups.take(MAX_OFFERED).collect()
}

/// The groups whose requests this session may decide with these roles.
fn groups_to_approve<'a>(tenant: &'a Tenant, roles: &HeldRoles, login: &BrowserUser) -> Vec<&'a str> {
    let held = roles.of_session(tenant, &login.session.amr);
    let groups = tenant.settings.groups.iter();
    groups
        .filter(|(_, group)| group.approvers.iter().any(|name| held.contains(name.as_str())))
        .map(|(name, _)| name.as_str())
        .collect()
}

/// No membership outlasts its approver's right. Otherwise two temporary approvers could keep each other in for ever.
fn end_of_approval(
    tenant: &Tenant,
    group: &str,
    roles: &HeldRoles,
    approver: &BrowserUser,
    now: Timestamp,
) -> Option<Timestamp> {
    let seconds = tenant.settings.groups.get(group).and_then(|group| group.approval_seconds);
    let of_group = seconds.map(|seconds| now.plus(Duration::from_secs(seconds.into())));
    let of_roles = roles.suffice_until(|later| groups_to_approve(tenant, &later, approver).contains(&group));
    earlier_expiry(of_group, earlier_expiry(of_roles, approver.user.expires_at))
}

/// Shortens no membership that the user has got since the request. Returns false if a directory or a SCIM source decides about it.
async fn add_member(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    request: &MembershipRequest,
    until: Option<Timestamp>,
    now: Timestamp,
) -> Result<bool> {
    let held = work.roles().held(request.user.id).await?;
    let is_mapped_by = |kind: SourceKind| held.is_mapped_by(tenant, &request.group, kind);
    if is_mapped_by(SourceKind::Directory) || is_mapped_by(SourceKind::Scim) {
        return Ok(false);
    }
    // A provider's role counts only in its sessions, so the user would still be refused.
    let must_expire = until.is_some() && is_mapped_by(SourceKind::Provider);
    let present = held.expiries(tenant).remove(&request.group);
    let until = until.map(|end| present.map_or(end, |present| present.max(end)));
    let added = [Role::parse(&request.group).map_err(Error::internal)?];
    work.roles().change_user_until(request.user.id, &added, &[], until, now).await?;
    if must_expire {
        check_added_roles_expire(work, tenant, &request.user, &added).await?;
    }
    Ok(true)
}

/// Some of the approvers of a request, without its own user.
async fn find_approvers(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    request: &MembershipRequest,
) -> Result<Vec<User>> {
    let named = tenant.settings.groups.get(&request.group).map(|group| group.approvers.as_slice());
    let roles: Vec<&str> = named
        .unwrap_or_default()
        .iter()
        .flat_map(|name| roles_that_give(tenant, name))
        .take(MAX_MAILED)
        .collect();
    let mut approvers = BTreeMap::new();
    for role in roles {
        for holder in work.roles().page_of_holders(role, None, MAX_MAILED).await? {
            if holder.user.id != request.user.id && approvers.len() < MAX_MAILED {
                approvers.insert(holder.user.id, holder.user);
            }
        }
    }
    Ok(approvers.into_values().collect())
}
