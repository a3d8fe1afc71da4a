//! Roles of accounts and permissions of roles.
//!
//! The modules below have the members of groups, renames, requests to join, and expiries.

mod expiries;
pub mod holders;
pub mod membership_requests;
mod renamed;

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::audit::AuditChanges;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::roles::role::{Permission, Role};
use sqlx::types::Json;
use uuid::Uuid;

use super::rows::to_db;
use super::statement::statement;
use crate::error::StoreError;
use crate::unit_of_work::UnitOfWork;

/// The roles of the unit of work's tenant.
#[derive(Debug)]
pub struct Roles<'a>(pub(crate) &'a mut UnitOfWork);

/// The permissions of each role.
pub type RolePermissions = BTreeMap<Role, BTreeSet<Permission>>;

/// What a unit of work remembers about roles.
#[derive(Debug, Default)]
pub(crate) struct RoleNotes {
    pub(crate) read_with_lock: bool,
    /// Every change of roles locks the account, so only this unit of work can make them stale.
    pub(crate) of_locked_user: Option<(UserId, HeldRoles)>,
    /// The users who have lost a role.
    pub(crate) losers: Vec<Uuid>,
    /// The present name of each renamed group, by its former name.
    pub(crate) renames: BTreeMap<String, String>,
    /// Reads leave out the roles that have expired at this time.
    pub(crate) now: Timestamp,
}

// Changes lock the account or role first, because limits are counted under the lock. An account has a row to lock. A
// role is only a name, so an advisory lock stands for it until the commit.
const LOCK_USER: &str = "SELECT 1 FROM users WHERE tenant = $1 AND id = $2 FOR NO KEY UPDATE";
const LOCK_ROLE: &str =
    "SELECT 1 FROM pg_advisory_xact_lock(hashtextextended('role:' || $1 || ':' || $2, 0))";

const OF_USER: &str =
    "SELECT role FROM live_roles($3) WHERE tenant = $1 AND user_id = $2 ORDER BY role COLLATE \"C\"";
// Only a role that expires gets the new expiry, so a permanent or mapped one is never shortened.
const GRANT: &str = "WITH renewed AS (UPDATE user_roles SET expires_at = $5 \
        WHERE tenant = $1 AND user_id = $2 AND role = ANY($3) AND expires_at IS NOT NULL) \
    INSERT INTO user_roles (tenant, user_id, role, granted_at, expires_at) \
    SELECT $1, $2, role, $4, $5 FROM unnest($3::text[]) AS role ON CONFLICT DO NOTHING";
// From now on the administrator decides about these roles, also about those that a source has mapped.
const WITHDRAW: &str = "WITH unmapped AS ( \
     DELETE FROM mapped_roles WHERE tenant = $1 AND user_id = $2 AND (role = ANY($3) OR role = ANY($4))) \
     DELETE FROM user_roles WHERE tenant = $1 AND user_id = $2 AND role = ANY($3)";

const OF_TENANT: &str = "SELECT role, permission FROM role_permissions WHERE tenant = $1";
const ALLOW: &str = "INSERT INTO role_permissions (tenant, role, permission, granted_at) \
    SELECT $1, $2, permission, $4 FROM unnest($3::text[]) AS permission ON CONFLICT DO NOTHING";
const DISALLOW: &str =
    "DELETE FROM role_permissions WHERE tenant = $1 AND role = $2 AND permission = ANY($3)";

/// The query of the function `held_roles`, which would start an executor for each row. It has the snapshot of its statement.
macro_rules! roles_of {
    ($tenant:literal, $user:literal) => {
        concat!(
            "(SELECT COALESCE(jsonb_object_agg(r.name, r.terms), '{}') FROM role_terms(",
            $tenant,
            ", ",
            $user,
            ") r)"
        )
    };
}
pub(super) use roles_of;

const HELD: &str = "SELECT held_roles($1, $2)";
const OF_ROLES: &str = "SELECT DISTINCT permission COLLATE \"C\" AS permission FROM role_permissions \
    WHERE tenant = $1 AND role = ANY($2) ORDER BY permission LIMIT $3";

// A role that an administrator has given is not recorded as mapped, so it stays when the group goes. One that another
// source maps stays, too. A directory or SCIM source takes over a role that would expire. A provider does not, because
// its roles count only in its own sessions.
const MAP: &str = "WITH dropped AS ( \
        DELETE FROM mapped_roles WHERE tenant = $1 AND user_id = $2 AND source = $3 AND role <> ALL($4) RETURNING role), \
    others AS (SELECT role FROM mapped_roles WHERE tenant = $1 AND user_id = $2 AND source <> $3), \
    withdrawn AS ( \
        DELETE FROM user_roles WHERE tenant = $1 AND user_id = $2 \
            AND role IN (SELECT role FROM dropped EXCEPT SELECT role FROM others) RETURNING role), \
    granted AS ( \
        INSERT INTO user_roles (tenant, user_id, role, granted_at) SELECT $1, $2, role, $5 FROM unnest($4::text[]) AS role \
        ON CONFLICT DO NOTHING RETURNING role), \
    taken_over AS ( \
        UPDATE user_roles SET expires_at = NULL \
        WHERE tenant = $1 AND user_id = $2 AND role = ANY($4) AND expires_at IS NOT NULL \
            AND $3 NOT LIKE 'provider:%' RETURNING role), \
    recorded AS ( \
        INSERT INTO mapped_roles (tenant, user_id, source, role) SELECT $1, $2, $3, role \
        FROM (TABLE granted UNION TABLE taken_over UNION SELECT role FROM others WHERE role = ANY($4)) given ON CONFLICT DO NOTHING \
        RETURNING role) \
    SELECT EXISTS (TABLE dropped), EXISTS (TABLE recorded), \
        ARRAY(SELECT role FROM granted), ARRAY(SELECT role FROM withdrawn)";

impl Roles<'_> {
    /// Makes this unit of work ignore the roles that have expired at this time of the node's clock.
    pub fn read_at(&mut self, now: Timestamp) -> Result<(), StoreError> {
        self.0.transaction("roles.read_at")?.roles.now = now;
        Ok(())
    }

    /// The time of [`Self::read_at`].
    pub(super) fn now(&mut self) -> Result<Timestamp, StoreError> {
        Ok(self.0.transaction("roles.now")?.roles.now)
    }

    /// Makes these the roles that the account has by the groups of `source`. Whether those changed. The account's row must
    /// be locked.
    pub async fn map(
        &mut self,
        user: UserId,
        source: &str,
        roles: &[Role],
        now: Timestamp,
    ) -> Result<bool, StoreError> {
        Box::pin(self.move_roles_of(user)).await?;
        let names: Vec<&str> = roles.iter().map(Role::as_str).collect();
        let (has_lost, has_gained, added, removed): (bool, bool, Vec<String>, Vec<String>) = statement!(
            self.0,
            "roles.map",
            sqlx::query_as(MAP),
            [user.0, source, names, to_db(now)],
            fetch_one
        )?;
        if has_lost || has_gained {
            self.note_change(has_lost.then_some(user.0))?;
        }
        let changes = AuditChanges { added, removed, ..AuditChanges::default() };
        self.0.audit().note_changes(user.to_string(), changes)?;
        Ok(has_lost || has_gained)
    }

    /// Every statement that changes the roles of users calls this.
    pub(super) fn note_change(&mut self, losers: impl IntoIterator<Item = Uuid>) -> Result<(), StoreError> {
        let notes = &mut self.0.transaction("roles.note_change")?.roles;
        notes.of_locked_user = None;
        notes.losers.extend(losers);
        Ok(())
    }

    /// The account's roles, by name.
    pub async fn of_user(&mut self, user: UserId) -> Result<Vec<Role>, StoreError> {
        const NAME: &str = "roles.of_user";
        let now = to_db(self.now()?);
        let (connection, tenant, call) = self.0.call(NAME)?;
        let query = sqlx::query_scalar(OF_USER).bind(tenant.as_str()).bind(user.0).bind(now);
        let rows: Vec<String> = call.run(query.fetch_all(connection)).await?;
        let names = rows.iter().map(|row| self.present_name(row)).collect::<Result<BTreeSet<_>, _>>()?;
        names
            .iter()
            .map(|name| Role::parse(name).map_err(|why| StoreError::internal(NAME, why.to_string())))
            .collect()
    }

    /// The account's roles with their terms.
    pub async fn held(&mut self, user: UserId) -> Result<HeldRoles, StoreError> {
        let now = self.now()?;
        if let Some((locked, roles)) = &self.0.transaction("roles.held")?.roles.of_locked_user
            && *locked == user
        {
            return Ok(roles.clone().at(now));
        }
        statement!(self.0, "roles.held", sqlx::query_scalar(HELD), [user.0], fetch_one)
            .map(|Json(roles): Json<HeldRoles>| roles.at(now))
    }

    /// The permissions of these roles, by name; at most `limit`.
    pub async fn permissions_of(
        &mut self,
        roles: &[&str],
        limit: usize,
    ) -> Result<Vec<Permission>, StoreError> {
        const NAME: &str = "roles.permissions_of_session";
        let roles = self.stored_names(roles)?;
        let (connection, tenant, call) = self.0.call(NAME)?;
        let query = sqlx::query_scalar(OF_ROLES)
            .bind(tenant.as_str())
            .bind(roles)
            .bind(i64::try_from(limit).unwrap_or(i64::MAX));
        let rows: Vec<String> = call.run(query.fetch_all(connection)).await?;
        rows.iter()
            .map(|row| Permission::parse(row).map_err(|why| StoreError::internal(NAME, why.to_string())))
            .collect()
    }

    /// Adds and removes roles of an account and returns the result. `None` if the account does not exist. Locks the
    /// account's row.
    pub async fn change_user(
        &mut self,
        user: UserId,
        add: &[Role],
        remove: &[Role],
        now: Timestamp,
    ) -> Result<Option<Vec<Role>>, StoreError> {
        self.change_user_until(user, add, remove, None, now).await
    }

    /// As [`Self::change_user`], and the added roles expire at `until`. Those that are permanent or mapped then stay so.
    pub async fn change_user_until(
        &mut self,
        user: UserId,
        add: &[Role],
        remove: &[Role],
        until: Option<Timestamp>,
        now: Timestamp,
    ) -> Result<Option<Vec<Role>>, StoreError> {
        let (connection, tenant, call) = self.0.call("roles.lock_user")?;
        let query = sqlx::query(LOCK_USER).bind(tenant.as_str()).bind(user.0);
        if call.run(query.fetch_optional(connection)).await?.is_none() {
            return Ok(None);
        }
        Box::pin(self.move_roles_of(user)).await?;
        let before = Box::pin(self.of_user(user)).await?;
        let removed =
            remove.iter().map(|role| self.present_name(role.as_str())).collect::<Result<Vec<_>, _>>()?;
        let names = |roles: &[Role]| roles.iter().map(|role| role.as_str().to_owned()).collect::<Vec<_>>();
        if until.is_some() && !add.is_empty() {
            self.0.audit().note_changes(user.to_string(), AuditChanges::of_fields(["until".to_owned()]))?;
        }
        let unmapped = if until.is_none() { names(add) } else { Vec::new() };
        let (connection, tenant, call) = self.0.call("roles.withdraw")?;
        let query = sqlx::query(WITHDRAW).bind(tenant.as_str()).bind(user.0).bind(removed).bind(unmapped);
        call.run(query.execute(connection)).await?;
        let (connection, tenant, call) = self.0.call("roles.grant")?;
        let query = sqlx::query(GRANT).bind(tenant.as_str()).bind(user.0).bind(names(add)).bind(to_db(now));
        call.run(query.bind(until.map(to_db)).execute(connection)).await?;
        self.note_change((!remove.is_empty()).then_some(user.0))?;
        let after = self.of_user(user).await?;
        let changes = AuditChanges::of_names(before.iter().map(Role::as_str), after.iter().map(Role::as_str));
        self.0.audit().note_changes(user.to_string(), changes)?;
        Ok(Some(after))
    }

    /// The permissions of a role, by name.
    pub async fn of_role(&mut self, role: &Role) -> Result<Vec<Permission>, StoreError> {
        const NAME: &str = "roles.of_role";
        let names = self.stored_names(&[role.as_str()])?;
        let (connection, tenant, call) = self.0.call(NAME)?;
        let query = sqlx::query_scalar(OF_ROLES).bind(tenant.as_str()).bind(names).bind(i64::MAX);
        let rows: Vec<String> = call.run(query.fetch_all(connection)).await?;
        rows.iter()
            .map(|row| Permission::parse(row).map_err(|why| StoreError::internal(NAME, why.to_string())))
            .collect()
    }

    /// The permissions of all roles that have any.
    pub async fn all_permissions(&mut self) -> Result<RolePermissions, StoreError> {
        let rows: Vec<(String, String)> =
            statement!(self.0, "roles.all_permissions", sqlx::query_as(OF_TENANT), [], fetch_all)?;
        let mut roles = RolePermissions::new();
        for (role, permission) in rows {
            let role = self.present_name(&role)?;
            let (Ok(role), Ok(permission)) = (Role::parse(&role), Permission::parse(&permission)) else {
                return Err(StoreError::internal(
                    "roles.all_permissions",
                    format!("a row of the role {role:?} is not valid"),
                ));
            };
            roles.entry(role).or_default().insert(permission);
        }
        Ok(roles)
    }

    /// Adds and removes permissions of a role and returns the result.
    pub async fn change_role(
        &mut self,
        role: &Role,
        add: &[Permission],
        remove: &[Permission],
        now: Timestamp,
    ) -> Result<Vec<Permission>, StoreError> {
        // Permissions of a role depend on no account.
        self.0.lock_generation().await?;
        let name = self.present_name(role.as_str())?;
        let (connection, tenant, call) = self.0.call("roles.lock_role")?;
        let query = sqlx::query(LOCK_ROLE).bind(tenant.as_str()).bind(name.as_str());
        call.run(query.execute(connection)).await?;
        for old in self.stored_names(&[name.as_str()])? {
            if old != name {
                Box::pin(self.move_permissions(&old, &name)).await?;
            }
        }
        let before = Box::pin(self.of_role(role)).await?;
        let names =
            |list: &[Permission]| list.iter().map(|name| name.as_str().to_owned()).collect::<Vec<_>>();
        let (connection, tenant, call) = self.0.call("roles.disallow")?;
        let query = sqlx::query(DISALLOW).bind(tenant.as_str()).bind(name.as_str()).bind(names(remove));
        call.run(query.execute(connection)).await?;
        let (connection, tenant, call) = self.0.call("roles.allow")?;
        let query =
            sqlx::query(ALLOW).bind(tenant.as_str()).bind(name.as_str()).bind(names(add)).bind(to_db(now));
        call.run(query.execute(connection)).await?;
        let after = self.of_role(role).await?;
        let changes = AuditChanges::of_names(
            before.iter().map(Permission::as_str),
            after.iter().map(Permission::as_str),
        );
        self.0.audit().note_changes(role.as_str().to_owned(), changes)?;
        Ok(after)
    }
}
