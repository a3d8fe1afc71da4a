//! The redirect URIs that clients used through a wildcard.

use hellojohn_control::documents::{RedirectKind, WildcardUse};
use hellojohn_control::{Timestamp, limits};
use sqlx::{query, query_as};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::{from_db, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// Most URIs of one kind for a client. Parallel logins can add a few more.
pub const MAX_USED_URIS: usize = limits::LIST;

/// The used URIs of the unit of work's tenant.
#[derive(Debug)]
pub struct UsedUriRows<'a>(pub(crate) &'a mut UnitOfWork);

/// A URI with its first and last use.
#[derive(Debug)]
pub struct UsedUriRow {
    pub used: WildcardUse,
    pub first_used_at: Timestamp,
    pub last_used_at: Timestamp,
}

// A known URI is written once a minute at most, so that the logins of a busy client do not queue for its row.
const RECORD: &str = "INSERT INTO used_uris AS u \
    (tenant, client_uuid, after_logout, uri, has_parameters, first_used_at, last_used_at) \
    SELECT $1, $2, $3, $4, $5, $6, $6 WHERE COALESCE( \
        (SELECT last_used_at + interval '1 minute' <= $6 FROM used_uris \
            WHERE tenant = $1 AND client_uuid = $2 AND after_logout = $3 AND uri = $4 AND has_parameters = $5), \
        (SELECT count(*) < $7 FROM used_uris WHERE tenant = $1 AND client_uuid = $2 AND after_logout = $3)) \
    ON CONFLICT (tenant, client_uuid, after_logout, uri, has_parameters) \
    DO UPDATE SET last_used_at = GREATEST(u.last_used_at, $6)";
const LIST: &str = "SELECT uri, has_parameters, first_used_at, last_used_at FROM used_uris \
    WHERE tenant = $1 AND client_uuid = $2 AND after_logout = $3 ORDER BY uri COLLATE \"C\", has_parameters";
const FORGET: &str = "DELETE FROM used_uris WHERE tenant = $1 AND client_uuid = $2";

impl UsedUriRows<'_> {
    /// Notes a use. A new URI is left out if the client has [`MAX_USED_URIS`] of its kind.
    pub async fn record(
        &mut self,
        client: Uuid,
        kind: RedirectKind,
        used: &WildcardUse,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let (after_logout, most) =
            (kind == RedirectKind::Logout, i64::try_from(MAX_USED_URIS).unwrap_or(i64::MAX));
        statement!(
            self.0,
            "used_uris.record",
            query(RECORD),
            [client, after_logout, used.uri.as_str(), used.has_parameters, to_db(now), most],
            execute
        )
        .map(drop)
    }

    /// The client's URIs of this kind, in alphabetical order.
    pub async fn list(&mut self, client: Uuid, kind: RedirectKind) -> Result<Vec<UsedUriRow>, StoreError> {
        let after_logout = kind == RedirectKind::Logout;
        let rows: Vec<(String, bool, OffsetDateTime, OffsetDateTime)> =
            statement!(self.0, "used_uris.list", query_as(LIST), [client, after_logout], fetch_all)?;
        let rows = rows.into_iter().map(|(uri, has_parameters, first, last)| UsedUriRow {
            used: WildcardUse { uri, has_parameters },
            first_used_at: from_db(first),
            last_used_at: from_db(last),
        });
        Ok(rows.collect())
    }

    /// Deletes all URIs of the client.
    pub async fn forget(&mut self, client: Uuid) -> Result<(), StoreError> {
        statement!(self.0, "used_uris.forget", query(FORGET), [client], execute).map(drop)
    }
}
