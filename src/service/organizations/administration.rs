//! What administrators do with organizations and their members. It needs no quorum.

use std::sync::Arc;

use hellojohn_api::operations::organizations::{
    NewOrganization, OrganizationBody, OrganizationMemberBody, OrganizationMemberChange, OrganizationPatch,
    UserOrganization,
};
use hellojohn_control::documents::{OrganizationSettings, Patch, SourceKind, Tenant, source_name};
use hellojohn_control::format::{BRANDING_FORMAT, PRODUCTS_FORMAT};
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::organizations::{
    Organization, OrganizationId, OrganizationMember, OrganizationMembership, OrganizationRef,
    OrganizationStatus,
};
use hellojohn_domain::runtime::rng;
use hellojohn_domain::values::derived_slug::derive_slug;
use hellojohn_domain::values::merge_patch::merge;
use hellojohn_domain::values::pasted;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::organizations::list::{OrganizationCursor, OrganizationQuery};
use hellojohn_store::pg::organizations::member_list::MemberCursor;
use hellojohn_store::pg::organizations::members::OrganizationMemberQuery;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;

use super::domains::check_self_service_format;
use super::member_list::{FoundPage, read_members};
use super::own_organizations::slug_with_ending;
use super::{
    LastOwner, LockedOrganization, OrganizationService, organization_not_found, organization_settings,
};
use crate::access::check_impersonation_format;
use crate::accounts::lookup::{find_user, lock_user};
use crate::accounts::setup_owners::check_makes_no_setup_owner;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::request::bulk_work::await_change;
use crate::{Code, Error, Result};

impl OrganizationService {
    /// At most `limit` organizations after `after`.
    ///
    /// # Errors
    /// `tenant_not_found`, `organizations_off`, `storage_unavailable`.
    pub async fn list_organizations(
        &self,
        by: &Administrator,
        tenant: &Slug,
        search: &OrganizationQuery,
        after: Option<&OrganizationCursor>,
        limit: usize,
    ) -> Result<FoundPage<OrganizationBody, OrganizationCursor>> {
        let entry = self.entry(by, tenant)?;
        organization_settings(&entry.tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let page = work.organizations().page(search, after, limit).await?;
        let mut items: Vec<OrganizationBody> = page.found.into_iter().map(OrganizationBody::from).collect();
        if search.has_member_counts {
            let ids: Vec<OrganizationId> = items.iter().map(|item| item.id).collect();
            let counts = work.organizations().count_members(&ids).await?;
            let keys = work.organizations().count_keys(&ids, self.0.clock.now()).await?;
            for (item, (count, keys)) in items.iter_mut().zip(counts.into_iter().zip(keys)) {
                (item.member_count, item.key_count) = (Some(count.unsigned_abs()), Some(keys.unsigned_abs()));
            }
        }
        let total = if search.has_total { Some(work.organizations().count(search).await?) } else { None };
        Ok(FoundPage { items, next: page.stopped_at, total })
    }

    /// # Errors
    /// `organization_not_found`; those of [`Self::list_organizations`].
    pub async fn read_organization(
        &self,
        by: &Administrator,
        tenant: &Slug,
        named: &OrganizationRef,
    ) -> Result<OrganizationBody> {
        let entry = self.entry(by, tenant)?;
        organization_settings(&entry.tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        Ok(find_organization(&mut work, &entry.tenant, named).await?.into())
    }

    /// # Errors
    /// `validation_failed`, `organization_exists`; those of [`Self::list_organizations`].
    pub async fn create_organization(
        &self,
        by: &Administrator,
        tenant: &Slug,
        new: &NewOrganization,
    ) -> Result<OrganizationBody> {
        let event = AdminEvent::of_tenant(by, AdminAction::CreateOrganization, tenant);
        let created: Result<OrganizationBody> = async {
            let (entry, name) = (self.entry(by, tenant)?, pasted::trim(&new.name));
            let id = OrganizationId(rng::uuid(self.0.rng.as_ref()));
            let slug = match new.slug.clone().or_else(|| derive_slug(name)) {
                Some(slug) => slug,
                None => slug_with_ending(name, id)?,
            };
            let organization = Organization {
                custom: new.custom.clone().unwrap_or_default(),
                ..Organization::new(id, slug, name.to_owned(), self.0.clock.now())
            };
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            LockedOrganization::create(&mut work, &entry.tenant, organization.clone()).await?;
            self.0.stores.commit_with_audit(work, &[event.to(organization.slug.as_str())]).await?;
            Ok(organization.into())
        }
        .await;
        self.0.stores.audit_refusal(&event, created).await
    }

    /// # Errors
    /// `validation_failed`; `busy` while the sessions of a disabled organization are being ended; `upgrade_pending`;
    /// those of [`Self::read_organization`].
    pub async fn edit_organization(
        &self,
        by: &Administrator,
        tenant: &Slug,
        named: &OrganizationRef,
        patch: &OrganizationPatch,
    ) -> Result<OrganizationBody> {
        let (event, object) =
            (AdminEvent::of_tenant(by, AdminAction::EditOrganization, tenant), named.to_string());
        let edited: Result<(Arc<TenantEntry>, Organization, Vec<BulkTask>)> = Box::pin(async {
            let entry = self.entry(by, tenant)?;
            if matches!(patch.status, Patch::Set(OrganizationStatus::Suspended))
                && self.0.plane.view().format() < PRODUCTS_FORMAT
            {
                let why =
                    "older nodes take the status suspended for disabled; set it when the upgrade is complete";
                return Err(Error::new(Code::UpgradePending).detail(why));
            }
            if patch.max_members.as_set().is_some() || patch.self_service_sso.as_set() == Some(&true) {
                check_self_service_format(self.0.plane.view().format())?;
            }
            if patch.allow_impersonation.as_set() == Some(&false) {
                check_impersonation_format(&self.0.plane.view())?;
            }
            if patch.logo_url.as_set().is_some() && self.0.plane.view().format() < BRANDING_FORMAT {
                let why =
                    "older nodes do not know the logos of organizations; set it when the upgrade is complete";
                return Err(Error::new(Code::UpgradePending).detail(why));
            }
            if !matches!(patch.status, Patch::Keep | Patch::Set(OrganizationStatus::Disabled)) {
                Box::pin(self.finish_bulk_changes(&entry.tenant, named)).await?;
            }
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            let locked =
                LockedOrganization::lock(&mut work, &entry.tenant, named, self.0.clock.now()).await?;
            let changed = patched(locked.organization(), patch);
            let stored = locked.update(&mut work, changed).await?;
            // A repeated request continues the change of the first.
            let tasks = if patch.status.is_keep() {
                Vec::new()
            } else {
                work.bulk_changes().running_tasks(&stored.id.to_string()).await?
            };
            self.0.stores.commit_with_audit(work, &[event.to(stored.slug.as_str())]).await?;
            Ok((entry, stored, tasks))
        })
        .await;
        let (entry, stored, tasks) = self.0.stores.audit_refusal(&event.to(&object), edited).await?;
        self.0.bulk_work.work_after_commit(&entry.tenant, &tasks).await?;
        Ok(stored.into())
    }

    /// Comes before enabling or suspending, so that no session revives which the disabling has missed or not reached.
    async fn finish_bulk_changes(&self, tenant: &Tenant, named: &OrganizationRef) -> Result<()> {
        organization_settings(tenant)?;
        let (mut work, now) = (self.0.stores.begin(tenant).await?, self.0.clock.now());
        let locked = LockedOrganization::lock(&mut work, tenant, named, now).await?;
        if locked.organization().status != OrganizationStatus::Disabled {
            return Ok(work.commit().await?);
        }
        await_change(&mut work, &locked.disabling_task(), 0, now).await?;
        let tasks = work.bulk_changes().running_tasks(&locked.organization().id.to_string()).await?;
        work.commit().await?;
        self.0.bulk_work.finish_changes(tenant, &tasks).await
    }

    /// # Errors
    /// `organization_has_sources`; those of [`Self::read_organization`].
    pub async fn delete_organization(
        &self,
        by: &Administrator,
        tenant: &Slug,
        named: &OrganizationRef,
    ) -> Result<()> {
        let (event, object) =
            (AdminEvent::of_tenant(by, AdminAction::DeleteOrganization, tenant), named.to_string());
        let deleted: Result<(Arc<TenantEntry>, Vec<BulkTask>)> = Box::pin(async {
            let entry = self.entry(by, tenant)?;
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            let locked =
                LockedOrganization::lock(&mut work, &entry.tenant, named, self.0.clock.now()).await?;
            let (id, slug) = (locked.organization().id, locked.organization().slug.clone());
            locked.delete(&mut work).await?;
            let tasks = work.bulk_changes().running_tasks(&id.to_string()).await?;
            self.0.stores.commit_with_audit(work, &[event.to(slug.as_str())]).await?;
            Ok((entry, tasks))
        })
        .await;
        let (entry, tasks) = self.0.stores.audit_refusal(&event.to(&object), deleted).await?;
        self.0.bulk_work.work_after_commit(&entry.tenant, &tasks).await
    }

    /// At most `limit` members after `after`.
    ///
    /// # Errors
    /// Those of [`Self::read_organization`].
    pub async fn list_organization_members(
        &self,
        by: &Administrator,
        tenant: &Slug,
        named: &OrganizationRef,
        search: &OrganizationMemberQuery,
        after: Option<&MemberCursor>,
        limit: usize,
    ) -> Result<FoundPage<OrganizationMemberBody, MemberCursor>> {
        let entry = self.entry(by, tenant)?;
        organization_settings(&entry.tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let id = find_organization(&mut work, &entry.tenant, named).await?.id;
        read_members(&mut work, &entry.tenant, id, search, after, limit).await
    }

    /// # Errors
    /// `user_not_found`, `organization_member_not_found`; those of [`Self::read_organization`].
    pub async fn read_organization_member(
        &self,
        by: &Administrator,
        tenant: &Slug,
        named: &OrganizationRef,
        id: UserId,
    ) -> Result<OrganizationMemberBody> {
        let entry = self.entry(by, tenant)?;
        let settings = organization_settings(&entry.tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let organization = find_organization(&mut work, &entry.tenant, named).await?;
        let user = find_user(&mut work, id).await?;
        let found = work.organizations().membership(&organization.id.into(), id).await?;
        let membership = found.ok_or_else(|| super::member_not_found(&organization.slug))?;
        Ok(member_body(settings, &membership.member, &user))
    }

    /// Adds a member, or replaces the roles of a present one.
    ///
    /// # Errors
    /// `user_not_found`, `validation_failed`, `last_owner`; those of [`Self::read_organization`].
    pub async fn put_organization_member(
        &self,
        by: &Administrator,
        tenant: &Slug,
        named: &OrganizationRef,
        id: UserId,
        change: &OrganizationMemberChange,
    ) -> Result<OrganizationMemberBody> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::AddOrganizationMember, tenant).to(&object);
        let put: Result<OrganizationMemberBody> = async {
            let entry = self.entry(by, tenant)?;
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            let user = lock_user(&mut work, by, id).await?;
            let locked =
                LockedOrganization::lock(&mut work, &entry.tenant, named, self.0.clock.now()).await?;
            if change.by_email {
                self.0.accounts.check_owns_email(&mut work, &user, "email").await?;
            }
            let (member, action) = match locked.add_member(&mut work, id, &change.roles, None).await? {
                Some(added) => (added, event.action),
                None if change.roles.is_empty() => {
                    (locked.existing_member(&mut work, id).await?, AdminAction::ChangeOrganizationMember)
                }
                None => (
                    locked.change_member(&mut work, id, &change.roles, LastOwner::Stays).await?,
                    AdminAction::ChangeOrganizationMember,
                ),
            };
            if !change.roles.is_empty() {
                check_makes_no_setup_owner(by, &entry.tenant, locked.organization(), &member.roles)?;
            }
            self.0.stores.commit_with_audit(work, &[AdminEvent { action, ..event }]).await?;
            Ok(member_body(organization_settings(&entry.tenant)?, &member, &user))
        }
        .await;
        self.0.stores.audit_refusal(&event, put).await
    }

    /// # Errors
    /// `user_not_found`, `organization_member_not_found`, `last_owner`; those of [`Self::read_organization`].
    pub async fn remove_organization_member(
        &self,
        by: &Administrator,
        tenant: &Slug,
        named: &OrganizationRef,
        id: UserId,
    ) -> Result<()> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::RemoveOrganizationMember, tenant).to(&object);
        let removed: Result<()> = async {
            let entry = self.entry(by, tenant)?;
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            lock_user(&mut work, by, id).await?;
            let locked =
                LockedOrganization::lock(&mut work, &entry.tenant, named, self.0.clock.now()).await?;
            locked.remove_member(&mut work, id, LastOwner::Stays).await?;
            self.0.stores.commit_with_audit(work, &[event]).await?;
            Ok(())
        }
        .await;
        self.0.stores.audit_refusal(&event, removed).await
    }

    /// The next organizations of a user by slug.
    ///
    /// # Errors
    /// `user_not_found`; those of [`Self::list_organizations`].
    pub async fn organizations_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        after: Option<&Slug>,
        limit: usize,
    ) -> Result<Vec<UserOrganization>> {
        let entry = self.entry(by, tenant)?;
        let settings = organization_settings(&entry.tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        find_user(&mut work, id).await?;
        let found = work.organizations().of_user(id, after, limit).await?;
        let item = |found: OrganizationMembership| UserOrganization {
            roles: settings.roles_in_force(&found.member.roles),
            organization: found.organization.into(),
        };
        Ok(found.into_iter().map(item).collect())
    }
}

pub(super) async fn find_organization(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    named: &OrganizationRef,
) -> Result<Organization> {
    work.organizations().find(named).await?.ok_or_else(|| organization_not_found(tenant, named))
}

fn patched(before: &Organization, patch: &OrganizationPatch) -> Organization {
    let mut after = before.clone();
    patch.name.clone().map(|name| pasted::trim(&name).to_owned()).apply_or_default(&mut after.name);
    match patch.status {
        Patch::Keep => {}
        Patch::Clear => after.status = OrganizationStatus::Active,
        Patch::Set(status) => after.status = status,
    }
    let rule = patch.require.clone().map(|rule| before.require.clone().unwrap_or_default().merged(&rule));
    rule.apply_option(&mut after.require);
    patch.self_service_sso.clone().apply_or_default(&mut after.self_service_sso);
    patch.max_members.clone().apply_option(&mut after.max_members);
    if !patch.allow_impersonation.is_keep() {
        after.allow_impersonation = patch.allow_impersonation.as_set() != Some(&false);
    }
    patch.logo_url.clone().map(|url| pasted::trim(&url).to_owned()).apply_option(&mut after.logo_url);
    match &patch.custom {
        Patch::Keep => {}
        Patch::Clear => after.custom.clear(),
        Patch::Set(custom) => merge(&mut after.custom, custom),
    }
    after
}

pub(super) fn member_body(
    settings: &OrganizationSettings,
    member: &OrganizationMember,
    user: &User,
) -> OrganizationMemberBody {
    OrganizationMemberBody {
        user_id: user.id.to_string(),
        email: user.label().to_owned(),
        name: user.name(),
        roles: settings.roles_in_force(&member.roles),
        role_sources: member
            .role_sources
            .iter()
            .filter(|(role, _)| member.roles.contains(role))
            .map(names_of_sources)
            .collect(),
        source: member.source.as_deref().map(|id| source_name(id).to_owned()),
        created_at: member.created_at,
    }
}

fn names_of_sources((role, sources): (&String, &Vec<String>)) -> (String, Vec<String>) {
    let ids = sources.iter().filter_map(|source| SourceKind::split(source));
    (role.clone(), ids.map(|(_, id)| source_name(id).to_owned()).collect())
}
