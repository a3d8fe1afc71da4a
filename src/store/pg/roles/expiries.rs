//! The expiry of accounts and roles, and those that have expired.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::audit::AuditChanges;
use sqlx::{query, query_as, query_scalar};
use uuid::Uuid;

use super::Roles;
use crate::database::Database;
use crate::error::StoreError;
use crate::pg::accounts::users::{Users, user_columns};
use crate::pg::rows::{read_row, to_db};
use crate::pg::statement::statement;

const SET: &str = "UPDATE users SET valid_until = $3 WHERE tenant = $1 AND id = $2";
const SET_OF_ROLE: &str =
    "UPDATE user_roles SET expires_at = $4 WHERE tenant = $1 AND user_id = $2 AND role = $3";

const TENANTS: &str = "SELECT tenant FROM user_roles WHERE expires_at <= $1 \
    UNION SELECT tenant FROM users WHERE valid_until <= $1 AND status <> 'disabled'";
const LOCK_SOME: &str = concat!(
    "SELECT ",
    user_columns!(),
    " FROM users WHERE tenant = $1 AND id = ANY(ARRAY( \
        (SELECT user_id FROM user_roles WHERE tenant = $1 AND expires_at <= $2 LIMIT 50) \
        UNION (SELECT id FROM users WHERE tenant = $1 AND valid_until <= $2 AND status <> 'disabled' LIMIT 50))) \
    ORDER BY id FOR NO KEY UPDATE"
);
const REMOVE_ROLES: &str = "DELETE FROM user_roles WHERE tenant = $1 AND user_id = ANY($2) AND expires_at <= $3 RETURNING user_id, role";

impl Database {
    /// The tenants that have an expired role, or an expired account that is not disabled.
    pub async fn tenants_with_expired_access(&self, now: Timestamp) -> Result<Vec<String>, StoreError> {
        let query = query_scalar(TENANTS).bind(to_db(now));
        self.run("expiries.tenants", async |connection| query.fetch_all(connection).await).await
    }
}

impl Users<'_> {
    /// Sets or removes the expiry of an account.
    pub async fn set_expiry(&mut self, id: UserId, end: Option<Timestamp>) -> Result<(), StoreError> {
        self.0.audit().note_changes(id.to_string(), AuditChanges::of_fields(["expires_at".to_owned()]))?;
        statement!(self.0, "users.set_expiry", query(SET), [id.0, end.map(to_db)], execute).map(drop)
    }

    /// Locks some of the accounts that have expired or have an expired role. That may have changed during the wait.
    pub async fn lock_some_expired(&mut self, now: Timestamp) -> Result<Vec<User>, StoreError> {
        let (connection, tenant, call) = self.0.call("users.lock_some_expired")?;
        let locking = query(LOCK_SOME).bind(tenant.as_str()).bind(to_db(now));
        call.run(locking.try_map(read_row).fetch_all(connection)).await
    }
}

impl Roles<'_> {
    /// Sets or removes the expiry of the stored role that has this present name. The account's row must be locked.
    pub async fn set_expiry(
        &mut self,
        user: UserId,
        role: &str,
        end: Option<Timestamp>,
    ) -> Result<(), StoreError> {
        Box::pin(self.move_roles_of(user)).await?;
        statement!(self.0, "roles.set_expiry", query(SET_OF_ROLE), [user.0, role, end.map(to_db)], execute)?;
        self.0.audit().note_changes(user.to_string(), AuditChanges::of_fields([role.to_owned()]))?;
        self.note_change([])
    }

    /// Removes the expired roles of these locked accounts. Returns those that had one.
    pub async fn remove_expired(&mut self, users: &[User], now: Timestamp) -> Result<Vec<Uuid>, StoreError> {
        let ids: Vec<Uuid> = users.iter().map(|user| user.id.0).collect();
        let rows: Vec<(Uuid, String)> =
            statement!(self.0, "roles.remove_expired", query_as(REMOVE_ROLES), [ids, to_db(now)], fetch_all)?;
        let mut losers = Vec::new();
        for (user, role) in rows {
            let changes =
                AuditChanges { removed: vec![self.present_name(&role)?], ..AuditChanges::default() };
            self.0.audit().note_changes(user.to_string(), changes)?;
            losers.push(user);
        }
        losers.sort_unstable();
        losers.dedup();
        self.note_change(losers.iter().copied())?;
        Ok(losers)
    }
}
