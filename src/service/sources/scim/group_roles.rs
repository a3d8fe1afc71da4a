//! Gives the members of SCIM groups the roles that their source maps. A request mends a portion of the accounts. A job
//! mends the rest, also after the map was changed.

use std::collections::BTreeSet;
use std::time::Duration;

use data_encoding::HEXLOWER;
use hellojohn_control::Slug;
use hellojohn_control::documents::{ScimSource, SourceKind, Tenant};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::roles::role::Role;
use hellojohn_store::UnitOfWork;
use unicode_normalization::UnicodeNormalization as _;

use super::ScimService;
use crate::Result;
use crate::access::BoundSource;
use crate::audit::{AdminAction, AdminEvent, Administrator};

const EVERY: Duration = Duration::from_secs(60);

impl ScimService {
    /// Mends a portion of the accounts. Whether it has changed any.
    pub(super) async fn map_group_roles(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        name: &str,
        source: &ScimSource,
    ) -> Result<bool> {
        let (id, bound) =
            (tenant.source_id(SourceKind::Scim, name), BoundSource::find(tenant, SourceKind::Scim, name));
        let mapped =
            source.group_roles.iter().filter_map(|(group, role)| Some((group, Role::parse(role).ok()?)));
        // An organization's source gives no role of the tenant, and takes back those from before it was the organization's.
        let (groups, roles): (Vec<_>, Vec<_>) = mapped
            .filter(|(_, role)| !role.is_system() && bound.is_none())
            .flat_map(|(group, role)| unicode_forms(group).into_iter().map(move |form| (form, role.clone())))
            .unzip();
        let (mapped_as, roles) =
            (SourceKind::Scim.qualify(&id), roles.iter().map(Role::as_str).collect::<Vec<_>>());
        let stale = work.scim().stale_roles((&id, &mapped_as), (&groups, &roles)).await?;
        for (id, roles) in &stale {
            let roles: Vec<Role> = roles.iter().filter_map(|role| Role::parse(role).ok()).collect();
            if work.users().find_for_update(UserId(*id)).await?.is_some() {
                work.roles().map(UserId(*id), &mapped_as, &roles, self.0.clock.now()).await?;
            }
        }
        match bound.filter(|_| stale.is_empty()) {
            Some(source) => Box::pin(self.map_member_roles(work, source, &id)).await,
            None => Ok(!stale.is_empty()),
        }
    }

    /// Mends a portion of the organization's members. Whether it has changed any.
    async fn map_member_roles(
        &self,
        work: &mut UnitOfWork,
        source: BoundSource<'_>,
        id: &str,
    ) -> Result<bool> {
        let Some((organization, settings)) = source.organization_id() else { return Ok(false) };
        let (groups, roles): (Vec<_>, Vec<_>) = source
            .mapped_roles()
            .into_iter()
            .flat_map(|(group, role)| unicode_forms(group).into_iter().map(move |form| (form, role.clone())))
            .unzip();
        if roles.is_empty() {
            return Ok(false);
        }
        let kept = settings.role_of_new_members();
        let stale = work.scim().stale_members((id, organization), (&groups, &roles), kept).await?;
        // All accounts are locked before the organization is.
        for (user, _) in &stale {
            work.users().find_for_update(UserId(*user)).await?;
        }
        let mut is_changed = false;
        for (user, roles) in &stale {
            let roles: Vec<Role> = roles.iter().filter_map(|role| Role::parse(role).ok()).collect();
            is_changed |= source.follow_groups(work, UserId(*user), &roles, self.0.clock.now()).await?;
        }
        Ok(is_changed)
    }

    /// Commits with `event`, and with an event for each other user whose roles have changed.
    pub(super) async fn commit_mapped_roles(
        &self,
        mut work: UnitOfWork,
        by: &Administrator,
        tenant: &Slug,
        source: &ScimSource,
        event: Option<AdminEvent<'_>>,
    ) -> Result<()> {
        let mut users = work.audit().changed_targets()?;
        users.retain(|user| event.is_none_or(|event| event.object != Some(user.as_str())));
        let action = if source.organization.is_some() {
            AdminAction::ChangeOrganizationMember
        } else {
            AdminAction::ChangeRoles
        };
        let of_user = AdminEvent::of_tenant(by, action, tenant);
        let mut events: Vec<AdminEvent<'_>> = users.iter().map(|user| of_user.to(user)).collect();
        if let Some(event) = event {
            events.push(event);
        }
        self.0.stores.commit_with_audit(work, &events).await
    }

    /// Mends the accounts of the sources whose turn it is, unless another node does.
    ///
    /// # Errors
    /// The first error of a user database.
    pub async fn follow_scim_groups(&self) -> Result<()> {
        let (view, mut outcome) = (self.0.plane.view(), Ok(()));
        for entry in view.tenants().values() {
            for (name, source) in &entry.tenant.settings.scim_sources {
                outcome = outcome.and(self.follow_source(&entry.tenant, name, source).await);
            }
        }
        outcome
    }

    async fn follow_source(&self, tenant: &Tenant, name: &str, source: &ScimSource) -> Result<()> {
        let job = HEXLOWER.encode(&self.0.hasher.hash(&[tenant.slug.as_str().as_bytes(), name.as_bytes()]));
        let mut is_due = self.0.stores.database(tenant)?.claim_job(&format!("scim.{job}"), EVERY).await?;
        let id = tenant.source_id(SourceKind::Scim, name);
        let by = Administrator::of_source(&tenant.slug, "scim", name, None);
        while is_due {
            let mut work = self.0.stores.begin(tenant).await?;
            work.scim().begin(&id, true).await?;
            is_due = self.map_group_roles(&mut work, tenant, name, source).await?;
            Box::pin(self.commit_mapped_roles(work, &by, &tenant.slug, source, None)).await?;
        }
        Ok(())
    }
}

/// The database has the name of a group in the Unicode form that its source has sent.
fn unicode_forms(group: &str) -> BTreeSet<String> {
    let name = group.trim().to_lowercase();
    let (composed, decomposed): (String, String) = (name.nfc().collect(), name.nfd().collect());
    BTreeSet::from([name, composed, decomposed])
}
