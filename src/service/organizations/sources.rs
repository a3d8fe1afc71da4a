//! What a provider, a directory or a SCIM source does because it belongs to an organization.
//!
//! It adds members, gives them roles there, and ends memberships. `AccessPolicy::source_reaches` says which accounts it may
//! log in to or change. The caller must have locked the member's account.

use std::collections::BTreeMap;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{OrganizationSettings, SourceKind, Tenant, source_name};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::audit::AdminAction;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::organizations::{
    Organization, OrganizationId, OrganizationMember, OrganizationMembership,
};
use hellojohn_domain::roles::role::Role;
use hellojohn_store::UnitOfWork;

use super::{LastOwner, LockedOrganization};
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

    /// The source of a login, if it belongs to an organization.
    pub(crate) fn of_login(tenant: &'a Tenant, first: &FirstFactor) -> Option<Self> {
        match first {
            FirstFactor::Provider(name) => Self::find(tenant, SourceKind::Provider, name),
            FirstFactor::Directory(name) => Self::find(tenant, SourceKind::Directory, name),
            FirstFactor::Password | FirstFactor::MailCode | FirstFactor::Passkey => None,
        }
    }

    /// Whether the email address lies in a granted domain. Without domains, none does.
    pub(crate) fn is_granted(&self, email: &Email) -> bool {
        let own = email.key().rsplit('@').next().unwrap_or_default();
        self.domains.iter().any(|domain| domain.eq_ignore_ascii_case(own))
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
            .detail("the organization of this login method is disabled or deleted"))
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

    /// The source vouches for the user now: the user is a member, also after a removal. Returns what has changed.
    pub(crate) async fn admit(
        &self,
        work: &mut UnitOfWork,
        user: UserId,
        given: &[Role],
        now: Timestamp,
    ) -> Result<Option<AdminAction>> {
        if let Some(member) = self.read_member(work, user).await? {
            let is_changed = self.change_roles(work, &member, given, now).await?;
            return Ok(is_changed.then_some(AdminAction::ChangeOrganizationMember));
        }
        let (id, settings) = self.organization_id().ok_or(Code::ProviderNotAllowed)?;
        let locked = LockedOrganization::lock(work, self.tenant, &id.into(), now).await?;
        let mut member = locked.new_member(user, Some(&self.tenant.source_id(self.kind, self.name)));
        member.give_role(settings.role_of_new_members(), None);
        locked
            .store_member(work, None, &self.with_mapped_roles(settings, member, given), LastOwner::MayGo)
            .await?;
        Ok(Some(AdminAction::AddOrganizationMember))
    }

    /// Lets the roles of a member follow the groups. It makes nobody a member. Whether the roles have changed.
    pub(crate) async fn follow_groups(
        &self,
        work: &mut UnitOfWork,
        user: UserId,
        given: &[Role],
        now: Timestamp,
    ) -> Result<bool> {
        match self.read_member(work, user).await? {
            Some(member) => self.change_roles(work, &member, given, now).await,
            None => Ok(false),
        }
    }

    /// Ends the user's membership, also that of the last owner. Whether there was one.
    pub(crate) async fn dismiss(&self, work: &mut UnitOfWork, user: UserId, now: Timestamp) -> Result<bool> {
        let Some(member) = self.read_member(work, user).await? else { return Ok(false) };
        let locked = LockedOrganization::lock(work, self.tenant, &member.organization_id.into(), now).await?;
        locked.remove_member(work, user, LastOwner::MayGo).await?;
        Ok(true)
    }

    /// Whether the provider with this id belongs to the same organization.
    pub(crate) fn is_beside_provider(&self, id: &str) -> bool {
        Self::find(self.tenant, SourceKind::Provider, source_name(id))
            .is_some_and(|own| own.organization == self.organization)
    }

    /// Whether the user is a member of another organization, also of a disabled one.
    pub(crate) async fn is_member_elsewhere(&self, work: &mut UnitOfWork, user: UserId) -> Result<bool> {
        let own = OrganizationId::parse(self.organization).ok();
        let memberships = work.organizations().of_user(user, None, 2).await?;
        Ok(memberships.iter().any(|membership| Some(membership.organization.id) != own))
    }

    async fn read_member(&self, work: &mut UnitOfWork, user: UserId) -> Result<Option<OrganizationMember>> {
        let Some((id, _)) = self.organization_id() else { return Ok(None) };
        Ok(work.organizations().membership(&id.into(), user).await?.map(|membership| membership.member))
    }

    /// Most logins change nothing, and so do not wait for the organization's lock.
    async fn change_roles(
        &self,
        work: &mut UnitOfWork,
        member: &OrganizationMember,
        given: &[Role],
        now: Timestamp,
    ) -> Result<bool> {
        let Some((id, settings)) = self.organization_id() else { return Ok(false) };
        let after = self.with_mapped_roles(settings, member.clone(), given);
        if after == *member {
            return Ok(false);
        }
        let locked = LockedOrganization::lock(work, self.tenant, &id.into(), now).await?;
        locked.store_member(work, Some(member), &after, LastOwner::MayGo).await?;
        Ok(after.roles != member.roles)
    }

    /// The source decides about the roles that it maps. It never takes the default role.
    fn with_mapped_roles(
        &self,
        settings: &OrganizationSettings,
        mut member: OrganizationMember,
        given: &[Role],
    ) -> OrganizationMember {
        let (source, default) =
            (self.kind.qualify(&self.tenant.source_id(self.kind, self.name)), settings.role_of_new_members());
        for (_, role) in self.mapped_roles() {
            if given.iter().any(|given| given.as_str().eq_ignore_ascii_case(&role)) {
                member.give_role(&role, (role != default).then_some(source.as_str()));
            } else if role != default {
                member.take_role(&role, &source);
            }
        }
        if member.roles.is_empty() {
            member.give_role(default, None);
        }
        member
    }
}

/// Call it before ending the logins of a locked account that then loses links, or joins `joined`. Disabling an organization
/// locks it and then its sessions, so the opposite order could deadlock.
pub(crate) async fn lock_organizations_first(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    user: UserId,
    joined: Option<OrganizationId>,
) -> Result<()> {
    if tenant.settings.organizations.is_some() {
        work.organizations().lock_mapped(user, joined).await?;
    }
    Ok(())
}

/// Takes the roles that a source has mapped, in the tenant and in organizations. `source` is its kind and id.
pub(crate) async fn take_mapped_roles(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    user: UserId,
    source: &str,
    now: Timestamp,
) -> Result<()> {
    work.roles().map(user, source, &[], now).await?;
    let Some(settings) = &tenant.settings.organizations else { return Ok(()) };
    for OrganizationMembership { member, .. } in work.organizations().of_user(user, None, usize::MAX).await? {
        let mut after = member.clone();
        after.forget_source(source);
        if after != member {
            if after.roles.is_empty() {
                after.give_role(settings.role_of_new_members(), None);
            }
            let locked = LockedOrganization::lock(work, tenant, &member.organization_id.into(), now).await?;
            locked.store_member(work, Some(&member), &after, LastOwner::MayGo).await?;
        }
    }
    Ok(())
}
