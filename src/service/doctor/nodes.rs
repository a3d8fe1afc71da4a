//! The findings about the nodes, from what each says at `/readyz`.

use std::collections::BTreeSet;

use hellojohn_api::operations::health::{FailingCheck, Readiness};

use super::Examination;
use super::causes::{FindingList, show_seconds};

/// A node's clock may differ by so many milliseconds from the leader's.
pub const PEER_CLOCK_MS: u64 = 1000;

pub(super) fn diagnose(examination: &Examination, list: &mut FindingList) {
    let responses = || examination.responses();
    let are_all_asked = examination.nodes.iter().all(|node| node.readiness.is_some());
    let none_is_ready = are_all_asked && !responses().any(|(_, node)| node.status == "ready");
    let is_formed = responses().any(|(_, node)| node.cluster.waiting.is_none());
    let lacks_quorum = is_formed && !responses().any(|(_, node)| node.raft.quorum_ok);
    let mut unreachable = Vec::new();
    for node in &examination.nodes {
        match &node.readiness {
            None => list.skip(&node.name, "LEADER_REDIRECTS has no URL for the node"),
            Some(Ok(readiness)) => diagnose_node(&node.name, readiness, none_is_ready, list),
            Some(Err(why)) => {
                let detail = format!("the node does not respond: {why}");
                list.add(none_is_ready || lacks_quorum, "node_unreachable", &node.name, detail);
                unreachable.push(node.name.as_str());
            }
        }
    }
    let is_of_second_site =
        |(name, _): (&str, _)| examination.second_site.iter().any(|member| member == name);
    let has_primary = examination.global_database().is_some_and(|global| global.primary().is_some());
    if none_is_ready && !has_primary && responses().next().is_some() && responses().all(is_of_second_site) {
        list.add(true, "first_site_lost", "the first site", "neither its nodes nor its primary respond");
    }
    for (name, node) in responses() {
        for FailingCheck { code, detail } in &node.warnings {
            let is_reported =
                code == "voter_silent" && detail.split(' ').any(|word| unreachable.contains(&word));
            if !is_reported {
                list.add(code == "overloaded", code, name, detail);
            }
        }
        if lacks_quorum {
            list.add(
                true,
                "no_quorum",
                name,
                "there is no leader with a quorum, so administrators cannot write",
            );
        } else if !node.raft.quorum_ok && node.cluster.waiting.is_none() {
            list.warn("no_quorum", name, "the node hears no leader, so its configuration gets old");
        }
    }
    let issuers = || responses().filter_map(|(name, node)| Some((name, node.issuer.as_deref()?)));
    if issuers().map(|(_, issuer)| issuer).collect::<BTreeSet<_>>().len() > 1 {
        for (name, issuer) in issuers() {
            list.add(
                true,
                "issuers_differ",
                name,
                format!("the issuer is {issuer}, and nodes with another one refuse its tokens"),
            );
        }
    }
    let versions: BTreeSet<_> =
        responses().filter_map(|(_, node)| Some(node.build.as_ref()?.version.as_str())).collect();
    if versions.len() > 1 {
        list.warn(
            "versions_differ",
            "the nodes",
            format!("they run the versions {}", Vec::from_iter(versions).join(" and ")),
        );
    }
}

fn diagnose_node(name: &str, node: &Readiness, is_critical: bool, list: &mut FindingList) {
    for FailingCheck { code, detail } in &node.failing {
        list.add(is_critical, code, name, detail);
    }
    // With these faults, a node stays ready unless a majority works without it.
    for (code, detail) in
        [("state_differs", &node.cluster.state_differs), ("certificate_expired", &node.cluster.cut_off)]
    {
        if let Some(detail) = detail {
            list.add(!node.raft.quorum_ok, code, name, detail);
        }
    }
    if node.fs_degraded {
        list.warn("files_not_written", name, "the node cannot write tenants/ or keys/");
    }
    if !matches!(node.checks.cache.as_str(), "ok" | "disabled" | "") {
        list.warn("redis_down", name, "Redis does not respond, so each node counts rate limits alone");
    }
    for peer in node.raft.peers.iter().filter(|_| node.cluster.role == "leader") {
        if let Some(millis) =
            peer.clock_ahead_ms.map(i64::unsigned_abs).filter(|millis| *millis > PEER_CLOCK_MS)
        {
            let detail = format!("its clock differs from that of {name} by {}", show_seconds(millis / 1000));
            list.warn("clock_off", &peer.id, detail);
        }
    }
}
