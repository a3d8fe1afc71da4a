//! What the user database says of an account beyond its row. It is read only where the decision depends on it.

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::{Client, Tenant};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::organizations::OrganizationMembership;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_store::UnitOfWork;

use super::impersonation::ImpersonationFacts;
use super::organizations::{depends_on_closed, read_memberships, read_memberships_for};
use super::{
    AccessPoint, AccessRequest, BoundSource, default_audiences, enforcing_source, has_sso_only_provider,
    login_rules, roles_that_lack_mfa,
};
use crate::Result;
use crate::user_store::UserStores;

#[derive(Debug, Clone, Default)]
pub(crate) struct AccountFacts {
    pub(crate) roles: HeldRoles,
    /// The ids of the providers that the account is linked to.
    pub(crate) providers: Vec<String>,
    /// Also those of disabled organizations.
    pub(crate) memberships: Vec<OrganizationMembership>,
    /// An organization on which the session depends is disabled or deleted. Only a read for a request sets it.
    pub(crate) is_organization_closed: bool,
    /// That of the request, unless it was ended.
    pub(crate) impersonation: Option<Box<ImpersonationFacts>>,
}

impl AccountFacts {
    /// Enough for any request that names no organization.
    pub(crate) async fn read(work: &mut UnitOfWork, tenant: &Tenant, user: UserId) -> Result<Self> {
        let mut facts = Self::read_in_tenant(work, tenant, user).await?;
        if tenant.settings.organizations.is_some() {
            facts.memberships = read_memberships(work, user).await?;
        }
        Ok(facts)
    }

    /// As [`Self::read`], with all providers, so that the caller can try each login method.
    pub(crate) async fn read_with_links(
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: UserId,
    ) -> Result<Self> {
        let mut facts = Self::read(work, tenant, user).await?;
        if !has_sso_only_provider(tenant) {
            facts.providers = linked_providers(work, user).await?;
        }
        Ok(facts)
    }

    /// Without the memberships.
    pub(super) async fn read_in_tenant(work: &mut UnitOfWork, tenant: &Tenant, user: UserId) -> Result<Self> {
        let roles = work.roles().held(user).await?;
        let providers =
            if has_sso_only_provider(tenant) { linked_providers(work, user).await? } else { Vec::new() };
        Ok(Self { roles, providers, ..Self::default() })
    }

    /// Enough for this request, and for the same request with more factors.
    pub(crate) async fn read_for(work: &mut UnitOfWork, request: &AccessRequest<'_>) -> Result<Self> {
        match Self::known(request, None) {
            Some(facts) => Ok(facts),
            None => Box::pin(Self::read_missing(work, request, None)).await,
        }
    }

    /// For a caller that holds no database connection, and may have read the roles.
    pub(crate) async fn read_alone(
        stores: &UserStores,
        request: &AccessRequest<'_>,
        roles: Option<HeldRoles>,
    ) -> Result<Self> {
        Self::read_missing(&mut stores.read(&request.entry.tenant).await?, request, roles).await
    }

    async fn read_missing(
        work: &mut UnitOfWork,
        request: &AccessRequest<'_>,
        roles: Option<HeldRoles>,
    ) -> Result<Self> {
        let mut facts = match Self::known_in_tenant(request, roles) {
            Some(facts) => facts,
            None => Self::read_in_tenant(work, &request.entry.tenant, request.user.id).await?,
        };
        if request.needs_memberships() {
            facts.memberships = read_memberships_for(work, request).await?;
            facts.is_organization_closed = depends_on_closed(work, request, &facts.memberships).await?;
        }
        if let Some(session) = request.grant.impersonation_session() {
            facts.impersonation =
                Box::pin(ImpersonationFacts::read(work, &request.entry.tenant, session)).await?;
        }
        Ok(facts)
    }

    /// `None` if the request needs more than these roles.
    pub(crate) fn known(request: &AccessRequest<'_>, roles: Option<HeldRoles>) -> Option<Self> {
        Self::known_in_tenant(request, roles).filter(|_| !request.needs_memberships())
    }

    /// As [`Self::known`], without the memberships.
    pub(crate) fn known_in_tenant(request: &AccessRequest<'_>, roles: Option<HeldRoles>) -> Option<Self> {
        let AccessRequest { point, entry, client, grant, .. } = request;
        if grant.is_impersonation() {
            return None;
        }
        let needs_roles = depends_on_roles(*point, entry, *client, grant.audience())
            || request
                .actors()
                .any(|actor| actor.access.is_some() || login_rules::names_roles(actor.require.as_ref()))
            || login_rules::depend_on_roles(request)
            || entry.tenant.settings.organizations.is_some()
                && FirstFactor::from_amr(grant.amr())
                    .is_some_and(|first| BoundSource::of_login(&entry.tenant, &first).is_some())
            || grant.provenance().is_confined()
            || enforcing_source(&entry.tenant, &request.user.email).is_some()
            || roles_that_lack_mfa(request).next().is_some();
        let roles = if needs_roles { roles? } else { HeldRoles::default() };
        (!has_sso_only_provider(&entry.tenant)).then_some(Self { roles, ..Self::default() })
    }
}

/// A guess before the session is known, so that its statement can read the roles too. A wrong guess only costs time.
pub(crate) fn may_depend_on_roles(
    point: AccessPoint,
    entry: &TenantEntry,
    client: Option<&Client>,
    audience: &[String],
) -> bool {
    depends_on_roles(point, entry, client, audience)
        || login_rules::login_rules_of(&entry.tenant, client, audience).any(|rule| !rule.roles.is_empty())
        || entry.tenant.settings.logins.iter().any(|logins| !logins.two_factor_roles.is_empty())
        || client.is_some_and(|client| !client.two_factor_roles.is_empty())
}

fn depends_on_roles(
    point: AccessPoint,
    entry: &TenantEntry,
    client: Option<&Client>,
    audience: &[String],
) -> bool {
    point.administers()
        || point.uses_client()
            && client.is_some_and(|client| {
                client.access.is_some() || default_audiences::depend_on_roles(entry, client)
            })
        || entry.tenant.settings.apis_among(audience).any(|(_, api)| !api.everybody)
}

pub(crate) async fn linked_providers(work: &mut UnitOfWork, user: UserId) -> Result<Vec<String>> {
    let links = work.identities().links(user).await?;
    Ok(links.into_iter().filter(|link| !link.is_ended).filter_map(|link| link.provider).collect())
}

/// Where a decision gets its facts.
pub(crate) enum FactSource<'a> {
    Work(&'a mut UnitOfWork),
    /// For a caller that holds no database connection. Most requests need none.
    Stores(&'a UserStores),
    /// As `Stores`, for a caller that may have read the roles during this request.
    Roles(&'a UserStores, Option<&'a HeldRoles>),
    Known(&'a AccountFacts),
}
