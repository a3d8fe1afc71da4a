//! Who gets in, and what a session may do.
//!
//! [`AccessPolicy::decide`] is the only function that answers this. Every login calls it, and so does every later use of a session or
//! token, because the answer can change in between. The caller checks only that the session itself is not revoked.
//!
//! The folder also has what the decision reads: grants, the rights of administrators, the credentials of clients, and the
//! sources of organizations. `client_tokens` decides for grants without a user.
//!
//! It may use `user_store`. Must never issue a token or start a session.

pub(crate) mod admin_rights;
mod assumed_login;
mod bound_source;
pub(crate) mod client_tokens;
mod cohorts;
mod confinement;
mod default_audiences;
pub(crate) mod delegation;
mod expiry;
mod facts;
mod grant;
mod impersonation;
mod lifted_restriction;
mod login_age;
mod login_methods;
mod login_rules;
mod lost_access;
mod open_providers;
mod organizations;
mod password_api;
mod point;
mod prediction;
mod presented_client;
mod presented_token;
mod provisioned;
mod refusal;
pub(super) mod resources;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use hellojohn_control::documents::{Client, Tenant, TenantApi, TenantStatus};
use hellojohn_control::{Slug, TenantEntry, Timestamp};
use hellojohn_domain::accounts::user::{User, UserId, UserStatus};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::provider_mfa::counts_as_mfa;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_store::UnitOfWork;

pub(crate) use self::assumed_login::login_methods_of;
pub(crate) use self::bound_source::{BoundSource, provenance_of_source};
pub(crate) use self::cohorts::UserCohort;
pub(crate) use self::confinement::{
    is_member_outside, login_confinement, method_confinement, only_organization, provenance_of_session,
    source_confinement,
};
use self::default_audiences::AllowingAudiences;
pub(crate) use self::facts::{AccountFacts, FactSource, linked_providers, may_depend_on_roles};
pub(crate) use self::grant::{AllowedGrant, Grant, GrantWidening};
pub(crate) use self::impersonation::check_impersonation_format;
pub(crate) use self::lifted_restriction::{ComparedAccount, LiftingChange};
pub(crate) use self::login_age::{idle_limit, is_idle, longest_login_age};
pub(crate) use self::login_methods::{enforcing_source, has_sso_only_provider, is_in_sso_only_domain};
pub(crate) use self::login_rules::login_rules_of;
pub(crate) use self::lost_access::{end_lost_access, without_access};
pub use self::open_providers::OpenProviders;
pub(crate) use self::open_providers::{GOOGLE, ProviderOwner};
pub use self::organizations::OrganizationClaims;
pub(crate) use self::organizations::read_opened_memberships;
pub(crate) use self::organizations::{confinement_hides_choices, is_refused_guest, organization_choices};
use self::password_api::takes_password_for;
pub(crate) use self::password_api::{check_factor_api, check_password_api, check_secret, passes_tokens_on};
pub use self::point::AccessPoint;
pub use self::prediction::AccountLoss;
pub(crate) use self::prediction::{PREDICTION_TIME, PredictedApiAccess};
pub use self::presented_client::{ClientProof, PresentedClient};
pub(crate) use self::presented_client::{has_secret, valid_hashes};
pub(crate) use self::presented_token::{invalid_token, narrow_claims};
pub use self::refusal::AccessRefusal;
use crate::{AdminRights, Result};

/// Who may administer the installation.
#[derive(Debug, Clone)]
pub struct AdminPolicy {
    /// `ADMIN_ENFORCE`. If off, any live token of an admin tenant may administer. Cluster mode refuses to run with
    /// it off.
    pub enforce: bool,
    /// `ADMIN_SUBS`.
    pub subs: BTreeSet<String>,
    /// `ADMIN_TENANTS`.
    pub tenants: Arc<[Slug]>,
}

/// A user who wants to pass an access point.
#[derive(Debug, Clone)]
pub(crate) struct AccessRequest<'a> {
    pub(crate) point: AccessPoint,
    pub(crate) entry: &'a TenantEntry,
    /// The client that the user wants to use. The console and logins to the tenant itself have none.
    pub(crate) client: Option<&'a Client>,
    pub(crate) user: &'a User,
    pub(crate) grant: Grant,
    /// Where the holder presents the credential from. `None` if a third party asks, as in an introspection.
    pub(crate) ip: Option<IpAddr>,
}

/// What is still granted at an access point.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct AllowedAccess {
    pub(crate) grant: AllowedGrant,
    /// Only the administrators' API and the console have such rights to give.
    pub(crate) rights: AdminRights,
    /// When one of those rights expires.
    pub(crate) rights_expire_at: Option<Timestamp>,
}

pub(crate) type AccessVerdict = std::result::Result<AllowedAccess, AccessRefusal>;

/// Decides about access. Cheap to clone.
#[derive(Debug, Clone)]
pub struct AccessPolicy {
    admins: Arc<AdminPolicy>,
    providers: Arc<OpenProviders>,
    clock: Arc<dyn Clock>,
}

impl AccessPolicy {
    /// `providers` knows the provider of the installation.
    pub fn new(admins: AdminPolicy, providers: OpenProviders, clock: Arc<dyn Clock>) -> Self {
        if !admins.enforce {
            tracing::warn!("ADMIN_ENFORCE is off: every valid token of an admin tenant may administer");
        }
        Self { admins: Arc::new(admins), providers: Arc::new(providers), clock }
    }

    /// Reads what the decision needs, and decides.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub(crate) async fn check(
        &self,
        source: FactSource<'_>,
        request: AccessRequest<'_>,
    ) -> Result<AccessVerdict> {
        let (stores, roles) = match source {
            FactSource::Known(facts) => return Ok(self.decide_and_log(request, facts)),
            FactSource::Work(work) => {
                let facts = AccountFacts::read_for(work, &request).await?;
                return Ok(self.decide_and_log(request, &facts));
            }
            FactSource::Stores(stores) => (stores, None),
            FactSource::Roles(stores, roles) => (stores, roles),
        };
        let facts = match AccountFacts::known(&request, roles.cloned()) {
            Some(facts) => facts,
            None => Box::pin(AccountFacts::read_alone(stores, &request, roles.cloned())).await?,
        };
        Ok(self.decide_and_log(request, &facts))
    }

    /// For a caller that checks again after a refusal. That check logs it.
    pub(crate) fn check_without_log(
        &self,
        request: AccessRequest<'_>,
        facts: &AccountFacts,
    ) -> AccessVerdict {
        self.decide_with_expiry(request, facts, self.clock.now())
    }

    fn decide_and_log(&self, request: AccessRequest<'_>, facts: &AccountFacts) -> AccessVerdict {
        let AccessRequest { point, entry, client, user, ip, .. } = request;
        self.check_without_log(request, facts)
            .inspect_err(|refusal| refusal.log(Some(point), &entry.tenant, client, Some(user.id), ip))
    }

    /// Lists and predictions ask once for each [`UserCohort`], so all that this reads of a user must tell cohorts apart.
    /// A role does so only if `named_roles` in `cohorts.rs` has it. `lifted_restriction.rs` also looks for the roles that restrict.
    fn decide(&self, mut request: AccessRequest<'_>, facts: &AccountFacts, now: Timestamp) -> AccessVerdict {
        let AccessRequest { point, entry, client, user, .. } = request;
        if now >= request.grant.expires_at() {
            return Err(AccessRefusal::Expired);
        }
        let first = FirstFactor::from_amr(request.grant.amr()).ok_or(AccessRefusal::MethodClosed)?;
        self.check_method(entry, client, &first)?;
        if facts.is_organization_closed {
            return Err(AccessRefusal::MethodClosed);
        }
        if point == AccessPoint::TokenLogin
            && first.is_typed_password()
            && client.is_some_and(|client| !takes_password_for(client, &request.grant))
        {
            return Err(AccessRefusal::MethodClosed);
        }
        // A login that runs while the exception is removed escapes the revocation.
        if request.grant.is_by_password_grant()
            && client.is_some_and(|client| !client.allows_password_grant())
        {
            return Err(AccessRefusal::MethodClosed);
        }
        if request.grant.is_api_key() && client.is_none_or(|client| client.api_key_max_days.is_none()) {
            return Err(AccessRefusal::MethodClosed);
        }
        check_account(user, now)?;
        if first == FirstFactor::Impersonation {
            request.grant = self.decide_impersonation(&request, facts, now)?;
        } else {
            self.decide_account_method(&entry.tenant, user, &first, facts)?;
        }
        // The user needs a browser session to enter the mailed code.
        if point.uses_client() && user.is_registration_unconfirmed() {
            return Err(AccessRefusal::RegistrationUnconfirmed);
        }
        // Nobody logs in at an actor or a default audience, so their own `providers` do not count.
        let is_closed_to_provider = |other: &Client| matches!(&first, FirstFactor::Provider(name) if !self.providers.has(entry, Some(other), name));
        if let Some(client) = client.filter(|_| point.uses_client()) {
            check_allowed(&entry.tenant, client, user, &facts.roles, request.grant.amr())?;
            request.grant = request.grant.left_to(entry, client)?;
            for actor in request.actors() {
                if is_closed_to_provider(actor) {
                    return Err(AccessRefusal::MethodClosed);
                }
                check_allowed(&entry.tenant, actor, user, &facts.roles, request.grant.amr())?;
            }
            check_apis(&request, &facts.roles)?;
            if first == FirstFactor::Impersonation {
                self.check_open_to_user(&request, &facts.roles)?;
            }
        }
        // An exchange starts a grant of the latest actor, and none of the session's client.
        let recipient = request.actors().next().or(client);
        if (point.starts_grant() || request.grant.tried_client().is_some())
            && recipient.is_some_and(|client| client.require_verified_email)
            && !user.email_verified
        {
            return Err(AccessRefusal::EmailUnverified);
        }
        // No organization may make an administrator. The account pages stay open, for the proof of the mailbox.
        if point.uses_client()
            && request.grant.provenance().is_confined()
            && self.has_reserved_role(user, &facts.roles)
        {
            return Err(AccessRefusal::MailboxProofRequired);
        }
        let membership = organizations::find_membership(&request, facts)?;
        let claims = entry.tenant.settings.organizations.as_ref().zip(membership);
        let claims = claims.map(|(settings, own)| {
            OrganizationClaims::of(
                settings,
                &own.organization,
                own.member.roles_of_session(&entry.tenant, request.grant.amr()),
            )
        });
        let holds_there = |name: &String| claims.as_ref().is_some_and(|claims| claims.roles.contains(name));
        let of_organization = membership.and_then(|membership| membership.organization.require.as_ref());
        let of_organization = of_organization.filter(|rule| rule.concerns(holds_there));
        request.grant = request.grant.acting_in(claims);
        let is_admin = self.holds_admin_role(&entry.tenant, user, &facts.roles);
        let roles = facts.roles.of_account(&entry.tenant);
        let holds = |name: &String| is_admin && name == Role::ADMIN || roles.contains(name.as_str());
        if point.meets_user() {
            request.grant = request.grant.used_at(request.ip);
        }
        // An API that checks a token itself knows only its expiry.
        if let Some(end) =
            login_rules::check(&request, of_organization, holds, now)?.filter(|_| point.uses_client())
        {
            request.grant = request.grant.ending_by(end);
        }
        if entry.tenant.settings.requires_mfa() && lacks_mfa(&request)
            || roles_that_lack_mfa(&request).any(holds)
        {
            return Err(AccessRefusal::MfaRequired);
        }
        let rights =
            if point.administers() { self.admin_rights(entry, facts, is_admin)? } else { AdminRights::None };
        let mut audiences = AllowingAudiences::default();
        if let Some(client) = client.filter(|_| point.uses_client()) {
            audiences = self.decide_default_audiences(&request, client, facts, now);
        }
        Ok(AllowedAccess { grant: request.grant.allowed(audiences), rights, rights_expire_at: None })
    }

    fn admin_rights(
        &self,
        entry: &TenantEntry,
        facts: &AccountFacts,
        is_admin: bool,
    ) -> std::result::Result<AdminRights, AccessRefusal> {
        let tenant_roles: Vec<_> = facts.roles.stored().filter_map(Role::in_tenant).collect();
        match self.is_admin_tenant(&entry.tenant.slug) {
            // Whoever runs a tenant's own database could make anybody an administrator.
            true if is_admin && entry.tenant.settings.user_store.is_none() => Ok(AdminRights::Installation),
            false if !tenant_roles.is_empty() => {
                Ok(AdminRights::Tenant(entry.tenant.slug.clone(), tenant_roles))
            }
            true | false => Err(AccessRefusal::NoAdministrator),
        }
    }

    /// Whether the account administers the installation or its tenant.
    pub(crate) async fn is_administrator(&self, work: &mut UnitOfWork, user: &User) -> Result<bool> {
        Ok(self.has_reserved_role(user, &work.roles().held(user.id).await?))
    }

    /// Whether a recovery link may be made or used for the account. Support must not reach an administrator of any kind.
    pub(crate) async fn allows_recovery_link(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
    ) -> Result<bool> {
        Ok(!self.is_any_administrator(work, tenant, user).await?)
    }

    /// As [`Self::is_administrator`]. Without `ADMIN_ENFORCE`, every user of an admin tenant also counts.
    pub(crate) async fn is_any_administrator(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
    ) -> Result<bool> {
        let is_by_settings = self.is_admin_tenant(&tenant.slug) && self.is_admin_by_settings(user.id);
        Ok(is_by_settings || self.is_administrator(work, user).await?)
    }

    /// The user's `sys:` roles. The account's flag and `ADMIN_SUBS` count as `sys:admin`.
    pub(crate) async fn reserved_roles(&self, work: &mut UnitOfWork, user: &User) -> Result<Vec<String>> {
        let roles = work.roles().held(user.id).await?;
        let implied = (user.sys_admin || self.is_in_admin_subs(user.id)).then_some(Role::ADMIN);
        let stored = roles.stored().filter(|role| role.is_system()).map(Role::as_str);
        Ok(stored.chain(implied).map(str::to_owned).collect())
    }

    fn has_reserved_role(&self, user: &User, roles: &HeldRoles) -> bool {
        user.sys_admin || self.is_in_admin_subs(user.id) || roles.stored().any(Role::is_system)
    }

    /// Whether the user has `sys:admin`: as a role, as the account's flag, or by the node's settings.
    fn holds_admin_role(&self, tenant: &Tenant, user: &User, roles: &HeldRoles) -> bool {
        user.sys_admin
            || roles.stored().any(|role| role.as_str() == Role::ADMIN)
            || self.is_admin_tenant(&tenant.slug) && self.is_admin_by_settings(user.id)
    }

    /// Whether `ADMIN_SUBS` or `ADMIN_ENFORCE` makes this user of an admin tenant an administrator.
    pub(crate) fn is_admin_by_settings(&self, user: UserId) -> bool {
        !self.admins.enforce || self.is_in_admin_subs(user)
    }

    /// The users that `ADMIN_SUBS` names.
    pub(crate) fn named_administrators(&self) -> Vec<uuid::Uuid> {
        self.admins.subs.iter().filter_map(|sub| sub.parse().ok()).collect()
    }

    fn is_in_admin_subs(&self, user: UserId) -> bool {
        self.admins.subs.contains(&user.to_string())
    }

    /// Whether `ADMIN_TENANTS` names the tenant.
    pub(crate) fn is_admin_tenant(&self, tenant: &Slug) -> bool {
        self.admins.tenants.contains(tenant)
    }
}

fn lacks_mfa(request: &AccessRequest<'_>) -> bool {
    !request.point.is_open_without_mfa() && !counts_as_mfa(&request.entry.tenant, request.grant.amr())
}

/// The roles whose holders need a second factor that this session lacks.
fn roles_that_lack_mfa<'a>(request: &'a AccessRequest<'_>) -> impl Iterator<Item = &'a String> {
    let of_tenant = request.entry.tenant.settings.logins.iter().flat_map(|logins| &logins.two_factor_roles);
    let of_client =
        request.client.into_iter().chain(request.actors()).flat_map(|client| &client.two_factor_roles);
    of_tenant.chain(of_client).filter(move |_| lacks_mfa(request))
}

/// The part of the decision that a client's `access` and `exclude_organization_accounts` make.
fn check_allowed(
    tenant: &Tenant,
    client: &Client,
    user: &User,
    roles: &HeldRoles,
    amr: &[String],
) -> std::result::Result<(), AccessRefusal> {
    organizations::check_origin(client, user)?;
    if client.access.is_none() || client_allows(client, &roles.of_session(tenant, amr)) {
        Ok(())
    } else {
        Err(AccessRefusal::NotAllowed)
    }
}

fn client_allows(client: &Client, roles: &BTreeSet<&str>) -> bool {
    client.access.as_ref().is_none_or(|access| access.allow.iter().any(|name| roles.contains(name.as_str())))
}

fn api_allows(api: &TenantApi, roles: &BTreeSet<&str>) -> bool {
    api.everybody || api.allow.iter().any(|name| roles.contains(name.as_str()))
}

/// The part of the decision that the tenant's APIs make.
fn check_apis(request: &AccessRequest<'_>, roles: &HeldRoles) -> std::result::Result<(), AccessRefusal> {
    let tenant = &request.entry.tenant;
    for (_, api) in tenant.settings.apis_among(request.grant.audience()) {
        if !api_allows(api, &roles.of_session(tenant, request.grant.amr())) {
            return Err(AccessRefusal::ApiNotAllowed);
        }
    }
    Ok(())
}

/// Every caller of a tenant passes this: users, clients, SCIM sources and setup links.
pub(crate) fn check_tenant(tenant: &Tenant) -> std::result::Result<(), AccessRefusal> {
    match tenant.status {
        TenantStatus::Active => Ok(()),
        TenantStatus::Suspended => Err(AccessRefusal::TenantSuspended),
    }
}

/// The tenant is active, and the client is enabled.
pub(crate) fn check_client(entry: &TenantEntry, client: &Client) -> std::result::Result<(), AccessRefusal> {
    check_tenant(&entry.tenant)?;
    if client.enabled { Ok(()) } else { Err(AccessRefusal::ClientDisabled) }
}

/// An expired account counts as disabled, also before a job has disabled it.
pub(crate) fn check_account(user: &User, now: Timestamp) -> std::result::Result<(), AccessRefusal> {
    if user.is_expired_at(now) { Err(AccessRefusal::UserDisabled) } else { check_status(user) }
}

/// A lockout after wrong passwords does not count here. Otherwise strangers could log a user out, or keep one out who logs in at a
/// provider.
pub(crate) fn check_status(user: &User) -> std::result::Result<(), AccessRefusal> {
    match user.status {
        UserStatus::Active => Ok(()),
        UserStatus::Disabled => Err(AccessRefusal::UserDisabled),
        UserStatus::Locked => Err(AccessRefusal::UserLocked),
    }
}
