//! The task that brings a node into its cluster and supervises it there.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::participation::{Participation, ParticipationOrigin};
use super::{forming, joining, leaving, member};
use crate::compaction::{self, CompactionLimits};
use crate::consensus::election::{self, ElectionTimer};
use crate::consensus::process_heartbeat;
use crate::consensus::{check_quorum, follower_lag};
use crate::membership;
use crate::network::raft_network::PeerNetwork;
use crate::node::Node;
use crate::raft_instance::{NodeStartError, RaftIdentity, RaftInstance};
use crate::settings::NodeMode;
use crate::state_check;

/// How often to check whether Raft still runs.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Brings the node into its cluster and supervises it until the node stops.
pub(crate) async fn run(node: Node) {
    let stop = node.shared.stop.clone();
    tokio::select! {
        () = stop.cancelled() => {}
        ended = supervise(&node) => {
            if let Err(why) = ended {
                node.shared.fail(why);
            }
        }
    }
}

async fn supervise(node: &Node) -> Result<(), String> {
    let shared = &node.shared;
    let mut renewed = None;
    loop {
        // Ends the tasks of this Raft instance; the next one has its own token.
        let stop = shared.stop.child_token();
        let (participation, running) = start_raft(node, &stop).await?;
        let live = async {
            member::become_member(node, &running, &participation).await?;
            match shared.settings.mode {
                NodeMode::Single => std::future::pending().await,
                NodeMode::Embedded(_) => Err(joining::keep_membership(shared, &running).await),
            }
        };
        let outvoted = async {
            match shared.settings.mode {
                NodeMode::Single => std::future::pending().await,
                NodeMode::Embedded(_) => state_check::compare_until_outvoted(node, &running, renewed).await,
            }
        };
        // Watched from the start: a node whose log fails while it waits for the others must report that too.
        tokio::select! {
            failed = watch_storage(&running) => return failed,
            refusal = leaving::disk_refused(shared) => leaving::may_begin_anew(shared, &refusal)?,
            ended = live => return ended,
            () = outvoted => {}
        }
        stop.cancel();
        leaving::replace_disk(shared, &running).await?;
        renewed = Some(Instant::now());
    }
}

/// Waits until the node has a cluster, and starts Raft.
async fn start_raft(
    node: &Node,
    stop: &CancellationToken,
) -> Result<(Participation, Arc<RaftInstance>), String> {
    let shared = &node.shared;
    loop {
        let participation = forming::find_cluster(shared).await?;
        if participation.took_part() {
            // A disk that was replaced must not serve its old state. The peers refuse it when they are asked.
            forming::ask_peers(shared).await;
            let refusal = shared.local.final_refusal().borrow().clone();
            if let Some(refusal) = refusal {
                leaving::may_begin_anew(shared, &refusal)?;
                leaving::set_disk_aside(shared).await?;
                continue;
            }
        }
        let identity =
            RaftIdentity { raft_id: participation.raft_id, is_known_member: participation.took_part() };
        match run_raft(node, identity, stop).await {
            Ok(running) => return Ok((participation, running)),
            // It never had a vote, so it can safely come back under a new Raft id.
            Err(NodeStartError::LostLog { .. })
                if matches!(participation.how, ParticipationOrigin::Joiner { .. }) =>
            {
                tracing::warn!(
                    raft_id = participation.raft_id,
                    "raft/log was lost while this node joined; it asks for a new Raft id"
                );
                shared.give_up_joining().await?;
            }
            Err(error) => return Err(error.to_string()),
        }
    }
}

async fn run_raft(
    node: &Node,
    identity: RaftIdentity,
    stop: &CancellationToken,
) -> Result<Arc<RaftInstance>, NodeStartError> {
    let shared = &node.shared;
    let network = PeerNetwork::new(
        identity.raft_id,
        Arc::clone(&shared.dialer),
        Arc::clone(&shared.contacts),
        Arc::clone(&shared.stale_disks),
    );
    let views = shared.views.clone();
    let running =
        RaftInstance::start(&shared.settings, &shared.raft_dir, identity, &node.tasks, network, views)
            .await?;
    let running = Arc::new(running);
    shared.running.store(Some(Arc::clone(&running)));
    let (raft, timers) = (running.raft.clone(), shared.settings.timers);
    let timer = ElectionTimer::new(&running, shared.settings.clone(), Arc::clone(&shared.dialer));
    node.tasks.spawn(timer.watch(stop.clone()));
    node.tasks.spawn(process_heartbeat::send_process_heartbeats(
        Arc::clone(shared),
        Arc::clone(&running),
        stop.clone(),
    ));
    node.tasks.spawn(check_quorum::silence_leader_without_quorum(
        Arc::clone(&running),
        Arc::clone(&shared.dialer),
        timers,
        stop.clone(),
    ));
    node.tasks.spawn(follower_lag::record_log_growth(Arc::clone(&running), stop.clone()));
    node.tasks.spawn(election::send_heartbeats(raft, timers.heartbeat, stop.clone()));
    node.tasks.spawn(membership::maintain_members(node.clone(), Arc::clone(&running), stop.clone()));
    node.tasks.spawn(super::issuer_check::warn_of_difference(
        Arc::clone(shared),
        Arc::clone(&running),
        stop.clone(),
    ));
    node.tasks.spawn(membership::raise_format_when_known(
        Arc::clone(shared),
        Arc::clone(&running),
        stop.clone(),
    ));
    let limits =
        CompactionLimits { every: shared.settings.snapshot_every, log_bytes: shared.settings.max_log_bytes };
    node.tasks.spawn(compaction::take_due_snapshots(
        running.raft.clone(),
        running.log.clone(),
        limits,
        stop.clone(),
    ));
    Ok(running)
}

/// Resolves when Raft or its log has failed.
async fn watch_storage(running: &RaftInstance) -> Result<(), String> {
    let metrics = running.raft.metrics();
    let mut log = running.log.fatal();
    // Polled, because the metrics change several times for each write.
    let stopped = async {
        loop {
            if let Err(fatal) = &metrics.borrow().running_state {
                return fatal.to_string();
            }
            // A core that panicked closes its end of the channel without an error.
            if metrics.has_changed().is_err() {
                return "raft has gone".to_owned();
            }
            sleep(CHECK_INTERVAL).await;
        }
    };
    tokio::select! {
        why = stopped => Err(why),
        failed = log.wait_for(Option::is_some) => match failed {
            Ok(error) => Err(error.as_ref().map_or_else(String::new, ToString::to_string)),
            Err(_) => Err("the log has gone".to_owned()),
        },
    }
}
