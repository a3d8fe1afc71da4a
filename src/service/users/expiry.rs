//! Gives roles and accounts an expiry, and removes them when they have expired.
//!
//! The access decision ignores what has expired, so no right waits for the removal. The removal adds the events, the audit rows
//! and the logout notices.

use std::time::Duration;

use hellojohn_control::documents::Tenant;
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::accounts::user::{User, UserStatus};
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::roles::role::Role;
use hellojohn_store::{Database, UnitOfWork};

use super::UserService;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::health::clock_watch::DeletionClock;
use crate::user_store::visits::run_on_each;
use crate::{Code, Error, Result};

/// A tenant's own database that was used within this time is visited as often as the global one.
const RECENT_USE: Duration = Duration::from_secs(60);
/// Most transactions for a tenant in one run, so that it does not delay the others.
const BATCHES: usize = 10;

impl UserService {
    /// Checks an expiry that an administrator sets.
    ///
    /// # Errors
    /// `validation_failed` at `field` for a time that has passed; `upgrade_pending`.
    pub(super) fn check_expiry(&self, field: &'static str, end: Option<Timestamp>) -> Result<()> {
        let Some(end) = end else { return Ok(()) };
        if end <= self.0.clock.now() {
            return Err(Error::invalid_field(
                field,
                "in_the_past",
                format!("{end} has passed; choose a later time"),
            ));
        }
        if !self.all_nodes_know_expiry() {
            let detail = "older nodes ignore an expiry; set it when the upgrade is complete";
            return Err(Error::new(Code::UpgradePending).detail(detail));
        }
        Ok(())
    }

    pub(super) fn all_nodes_know_expiry(&self) -> bool {
        self.0.plane.view().format() >= CLAIMS_FORMAT
    }

    /// Removes expired roles and disables expired accounts, in the global database and in those that this node has just used.
    ///
    /// # Errors
    /// The first error, after every database was tried.
    pub async fn remove_expired_access(&self, clock: &dyn DeletionClock) -> Result<()> {
        let pools = self.0.stores.pools();
        let mut databases = pools.used_tenants(RECENT_USE);
        databases.extend(pools.global().cloned());
        run_on_each(databases, |database| async move { self.remove_expired_in(&database, clock).await }).await
    }

    /// As [`Self::remove_expired_access`], in the own databases of all tenants. The leader's job.
    pub async fn remove_expired_access_everywhere(&self, clock: &dyn DeletionClock) -> Result<()> {
        let mut entries: Vec<_> = self.0.plane.view().tenants().values().cloned().collect();
        entries.retain(|entry| entry.tenant.settings.user_store.is_some());
        run_on_each(entries, |entry| async move {
            self.remove_expired_in(&self.0.stores.database(&entry.tenant)?, clock).await
        })
        .await
    }

    async fn remove_expired_in(&self, database: &Database, clock: &dyn DeletionClock) -> Result<()> {
        if !self.all_nodes_know_expiry() {
            return Ok(());
        }
        let (names, mut first) = (database.tenants_with_expired_access(self.0.clock.now()).await?, Ok(()));
        if names.is_empty() {
            return Ok(());
        }
        let Some(now) = clock.deletion_time(database).await? else { return Ok(()) };
        for name in names {
            let entry = Slug::parse(&name).ok().and_then(|slug| self.0.plane.view().tenant(&slug).cloned());
            let Some(entry) = entry.filter(|entry| self.0.stores.is_home(database, &entry.tenant)) else {
                continue;
            };
            first = first.and(Box::pin(self.remove_expired_of(&entry.tenant, now)).await);
        }
        first
    }

    async fn remove_expired_of(&self, tenant: &Tenant, now: Timestamp) -> Result<()> {
        let by = Administrator::of_source(&tenant.slug, "job", "expiry", None);
        for _ in 0..BATCHES {
            let mut work = self.0.stores.begin(tenant).await?;
            let users = work.users().lock_some_expired(now).await?;
            if users.is_empty() {
                break;
            }
            let mut done = Vec::new();
            for id in work.roles().remove_expired(&users, now).await? {
                done.push((AdminAction::ChangeRoles, id.to_string()));
            }
            for user in &users {
                if user.is_expired_at(now) && user.status != UserStatus::Disabled {
                    // As an administrator's block, which no SCIM source lifts.
                    work.users().note_admin_block(user.id, true, now).await?;
                    self.disable_locked(&mut work, user.id).await?;
                    done.push((AdminAction::DisableUser, user.id.to_string()));
                }
            }
            let events: Vec<_> = done
                .iter()
                .map(|(action, id)| AdminEvent::of_tenant(&by, *action, &tenant.slug).to(id))
                .collect();
            self.0.stores.commit_with_audit(work, &events).await?;
        }
        Ok(())
    }
}

/// Follows a grant with an expiry. The administrator would otherwise believe that a permanent role now expires.
///
/// # Errors
/// `validation_failed` if one of the added roles has no expiry.
pub(super) async fn check_added_roles_expire(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    user: &User,
    added: &[Role],
) -> Result<()> {
    let expiries = work.roles().held(user.id).await?.expiries(tenant);
    let Some(role) = added.iter().find(|role| !expiries.contains_key(role.as_str())) else { return Ok(()) };
    let why = format!(
        "{} already has {role} without an expiry; remove it first, at its source if it has one. Nothing was changed",
        user.label()
    );
    Err(Error::invalid_field("until", "permanent", why))
}

/// An administrator whose rights expire could keep them through an account that administers for longer. Call it before a
/// change of an account.
///
/// # Errors
/// `forbidden` if the account is still an administrator when the caller's rights expire.
pub(super) async fn check_does_not_outlast(
    work: &mut UnitOfWork,
    by: &Administrator,
    user: &User,
) -> Result<()> {
    let Some(end) = by.rights_expire_at.filter(|end| !user.is_expired_at(*end)) else { return Ok(()) };
    let roles = work.roles().held(user.id).await?.at(end);
    if user.sys_admin || roles.stored().any(Role::is_system) {
        return Err(outlasts(end));
    }
    Ok(())
}

/// Follows a grant of roles. The account's expiry is no excuse, because a colleague may enable the account again.
///
/// # Errors
/// `forbidden` if a `sys:` role outlasts the caller's rights, and did not `before`.
pub(super) async fn check_roles_do_not_outlast(
    work: &mut UnitOfWork,
    by: &Administrator,
    user: &User,
    before: HeldRoles,
) -> Result<()> {
    let Some(end) = by.rights_expire_at else { return Ok(()) };
    let (before, after) = (before.at(end), work.roles().held(user.id).await?.at(end));
    let is_new = |role: &&Role| before.stored().all(|held| held != *role);
    if after.stored().filter(is_new).any(Role::is_system) { Err(outlasts(end)) } else { Ok(()) }
}

/// Follows a new expiry of an account, which was `before`. The expiry of its role is no excuse, because a colleague may extend that.
///
/// # Errors
/// `forbidden` if an administrator's account was extended beyond the caller's rights.
pub(super) async fn check_account_does_not_outlast(
    work: &mut UnitOfWork,
    by: &Administrator,
    user: &User,
    before: Option<Timestamp>,
) -> Result<()> {
    let is_extended = before.is_some_and(|before| !user.is_expired_at(before));
    let Some(end) = by.rights_expire_at.filter(|end| is_extended && !user.is_expired_at(*end)) else {
        return Ok(());
    };
    if user.sys_admin || work.roles().held(user.id).await?.stored().any(Role::is_system) {
        return Err(outlasts(end));
    }
    Ok(())
}

fn outlasts(end: Timestamp) -> Error {
    Error::new(Code::Forbidden).detail(format!(
        "your rights expire at {end}, so you cannot make or change an administrator whose rights last longer; ask a \
         permanent administrator"
    ))
}
