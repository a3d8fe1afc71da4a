//! The members of groups, and the number of holders of each role. These need no quorum.

use std::collections::BTreeSet;
use std::sync::Arc;

use hellojohn_api::operations::rbac::CountedRole;
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::search_text::SearchWords;
use hellojohn_store::pg::roles::holders::RoleHolder;

use super::{AdditionTerms, NameChanges, RoleService};
use crate::accounts::expiry::{check_added_roles_expire, check_expiry};
use crate::accounts::lookup::lock_user;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::{Code, Result};

/// Most users that one request adds, and most that it removes. Their logins wait for it.
const MAX_CHANGED_MEMBERS: usize = 200;

impl RoleService {
    /// The next roles and groups by name, of those that the words find.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn list_roles(
        &self,
        by: &Administrator,
        tenant: &Slug,
        words: &SearchWords,
        after: Option<&Role>,
        limit: usize,
        count_up_to: Option<u32>,
    ) -> Result<Vec<CountedRole>> {
        let tenant = &self.entry(by, tenant)?.tenant;
        let groups = &tenant.settings.groups;
        let declared = Vec::from_iter(tenant.with_included_roles(groups.keys().map(String::as_str)));
        let deleted: Vec<_> = tenant.deleted_groups.iter().map(String::as_str).collect();
        let mut work = self.0.stores.read(tenant).await?;
        let mut counts = work
            .roles()
            .count_holders([&declared, &deleted], words, after.map_or("", Role::as_str), limit, count_up_to)
            .await?;
        for (name, holders) in &mut counts {
            if tenant.renamed_groups.values().any(|renamed| renamed.to == *name) {
                *holders =
                    work.roles().count_members(name).await?.min(count_up_to.map_or(i64::MAX, i64::from));
            }
        }
        Ok(counts
            .into_iter()
            .map(|(name, holders)| CountedRole { is_group: groups.contains_key(&name), name, holders })
            .collect())
    }

    /// The next direct members of a group, by id.
    ///
    /// # Errors
    /// `tenant_not_found`, `group_not_found`, `storage_unavailable`.
    pub async fn list_members(
        &self,
        by: &Administrator,
        tenant: &Slug,
        group: &Role,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<RoleHolder>> {
        let entry = self.entry_with_group(by, tenant, group)?;
        Ok(self
            .0
            .stores
            .read(&entry.tenant)
            .await?
            .roles()
            .page_of_holders(group.as_str(), after, limit)
            .await?)
    }

    /// Adds and removes members, all or none. Each user gets an audit event.
    ///
    /// # Errors
    /// `tenant_not_found`, `group_not_found`, `user_not_found`, `validation_failed`, `upgrade_pending`, `storage_unavailable`.
    pub async fn change_members(
        &self,
        by: &Administrator,
        tenant: &Slug,
        group: &Role,
        change: &NameChanges<UserId>,
        terms: AdditionTerms,
    ) -> Result<()> {
        let event = AdminEvent::of_tenant(by, AdminAction::ChangeGroup, tenant).to(group.as_str());
        self.0
            .stores
            .audit_refusal(&event, self.try_change_members(&event, tenant, group, change, terms).await)
            .await
    }

    async fn try_change_members(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        group: &Role,
        change: &NameChanges<UserId>,
        terms: AdditionTerms,
    ) -> Result<()> {
        let entry = self.entry_with_group(event.by, tenant, group)?;
        let AdditionTerms { by_email, until, .. } = terms;
        change.check(MAX_CHANGED_MEMBERS, "", |_| false)?;
        check_expiry(&self.0.plane.view(), "until", until, self.0.clock.now())?;
        // Accounts are locked in the order of their ids, so that two requests cannot deadlock.
        let users: BTreeSet<_> = change.add.iter().chain(&change.remove).copied().collect();
        let (mut work, group) = (self.0.stores.begin(&entry.tenant).await?, std::slice::from_ref(group));
        for id in &users {
            let user = lock_user(&mut work, event.by, *id).await.map_err(|error| match error.code() {
                Code::UserNotFound => {
                    error.detail(format!("the tenant {tenant} has no user {id}; nothing was changed"))
                }
                _ => error,
            })?;
            let (add, remove) = if change.add.contains(id) { (group, &[][..]) } else { (&[][..], group) };
            if by_email && !add.is_empty() {
                self.0.accounts.check_owns_email(&mut work, &user, "add").await?;
            }
            let added = terms.roles_to_store(&mut work, &entry.tenant, *id, add).await?;
            work.roles().change_user_until(*id, &added, remove, until, self.0.clock.now()).await?;
            if until.is_some() {
                check_added_roles_expire(&mut work, &entry.tenant, &user, add).await?;
            }
        }
        let ids: Vec<_> = users.iter().map(UserId::to_string).collect();
        let of_user = AdminEvent::of_tenant(event.by, AdminAction::ChangeRoles, tenant);
        let events: Vec<_> = ids.iter().map(|id| of_user.to(id)).chain([*event]).collect();
        self.0.stores.commit_with_audit(work, &events).await
    }

    fn entry_with_group(&self, by: &Administrator, tenant: &Slug, group: &Role) -> Result<Arc<TenantEntry>> {
        let entry = self.entry(by, tenant)?;
        if entry.tenant.settings.groups.contains_key(group.as_str()) {
            Ok(entry)
        } else {
            Err(Code::GroupNotFound.into())
        }
    }
}
