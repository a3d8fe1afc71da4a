//! Warnings about a cluster that works now, but needs an operator before the next failure.

use std::time::Duration;

use hellojohn_cluster::{NodeStatus, PeerStatus, Role};
use hellojohn_control::View;

use crate::health::ReadinessFailure;

/// A restart or a short stall of a voter is no reason for a warning.
const PATIENCE: Duration = Duration::from_secs(10);

/// The nodes that could not stand in for a failing voter. Only the leader hears from all of them.
pub(super) fn redundancy_warnings(cluster: &NodeStatus) -> impl Iterator<Item = ReadinessFailure> {
    cluster.raft.peers.iter().filter(|_| cluster.role == Role::Leader).filter_map(peer_warning)
}

fn peer_warning(peer: &PeerStatus) -> Option<ReadinessFailure> {
    let (name, lag) = (&peer.id, peer.lag_time.unwrap_or_default());
    let (code, detail) = if !peer.votes {
        if peer.permanent_learner {
            return None;
        }
        let advice = "add or promote it with `hellojohn cluster members`, or take it out of the list";
        ("node_not_voting", format!("{name} is in CLUSTER_NODES, but does not vote; {advice}"))
    } else if peer.silence > PATIENCE {
        let seconds = peer.silence.as_secs();
        (
            "voter_silent",
            format!(
                "the voter {name} has not responded in time for {seconds} s; start it, or check its network for loss and delay"
            ),
        )
    } else if lag > PATIENCE {
        let seconds = lag.as_secs();
        (
            "voter_lagging",
            format!("the voter {name} is {seconds} s behind the leader; check its disk and its network"),
        )
    } else {
        return None;
    };
    Some(ReadinessFailure { code, detail })
}

/// The warning of a node without a configured public URL, unless its whole cluster uses this one.
pub(super) fn public_url_warning(default_url: &str, view: &View) -> Option<ReadinessFailure> {
    let formation = view.formation()?;
    let is_shared = formation.shares_public_url() || formation.members.len() == 1;
    let issuer = view.global_issuer();
    (!is_shared || default_url != issuer).then(|| ReadinessFailure {
        code: "public_url_missing",
        detail: format!(
            "SERVER_PUBLIC_URL is not set, so this node's links in emails and logins at identity providers lead to \
             {default_url}; set it on all nodes, together with JWT_ISSUER={issuer} so that the issuer stays"
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_gets_the_one_warning_that_names_the_cause() {
        let code = |votes, permanent_learner, silence, lag| {
            let peer = PeerStatus {
                id: "n2".to_owned(),
                addr: String::new(),
                permanent_learner,
                votes,
                matched_index: Some(1),
                lag: Some(1),
                lag_time: Some(Duration::from_secs(lag)),
                last_contact_ms: None,
                silence: Duration::from_secs(silence),
                clock_ahead_ms: None,
            };
            peer_warning(&peer).map(|warning| warning.code)
        };
        assert_eq!(code(true, false, 9, 9), None);
        assert_eq!(code(true, false, 11, 11), Some("voter_silent"));
        assert_eq!(code(true, false, 0, 11), Some("voter_lagging"));
        assert_eq!(code(false, false, 11, 11), Some("node_not_voting"));
        assert_eq!(code(false, true, 11, 11), None);
    }
}
