//! The time of the last good backup. A node remembers it, so that it can tell it after PostgreSQL is lost.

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
}
