//! A provider, a directory or a SCIM source that belongs to an organization. `organizations/` has what it changes there.

use std::collections::BTreeMap;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{OrganizationSettings, SourceKind, Tenant, source_name};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::provenance::{Provenance, VerifiedBy};
use hellojohn_domain::organizations::{Organization, OrganizationId};
use hellojohn_store::UnitOfWork;
use uuid::Uuid;

use super::confinement::is_member_outside;
use crate::{Code, Error, Result};

/// A source that belongs to an organization.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BoundSource<'a> {
    pub(crate) tenant: &'a Tenant,
    pub(crate) kind: SourceKind,
    pub(crate) name: &'a str,
    organization: &'a str,
    /// What an administrator has granted.
    domains: &'a [String],
    group_roles: &'a BTreeMap<String, String>,
}

/// Stands for a confinement that opens no organization.
pub(super) const NO_ORGANIZATION: OrganizationId = OrganizationId(Uuid::nil());

/// What the provider, directory or SCIM source with this name gives to the methods and email addresses that it verifies.
pub(crate) fn provenance_of_source(
    tenant: &Tenant,
    kind: SourceKind,
    name: &str,
    now: Timestamp,
) -> Provenance {
    BoundSource::find(tenant, kind, name).map_or(VerifiedBy::Source.at(now), |source| source.provenance(now))
}

impl<'a> BoundSource<'a> {
    /// The source with this name, if it belongs to an organization.
    pub(crate) fn find(tenant: &'a Tenant, kind: SourceKind, name: &str) -> Option<Self> {
        let settings = &tenant.settings;
        let (name, organization, domains, group_roles) = match kind {
            SourceKind::Provider => {
                let (name, own) = settings.social_providers.get_key_value(name)?;
                let group_roles = own.saml.as_ref().map_or(&own.group_roles, |saml| &saml.group_roles);
                let trusted = &own.trusted_email_domains;
                (
                    name,
                    &own.organization,
                    if trusted.is_empty() { &own.hosted_domains } else { trusted },
                    group_roles,
                )
            }
            SourceKind::Directory => {
                let (name, own) = settings.directories.get_key_value(name)?;
                (name, &own.organization, &own.domains, &own.group_roles)
            }
            SourceKind::Scim => {
                let (name, own) = settings.scim_sources.get_key_value(name)?;
                (name, &own.organization, &own.domains, &own.group_roles)
            }
        };
        Some(Self { tenant, kind, name, organization: organization.as_deref()?, domains, group_roles })
    }

    /// What the sources give that can assign this email address. If they are of several organizations, it opens none of them.
    pub(crate) fn provenance_for_email(
        tenant: &'a Tenant,
        email: &Email,
        at: Timestamp,
    ) -> Option<Provenance> {
        let settings = &tenant.settings;
        let providers = settings.social_providers.keys().map(|name| (SourceKind::Provider, name));
        let directories = settings.directories.keys().map(|name| (SourceKind::Directory, name));
        let scim = settings.scim_sources.keys().map(|name| (SourceKind::Scim, name));
        let sources = providers.chain(directories).chain(scim);
        sources
            .filter_map(|(kind, name)| Self::find(tenant, kind, name))
            .filter(|source| source.is_granted(email))
            .map(|source| source.confinement())
            .reduce(|one, other| if one == other { one } else { NO_ORGANIZATION })
            .map(|organization| VerifiedBy::Organization(organization).at(at))
    }

    /// The source of a login, if it belongs to an organization.
    pub(crate) fn of_login(tenant: &'a Tenant, first: &FirstFactor) -> Option<Self> {
        match first {
            FirstFactor::Provider(name) => Self::find(tenant, SourceKind::Provider, name),
            FirstFactor::Directory(name) => Self::find(tenant, SourceKind::Directory, name),
            FirstFactor::Password
            | FirstFactor::MailCode
            | FirstFactor::Passkey
            | FirstFactor::Impersonation => None,
        }
    }

    /// Whether the email address lies in a granted domain. Without domains, none does.
    pub(crate) fn is_granted(&self, email: &Email) -> bool {
        let own = email.key().rsplit('@').next().unwrap_or_default();
        self.domains.iter().any(|domain| domain.eq_ignore_ascii_case(own))
    }

    /// The one organization that it opens.
    pub(super) fn confinement(&self) -> OrganizationId {
        OrganizationId::parse(self.organization).unwrap_or(NO_ORGANIZATION)
    }

    pub(crate) fn provenance(&self, at: Timestamp) -> Provenance {
        VerifiedBy::Organization(self.confinement()).at(at)
    }

    /// `None` while the tenant has organizations off.
    pub(crate) fn organization_id(&self) -> Option<(OrganizationId, &'a OrganizationSettings)> {
        OrganizationId::parse(self.organization).ok().zip(self.tenant.settings.organizations.as_ref())
    }

    /// `None` if it was deleted, or if the tenant has organizations off.
    pub(crate) async fn read_organization(&self, work: &mut UnitOfWork) -> Result<Option<Organization>> {
        let Some((id, _)) = self.organization_id() else { return Ok(None) };
        Ok(work.organizations().find(&id.into()).await?)
    }

    pub(crate) async fn is_open(&self, work: &mut UnitOfWork) -> Result<bool> {
        Ok(self.read_organization(work).await?.as_ref().is_some_and(Organization::is_active))
    }

    /// # Errors
    /// `provider_not_allowed` unless the organization is active.
    pub(crate) async fn check_open(&self, work: &mut UnitOfWork) -> Result<()> {
        if self.is_open(work).await? {
            return Ok(());
        }
        Err(Error::new(Code::ProviderNotAllowed)
            .detail("the organization of this login method is suspended, disabled or deleted"))
    }

    /// As [`Self::check_open`]. Disabling the organization then waits for `work`, and so finds the session that it stores.
    pub(crate) async fn keep_open(&self, work: &mut UnitOfWork) -> Result<()> {
        if let Some((id, _)) = self.organization_id() {
            work.organizations().begin_login(id).await?;
        }
        self.check_open(work).await
    }

    /// Each group with the role that it gives. Roles that the tenant has not declared are left out.
    pub(crate) fn mapped_roles(&self) -> Vec<(&'a str, String)> {
        let Some((_, settings)) = self.organization_id() else { return Vec::new() };
        let mapped =
            self.group_roles.iter().map(|(group, role)| (group.as_str(), role.trim().to_ascii_lowercase()));
        mapped.filter(|(_, role)| settings.has_role(role)).collect()
    }

    /// Whether the provider with this id belongs to the same organization.
    pub(crate) fn is_beside_provider(&self, id: &str) -> bool {
        Self::find(self.tenant, SourceKind::Provider, source_name(id))
            .is_some_and(|own| own.organization == self.organization)
    }

    /// Whether the user is a member of another organization, also of a disabled one.
    pub(crate) async fn is_member_elsewhere(&self, work: &mut UnitOfWork, user: UserId) -> Result<bool> {
        is_member_outside(work, user, self.confinement()).await
    }
}
