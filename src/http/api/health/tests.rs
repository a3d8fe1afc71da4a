//! The body of `/readyz`, also when a part fails.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::http::StatusCode;
use hellojohn_api::operations::health::Readiness;
use hellojohn_cluster::{FsStatus, NodeStatus, PeerStatus, RaftStatus, Role};
use hellojohn_domain::runtime::build_info::BuildInfo;
use hellojohn_service::health::{Check, HealthReport, ReadinessFailure};
use http_body_util::BodyExt as _;
use serde_json::Value;

use super::ready::answer;

fn status() -> NodeStatus {
    let peer = |id: &str, lag: u64| PeerStatus {
        id: id.to_owned(),
        addr: format!("{id}.internal:8201"),
        permanent_learner: false,
        votes: true,
        matched_index: Some(42 - lag),
        lag: Some(lag),
        lag_time: None,
        last_contact_ms: Some(12),
        silence: Duration::from_millis(12),
        clock_ahead_ms: None,
    };
    NodeStatus {
        mode: "embedded",
        role: Role::Leader,
        voter: true,
        permanent_learner: false,
        node_id: "n1".to_owned(),
        leader_id: Some("n1".to_owned()),
        term: 3,
        peers_configured: 3,
        cluster_id: Some("0b9c6a3e-5b0d-4c7f-8a1b-2c3d4e5f6071".to_owned()),
        waiting: None,
        other_cluster: None,
        cut_off: None,
        state_differs: None,
        fs: FsStatus { projected_index: 41, repairs: 0, quarantined: 0 },
        raft: RaftStatus {
            num_peers: 2,
            state: "Leader",
            applied_index: 42,
            commit_index: 42,
            last_log_index: 42,
            snapshot_index: 0,
            purged_index: 0,
            quorum_ok: true,
            peers: vec![peer("n2", 0), peer("n3", 2)],
        },
        certificate_ends: None,
        caught_up: true,
        awaits_comparison: false,
        is_outvoted: false,
        fs_degraded: None,
    }
}

fn report() -> HealthReport {
    let (failing, cluster) = (Vec::new(), status());
    HealthReport {
        failing,
        warnings: Vec::new(),
        database: Check::Ok,
        database_reason: None,
        database_round_trip: None,
        issuer: None,
        cache: Check::Disabled,
        keystore: Check::Ok,
        cluster,
    }
}

async fn read(report: &HealthReport) -> (StatusCode, Value) {
    let redirects = BTreeMap::from([("n1".to_owned(), "https://n1.example.com".to_owned())]);
    let build = BuildInfo { version: "1.2.3", commit: "0a1b2c3d", format: 5 };
    let response = answer(report, &redirects, &build);
    let status = response.status();
    let body = response.into_body().collect().await.unwrap().to_bytes();
    (status, serde_json::from_slice(&body).unwrap())
}

/// Load balancers, scripts and alerts read this body, so it must not change.
#[tokio::test]
async fn the_body_of_a_ready_node_is_pinned() {
    let (status, body) = read(&report()).await;
    assert_eq!(status, StatusCode::OK);
    insta::assert_json_snapshot!(body);
}

#[tokio::test]
async fn raft_stands_in_the_cluster_and_at_the_top() {
    let (_, body) = read(&report()).await;
    assert_eq!(body["raft"], body["cluster"]["raft"]);
}

#[tokio::test]
async fn a_node_that_waits_for_its_peers_names_them() {
    let mut report = report();
    report.cluster.waiting = Some("no answer from n2, n3".to_owned());
    report.failing =
        vec![ReadinessFailure { code: "cluster_not_formed", detail: "no answer from n2, n3".to_owned() }];
    let (status, body) = read(&report).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!((&body["status"], &body["code"]), (&"unavailable".into(), &"cluster_not_formed".into()));
    assert_eq!(body["failing"][0]["detail"], "no answer from n2, n3");
}

/// The reason may name a path of this machine, so it stays in the log.
#[tokio::test]
async fn degraded_files_are_a_flag_without_the_reason_and_do_not_make_the_node_unready() {
    let mut report = report();
    report.cluster.fs_degraded = Some("/var/lib/hellojohn/tenants: no space".to_owned());
    let (status, body) = read(&report).await;
    assert_eq!((status, &body["fs_degraded"]), (StatusCode::OK, &true.into()));
    assert!(!body.to_string().contains("/var/lib"));
}

#[test]
fn the_body_of_another_version_can_be_read() {
    let body = r#"{"status": "ready", "cluster": {"role": "witness"}, "raft": {"peers": [{}]}, "later": 1}"#;
    let readiness: Readiness = serde_json::from_str(body).unwrap();
    assert!(readiness.cluster.role == "witness" && readiness.build.is_none());
}
