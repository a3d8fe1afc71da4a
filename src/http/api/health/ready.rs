//! `GET /readyz`: 200 when this node can serve users, else 503 naming what fails.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_api::operations::health::{
    FailingCheck, Readiness, ReadinessChecks, ReadyBuild, ReadyCluster, ReadyFiles, ReadyPeer, ReadyQuery,
    ReadyRaft,
};
use hellojohn_cluster::{FsStatus, NodeStatus, PeerStatus, RaftStatus, Role};
use hellojohn_domain::runtime::build_info::BuildInfo;
use hellojohn_service::health::{HealthReport, ReadinessFailure, RequiredRole};
use hellojohn_service::{Code, Error};

use super::HealthState;
use crate::ApiResult;
use crate::server::extract::Query;
use crate::server::read_view::set_applied;
use crate::server::router::TypedResponse;

pub(super) async fn ready(
    State(state): State<HealthState>,
    Query(asked): Query<ReadyQuery>,
) -> ApiResult<TypedResponse<Readiness>> {
    let wanted = match asked.role.as_deref() {
        None => RequiredRole::Any,
        Some("leader") => RequiredRole::Leader,
        Some(_) => return Err(Error::bad_input(Code::InvalidParameter, "role must be `leader`").into()),
    };
    let report = match asked.reader.as_deref() {
        Some("lb") => state.report_for_balancer(wanted).await,
        // Other values were always ignored.
        _ => state.health().report(wanted).await,
    };
    Ok(TypedResponse::other(answer(&report, &state.leader_redirects(), state.build())))
}

/// The answer to a plain `/readyz`.
pub async fn readiness(state: &HealthState) -> Response {
    answer(&state.health().report(RequiredRole::Any).await, &state.leader_redirects(), state.build())
}

/// The answer to `/readyz?for=lb`.
pub(crate) async fn readiness_for_balancer(state: &HealthState) -> Response {
    answer(&state.report_for_balancer(RequiredRole::Any).await, &state.leader_redirects(), state.build())
}

pub(super) fn answer(
    report: &HealthReport,
    leader_redirects: &BTreeMap<String, String>,
    build: &BuildInfo,
) -> Response {
    let is_ready = report.failing.is_empty();
    let status = if is_ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let mut response = (status, Json(describe(report, leader_redirects, build))).into_response();
    set_applied(response.headers_mut(), report.cluster.raft.applied_index);
    if !is_ready {
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
    }
    response
}

pub(super) fn describe(
    report: &HealthReport,
    leader_redirects: &BTreeMap<String, String>,
    build: &BuildInfo,
) -> Readiness {
    let shown = |failure: &ReadinessFailure| FailingCheck {
        code: failure.code.to_owned(),
        detail: failure.detail.clone(),
    };
    Readiness {
        status: if report.failing.is_empty() { "ready" } else { "unavailable" }.to_owned(),
        code: report.failing.first().map(|failure| failure.code.to_owned()),
        failing: report.failing.iter().map(shown).collect(),
        warnings: report.warnings.iter().map(shown).collect(),
        checks: ReadinessChecks {
            db: report.database.as_str().to_owned(),
            cache: report.cache.as_str().to_owned(),
            keystore: report.keystore.as_str().to_owned(),
        },
        db_round_trip_ms: report.database_round_trip.and_then(|time| u64::try_from(time.as_millis()).ok()),
        issuer: report.issuer.clone(),
        fs_degraded: report.cluster.fs_degraded.is_some(),
        cluster: describe_cluster(&report.cluster, leader_redirects),
        raft: describe_raft(&report.cluster.raft),
        build: Some(ReadyBuild {
            version: build.version.to_owned(),
            commit: build.commit.to_owned(),
            format: build.format,
        }),
    }
}

fn describe_cluster(node: &NodeStatus, leader_redirects: &BTreeMap<String, String>) -> ReadyCluster {
    let role = match node.role {
        Role::Leader => "leader",
        Role::Follower => "follower",
        Role::Learner => "learner",
        Role::Single => "single",
    };
    let FsStatus { projected_index, repairs, quarantined } = node.fs;
    ReadyCluster {
        mode: node.mode.to_owned(),
        role: role.to_owned(),
        voter: node.voter,
        permanent_learner: node.permanent_learner,
        node_id: node.node_id.clone(),
        leader_id: node.leader_id.clone(),
        term: node.term,
        peers_configured: node.peers_configured,
        cluster_id: node.cluster_id.clone(),
        waiting: node.waiting.clone(),
        other_cluster: node.other_cluster.clone(),
        cut_off: node.cut_off.clone(),
        state_differs: node.state_differs.clone(),
        fs: ReadyFiles { projected_index, repairs, quarantined },
        raft: describe_raft(&node.raft),
        certificate_ends: node.certificate_ends,
        leader_redirects: leader_redirects.clone(),
    }
}

fn describe_raft(raft: &RaftStatus) -> ReadyRaft {
    let peer = |peer: &PeerStatus| ReadyPeer {
        id: peer.id.clone(),
        addr: peer.addr.clone(),
        matched_index: peer.matched_index,
        lag: peer.lag,
        last_contact_ms: peer.last_contact_ms,
        clock_ahead_ms: peer.clock_ahead_ms,
    };
    ReadyRaft {
        num_peers: raft.num_peers,
        state: raft.state.to_owned(),
        applied_index: raft.applied_index,
        commit_index: raft.commit_index,
        last_log_index: raft.last_log_index,
        snapshot_index: raft.snapshot_index,
        purged_index: raft.purged_index,
        quorum_ok: raft.quorum_ok,
        peers: raft.peers.iter().map(peer).collect(),
    }
}
