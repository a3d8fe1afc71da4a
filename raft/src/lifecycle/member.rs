//! How a node with a Raft id becomes a member that serves: its state must belong to the right cluster and be
//! current.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::{Command, Envelope};
use tokio::time::sleep;

use super::forming::form_cluster;
use super::joining::{self, Applicant};
use super::participation::{Participation, ParticipationOrigin};
use super::state::PromisedCluster;
use crate::node::Node;
use crate::node_shared::NodeShared;
use crate::raft_instance::RaftInstance;
use crate::settings::NodeMode;

/// Pause before a condition is checked again.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Waits until the node is a member with a current state, and lets it write its files.
pub(super) async fn become_member(
    node: &Node,
    running: &RaftInstance,
    participation: &Participation,
) -> Result<(), String> {
    let shared = &node.shared;
    let founding = participation.founding();
    refuse_several_voters(shared, running, founding).await?;
    if let Some(founding) = founding
        && founding.formed_by == shared.settings.name
    {
        form_cluster(shared, running, founding).await?;
    }
    match &participation.how {
        ParticipationOrigin::Founder(_) | ParticipationOrigin::Member => {
            wait_for_state(shared, running, participation, 0).await?;
        }
        ParticipationOrigin::Joiner { .. } => catch_up(shared, running, participation).await?,
    }
    // Founders and joiners have just got their state from the cluster.
    if matches!(
        (&participation.how, &shared.settings.mode),
        (ParticipationOrigin::Member, NodeMode::Embedded(_))
    ) {
        shared.state_check.hold();
    }
    running.mark_ready();
    shared.become_member(participation.cluster_id, participation.raft_id).await?;
    shared.set_waiting_reason(None);
    // After a power cut the log may know fewer committed entries than the files already show. Enabled too
    // early, the projector would treat the newer files as foreign.
    let shown = match participation.how {
        ParticipationOrigin::Founder(_) | ParticipationOrigin::Member => {
            node.projector.status().projected_index.unwrap_or(0)
        }
        // Its files may show a state that was given up.
        ParticipationOrigin::Joiner { .. } => 0,
    };
    let mut views = shared.views.subscribe();
    views.wait_for(|view| view.applied_index() >= shown).await.map_err(|e| e.to_string())?;
    node.projector.enable();
    Ok(())
}

/// Refuses to run a disk alone that has several voters, or a promise to several founders.
async fn refuse_several_voters(
    shared: &NodeShared,
    running: &RaftInstance,
    founding: Option<&PromisedCluster>,
) -> Result<(), String> {
    match shared.settings.mode {
        NodeMode::Embedded(_) => return Ok(()),
        NodeMode::Single => {}
    }
    // Asked of the core: the metrics are empty until it has published them for the first time.
    let members = running.raft.with_raft_state(|state| {
        let membership = state.membership_state.effective().membership();
        membership.nodes().map(|(_, node)| node.name.clone()).collect::<BTreeSet<String>>()
    });
    let mut members = members.await.map_err(|e| e.to_string())?;
    members.extend(founding.into_iter().flat_map(|founding| founding.members.keys().cloned()));
    check_is_alone(members)
}

/// Checks that a disk with these cluster members may run with `CLUSTER_MODE=off`.
pub(super) fn check_is_alone(members: BTreeSet<String>) -> Result<(), String> {
    if members.len() <= 1 {
        return Ok(());
    }
    let members: Vec<String> = members.into_iter().collect();
    Err(format!(
        "CLUSTER_MODE is off, but this disk belongs to a cluster of {}. Start it with CLUSTER_MODE=embedded, or \
         make a new single node from a copy of its raft/ with \
         `hellojohn cluster snapshot restore --from-dir DIR --data NEW`.",
        members.join(", "),
    ))
}

/// For a node that was admitted: receives the log up to the leader's index at the time of the admission.
async fn catch_up(
    shared: &Arc<NodeShared>,
    running: &RaftInstance,
    participation: &Participation,
) -> Result<(), String> {
    let raft_id = participation.raft_id;
    let admission = loop {
        match joining::request_join(shared, Applicant::Member(raft_id)).await {
            Ok(admission) if admission.raft_id > raft_id => {
                return Err(joining::replaced_reason(raft_id, admission.raft_id));
            }
            Ok(admission) if admission.raft_id == raft_id => break admission,
            // Ids only grow, so a node that names an older one is behind.
            Ok(_) => {}
            Err(why) => shared.set_waiting_reason(Some(format!("joining as member {raft_id}: {why}"))),
        }
        sleep(RETRY_PAUSE).await;
    };
    shared.set_waiting_reason(Some(joining::receiving_reason(raft_id)));
    shared.views.release(admission.index);
    tokio::select! {
        settled = wait_for_state(shared, running, participation, admission.index) => settled,
        why = joining::keep_requesting(shared, raft_id) => Err(why),
    }
}

/// Waits until the state names the right cluster and contains all entries that this disk knew to be
/// committed, and the entry `index`. A leader first writes the cluster's id.
async fn wait_for_state(
    shared: &Arc<NodeShared>,
    running: &RaftInstance,
    participation: &Participation,
    index: u64,
) -> Result<(), String> {
    let cluster_id = participation.cluster_id;
    let founding = participation.founding();
    let mut views = shared.views.subscribe();
    if let Some(founding) = founding {
        shared.set_waiting_reason(Some(format!(
            "promised to found cluster {cluster_id} with {former}, and not all founders have met yet; should {former} \
             be lost for good, see docs/operate/ha.md, \"Forming\"",
            former = founding.formed_by
        )));
    }
    loop {
        let (formation, applied) = {
            let view = views.borrow_and_update();
            (view.formation().cloned(), view.applied_index())
        };
        match (formation, founding) {
            (Some(formation), _) if formation.cluster_id != cluster_id => {
                return Err(format!(
                    "this disk belongs to cluster {cluster_id}, but its log to cluster {}",
                    formation.cluster_id
                ));
            }
            (Some(_), _) if running.caught_up() && applied >= index && !shared.views.are_hidden() => {
                return Ok(());
            }
            (Some(_), _) | (None, None) => {}
            (None, Some(founding)) => propose_cluster_id(shared, running, founding).await,
        }
        tokio::select! {
            changed = views.changed() => changed.map_err(|e| e.to_string())?,
            () = sleep(RETRY_PAUSE) => {}
        }
    }
}

/// Proposes the cluster's id if this node leads.
async fn propose_cluster_id(shared: &NodeShared, running: &RaftInstance, founding: &PromisedCluster) {
    if running.metrics().state != openraft::ServerState::Leader {
        return;
    }
    let envelope = Envelope {
        at: shared.settings.now.now(),
        actor: "system".to_owned(),
        request_id: format!("form-{}", founding.cluster_id),
        correlation_id: None,
        ip: None,
        precondition: None,
        idempotency: None,
        command: Command::FormCluster { cluster_id: founding.cluster_id, members: founding.members.clone() },
    };
    if let Err(error) = running.proposals.propose(envelope).await {
        tracing::info!(%error, "the cluster's id is not in the log yet, trying again");
    }
}
