//! Finds out how far the writes of a first site have reached a database. It changes nothing.

use std::time::Duration;

use hellojohn_control::Timestamp;
use sqlx::Row as _;
use uuid::Uuid;

use super::MaintenanceConnection;
use crate::StoreError;
use crate::connect::IS_READ_ONLY;

/// By how much the clocks of the two sites' servers may differ.
const CLOCK_MARGIN: Duration = Duration::from_secs(60);

/// A database that has an owner, as a second site finds it.
#[derive(Debug, Clone, Copy)]
pub struct PromotedCopy {
    pub owner: Uuid,
    /// By the server's clock.
    pub now: Timestamp,
    /// The last heartbeat of the first site's voters. Probes and the heartbeats of learners can be from after the promotion.
    pub last_heartbeat: Option<Timestamp>,
    owned_since: Timestamp,
    /// The last commit that the server has replayed since its start.
    last_replay: Option<Timestamp>,
    /// `None` if the server does not tell what it has replayed.
    started: Option<Timestamp>,
}

impl PromotedCopy {
    /// All commits of the first site before this time are in the database.
    pub fn complete_until(&self) -> Timestamp {
        let written = self.last_heartbeat.unwrap_or(self.owned_since);
        self.last_replay.map_or(written, |replayed| replayed.min(written))
    }

    /// Whether the first site has written to this very server. A standby has replayed the last heartbeat, or has started since.
    pub fn is_original(&self) -> bool {
        // The times of commits are not quite in the order of the WAL, so the last replayed one needs the margin too.
        self.last_heartbeat.zip(self.started).is_some_and(|(written, started)| {
            self.last_replay.map_or(started, |replayed| replayed.max(started)).plus(CLOCK_MARGIN) < written
        })
    }
}

fn millis(time: &str) -> String {
    format!("floor(extract(epoch FROM {time}) * 1000)::bigint")
}

impl MaintenanceConnection {
    pub async fn is_read_only(&mut self) -> Result<bool, StoreError> {
        self.value(IS_READ_ONLY).await
    }

    /// `voters` are those of the first site's `cluster`. `None` if the database names no owner.
    pub async fn promoted_copy(
        &mut self,
        cluster: Uuid,
        voters: &[&str],
    ) -> Result<Option<PromotedCopy>, StoreError> {
        if !self.has_table("database_owner").await? {
            return Ok(None);
        }
        let beats =
            format!("SELECT node, {} FROM node_heartbeats WHERE cluster_id = '{cluster}'", millis("at"));
        let beats: Vec<(String, i64)> =
            self.rows(&beats, |row| Ok((row.try_get(0)?, row.try_get(1)?))).await?;
        let of_voters = beats.iter().filter(|(node, _)| voters.contains(&node.as_str()));
        let last_heartbeat = of_voters.map(|(_, at)| Timestamp::from_millis(*at)).max();
        // Some managed servers refuse this function.
        let replay = format!("SELECT {}", millis("pg_last_xact_replay_timestamp()"));
        let replay = self.value::<Option<i64>>(&replay).await.ok();
        let times = ["clock_timestamp()", "since", "pg_postmaster_start_time()"].map(millis).join(", ");
        let owner = format!("SELECT cluster_id, {times} FROM database_owner");
        let found = self.rows(&owner, |row| {
            let time = |column: usize| row.try_get(column).map(Timestamp::from_millis);
            Ok(PromotedCopy {
                owner: row.try_get(0)?,
                now: time(1)?,
                last_heartbeat,
                owned_since: time(2)?,
                last_replay: replay.flatten().map(Timestamp::from_millis),
                started: replay.is_some().then_some(time(3)?),
            })
        });
        Ok(found.await?.pop())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// By the seconds of the last heartbeat, the last replayed commit and the server's start.
    fn judge(times: [Option<i64>; 3]) -> (i64, bool) {
        let [last_heartbeat, last_replay, started] = times.map(|time| time.map(Timestamp::from_secs));
        let (now, owned_since) = (Timestamp::from_secs(2000), Timestamp::from_secs(5));
        let copy =
            PromotedCopy { owner: Uuid::nil(), now, last_heartbeat, owned_since, last_replay, started };
        (copy.complete_until().secs(), copy.is_original())
    }

    #[test]
    fn the_loss_of_a_copy_begins_at_the_earliest_evidence() {
        assert_eq!(judge([Some(1000), Some(1000), Some(10)]), (1000, false));
        assert_eq!(judge([Some(1000), Some(999), Some(10)]), (999, false), "commits out of order");
        assert_eq!(judge([Some(1000), None, Some(1500)]), (1000, false), "restarted after its promotion");
        assert_eq!(judge([Some(1000), None, Some(990)]), (1000, false), "the same with a slow clock");
        assert_eq!(judge([Some(1000), Some(1400), Some(1500)]), (1000, false), "crashed after its promotion");
        assert_eq!(judge([Some(1000), None, None]), (1000, false), "the server does not tell");
        assert_eq!(judge([None, Some(1000), Some(10)]), (5, false));
    }

    #[test]
    fn a_server_that_took_the_last_heartbeat_itself_is_no_copy() {
        assert_eq!(judge([Some(1000), None, Some(10)]), (1000, true));
        assert_eq!(judge([Some(1000), Some(500), Some(10)]), (500, true), "it had a failover before");
    }
}
