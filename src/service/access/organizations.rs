//! The part of the decision that says in which organization a user acts.
//!
//! No node caches a membership, so every decision sees a removal.

use std::collections::BTreeMap;
use std::sync::Arc;

use hellojohn_control::documents::{
    ClaimSource, Client, ClientOrganizations, OrganizationSettings, SocialProvider, SourceKey, SourceKind,
    Tenant,
};
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::accounts::user_origin::UserOrigin;
use hellojohn_domain::login::first_factor::{FirstFactor, is_impersonation};
use hellojohn_domain::login::provenance::Provenance;
use hellojohn_domain::oauth::consent::{ACCOUNT_SCOPE, MANAGE_ORGANIZATION_SCOPE};
use hellojohn_domain::organizations::{
    Organization, OrganizationChoice, OrganizationId, OrganizationMembership, OrganizationRef,
};
use hellojohn_store::UnitOfWork;

use super::confinement::{login_confinement, method_confinement, source_confinement};
use super::{AccessPolicy, AccessRefusal, AccessRequest, AccountFacts, BoundSource, Grant, passes_tokens_on};
use crate::Result;

/// Most organizations that a user is offered. A request can name any other.
const MAX_CHOICES: usize = 200;

/// A member's rights in one organization, as the access decision has found them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OrganizationClaims {
    pub id: OrganizationId,
    pub slug: Slug,
    /// They are no roles of the tenant.
    pub roles: Vec<String>,
    pub permissions: Vec<String>,
    /// The row that the decision has read. `None` if the claims were read back from a token.
    pub(crate) stored: Option<Arc<Organization>>,
}

impl OrganizationClaims {
    pub(super) fn of(
        settings: &OrganizationSettings,
        organization: &Organization,
        roles: Vec<String>,
    ) -> Self {
        let permissions = settings.permissions_of(&roles);
        let stored = Some(Arc::new(organization.clone()));
        Self { id: organization.id, slug: organization.slug.clone(), roles, permissions, stored }
    }
}

/// Whether the scope `organizations:manage` gives a right at this client. It gives none to sites, agents and the password grant.
pub(super) fn honours_manage_scope(entry: &TenantEntry, client: &Client) -> bool {
    entry.tenant.settings.organizations.as_ref().is_some_and(|settings| settings.manage_scope)
        && client.organizations != ClientOrganizations::Off
        && !passes_tokens_on(client)
        && !client.allows_password_grant()
}

/// The organization's providers that demand its SSO of this user. One that is still being set up demands nothing.
fn demanded_providers<'a>(
    tenant: &'a Tenant,
    organization: OrganizationId,
    email: &'a Email,
) -> impl Iterator<Item = &'a String> {
    let providers = tenant.settings.social_providers.find(SourceKey::organization(&organization.to_string()));
    let demands = move |(name, own): &(&String, &SocialProvider)| {
        own.sso_only && own.enabled
            || own.is_enforced() && (!own.allow_guests || can_log_in(tenant, name, email))
    };
    providers.filter(demands).map(|(name, _)| name)
}

fn can_log_in(tenant: &Tenant, provider: &str, email: &Email) -> bool {
    BoundSource::find(tenant, SourceKind::Provider, provider).is_some_and(|source| source.is_granted(email))
}

/// Whether `ssoEnforced` leaves this email address no login to the organization, because none of its sources has the domain.
pub(crate) fn is_refused_guest(tenant: &Tenant, organization: OrganizationId, email: &Email) -> bool {
    let (settings, key) = (&tenant.settings, SourceKey::organization(&organization.to_string()));
    let is_of_directory = |name| {
        BoundSource::find(tenant, SourceKind::Directory, name).is_some_and(|source| source.is_granted(email))
    };
    settings.social_providers.find(key.clone()).any(|(_, own)| own.is_enforced() && !own.allow_guests)
        && !settings
            .social_providers
            .find(key.clone())
            .any(|(name, own)| own.enabled && can_log_in(tenant, name, email))
        && !settings.directories.find(key).any(|(name, _)| is_of_directory(name))
}

/// A company's provider can assert any of its users, so it opens no other company. Nor does a method that it has made.
/// An impersonator cannot log in at a customer's provider, so an organization that wants none opts out.
fn login_opens(
    tenant: &Tenant,
    (user, amr, provenance): (&User, &[String], Provenance),
    organization: OrganizationId,
) -> bool {
    login_confinement(tenant, amr, provenance).is_none_or(|own| own == organization)
        && (source_confinement(tenant, amr).is_some()
            || is_impersonation(amr)
            || demanded_providers(tenant, organization, &user.email).next().is_none())
}

/// Whether the client gets Keycloak's claim of the organization only by scopes that the grant lacks. Keycloak offers that
/// scope to every client, and lets a user choose only if the application asks for it.
fn omits_organization_scope(client: &Client, grant: &Grant) -> bool {
    let has_claim =
        |sources: &BTreeMap<String, ClaimSource>| sources.values().any(ClaimSource::is_keycloak_organization);
    let scopes = || client.claim_sources.iter().filter(|(_, sources)| has_claim(sources));
    client.keycloak_profile
        && client.organizations == ClientOrganizations::Optional
        // Only its organization confines a third party with `account`, and the other scope gives no right without one.
        && !grant.scope().iter().any(|scope| [ACCOUNT_SCOPE, MANAGE_ORGANIZATION_SCOPE].contains(&scope.as_str()))
        // The page that sets up MFA asks without scopes, and must find the organization's rule.
        && (grant.is_predicted() || !grant.scope().is_empty())
        && !has_claim(&client.claims)
        && scopes().next().is_some()
        && scopes().all(|(name, _)| grant.scope().iter().all(|granted| granted.as_str() != name.as_str()))
}

/// The organizations that a request is about.
enum MeantOrganizations {
    None,
    /// The request is refused unless the user is a member.
    Named(OrganizationRef),
    /// That of the provider or directory, if the user is a member.
    OfLogin(OrganizationId),
    Any,
}

impl AccessRequest<'_> {
    /// `None` where no client gets anything.
    fn organization_mode(&self) -> Option<ClientOrganizations> {
        self.client.filter(|_| self.point.uses_client()).map(|client| client.organizations)
    }

    fn meant_organizations(&self) -> MeantOrganizations {
        let mode = self.organization_mode();
        // A client without organizations ignores the parameter, as OAuth does with every unknown one.
        let is_used = mode.is_some_and(|mode| mode != ClientOrganizations::Off);
        let wanted = self.grant.wanted_organization().filter(|_| is_used).cloned();
        match wanted.or_else(|| self.grant.organization().map(OrganizationRef::Id)) {
            Some(named) => MeantOrganizations::Named(named),
            None if self.client.is_some_and(|client| omits_organization_scope(client, &self.grant)) => {
                MeantOrganizations::None
            }
            None if is_used && self.point.chooses_organization() => {
                source_confinement(&self.entry.tenant, self.grant.amr())
                    .map_or(MeantOrganizations::Any, MeantOrganizations::OfLogin)
            }
            None => MeantOrganizations::None,
        }
    }

    /// The organization of the session's provider or directory, and the one that the session wants to leave. Disabling either
    /// ends the session, which a bulk change may not have done yet.
    fn supporting_organizations(&self) -> [Option<OrganizationId>; 2] {
        let left = self.grant.organization().filter(|_| self.grant.wanted_organization().is_some());
        [source_confinement(&self.entry.tenant, self.grant.amr()), left]
    }

    /// Whether [`AccessRefusal::NotMember`] only leads a new customer to the form that creates their first organization.
    pub(crate) fn awaits_first_organization(&self, facts: &AccountFacts) -> bool {
        self.entry.tenant.settings.organizations.as_ref().is_some_and(|settings| settings.self_creation)
            && matches!(self.meant_organizations(), MeantOrganizations::Any)
            && facts.memberships.is_empty()
    }

    pub(crate) fn needs_memberships(&self) -> bool {
        self.entry.tenant.settings.organizations.is_some()
            && (!matches!(self.meant_organizations(), MeantOrganizations::None)
                || self.supporting_organizations() != [None, None])
    }
}

/// Whether an organization on which the session depends is disabled or deleted. One of the `memberships` needs no statement.
pub(super) async fn depends_on_closed(
    work: &mut UnitOfWork,
    request: &AccessRequest<'_>,
    memberships: &[OrganizationMembership],
) -> Result<bool> {
    for id in request.supporting_organizations() {
        let Some(id) = id else { continue };
        let known =
            memberships.iter().find(|own| own.organization.id == id).map(|own| own.organization.is_active());
        let is_active = match known {
            Some(is_active) => is_active,
            None => {
                work.organizations().find(&id.into()).await?.as_ref().is_some_and(Organization::is_active)
            }
        };
        if !is_active {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The memberships that this request needs, by one statement.
pub(super) async fn read_memberships_for(
    work: &mut UnitOfWork,
    request: &AccessRequest<'_>,
) -> Result<Vec<OrganizationMembership>> {
    let named = match request.meant_organizations() {
        MeantOrganizations::None => return Ok(Vec::new()),
        MeantOrganizations::Any => return read_memberships(work, request.user.id).await,
        MeantOrganizations::Named(named) => named,
        MeantOrganizations::OfLogin(id) => id.into(),
    };
    Ok(Vec::from_iter(work.organizations().membership(&named, request.user.id).await?))
}

pub(super) async fn read_memberships(
    work: &mut UnitOfWork,
    user: UserId,
) -> Result<Vec<OrganizationMembership>> {
    Ok(work.organizations().of_user(user, None, MAX_CHOICES).await?)
}

/// The user's active organizations that this login opens, by slug. Their login rules apply at a switch.
pub(crate) async fn read_opened_memberships(
    work: &mut UnitOfWork,
    entry: &TenantEntry,
    (user, amr, provenance): (UserId, &[String], Provenance),
) -> Result<Vec<OrganizationMembership>> {
    if FirstFactor::from_amr(amr).is_none() || entry.tenant.settings.organizations.is_none() {
        return Ok(Vec::new());
    }
    let Some(account) = work.users().find_by_id(user).await? else { return Ok(Vec::new()) };
    let mut memberships = read_memberships(work, user).await?;
    memberships.retain(|own| {
        own.organization.is_active()
            && login_opens(&entry.tenant, (&account, amr, provenance), own.organization.id)
    });
    Ok(memberships)
}

/// The active organizations of the user that the request can mean.
fn candidates<'a>(request: &AccessRequest<'_>, facts: &'a AccountFacts) -> Vec<&'a OrganizationMembership> {
    if request.entry.tenant.settings.organizations.is_none() {
        return Vec::new();
    }
    let meant = request.meant_organizations();
    let is_meant = |OrganizationMembership { organization, .. }: &&OrganizationMembership| {
        organization.is_active()
            && match &meant {
                MeantOrganizations::None => false,
                MeantOrganizations::Named(named) => named.names(organization.id, &organization.slug),
                MeantOrganizations::OfLogin(id) => organization.id == *id,
                MeantOrganizations::Any => true,
            }
    };
    let found: Vec<_> = facts.memberships.iter().filter(is_meant).collect();
    // A confined login has no choice, and must not learn the names of the others.
    let own = method_confinement(&request.entry.tenant, &request.grant);
    found
        .iter()
        .find(|found| Some(found.organization.id) == own)
        .map_or_else(|| found.clone(), |own| vec![*own])
}

/// The membership in which the user acts, if any. The caller checks the organization's login rule.
pub(super) fn find_membership<'a>(
    request: &AccessRequest<'_>,
    facts: &'a AccountFacts,
) -> std::result::Result<Option<&'a OrganizationMembership>, AccessRefusal> {
    let (mode, found) = (request.organization_mode(), candidates(request, facts));
    if found.is_empty() || mode == Some(ClientOrganizations::Off) {
        let is_needed = mode == Some(ClientOrganizations::Required)
            || request.actors().any(|actor| actor.organizations == ClientOrganizations::Required)
            || matches!(request.meant_organizations(), MeantOrganizations::Named(_));
        return if is_needed { Err(AccessRefusal::NotMember) } else { Ok(None) };
    }
    let AccessRequest { entry, grant, user, .. } = request;
    if method_confinement(&entry.tenant, grant).is_some_and(|own| own != found[0].organization.id) {
        let would_open = found.iter().any(|found| {
            login_opens(&entry.tenant, (user, grant.amr(), Provenance::UNKNOWN), found.organization.id)
        });
        return Err(if would_open {
            AccessRefusal::MailboxProofRequired
        } else {
            AccessRefusal::OrganizationLoginOnly
        });
    }
    // A prediction asks whether any choice would do.
    let needs_choice = found.len() > 1 && !request.grant.is_predicted();
    let mut opened = found.into_iter().filter(|found| {
        login_opens(&entry.tenant, (user, grant.amr(), grant.provenance()), found.organization.id)
    });
    if needs_choice {
        let preferred =
            opened.find(|found| Some(found.organization.id) == request.grant.preferred_organization());
        return preferred.map(Some).ok_or(AccessRefusal::OrganizationNotChosen);
    }
    opened.next().map(Some).ok_or(AccessRefusal::OrganizationLoginOnly)
}

/// What the user can choose from after [`AccessRefusal::OrganizationNotChosen`], by name.
pub(crate) fn organization_choices(
    request: &AccessRequest<'_>,
    facts: &AccountFacts,
) -> Vec<OrganizationChoice> {
    let found = candidates(request, facts).into_iter();
    let mut choices: Vec<_> = found.map(|found| OrganizationChoice::from(&found.organization)).collect();
    choices.sort_by_cached_key(|choice| choice.name.to_lowercase());
    choices
}

/// Whether a proof of the mailbox would give the user more to choose from.
pub(crate) fn confinement_hides_choices(request: &AccessRequest<'_>, facts: &AccountFacts) -> bool {
    method_confinement(&request.entry.tenant, &request.grant).is_some_and(|own| {
        facts.memberships.iter().any(|other| other.organization.id != own && other.organization.is_active())
    })
}

impl AccessPolicy {
    /// The provider at which the user can log in after [`AccessRefusal::OrganizationLoginOnly`].
    pub(crate) fn provider_of_organization(
        &self,
        entry: &TenantEntry,
        client: &Client,
        (organization, email): (OrganizationId, &Email),
    ) -> Option<String> {
        demanded_providers(&entry.tenant, organization, email)
            .find(|name| {
                FirstFactor::provider(name)
                    .is_some_and(|first| self.allows_method(entry, Some(client), &first))
            })
            .cloned()
    }
}

/// Keeps the accounts that organizations created out of internal applications. An unknown origin passes,
/// because most older accounts are the tenant's own.
pub(super) fn check_origin(client: &Client, user: &User) -> std::result::Result<(), AccessRefusal> {
    if client.exclude_organization_accounts && user.origin == UserOrigin::Organization {
        Err(AccessRefusal::OrganizationAccount)
    } else {
        Ok(())
    }
}
