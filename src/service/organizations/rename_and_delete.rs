//! An owner renames or deletes their organization, where the tenant allows that.

use hellojohn_domain::organizations::{Organization, OrganizationId, OrganizationRef};
use hellojohn_domain::values::pasted;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;

use super::locked::lasting_sources;
use super::{LockedOrganization, MemberSession, OrganizationService, organization_settings};
use crate::access::check_impersonation_format;
use crate::audit::{AdminAction, AdminEvent};
use crate::{Code, Error, Result};

/// Most organizations that the page of an account's deletion names.
const MAX_SOLE: usize = 50;

/// An organization whose only member is the user.
#[derive(Debug)]
pub struct SoleOrganization {
    pub id: OrganizationId,
    pub name: String,
    /// Whether this login can delete it together with the account.
    pub can_delete: bool,
}

impl OrganizationService {
    /// The organizations that the deletion of the user's account would leave without members, as far as the login sees them.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn list_sole_organizations(&self, session: &MemberSession) -> Result<Vec<SoleOrganization>> {
        let (login, mut found) = (&session.login, Vec::new());
        let mut work = self.0.stores.read(&login.entry.tenant).await?;
        let mut ids = work.organizations().alone_in(login.user.id).await?;
        ids.retain(|id| login.confinement().is_none_or(|own| own == *id));
        for id in ids.into_iter().take(MAX_SOLE) {
            let Some(Organization { name, .. }) = work.organizations().find(&id.into()).await? else {
                continue;
            };
            let is_owner = match login.check_owner(&self.0.access, &mut work, &id.into()).await {
                Err(error) if error.code() == Code::StorageUnavailable => return Err(error),
                checked => checked.is_ok(),
            };
            let can_delete = is_owner
                && organization_settings(&login.entry.tenant)?.owners_delete
                && lasting_sources(&login.entry.tenant, id).is_empty();
            found.push(SoleOrganization { id, name, can_delete });
        }
        Ok(found)
    }

    /// Changes the name. The other fields belong to the tenant, whose applications trust them.
    ///
    /// # Errors
    /// `forbidden` without `ownersEdit`; `validation_failed`; those of [`Self::read_owned_organization`].
    pub async fn rename_own_organization(
        &self,
        session: &MemberSession,
        named: &OrganizationRef,
        name: &str,
    ) -> Result<()> {
        self.edit_as_owner(session, named, |organization| {
            if !organization_settings(&session.login.entry.tenant)?.owners_edit {
                return Err(closed_to_owners("rename", "ownersEdit"));
            }
            Ok(Organization { name: pasted::trim(name).to_owned(), ..organization })
        })
        .await
    }

    /// Opts the organization out of impersonation, or in again. Every owner may, also without `ownersEdit`.
    ///
    /// # Errors
    /// `upgrade_pending`; those of [`Self::read_owned_organization`].
    pub async fn set_own_impersonation(
        &self,
        session: &MemberSession,
        named: &OrganizationRef,
        allow_impersonation: bool,
    ) -> Result<()> {
        check_impersonation_format(&self.0.plane.view())?;
        self.edit_as_owner(session, named, |organization| {
            Ok(Organization { allow_impersonation, ..organization })
        })
        .await
    }

    async fn edit_as_owner(
        &self,
        session: &MemberSession,
        named: &OrganizationRef,
        edit: impl FnOnce(Organization) -> Result<Organization> + Send,
    ) -> Result<()> {
        let (tenant, object) = (&session.login.entry.tenant, named.to_string());
        let event = AdminEvent::of_tenant(&session.by, AdminAction::EditOrganization, &tenant.slug);
        let edited: Result<()> = Box::pin(async {
            let mut work = self.0.stores.begin(tenant).await?;
            let locked = self.lock_as_owner(&mut work, session, named).await?;
            let changed = edit(locked.organization().clone())?;
            let stored = locked.update(&mut work, changed).await?;
            self.0.stores.commit_with_audit(work, &[event.to(stored.slug.as_str())]).await
        })
        .await;
        self.0.stores.audit_refusal(&event.to(&object), edited).await
    }

    /// # Errors
    /// `forbidden` without `ownersDelete`; `reauthentication_required`; `organization_has_sources`; those of
    /// [`Self::read_owned_organization`].
    pub async fn delete_own_organization(
        &self,
        session: &MemberSession,
        named: &OrganizationRef,
    ) -> Result<()> {
        let (tenant, object) = (&session.login.entry.tenant, named.to_string());
        let event = AdminEvent::of_tenant(&session.by, AdminAction::DeleteOrganization, &tenant.slug);
        let deleted: Result<Vec<BulkTask>> = Box::pin(async {
            // It takes a connection of its own, so it comes before the transaction.
            let is_recent = session.login.is_recent(&self.0.factors).await?;
            let mut work = self.0.stores.begin(tenant).await?;
            let locked = self.lock_as_owner(&mut work, session, named).await?;
            if !organization_settings(tenant)?.owners_delete {
                return Err(closed_to_owners("delete", "ownersDelete"));
            }
            if !is_recent {
                let why = "log in again, with every factor that the account has";
                return Err(Error::new(Code::ReauthenticationRequired).detail(why));
            }
            let (id, slug) = (locked.organization().id, locked.organization().slug.clone());
            locked.delete(&mut work).await?;
            let tasks = work.bulk_changes().running_tasks(&id.to_string()).await?;
            self.0.stores.commit_with_audit(work, &[event.to(slug.as_str())]).await?;
            Ok(tasks)
        })
        .await;
        let tasks = self.0.stores.audit_refusal(&event.to(&object), deleted).await?;
        self.0.bulk_work.work_after_commit(tenant, &tasks).await
    }

    async fn lock_as_owner<'a>(
        &self,
        work: &mut UnitOfWork,
        session: &'a MemberSession,
        named: &OrganizationRef,
    ) -> Result<LockedOrganization<'a>> {
        let locked =
            LockedOrganization::lock(work, &session.login.entry.tenant, named, self.0.clock.now()).await?;
        session.login.check_owner(&self.0.access, work, named).await?;
        Ok(locked)
    }
}

fn closed_to_owners(verb: &str, field: &str) -> Error {
    let why = format!(
        "owners cannot {verb} an organization without the tenant's settings.organizations.{field}; ask an administrator"
    );
    Error::new(Code::Forbidden).detail(why)
}
