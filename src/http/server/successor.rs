//! Chooses the next leader: a node that is ready and has the right clock. The leader asks the others for their
//! `/readyz`.

use std::time::Duration;

use futures::future::join_all;
use hellojohn_api::operations::health::{FailingCheck, Readiness};
use hellojohn_cluster::{ControlPlane, Handover, HandoverError, PeerStatus};

use super::forward::ask_readiness;

/// How long a node may take to answer. Of one that takes longer, only the log counts.
const ANSWER: Duration = Duration::from_millis(1200);
/// As [`ANSWER`], for a leader that is stopping.
const ANSWER_AT_END: Duration = Duration::from_millis(500);
/// How much clocks may differ.
const TOLERANCE_MS: u64 = 1000;

/// Why `node` should not lead now: it is not ready, or its clock is wrong. A failing database is no reason if this
/// leader cannot use it either (`database_fails`).
pub(crate) async fn obstacle(plane: &ControlPlane, node: &str, database_fails: bool) -> Option<String> {
    let peers = plane.node().status().await.raft.peers;
    match wrong_clock(&peers, node) {
        Some(why) => Some(why),
        None => unready(plane, node, ANSWER).await?.into_iter().find_map(|failing| {
            let is_shared = database_fails && failing.code == "db_unavailable";
            (!is_shared).then(|| format!("it is not ready: {}", failing.detail))
        }),
    }
}

/// The failing checks of a node; `None` when it does not answer.
async fn unready(plane: &ControlPlane, node: &str, within: Duration) -> Option<Vec<FailingCheck>> {
    let answer = ask_readiness(plane, node, within).await;
    let answer = answer
        .inspect_err(|error| tracing::info!(node, %error, "a node does not answer whether it is ready"));
    serde_json::from_slice::<Readiness>(&answer.ok()?).ok().map(|readiness| readiness.failing)
}

/// Whether the node's clock is wrong. If more clocks agree with it than with the leader's, the leader's clock is
/// wrong instead.
fn wrong_clock(peers: &[PeerStatus], node: &str) -> Option<String> {
    let ahead = |peer: &PeerStatus| peer.clock_ahead_ms;
    let its = peers.iter().find(|peer| peer.id == node).and_then(ahead)?;
    let agree = |with: i64| {
        let clocks = peers.iter().filter_map(ahead).chain([0]);
        clocks.filter(|clock| clock.abs_diff(with) <= TOLERANCE_MS).count()
    };
    let is_off = its.unsigned_abs() > TOLERANCE_MS && agree(its) <= agree(0);
    is_off.then(|| format!("its clock is {its} ms ahead of the leader's"))
}

/// Hands the leadership over, to a ready node if there is one.
pub async fn hand_over(plane: &ControlPlane) -> Result<Handover, HandoverError> {
    if plane.node().check_writable().is_ok()
        && let Some(successor) = ready_successor(plane).await
    {
        match plane.node().hand_over(Some(&successor)).await {
            Err(HandoverError::NoSuccessor(why)) => tracing::info!(why, "another node is asked to lead"),
            done => return done,
        }
    }
    plane.node().hand_over(None).await
}

/// The ready voter with most of the log.
async fn ready_successor(plane: &ControlPlane) -> Option<String> {
    let status = plane.node().status().await;
    let peers = &status.raft.peers;
    let voters = peers.iter().filter(|peer| peer.matched_index.is_some() && !peer.permanent_learner);
    let asked = voters.map(|peer| async move {
        let fine = wrong_clock(peers, &peer.id).is_none()
            && unready(plane, &peer.id, ANSWER_AT_END).await.is_some_and(|failing| failing.is_empty());
        fine.then_some(peer)
    });
    let ready = join_all(asked).await.into_iter().flatten();
    ready.max_by_key(|peer| peer.matched_index).map(|peer| peer.id.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peers(clocks: [Option<i64>; 2]) -> Vec<PeerStatus> {
        let peer = |(id, clock_ahead_ms): (&str, Option<i64>)| PeerStatus {
            id: id.to_owned(),
            addr: String::new(),
            permanent_learner: false,
            votes: true,
            matched_index: Some(1),
            lag: Some(0),
            lag_time: None,
            last_contact_ms: Some(1),
            silence: Duration::from_millis(1),
            clock_ahead_ms,
        };
        ["n2", "n3"].into_iter().zip(clocks).map(peer).collect()
    }

    #[test]
    fn a_clock_is_wrong_that_differs_from_most() {
        let is_wrong = |clocks| wrong_clock(&peers(clocks), "n2").is_some();
        assert!(is_wrong([Some(7_200_000), Some(3)]));
        assert!(is_wrong([Some(-7_200_000), None]), "nobody else knows better");
        assert!(!is_wrong([Some(900), Some(0)]));
        assert!(!is_wrong([Some(7_200_000), Some(7_200_004)]), "the leader's is wrong");
        assert!(!is_wrong([None, Some(7_200_000)]));
    }
}
