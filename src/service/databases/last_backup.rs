//! The time of the last good backup, and the metrics of the WAL archive. A node remembers them, so that it can tell them after PostgreSQL is lost.

use std::sync::PoisonError;

use hellojohn_control::Timestamp;
use serde::Serialize;

use super::DatabaseService;
use crate::Result;

/// What the global database said when it was last asked.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct LastBackup {
    /// `None` if there never was a complete backup.
    pub made_at: Option<Timestamp>,
}

impl DatabaseService {
    /// `None` until a global database has answered.
    pub fn last_backup(&self) -> Option<LastBackup> {
        *self.last_backup.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the record of backups, and sets the metric.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn look_up_last_backup(&self) -> Result<()> {
        let Some(global) = self.stores.pools().global() else { return Ok(()) };
        let made_at = global.last_backup().await?;
        *self.last_backup.lock().unwrap_or_else(PoisonError::into_inner) = Some(LastBackup { made_at });
        let seconds = made_at.map_or(0, Timestamp::secs);
        metrics::gauge!("hellojohn_backup_last_success_timestamp_seconds").set(seconds as f64);
        Ok(())
    }

    /// Sets the metrics of the WAL archive. They keep their values while PostgreSQL is down.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn look_up_wal_archive(&self) -> Result<()> {
        let Some(global) = self.stores.pools().global() else { return Ok(()) };
        let archive = global.wal_archive().await?;
        metrics::gauge!("hellojohn_db_archive_failing_seconds")
            .set(archive.map_or(f64::NAN, |archive| archive.failing_seconds.unwrap_or(0) as f64));
        metrics::gauge!("hellojohn_db_archive_gap")
            .set(u8::from(archive.is_some_and(|archive| archive.gap_at.is_some())));
        let base_backup_at = archive.and_then(|archive| archive.base_backup_at);
        metrics::gauge!("hellojohn_db_base_backup_timestamp_seconds")
            .set(base_backup_at.map_or(f64::NAN, |at| at.secs() as f64));
        Ok(())
    }
}
