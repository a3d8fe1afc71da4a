//! The record of backups and restores, in the global database.

use hellojohn_control::{Slug, Timestamp};
use sqlx::Row as _;
use sqlx::postgres::PgRow;

use crate::pg::rows::{DomainRow, moment, optional_moment, read_row, to_db};
use crate::{Database, StoreError};

const INSERT: &str = "INSERT INTO backups (made_at, place, key_ids, is_complete) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
const DELETE: &str = "DELETE FROM backups WHERE place = ANY($1)";
const ALL: &str = "SELECT made_at, place, key_ids, is_complete FROM backups ORDER BY made_at DESC";
pub(crate) const LAST: &str = "SELECT max(made_at) AS made_at FROM backups WHERE is_complete";

/// An archive that `hellojohn backup` wrote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupRecord {
    /// When the backup began.
    pub made_at: Timestamp,
    /// The path or `s3://` URL of the archive.
    pub place: String,
    /// The ids of all master keys that the command held.
    pub key_ids: Vec<String>,
    /// False if a tenant's database could not be reached.
    pub is_complete: bool,
}

impl DomainRow for BackupRecord {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            made_at: moment(row, "made_at")?,
            place: row.try_get("place")?,
            key_ids: row.try_get("key_ids")?,
            is_complete: row.try_get("is_complete")?,
        })
    }
}

impl Database {
    /// Adds a backup to the record, and removes those at the places in `deleted`.
    pub async fn record_backup(&self, record: &BackupRecord, deleted: &[String]) -> Result<(), StoreError> {
        self.run("backups.record", async |connection| {
            sqlx::query(INSERT)
                .bind(to_db(record.made_at))
                .bind(record.place.as_str())
                .bind(record.key_ids.as_slice())
                .bind(record.is_complete)
                .execute(&mut *connection)
                .await?;
            sqlx::query(DELETE).bind(deleted).execute(connection).await.map(drop)
        })
        .await
    }

    /// The newest comes first.
    pub async fn backups(&self) -> Result<Vec<BackupRecord>, StoreError> {
        self.run("backups.list", async |connection| {
            sqlx::query(ALL).try_map(read_row::<BackupRecord>).fetch_all(connection).await
        })
        .await
    }

    /// Leaves word for the leader that a database was restored: a tenant's own, or else the global one.
    pub async fn note_restore(&self, tenant: Option<&Slug>, made_at: Timestamp) -> Result<(), StoreError> {
        self.write_restore(
            "INSERT INTO pending_restores VALUES ($1, $2) ON CONFLICT DO NOTHING",
            tenant,
            made_at,
        )
        .await
    }

    /// Removes what [`Self::note_restore`] has left.
    pub async fn forget_restore(&self, tenant: Option<&Slug>, made_at: Timestamp) -> Result<(), StoreError> {
        self.write_restore("DELETE FROM pending_restores WHERE owner = $1 AND made_at = $2", tenant, made_at)
            .await
    }

    async fn write_restore(
        &self,
        statement: &'static str,
        tenant: Option<&Slug>,
        made_at: Timestamp,
    ) -> Result<(), StoreError> {
        let query = sqlx::query(statement).bind(tenant.map_or("", Slug::as_str)).bind(to_db(made_at));
        self.run("restores.write", async |connection| query.execute(connection).await.map(drop)).await
    }

    /// The restores that the list of changes lacks.
    pub async fn pending_restores(&self) -> Result<Vec<(Option<Slug>, Timestamp)>, StoreError> {
        self.run("restores.pending", async |connection| {
            let rows =
                sqlx::query("SELECT owner, made_at FROM pending_restores").fetch_all(connection).await?;
            rows.iter()
                .map(|row| Ok((Slug::parse(row.try_get("owner")?).ok(), moment(row, "made_at")?)))
                .collect()
        })
        .await
    }

    /// When the last complete backup began.
    pub async fn last_backup(&self) -> Result<Option<Timestamp>, StoreError> {
        self.run("backups.last", async |connection| {
            optional_moment(&sqlx::query(LAST).fetch_one(connection).await?, "made_at")
        })
        .await
    }
}
