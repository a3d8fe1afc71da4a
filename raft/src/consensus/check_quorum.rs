//! A leader without a quorum falls silent (CheckQuorum, Ongaro's dissertation, section 6.2).
//!
//! A follower refuses elections while it hears a leader (see [`super::prevote`]). So a leader whose appends arrive,
//! while the responses come late or from too few voters, would block all writes for good. So would one whose disk
//! stalls at every write.
//!
//! openraft 0.9 never steps down by itself. Here such a leader sends no append, snapshot or process heartbeat until the
//! others have had time to elect. It resumes when a majority responds in time again, unless there is a new leader.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use openraft::{ServerState, Vote};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::prevote::PreVoteClient;
use crate::network::Dialer;
use crate::raft_instance::RaftInstance;
use crate::settings::RaftTimers;
use crate::status::{leads_quorum, name_of};

/// A leader that works makes up for its stalls this many times slower than they passed.
const STALL_RECOVERY: u32 = 4;

/// Closes and opens the node's replication gate, until `stop`.
pub(crate) async fn silence_leader_without_quorum(
    running: Arc<RaftInstance>,
    dialer: Arc<Dialer>,
    timers: RaftTimers,
    stop: CancellationToken,
) {
    let mut voters = PreVoteClient::new(running.raft.clone(), dialer, timers);
    let cycle = async {
        loop {
            let vote = wait_for_lost_quorum(&running, timers).await;
            if quorum_awaits_snapshot(&running, &mut voters).await {
                continue;
            }
            let term = vote.leader_id.term;
            tracing::warn!(term, "this leader has no quorum; it falls silent so that the others can elect");
            metrics::counter!("hellojohn_raft_quorum_losses_total").increment(1);
            running.gate.close(vote);
            let earliest_end = Instant::now() + timers.shortest_silence();
            while running.raft.metrics().borrow().vote == vote {
                if Instant::now() >= earliest_end && voters.reaches_majority(&BTreeSet::new()).await {
                    tracing::info!(term, "a majority responds again; this leader resumes");
                    break;
                }
                sleep(timers.heartbeat).await;
            }
            running.gate.open();
        }
    };
    stop.run_until_cancelled(cycle).await;
}

/// Whether a majority responds, but only with a voter that needs a snapshot. openraft counts no response of that voter
/// until it has the whole snapshot, and each new leader would begin the transfer anew.
async fn quorum_awaits_snapshot(running: &RaftInstance, voters: &mut PreVoteClient) -> bool {
    let metrics = running.metrics();
    let behind = metrics.replication.iter().flatten().filter(|(_, matched)| **matched < metrics.purged);
    let behind: BTreeSet<u64> = behind.map(|(id, _)| *id).collect();
    !behind.is_empty()
        && voters.reaches_majority(&BTreeSet::new()).await
        && !voters.reaches_majority(&behind).await
}

/// Waits until this node has led without a quorum for too long, and returns its vote.
async fn wait_for_lost_quorum(running: &RaftInstance, timers: RaftTimers) -> Vote<u64> {
    let metrics = running.raft.metrics();
    let mut downtime = LeaderDowntime::default();
    loop {
        sleep(timers.heartbeat).await;
        let (metrics, age) = (metrics.borrow(), running.core_watch.age());
        let mut voters =
            metrics.membership_config.membership().voter_ids().filter_map(|id| name_of(&metrics, id));
        let health = if metrics.state != ServerState::Leader {
            downtime = LeaderDowntime::default();
            continue;
        } else if leads_quorum(&metrics, age, timers.leader_silence()) {
            LeaderHealth::Working
        } else if age > timers.leader_silence() {
            LeaderHealth::Stalled
        } else if voters.any(|name| running.entry_sender.is_transferring_to(&name)) {
            // On a narrow link, heartbeats queue behind a large append. Another leader would fare no better with it.
            LeaderHealth::Working
        } else {
            LeaderHealth::Unanswered
        };
        if downtime.add_heartbeat(health, timers) {
            return metrics.vote;
        }
    }
}

#[derive(Debug, Clone, Copy)]
enum LeaderHealth {
    Working,
    /// Its core works, but no majority responds in time.
    Unanswered,
    /// Its core waits for its disk.
    Stalled,
}

/// The time for which a leader could take no writes. It is counted in heartbeats, so a pause of the whole machine adds
/// nothing: the leader may still have all its followers then, and silence would force an election.
#[derive(Debug, Default)]
struct LeaderDowntime {
    unanswered: Duration,
    stalled: Duration,
}

impl LeaderDowntime {
    /// Adds the time of one heartbeat. Returns whether the leader must fall silent.
    fn add_heartbeat(&mut self, health: LeaderHealth, timers: RaftTimers) -> bool {
        match health {
            LeaderHealth::Working => {
                self.unanswered = Duration::ZERO;
                // Stalls add up, because a leader with a slow disk has its quorum for a moment between any two writes.
                self.stalled = self.stalled.saturating_sub(timers.heartbeat / STALL_RECOVERY);
            }
            LeaderHealth::Unanswered => self.unanswered += timers.heartbeat,
            LeaderHealth::Stalled => self.stalled += timers.heartbeat,
        }
        // After a single stall of that length, the followers begin to elect anyway.
        self.unanswered >= timers.quorum_patience()
            || self.stalled >= timers.quorum_patience() + timers.election_min
    }
}

#[cfg(test)]
mod tests {
    use super::LeaderHealth::{Stalled, Unanswered, Working};
    use super::*;

    /// Milliseconds until a leader falls silent that repeats these phases for an hour.
    fn silent_after(phases: &[(LeaderHealth, usize)]) -> Option<usize> {
        let ms = Duration::from_millis;
        let timers = RaftTimers { heartbeat: ms(50), election_min: ms(600), election_max: ms(900) };
        let beats = phases.iter().flat_map(|(health, millis)| std::iter::repeat_n(*health, millis / 50));
        let mut downtime = LeaderDowntime::default();
        let last = beats.cycle().take(72_000).position(|health| downtime.add_heartbeat(health, timers));
        last.map(|beats| (beats + 1) * 50)
    }

    #[test]
    fn a_leader_stays_as_long_as_a_majority_responds_now_and_then() {
        assert_eq!(silent_after(&[(Unanswered, 50)]), Some(1_300));
        assert_eq!(silent_after(&[(Unanswered, 1_250), (Working, 50)]), None);
    }

    #[test]
    fn stalls_in_a_row_add_up_and_rare_ones_do_not() {
        assert_eq!(silent_after(&[(Stalled, 50)]), Some(1_900));
        assert_eq!(silent_after(&[(Working, 250), (Stalled, 850)]), Some(2_800));
        assert_eq!(silent_after(&[(Working, 10_000), (Stalled, 1_800)]), None);
    }
}
