//! Clients with live token families or browser sessions, so that a job can revoke those of deleted clients. Reads all
//! tenants of a database and no personal data.

use uuid::Uuid;

use crate::database::Database;
use crate::error::StoreError;

/// A client with at least one live session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LiveClient {
    /// The tenant's slug.
    pub tenant: String,
    /// The id of the client's document; nil for browser sessions that belong to no client.
    pub client: Uuid,
}

// Jumps from one pair to the next in the index of live families, so the cost depends on the number of clients, not of
// families.
macro_rules! live_clients {
    ($table:literal) => {
        concat!(
            "WITH RECURSIVE live AS ((SELECT tenant, client_uuid FROM ",
            $table,
            " WHERE revoked_at IS NULL AND (tenant, client_uuid) > ($1, $2) \
                ORDER BY tenant, client_uuid LIMIT 1) \
            UNION ALL \
            SELECT next.tenant, next.client_uuid FROM live CROSS JOIN LATERAL ( \
                SELECT f.tenant, f.client_uuid FROM ",
            $table,
            " f WHERE f.revoked_at IS NULL AND (f.tenant, f.client_uuid) > (live.tenant, live.client_uuid) \
                ORDER BY f.tenant, f.client_uuid LIMIT 1) next) \
            SELECT tenant, client_uuid FROM live LIMIT $3"
        )
    };
}

/// The kinds of live rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LiveSessions {
    /// Families of tokens.
    Families,
    /// Sessions of browsers.
    Browsers,
}

impl LiveSessions {
    const fn statement(self) -> &'static str {
        match self {
            Self::Families => live_clients!("token_families"),
            Self::Browsers => live_clients!("browser_sessions"),
        }
    }
}

impl Database {
    /// At most `limit` clients with live rows, by tenant and id, after `after`.
    pub async fn live_clients(
        &self,
        what: LiveSessions,
        after: Option<&LiveClient>,
        limit: i64,
    ) -> Result<Vec<LiveClient>, StoreError> {
        // No slug is empty, so this also finds a first pair with the nil UUID.
        let (tenant, client) = after.map_or(("", Uuid::nil()), |pair| (pair.tenant.as_str(), pair.client));
        let query = sqlx::query_as(what.statement()).bind(tenant).bind(client).bind(limit);
        let rows: Vec<(String, Uuid)> =
            self.run("orphans.live_clients", async |connection| query.fetch_all(connection).await).await?;
        Ok(rows.into_iter().map(|(tenant, client)| LiveClient { tenant, client }).collect())
    }
}
