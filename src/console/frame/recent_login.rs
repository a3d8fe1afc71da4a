//! Which calls of the API need a recent login. Every call of the console passes this, so no page declares it.
//!
//! A write needs one unless it is exempt here, so a new operation is guarded from the start.

use std::sync::atomic::Ordering;

use hellojohn_api::json::from_value;
use hellojohn_api::operations::bulk_actions::StartBulkAction;
use hellojohn_api::operations::clients::PutClient;
use hellojohn_api::operations::cluster::StepDown;
use hellojohn_api::operations::explain::Explain;
use hellojohn_api::operations::groups::{ChangeGroupMembers, PutGroup};
use hellojohn_api::operations::impersonations::EndImpersonation;
use hellojohn_api::operations::import::ImportUsers;
use hellojohn_api::operations::organizations::CreateOrganization;
use hellojohn_api::operations::rbac::{ChangeUserRoles, RoleChange, SetUserRoleExpiry};
use hellojohn_api::operations::scopes::{PutScopes, PutScopesBody};
use hellojohn_api::operations::tenants::{PutTenant, TestUserStore};
use hellojohn_api::operations::users::{CreateUser, EditUser, EnableUser, InviteUser, UnlockUser};
use hellojohn_api::operations::webhooks::{EnableWebhook, ResendWebhookMessages, TestWebhook};
use hellojohn_api::{Operation as _, UntypedCall};
use hellojohn_control::documents::{Client, Group, Tenant};
use hellojohn_control::{Slug, TenantEntry, field};
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_service::{Code, Error, WriteCondition};
use serde_json::Value;

use super::api::{ApiProblem, path_value};
use super::visit::VisitParts;
use crate::applications::pages::administers;

/// Another email address or an expiry would give a user the rights of another, or take them.
const EXEMPT_USER_FIELDS: [&str; 4] = ["given_name", "family_name", "custom", "must_change_password"];
const EXEMPT_BULK_ACTIONS: [&str; 5] =
    ["enable", "invite", "add_to_group", "remove_from_group", "set_expiry"];

/// `entry` is the tenant that the call's path names.
pub(crate) fn needs_recent_login(
    call: &UntypedCall,
    condition: WriteCondition,
    entry: Option<&TenantEntry>,
) -> bool {
    call.spec.verb.mutates() && !is_exempt(call, condition, entry)
}

fn is_exempt(call: &UntypedCall, condition: WriteCondition, entry: Option<&TenantEntry>) -> bool {
    let body = &call.body;
    if call.is_of(PutTenant::SPEC) {
        // A new tenant has no users. The query offers a provider at applications.
        condition == WriteCondition::Absent
            || !call.target.contains('?') && is_harmless_to_tenant(body, entry)
    } else if call.is_of(PutClient::SPEC) {
        let client = path_value(call, "{client_id}").and_then(|id| entry?.clients.get(id.as_str()));
        client.is_some_and(|client| !administers(client)) && !Client::patch_class(body).needs_recent_login()
    } else if call.is_of(PutGroup::SPEC) {
        !Group::patch_class(body).needs_recent_login()
    } else if call.is_of(PutScopes::SPEC) {
        call.target.ends_with("?mode=merge") && entry.is_some_and(|entry| keeps_claims(body, entry))
    } else if call.is_of(CreateUser::SPEC) {
        body["password"].is_null() && body["email_verified"] != true
    } else if call.is_of(EditUser::SPEC) {
        body.as_object()
            .is_some_and(|patch| patch.keys().all(|name| EXEMPT_USER_FIELDS.contains(&name.as_str())))
    } else if call.is_of(InviteUser::SPEC) {
        // A link opens an account that may have roles already.
        body["show_link"] != true
    } else if call.is_of(ChangeUserRoles::SPEC) {
        from_value::<RoleChange>(body)
            .is_ok_and(|change| !change.add.iter().chain(&change.remove).any(Role::is_system))
    } else if call.is_of(SetUserRoleExpiry::SPEC) {
        path_value(call, "{role}").is_some_and(|role| Role::parse(&role).is_ok_and(|role| !role.is_system()))
    } else if call.is_of(StartBulkAction::SPEC) {
        let is_for_ticked_rows = body["filter"].is_null() && body["expected"].is_null();
        body["dry_run"] == true
            || is_for_ticked_rows
                && body["action"].as_str().is_some_and(|name| EXEMPT_BULK_ACTIONS.contains(&name))
    } else if call.is_of(ImportUsers::SPEC) {
        body["dry_run"] == true
    } else {
        let always = [
            ChangeGroupMembers::SPEC,
            CreateOrganization::SPEC,
            EnableUser::SPEC,
            EnableWebhook::SPEC,
            EndImpersonation::SPEC,
            Explain::SPEC,
            ResendWebhookMessages::SPEC,
            // The user of a console link hands over, and has no login.
            StepDown::SPEC,
            TestUserStore::SPEC,
            TestWebhook::SPEC,
            UnlockUser::SPEC,
        ];
        always.into_iter().any(|spec| call.is_of(spec))
    }
}

/// The classes of fields cannot tell a new attribute from a new label.
fn is_harmless_to_tenant(patch: &Value, entry: Option<&TenantEntry>) -> bool {
    let is_declared =
        |name: &String| entry.is_some_and(|entry| entry.tenant.settings.attributes.contains_key(name));
    !Tenant::patch_class(patch).needs_recent_login()
        && field!(Tenant.settings.attributes)
            .of(patch)
            .as_object()
            .is_none_or(|named| named.keys().all(is_declared))
}

/// Applications trust the claims of a scope, so only its description is exempt.
fn keeps_claims(body: &Value, entry: &TenantEntry) -> bool {
    let Ok(PutScopesBody { scopes }) = from_value::<PutScopesBody>(body) else { return false };
    scopes.iter().all(|new| {
        let claims = new.claims.as_deref().unwrap_or_default();
        match entry.scopes.scopes.iter().find(|old| old.name == new.name) {
            Some(old) => old.claims.as_slice() == claims && old.claim_sources == new.claim_sources,
            None => claims.is_empty() && new.claim_sources.is_empty(),
        }
    })
}

impl VisitParts {
    /// Refuses the call after an old login, if it needs a recent one. The page after the login names what it would change.
    pub(super) async fn check_call(
        &self,
        call: &UntypedCall,
        condition: WriteCondition,
    ) -> Result<(), ApiProblem> {
        if !self.is_guarded(call, condition) {
            return Ok(());
        }
        let checked = self.demand_recent_login().await;
        if checked.is_err() && self.needs_login.load(Ordering::Relaxed) {
            let mut summary = Box::pin(self.describe_write(call)).await;
            summary.append(self.describe_patch(call));
            lock(&self.summary).append(summary);
        }
        checked
    }

    /// Checks a later call of this request. Use it before an exempt write that prepares the call, so that no form is half applied.
    pub(crate) async fn check_ahead(&self, call: &UntypedCall) -> Result<(), ApiProblem> {
        Box::pin(self.check_call(call, WriteCondition::None)).await
    }

    /// Whether the call needs a recent login.
    pub(crate) fn is_guarded(&self, call: &UntypedCall, condition: WriteCondition) -> bool {
        let view = self.app().control_plane.plane().view();
        let slug = path_value(call, "{slug}").and_then(|slug| Slug::parse(&slug).ok());
        let entry = slug.and_then(|slug| view.tenant(&slug).cloned());
        needs_recent_login(call, condition, entry.as_deref())
    }

    /// Refuses after an old login, and the visitor is then led through a new one. A page needs it only for work without the API.
    pub(crate) async fn demand_recent_login(&self) -> Result<(), ApiProblem> {
        if self.has_recent_login().await? {
            return Ok(());
        }
        self.needs_login.store(true, Ordering::Relaxed);
        Err(Error::new(Code::ReauthenticationRequired).into())
    }

    /// For a form that is only a button. A login then leads back to the page that explains it, and keeps no form.
    pub(crate) fn reopen_after_login(&self) {
        self.reopens_after_login.store(true, Ordering::Relaxed);
    }
}
