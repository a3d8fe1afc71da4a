//! The probes that show whether a database commits, and when it did not. Only the database's clock is used.
//!
//! Each probe is a row of its own, so that no node waits for the lock of another.

use std::time::Duration;

use hellojohn_control::Timestamp;
use sqlx::postgres::PgConnection;
use sqlx::{Executor as _, Row as _};

use crate::database::Database;
use crate::error::{Outage, StoreError};

/// The pause between two probes of a node.
pub(crate) const PROBE_EVERY: Duration = Duration::from_secs(1);

/// A longer time between two probes was an outage.
const LONGEST_PAUSE: Duration = Duration::from_millis(2500);

const PROBE: &str = "INSERT INTO commit_probes DEFAULT VALUES";

// A thousand rows cover the longest overlap of a refresh token at three nodes, and the default at a hundred pools.
const PRUNE: &str = "SET LOCAL synchronous_commit = off; \
    DELETE FROM commit_probes WHERE at = ANY (ARRAY(SELECT at FROM commit_probes \
    WHERE at < (SELECT at FROM commit_probes WHERE at <= now() ORDER BY at DESC OFFSET 1000 LIMIT 1) FOR UPDATE SKIP LOCKED))";

const IS_STALLED: &str = "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep' \
    AND datname = current_database() AND query LIKE 'INSERT INTO commit_probes%' AND query_start < now() - interval '0.5 s')";

const AGES: &str =
    "SELECT extract(epoch FROM statement_timestamp() - at)::float8 FROM commit_probes ORDER BY at DESC";

/// Returns when the probe is as durable as any other commit.
pub(crate) async fn commit_probe(connection: &mut PgConnection) -> sqlx::Result<()> {
    connection.execute(PROBE).await.map(drop)
}

/// Deletes old probes. It waits for no standby.
pub(crate) async fn prune_probes(connection: &mut PgConnection) -> sqlx::Result<()> {
    connection.execute(PRUNE).await.map(drop)
}

/// Whether an earlier probe waits for a standby. It keeps its server process even if its connection is closed.
pub(crate) async fn has_stalled_probe(connection: &mut PgConnection) -> sqlx::Result<bool> {
    connection.fetch_one(IS_STALLED).await?.try_get(0)
}

impl Database {
    /// The time by which the overlaps of refresh tokens are judged: `now`, less the recent time without commits.
    pub async fn overlap_time(&self, now: Timestamp, overlap: Duration) -> Result<Timestamp, StoreError> {
        // Other commits may work meanwhile, so the missing probes prove nothing.
        if self.watch().is_some_and(|watch| watch.may_not_probe()) {
            return Ok(now);
        }
        let read = self.run("commit_probes.ages", async |connection| {
            sqlx::query_scalar(AGES).fetch_all(connection).await
        });
        let ages: Vec<f64> = match read.await {
            Err(error) if error.reason() == Some(Outage::NotMigrated) => Vec::new(),
            read => read?,
        };
        // A probe from the future is left out: a clock was set back.
        let lost = time_without_commits(ages.into_iter().flat_map(Duration::try_from_secs_f64), overlap);
        let lost = i64::try_from(lost.as_millis()).unwrap_or(i64::MAX);
        Ok(Timestamp::from_millis(now.millis().saturating_sub(lost)))
    }
}

/// Adds up the outages, going back until the time between them makes a whole overlap. `ages` ascend.
fn time_without_commits(ages: impl Iterator<Item = Duration>, overlap: Duration) -> Duration {
    let (mut lost, mut newer) = (Duration::ZERO, Duration::ZERO);
    for age in ages {
        if newer.saturating_sub(lost) >= overlap {
            break;
        }
        let pause = age.saturating_sub(newer);
        if pause > LONGEST_PAUSE {
            lost += pause - PROBE_EVERY;
        }
        newer = age;
    }
    lost
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lost(ages: impl Iterator<Item = u64>) -> u64 {
        time_without_commits(ages.map(Duration::from_secs), Duration::from_secs(10)).as_secs()
    }

    #[test]
    fn an_outage_counts_until_commits_have_worked_for_a_whole_overlap() {
        assert_eq!(lost(0..0), 0, "no probes");
        assert_eq!(lost(0..100), 0, "no outage");
        assert_eq!(lost(21..100), 20, "no probe has followed the outage yet");
        assert_eq!(lost((0..=9).chain(30..100)), 20);
        assert_eq!(lost((0..=10).chain(31..100)), 0);
        assert_eq!(lost((0..=2).chain(23..=25).chain(56..100)), 50, "two outages");
    }

    #[test]
    fn a_longer_overlap_reaches_further_back() {
        let ages = (0..=60).chain(81..200).map(Duration::from_secs);
        assert_eq!(time_without_commits(ages, Duration::from_secs(120)).as_secs(), 20);
    }
}
