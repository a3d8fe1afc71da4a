//! A leader without a quorum falls silent (CheckQuorum, Ongaro's dissertation, section 6.2).
//!
//! A follower refuses elections while it hears a leader (see [`super::prevote`]). So a leader whose appends arrive,
//! while the responses come late or from too few voters, would block all writes for good. openraft 0.9 never steps
//! down by itself. Here such a leader sends no append, snapshot or process heartbeat until the others have had time
//! to elect. It resumes when a majority responds in time again, unless it has heard of a new leader by then.

use std::collections::BTreeSet;
use std::sync::Arc;

use openraft::{ServerState, Vote};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::prevote::PreVoteClient;
use crate::network::Dialer;
use crate::raft_instance::RaftInstance;
use crate::settings::RaftTimers;
use crate::status::{leads_quorum, name_of};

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

/// Waits until this node has led without a quorum for [`RaftTimers::quorum_patience`], and returns its vote.
async fn wait_for_lost_quorum(running: &RaftInstance, timers: RaftTimers) -> Vote<u64> {
    let metrics = running.raft.metrics();
    let mut left = timers.quorum_patience();
    loop {
        sleep(timers.heartbeat).await;
        let (metrics, age) = (metrics.borrow(), running.core_watch.age());
        // On a narrow link, heartbeats queue behind a large append. Another leader would fare no better with it.
        let mut voters =
            metrics.membership_config.membership().voter_ids().filter_map(|id| name_of(&metrics, id));
        if metrics.state != ServerState::Leader
            || leads_quorum(&metrics, age, timers.leader_silence())
            || voters.any(|name| running.entry_sender.is_transferring_to(&name))
        {
            left = timers.quorum_patience();
        } else if age <= timers.leader_silence() {
            // Only time in which the core has worked counts. After a stall of its process or disk, the leader may
            // still have all its followers, and silence would force an election.
            left = left.saturating_sub(timers.heartbeat);
        }
        if left.is_zero() {
            return metrics.vote;
        }
    }
}
