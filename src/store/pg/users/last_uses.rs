//! When users last used applications. No login and no refresh writes anything for it.
//!
//! `last_uses` has a row for each user and client. A sweep fills it from the audit log, and keeps its position for each
//! tenant. A family's last refresh arrives when the family is deleted. The reader adds what has not arrived yet: the
//! families, and the audit rows after the position. So it does not matter which release has recorded a use.

use hellojohn_control::Timestamp;
use sqlx::query_as;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::accounts::users::Users;
use crate::pg::rows::from_db;
use crate::pg::statement::statement;

/// The audit rows that are uses. A login is none: one in a browser names the application that the user may never enter,
/// as after an invitation.
macro_rules! is_use {
    () => {
        "outcome = 'ok' AND action IN ('client.authorize', 'code.redeem', 'token.refresh')"
    };
}

/// A move refuses writes for a while, which would fail the portion of all tenants.
macro_rules! is_not_moving {
    () => {
        "tenant NOT IN (SELECT tenant FROM tenant_moves WHERE state <> 'arrived')"
    };
}

/// Waits for the lock that `store_last_use` only tries. A transaction that holds nothing else yet cannot deadlock.
macro_rules! lock_last_uses {
    () => {
        "SELECT pg_advisory_xact_lock(hashtext('last_uses'))"
    };
}

pub(crate) const LOCK_LAST_USES: &str = lock_last_uses!();

/// Gives new tenants a position. `$1` lies ten minutes back, and the clocks of other nodes may be as far ahead.
pub(crate) const BEGIN_READING_USES: &str = concat!(
    "WITH added AS (INSERT INTO last_use_positions (tenant, refreshes_until) \
        SELECT tenant, $1::timestamptz + interval '20 minutes' FROM tenant_lives WHERE NOT ended AND ",
    is_not_moving!(),
    " AND tenant = ANY (ARRAY(SELECT tenant FROM tenant_lives EXCEPT SELECT tenant FROM last_use_positions)) \
        FOR KEY SHARE SKIP LOCKED ON CONFLICT DO NOTHING) ",
    lock_last_uses!()
);

/// Stores the uses of the next `$2` audit rows up to the time `$1`. A tenant with a locked user keeps its position.
pub(crate) const READ_USES: &str = concat!(
    "WITH portion AS MATERIALIZED (SELECT e.*, p.refreshes_until FROM (SELECT * FROM last_use_positions WHERE ",
    is_not_moving!(),
    ") p CROSS JOIN LATERAL (SELECT tenant, at, id, action, outcome, actor, client_id FROM audit_events \
            WHERE (tenant, at, id) > (p.tenant, p.read_at, p.read_id) AND (tenant, at) <= (p.tenant, $1) AND tenant <= p.tenant \
            ORDER BY tenant, at, id LIMIT $2) e LIMIT $2), \
    uses AS MATERIALIZED (SELECT tenant, right(actor, 36) AS user_id, client_id, max(at) AS at FROM portion WHERE ",
    is_use!(),
    " AND (action <> 'token.refresh' OR at <= refreshes_until) AND client_id IS NOT NULL \
        AND actor = tenant || '/' || right(actor, 36) GROUP BY 1, 2, 3), \
    held AS MATERIALIZED (SELECT tenant FROM uses WHERE CASE WHEN user_id ~ '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$' \
        THEN NOT store_last_use(tenant, user_id::uuid, client_id, at) END), \
    done AS MATERIALIZED (SELECT tenant, at, id FROM portion WHERE tenant NOT IN (TABLE held)), \
    advanced AS (UPDATE last_use_positions p SET read_at = newest.at, read_id = newest.id \
        FROM (SELECT DISTINCT ON (tenant) * FROM done ORDER BY tenant, at DESC, id DESC) newest WHERE p.tenant = newest.tenant) \
    SELECT 1 FROM done"
);

// The order fits only the index of the user's own families, so stale statistics do not lead to a scan of the tenant.
const LAST: &str = concat!(
    "SELECT wanted, e.client_id, max(e.used_at) FROM unnest($2::uuid[]) wanted, LATERAL ( \
        (SELECT client_id, used_at FROM last_uses WHERE tenant = $1 AND user_id = wanted AND client_id = ANY($3) OFFSET 0) \
        UNION ALL SELECT client_id, last_use_of_family($1, id, created_at, refreshed_at) \
            FROM (SELECT id, client_id, created_at, refreshed_at, api_key_hash, amr FROM token_families \
                WHERE tenant = $1 AND user_id BETWEEN wanted AND wanted ORDER BY user_id OFFSET 0) families \
            WHERE client_id = ANY($3) AND api_key_hash IS NULL AND amr[1] IS DISTINCT FROM 'urn:hellojohn:impersonation' \
        UNION ALL SELECT client_id, at FROM unread_audit_events($1, $1::text || '/' || wanted::text) \
            WHERE client_id = ANY($3) AND ",
    is_use!(),
    ") e GROUP BY 1, 2"
);

impl Users<'_> {
    /// User, client id and time, for each pair with a recorded use. The time can be up to an hour behind.
    pub async fn last_uses(
        &mut self,
        users: &[Uuid],
        clients: &[&str],
    ) -> Result<Vec<(Uuid, String, Timestamp)>, StoreError> {
        // Planned each time, because a plan that was made for a small table would read a large one completely.
        let query = query_as(LAST).persistent(false);
        let rows: Vec<(Uuid, String, OffsetDateTime)> =
            statement!(self.0, "users.last_uses", query, [users, clients], fetch_all)?;
        Ok(rows.into_iter().map(|(user, client, at)| (user, client, from_db(at))).collect())
    }
}
