//! Who gets in, and what a session may do.
//!
//! [`AccessPolicy::decide`] is the only function that answers this. Every login calls it, and so does every later use of a session or
//! token, because the answer can change in between. The caller checks only that the session itself is neither revoked nor expired.

pub(crate) mod client_tokens;
mod login_methods;
mod lost_access;
mod point;
mod refusal;

use std::collections::BTreeSet;
use std::sync::Arc;

use hellojohn_control::documents::{Client, Tenant, TenantStatus, source_name};
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::first_factor::FirstFactor;
use hellojohn_domain::held_roles::HeldRoles;
use hellojohn_domain::mfa::AMR_MFA;
use hellojohn_domain::role::Role;
use hellojohn_domain::user::{User, UserId, UserStatus};
use hellojohn_store::UnitOfWork;

pub(crate) use self::login_methods::{has_sso_only_provider, is_in_sso_only_domain};
pub(crate) use self::lost_access::{end_lost_access, without_access};
pub use self::point::AccessPoint;
pub use self::refusal::AccessRefusal;
use crate::login::SocialLogins;
use crate::second_factors::both_factors::has_both_factors;
use crate::user_store::UserStores;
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
#[derive(Debug, Clone, Copy)]
pub(crate) struct AccessRequest<'a> {
    pub(crate) point: AccessPoint,
    pub(crate) entry: &'a TenantEntry,
    /// The client that the user wants to use. The console and logins to the tenant itself have none.
    pub(crate) client: Option<&'a Client>,
    pub(crate) user: &'a User,
    /// The login method and the factors that were shown (RFC 8176).
    pub(crate) amr: &'a [String],
    /// The audience of the token (RFC 8707). The tenant's APIs among it must allow the user.
    pub(crate) resources: &'a [String],
}

/// What the user database says of an account beyond its row. It is read only where the decision depends on it.
#[derive(Debug, Default)]
pub(crate) struct AccountFacts {
    pub(crate) roles: HeldRoles,
    /// The ids of the providers that the account is linked to.
    pub(crate) providers: Vec<String>,
}

/// The rights at an access point, or the refusal. Only the administrators' API and the console have rights to give.
pub type AccessVerdict = std::result::Result<AdminRights, AccessRefusal>;

/// Decides about access. Cheap to clone.
#[derive(Debug, Clone)]
pub struct AccessPolicy {
    admins: Arc<AdminPolicy>,
    social: Arc<SocialLogins>,
}

impl AccessPolicy {
    /// `social` knows the provider of the installation.
    pub fn new(admins: AdminPolicy, social: Arc<SocialLogins>) -> Self {
        if !admins.enforce {
            tracing::warn!("ADMIN_ENFORCE is off: every valid token of an admin tenant may administer");
        }
        Self { admins: Arc::new(admins), social }
    }

    fn decide(&self, request: &AccessRequest<'_>, facts: &AccountFacts) -> AccessVerdict {
        let AccessRequest { point, entry, client, user, amr, .. } = *request;
        let first = FirstFactor::from_amr(amr).ok_or(AccessRefusal::MethodClosed)?;
        self.check_method(entry, client, &first)?;
        check_status(user)?;
        self.decide_account_method(&entry.tenant, user, &first, facts)?;
        // The user needs a browser session to enter the mailed code.
        if point.uses_client() && user.is_registration_unconfirmed() {
            return Err(AccessRefusal::RegistrationUnconfirmed);
        }
        if let Some(client) = client.filter(|_| point.uses_client()) {
            check_allowed(&entry.tenant, client, &facts.roles, amr)?;
            check_apis(request, client, &facts.roles)?;
        }
        if point.starts_grant()
            && client.is_some_and(|client| client.require_verified_email)
            && !user.email_verified
        {
            return Err(AccessRefusal::EmailUnverified);
        }
        let is_admin = self.holds_admin_role(&entry.tenant, user, &facts.roles);
        let roles = facts.roles.of_account(&entry.tenant);
        let holds = |name: &String| is_admin && name == Role::ADMIN || roles.contains(name.as_str());
        if entry.tenant.settings.requires_mfa() && lacks_mfa(request)
            || roles_that_lack_mfa(request).any(holds)
        {
            return Err(AccessRefusal::MfaRequired);
        }
        if !point.administers() {
            return Ok(AdminRights::None);
        }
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

    /// Reads what the decision needs, and decides.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub(crate) async fn check(
        &self,
        work: &mut UnitOfWork,
        request: &AccessRequest<'_>,
    ) -> Result<AccessVerdict> {
        let facts = if needs_facts(request) {
            Box::pin(read_facts(work, &request.entry.tenant, request.user.id)).await?
        } else {
            AccountFacts::default()
        };
        Ok(self.decide(request, &facts))
    }

    /// As [`Self::check`], for a caller that holds no database connection. Most requests need none.
    pub(crate) async fn check_alone(
        &self,
        stores: &UserStores,
        request: &AccessRequest<'_>,
    ) -> Result<AccessVerdict> {
        if !needs_facts(request) {
            return Ok(self.decide(request, &AccountFacts::default()));
        }
        Box::pin(async { self.check(&mut stores.read(&request.entry.tenant).await?, request).await }).await
    }

    /// Whether the request passes, and the decision needs no more than the user's row and these roles.
    pub(crate) fn allows_without_reading(
        &self,
        request: &AccessRequest<'_>,
        roles: Option<&HeldRoles>,
    ) -> bool {
        let facts = match roles {
            _ if !needs_facts(request) => AccountFacts::default(),
            Some(roles) if !has_sso_only_provider(&request.entry.tenant) => {
                AccountFacts { roles: roles.clone(), providers: Vec::new() }
            }
            Some(_) | None => return false,
        };
        self.decide(request, &facts).is_ok()
    }

    /// As [`Self::check_alone`], for a caller that has just read the user's roles.
    pub(crate) async fn check_with_roles(
        &self,
        stores: &UserStores,
        request: &AccessRequest<'_>,
        roles: HeldRoles,
    ) -> Result<AccessVerdict> {
        if has_sso_only_provider(&request.entry.tenant) {
            return self.check_alone(stores, request).await;
        }
        Ok(self.decide(request, &AccountFacts { roles, providers: Vec::new() }))
    }

    /// What a user who shows a second factor would meet at the client, for each login method of the tenant and each linked provider.
    pub(crate) async fn check_each_method(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        client: &Client,
        user: &User,
    ) -> Result<Vec<(FirstFactor, AccessVerdict)>> {
        let facts = AccountFacts {
            roles: work.roles().held(user.id).await?,
            providers: linked_providers(work, user.id).await?,
        };
        let methods = [FirstFactor::Password, FirstFactor::Passkey, FirstFactor::MailCode]
            .into_iter()
            .chain(user.directory.iter().map(|id| FirstFactor::Directory(source_name(id).to_owned())))
            .chain(facts.providers.iter().filter_map(|id| FirstFactor::provider(source_name(id))));
        let decide = |first: FirstFactor| {
            let (point, amr) = (AccessPoint::Authorize, &first.amr(&[AMR_MFA]));
            (
                first,
                self.decide(
                    &AccessRequest { point, entry, client: Some(client), user, amr, resources: &[] },
                    &facts,
                ),
            )
        };
        Ok(methods.map(decide).collect())
    }

    /// Reads the account once, and returns the decision of this request for any client.
    pub(crate) async fn check_for_clients<'a>(
        &'a self,
        work: &mut UnitOfWork,
        request: AccessRequest<'a>,
    ) -> Result<impl Fn(&Client) -> AccessVerdict + use<'a>> {
        let facts = read_facts(work, &request.entry.tenant, request.user.id).await?;
        let AccessRequest { point, entry, user, amr, .. } = request;
        Ok(move |client: &Client| {
            self.decide(
                &AccessRequest { point, entry, client: Some(client), user, amr, resources: &[] },
                &facts,
            )
        })
    }

    /// Whether the account administers the installation or its tenant.
    pub(crate) async fn is_administrator(&self, work: &mut UnitOfWork, user: &User) -> Result<bool> {
        Ok(self.has_reserved_role(user, &work.roles().held(user.id).await?))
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

    fn is_in_admin_subs(&self, user: UserId) -> bool {
        self.admins.subs.contains(&user.to_string())
    }

    /// Whether `ADMIN_TENANTS` names the tenant.
    pub(crate) fn is_admin_tenant(&self, tenant: &Slug) -> bool {
        self.admins.tenants.contains(tenant)
    }
}

fn lacks_mfa(request: &AccessRequest<'_>) -> bool {
    !request.point.is_open_without_mfa() && !has_both_factors(request.amr)
}

/// The roles whose holders need a second factor that this session lacks.
fn roles_that_lack_mfa<'a>(request: &AccessRequest<'a>) -> impl Iterator<Item = &'a String> {
    let is_lacking = lacks_mfa(request);
    let of_tenant = request.entry.tenant.settings.logins.iter().flat_map(|logins| &logins.two_factor_roles);
    let of_client = request.client.into_iter().flat_map(|client| &client.two_factor_roles);
    of_tenant.chain(of_client).filter(move |_| is_lacking)
}

fn needs_facts(request: &AccessRequest<'_>) -> bool {
    request.point.administers()
        || request.point.uses_client() && request.client.is_some_and(|client| client.access.is_some())
        || request.entry.tenant.settings.apis_among(request.resources).any(|(_, api)| !api.everybody)
        || roles_that_lack_mfa(request).next().is_some()
        || has_sso_only_provider(&request.entry.tenant)
}

async fn read_facts(work: &mut UnitOfWork, tenant: &Tenant, user: UserId) -> Result<AccountFacts> {
    let roles = work.roles().held(user).await?;
    let providers =
        if has_sso_only_provider(tenant) { linked_providers(work, user).await? } else { Vec::new() };
    Ok(AccountFacts { roles, providers })
}

async fn linked_providers(work: &mut UnitOfWork, user: UserId) -> Result<Vec<String>> {
    let links = work.identities().links(user).await?;
    Ok(links.into_iter().filter(|link| !link.is_ended).filter_map(|link| link.provider).collect())
}

/// The part of the decision that a client's `access` makes.
fn check_allowed(
    tenant: &Tenant,
    client: &Client,
    roles: &HeldRoles,
    amr: &[String],
) -> std::result::Result<(), AccessRefusal> {
    let Some(access) = &client.access else { return Ok(()) };
    let roles = roles.of_session(tenant, amr);
    if access.allow.iter().any(|name| roles.contains(name.as_str())) {
        Ok(())
    } else {
        Err(AccessRefusal::NotAllowed)
    }
}

/// The part of the decision that the tenant's APIs make.
fn check_apis(
    request: &AccessRequest<'_>,
    client: &Client,
    roles: &HeldRoles,
) -> std::result::Result<(), AccessRefusal> {
    let tenant = &request.entry.tenant;
    for (_, api) in tenant.settings.apis_among(request.resources) {
        let roles = roles.of_session(tenant, request.amr);
        let allows_user = api.everybody || api.allow.iter().any(|name| roles.contains(name.as_str()));
        if !allows_user || !api.is_open_to(client) {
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

/// A lockout after wrong passwords does not count here. Otherwise strangers could log a user out, or keep one out who logs in at a
/// provider.
pub(crate) fn check_status(user: &User) -> std::result::Result<(), AccessRefusal> {
    match user.status {
        UserStatus::Active => Ok(()),
        UserStatus::Disabled => Err(AccessRefusal::UserDisabled),
        UserStatus::Locked => Err(AccessRefusal::UserLocked),
    }
}
