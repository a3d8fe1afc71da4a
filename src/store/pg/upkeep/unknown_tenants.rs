//! Tells a deleted tenant from one that the control plane merely lacks, as after the restore of an older backup.

use sqlx::postgres::PgConnection;

use crate::{Database, StoreError};

// The last write to the control plane covers a deletion while the database was down, and a tenant with its own database.
// A name with neither record was never a tenant.
const NOT_DELETED: &str = "SELECT name FROM unnest($1::text[]) AS name LEFT JOIN tenant_lives ON tenant = name \
    LEFT JOIN LATERAL (SELECT action FROM audit_events e WHERE e.tenant = name AND chain_seq IS NOT NULL AND outcome = 'ok' \
        ORDER BY chain_seq DESC LIMIT 1) AS last ON true \
    WHERE ended IS NOT TRUE AND action IS DISTINCT FROM 'tenant.delete' AND (ended IS NOT NULL OR action IS NOT NULL)";

/// Those of these unknown tenants of whose deletion the database has no record. Their rows must stay.
pub(crate) async fn not_deleted(
    connection: &mut PgConnection,
    unknown: &[&str],
) -> sqlx::Result<Vec<String>> {
    if unknown.is_empty() {
        return Ok(Vec::new());
    }
    sqlx::query_scalar(NOT_DELETED).bind(unknown).fetch_all(connection).await
}

impl Database {
    /// Whether the rows of a tenant that the control plane lacks may be deleted.
    pub async fn is_recorded_as_deleted(&self, tenant: &str) -> Result<bool, StoreError> {
        self.run("lives.is_deleted", async |connection| {
            Ok(not_deleted(connection, &[tenant]).await?.is_empty())
        })
        .await
    }
}
