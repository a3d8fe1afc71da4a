//! Whether PostgreSQL archives its WAL. The scripts in `deployments/patroni/` leave their marks as settings of the database `postgres`.

use hellojohn_control::Timestamp;
use serde::Serialize;
use sqlx::postgres::PgConnection;
use sqlx::{Executor as _, Row as _};

use crate::{Database, StoreError};

const STATE: &str = "SELECT current_setting('archive_mode') <> 'off', \
    CASE WHEN last_failed_time > coalesce(last_archived_time, '-infinity') THEN \
        extract(epoch FROM now() - coalesce(last_archived_time, greatest(stats_reset, pg_postmaster_start_time())))::bigint END, \
    marks.* FROM pg_stat_archiver, ( \
        SELECT max(substring(mark FROM '^hellojohn[.]wal_dropped_at=([0-9]{1,11})$')::bigint), \
            max(substring(mark FROM '^hellojohn[.]base_backup_began_at=([0-9]{1,11})$')::bigint) \
        FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) mark \
        WHERE setrole = 0 AND datname = 'postgres') marks";

/// The WAL archive, as the primary sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct WalArchive {
    /// The time since the last archived segment, if the last attempt has failed.
    pub failing_seconds: Option<u64>,
    /// When WAL was last dropped, unless a base backup has begun since.
    pub gap_at: Option<Timestamp>,
    /// When the last good base backup began.
    pub base_backup_at: Option<Timestamp>,
}

/// `None` if the server archives nothing.
pub(crate) async fn read_wal_archive(connection: &mut PgConnection) -> sqlx::Result<Option<WalArchive>> {
    let row = connection.fetch_one(STATE).await?;
    let time = |column: usize| row.try_get::<Option<i64>, _>(column).map(|at| at.map(Timestamp::from_secs));
    let base_backup_at = time(3)?;
    let archive = WalArchive {
        failing_seconds: row.try_get::<Option<i64>, _>(1)?.map(|seconds| seconds.max(1).unsigned_abs()),
        gap_at: time(2)?.filter(|dropped| Some(*dropped) >= base_backup_at),
        base_backup_at,
    };
    Ok(row.try_get::<bool, _>(0)?.then_some(archive))
}

impl Database {
    /// `None` if the server archives nothing.
    pub async fn wal_archive(&self) -> Result<Option<WalArchive>, StoreError> {
        self.run("wal_archive.state", async |connection| read_wal_archive(connection).await).await
    }
}
