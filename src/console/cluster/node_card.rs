//! What the cluster page concludes from the nodes' answers at `/readyz`.

use std::collections::BTreeMap;

use hellojohn_api::operations::health::{Readiness, ReadyPeer};
use hellojohn_control::Timestamp;
use hellojohn_service::doctor::PEER_CLOCK_MS;
use hellojohn_service::health::DB_OF_OTHER_CLUSTER;
use serde::Serialize;

/// A certificate that expires within this many days is marked.
const CERTIFICATE_DAYS: i64 = 30;

/// A leader that was cut off may still have its role, so it needs a quorum too.
pub(super) fn leads(node: &Readiness) -> bool {
    matches!(node.cluster.role.as_str(), "leader" | "single") && node.raft.quorum_ok
}

pub(super) fn serves_logins(node: &Readiness) -> bool {
    node.status == "ready" && node.checks.db == "ok"
}

pub(super) fn serves_keys(node: &Readiness) -> bool {
    node.checks.keystore == "ok" && node.failing.iter().all(|failing| failing.code != DB_OF_OTHER_CLUSTER)
}

fn find_peer<'a>(node: &'a Readiness, name: &str) -> Option<&'a ReadyPeer> {
    node.raft.peers.iter().find(|peer| peer.id == name)
}

#[derive(Debug, Serialize)]
pub(super) struct NodeCard {
    name: String,
    release: Option<String>,
    /// `None` for a silent node.
    answer: Option<Readiness>,
    /// When another node last heard from it.
    last_contact: Option<Timestamp>,
    lag: Option<u64>,
    clock: Option<i64>,
    clock_is_off: bool,
    certificate_ends_soon: bool,
}

impl NodeCard {
    pub(crate) fn of(
        name: &str,
        release: Option<String>,
        answers: &BTreeMap<&str, Readiness>,
        now: Timestamp,
    ) -> Self {
        let answer = answers.get(name).cloned();
        let at_leader =
            answers.values().find(|other| leads(other)).and_then(|leader| find_peer(leader, name));
        let clock = at_leader.and_then(|peer| peer.clock_ahead_ms);
        let silence = answers.values().filter_map(|other| find_peer(other, name)?.last_contact_ms).min();
        let ends = answer.as_ref().and_then(|answer| answer.cluster.certificate_ends);
        Self {
            name: name.to_owned(),
            release,
            answer,
            last_contact: silence
                .map(|millis| Timestamp::from_millis(now.millis().saturating_sub_unsigned(millis))),
            lag: at_leader.and_then(|peer| peer.lag),
            clock,
            clock_is_off: clock.is_some_and(|ahead| ahead.unsigned_abs() > PEER_CLOCK_MS),
            certificate_ends_soon: ends
                .is_some_and(|ends| ends.secs() - now.secs() < CERTIFICATE_DAYS * 86_400),
        }
    }
}

/// Whether the voters that answer are a bare majority. A single node is meant to be alone.
pub(super) fn has_no_spare_voter(voters: &[&str], answers: &BTreeMap<&str, Readiness>) -> bool {
    let answering = answers.keys().filter(|name| voters.contains(name)).count();
    voters.len() > 1 && answering == voters.len() / 2 + 1
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_bare_majority_of_voters_has_no_spare() {
        let answers = BTreeMap::from(["a", "b", "c"].map(|name| (name, Readiness::default())));
        for (voters, is_bare) in [
            ("a", false),
            ("a b", true),
            ("a b c", false),
            ("a b x", true),
            ("a x y", false),
            ("a b c x y", true),
        ] {
            assert_eq!(
                has_no_spare_voter(&voters.split(' ').collect::<Vec<_>>(), &answers),
                is_bare,
                "{voters}"
            );
        }
    }

    #[test]
    fn a_node_is_silent_since_its_last_contact_with_any_other() {
        let heard = |millis: Option<u64>| {
            hellojohn_api::json::from_value::<Readiness>(
                &json!({"raft": {"peers": [{"id": "x", "last_contact_ms": millis}]}}),
            )
            .unwrap()
        };
        let answers =
            BTreeMap::from([("a", heard(Some(9000))), ("b", heard(Some(4000))), ("c", heard(None))]);
        let card = NodeCard::of("x", None, &answers, Timestamp::from_secs(100));
        assert_eq!(card.last_contact, Some(Timestamp::from_secs(96)));
    }
}
