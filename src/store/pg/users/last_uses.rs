//! When users last used applications. The audit log and the sessions know it, so a login writes nothing for it.

use hellojohn_control::Timestamp;
use hellojohn_domain::audit::AccountAction;
use sqlx::query_as;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::accounts::users::Users;
use crate::pg::rows::from_db;
use crate::pg::statement::statement;

/// A login is none: one in a browser names the application that the user may never enter, as after an invitation.
const USES: [AccountAction; 3] =
    [AccountAction::Authorize, AccountAction::RedeemCode, AccountAction::Refresh];

// `OFFSET 0` keeps the plan on the index of actors. That of actions would read the logins of all users.
// The tokens know the logins that gave tokens, and the refreshes of a tenant that does not audit them.
const LAST: &str = "SELECT wanted, e.client_id, max(e.at) FROM unnest($2::uuid[]) wanted, LATERAL ( \
        SELECT client_id, at FROM (SELECT client_id, at, action, outcome FROM audit_events \
            WHERE tenant = $1 AND actor = $1::text || '/' || wanted::text OFFSET 0) audited \
        WHERE action = ANY($4) AND outcome = 'ok' \
        UNION ALL SELECT f.client_id, GREATEST(f.created_at, t.used_at) FROM (SELECT id, client_id, created_at \
            FROM token_families WHERE tenant = $1 AND user_id = wanted AND client_id = ANY($3) \
                AND api_key_hash IS NULL OFFSET 0) f \
            LEFT JOIN LATERAL (SELECT used_at FROM refresh_tokens \
                WHERE tenant = $1 AND family_id = f.id OFFSET 0) t ON true) e \
    WHERE e.client_id = ANY($3) GROUP BY 1, 2";

impl Users<'_> {
    /// User, client id and time, for each pair with a recorded use.
    pub async fn last_uses(
        &mut self,
        users: &[Uuid],
        clients: &[&str],
    ) -> Result<Vec<(Uuid, String, Timestamp)>, StoreError> {
        let actions = USES.map(AccountAction::as_str).to_vec();
        let rows: Vec<(Uuid, String, OffsetDateTime)> =
            statement!(self.0, "users.last_uses", query_as(LAST), [users, clients, actions], fetch_all)?;
        Ok(rows.into_iter().map(|(user, client, at)| (user, client, from_db(at))).collect())
    }
}
