use super::*;
use crate::settings::KeyFingerprints;

fn probe(name: &str) -> FormationProbe {
    FormationProbe {
        name: name.to_owned(),
        state: ReportedState::Pristine,
        bootstrap: false,
        nodes_hash: "h".to_owned(),
        fingerprints: KeyFingerprints { signing: "s".to_owned(), secretbox: "b".to_owned() },
    }
}

fn answers(list: &[Option<FormationProbe>], names: &[&str]) -> BTreeMap<String, Option<FormationProbe>> {
    names.iter().map(|&n| n.to_owned()).zip(list.iter().cloned()).collect()
}

fn waits(decision: FormationDecision, part: &str) {
    match decision {
        FormationDecision::Wait(why) => assert!(why.contains(part), "{why:?} lacks {part:?}"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_smallest_name_forms_when_all_answered() {
    let peers = answers(&[Some(probe("n2")), Some(probe("n3"))], &["n2", "n3"]);
    assert_eq!(decide(&probe("n1"), &peers), FormationDecision::Form);
    let peers = answers(&[Some(probe("n1")), Some(probe("n3"))], &["n1", "n3"]);
    waits(decide(&probe("n2"), &peers), "n1");
}

/// A silent peer may be a member of a cluster.
#[test]
fn a_silent_peer_means_wait_even_when_flagged() {
    let mut own = probe("n1");
    own.bootstrap = true;
    waits(decide(&own, &answers(&[Some(probe("n2")), None], &["n2", "n3"])), "n3");
    waits(decide(&own, &answers(&[None, None], &["n2", "n3"])), "n2, n3");
}

#[test]
fn the_only_flagged_node_forms() {
    let mut flagged = probe("n3");
    flagged.bootstrap = true;
    let peers = answers(&[Some(probe("n1")), Some(probe("n2"))], &["n1", "n2"]);
    assert_eq!(decide(&flagged, &peers), FormationDecision::Form);
    let peers = answers(&[Some(probe("n2")), Some(flagged)], &["n2", "n3"]);
    waits(decide(&probe("n1"), &peers), "n3");
}

#[test]
fn two_flagged_nodes_wait_and_are_named() {
    let mut one = probe("n1");
    one.bootstrap = true;
    let mut two = probe("n2");
    two.bootstrap = true;
    waits(decide(&one, &answers(&[Some(two), Some(probe("n3"))], &["n2", "n3"])), "n1 and n2");
}

#[test]
fn a_node_whose_peer_has_a_cluster_never_forms_one() {
    let cluster_id = Uuid::from_u128(7);
    let mut member = probe("n3");
    member.state = ReportedState::Member { cluster_id };
    member.nodes_hash = "other".to_owned();
    let mut own = probe("n1");
    own.bootstrap = true;
    let peers = answers(&[None, Some(member)], &["n2", "n3"]);
    assert_eq!(decide(&own, &peers), FormationDecision::ClusterExists { cluster_id });
}

#[test]
fn differing_lists_or_keys_wait_and_name_the_setting() {
    let mut other = probe("n2");
    other.nodes_hash = "x".to_owned();
    waits(decide(&probe("n1"), &answers(&[Some(other)], &["n2"])), "CLUSTER_NODES");
    let mut other = probe("n2");
    other.fingerprints.signing = "x".to_owned();
    waits(decide(&probe("n1"), &answers(&[Some(other)], &["n2"])), "SIGNING_MASTER_KEY");
    let mut other = probe("n2");
    other.fingerprints.secretbox = "x".to_owned();
    waits(decide(&probe("n1"), &answers(&[Some(other)], &["n2"])), "SECRETBOX_MASTER_KEY");
}

/// It would lose the control plane that the files show.
#[test]
fn files_without_raft_never_form() {
    let mut orphan = probe("n1");
    orphan.state = ReportedState::Orphaned;
    assert!(matches!(decide(&orphan, &answers(&[Some(probe("n2"))], &["n2"])), FormationDecision::Stop(_)));
    waits(decide(&probe("n2"), &answers(&[Some(orphan)], &["n1"])), "restored");
}

#[test]
fn a_single_node_forms_at_once() {
    assert_eq!(decide(&probe("n1"), &BTreeMap::new()), FormationDecision::Form);
}
