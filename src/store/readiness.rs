//! Whether users can log in with a user database: it accepts connections, commits, and has space.

use std::time::{Duration, Instant};

use sqlx::Executor as _;
use sqlx::postgres::PgConnection;
use tokio::time::timeout;

use super::connect::IS_READ_ONLY;
use super::database::Database;
use super::error::{Outage, StoreError};

/// How often a writable database is asked to write a file.
const LOOK_FOR_SPACE: Duration = Duration::from_secs(10);

/// How long a full disk is remembered. Until then every check writes a file.
const FULL: Duration = Duration::from_secs(5);

/// A database that finished work within this time counts as busy, not as dead.
pub(super) const WORKED: Duration = Duration::from_secs(2);

/// Exceeds the memory limit, so the server writes 700 kB to a temporary file and removes it. Needs no table and no
/// privilege. The statements of one query are one transaction, so the setting ends with it.
const WRITE_FILE: &str = "SET LOCAL work_mem = '64kB'; SELECT count(*) FROM generate_series(1, 50000)";

impl Database {
    /// How much longer a single statement takes because of the link, with its ping and its preparation.
    pub fn link_delay(&self) -> Duration {
        4 * self.round_trip().unwrap_or_default()
    }

    /// The last round trip to the primary. `None` unless the watcher is connected to it.
    pub fn round_trip(&self) -> Option<Duration> {
        self.dsn().pinned_host().map(|_| self.dsn().round_trip()).filter(|time| !time.is_zero())
    }

    /// Whether users can log in, within `deadline`.
    ///
    /// # Errors
    /// `Unavailable` with the reason.
    pub async fn check_ready(&self, deadline: Duration) -> Result<(), StoreError> {
        const NAME: &str = "check_ready";
        let began = Instant::now();
        if let Some(watch) = self.watch() {
            let outage = watch.outage().map(|(_, reason)| reason);
            if let Some(reason) = if outage.is_some() { outage } else { watch.fault(deadline / 2).await } {
                return Err(StoreError::unavailable(reason, NAME, "the last probe was not committed"));
            }
            // On a slow link the statement would miss the deadline, and cost a connection each time. The probes show enough.
            if self.link_delay() > deadline && !self.was_full_within(FULL) {
                return Ok(());
            }
        }
        let write = self.was_full_within(FULL) || self.is_due_to_look_for_space(LOOK_FOR_SPACE);
        let asked = self.run(NAME, async |connection| {
            let read_only: bool = sqlx::query_scalar(IS_READ_ONLY).fetch_one(&mut *connection).await?;
            if write && !read_only {
                write_file(connection).await?;
            }
            Ok(read_only)
        });
        let error = match timeout(deadline, asked).await {
            Ok(Ok(true)) => {
                self.learn_from(Outage::ReadOnly);
                StoreError::unavailable(Outage::ReadOnly, NAME, "a standby, or default_transaction_read_only")
            }
            Ok(Ok(false)) if self.was_full_within(FULL) => {
                StoreError::unavailable(Outage::DiskFull, NAME, "a write found no space a moment ago")
            }
            Ok(Ok(false)) => return Ok(()),
            Ok(Err(error)) => error,
            Err(_) => StoreError::unavailable(Outage::TimedOut, NAME, "the deadline has passed"),
        };
        match error.reason() {
            Some(Outage::Busy | Outage::SlowToConnect | Outage::TimedOut | Outage::TooManyConnections)
                if self.worked_within(WORKED) =>
            {
                Ok(())
            }
            Some(Outage::TimedOut | Outage::FailedRecently) => match self.last_failure(began) {
                Some(reason) => Err(StoreError::unavailable(reason, NAME, "as a moment ago")),
                // The watcher decides when a slow server counts as failed.
                None if self.watch().is_some_and(|watch| watch.has_primary()) => Ok(()),
                None => Err(error),
            },
            _ => Err(error),
        }
    }
}

async fn write_file(connection: &mut PgConnection) -> sqlx::Result<()> {
    match connection.execute(WRITE_FILE).await {
        // configuration_limit_exceeded: `temp_file_limit` forbids the file, which says nothing about the disk.
        Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some("53400") => Ok(()),
        written => written.map(drop),
    }
}
