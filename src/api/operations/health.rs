//! Probes, metrics and the description itself.
//!
//! Commands and nodes read `/readyz` from nodes of every version, so any of its fields can be missing.

use std::collections::BTreeMap;

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Auth;
use crate::operation::operations;
use crate::parameter::Parameter;
use crate::problem::Problem;
use crate::response::{APPLIED_INDEX, body, empty};
use crate::schema::{NodeNameSchema, schema_of};

const KNOWN_ETAG: Parameter =
    Parameter::header("If-None-Match", schema_of::<String>).about("The `ETag` of an earlier answer.");
const DOCUMENT_ETAG: Parameter =
    Parameter::header("ETag", schema_of::<String>).required().about("The version of the document.");

operations! {
    /// Check whether the process runs
    GetLiveness() = Get "/livez" {
        tag: "health", plane: User, guard: Auth::ANONYMOUS,
        response: Liveness,
        statuses: [200: body("The process runs. Nothing else is checked.")],
    }

    /// Check whether the node is ready
    GetReadiness() = Get "/readyz" {
        tag: "health", plane: User, guard: Auth::ANONYMOUS,
        query: ReadyQuery,
        response: Readiness,
        statuses: [
            200: body("The node is ready.").headers(&[APPLIED_INDEX]),
            503: body("The node is not ready; `failing` has the reasons.")
                .or_body::<Problem>("application/problem+json"),
        ],
    }

    /// Get metrics for Prometheus
    ///
    /// With `METRICS_ADDR`, only that listener serves metrics, and the answer here is 404 `route_not_found`.
    GetMetrics() = Get "/metrics" {
        tag: "health", plane: User, guard: Auth::ANONYMOUS,
        statuses: [200: empty("The metrics.").or_body::<String>("text/plain")],
    }

    /// Get this document
    GetOpenApiDocument() = Get "/openapi.json" {
        tag: "health", plane: User, guard: Auth::ANONYMOUS,
        parameters: [KNOWN_ETAG],
        response: OpenApiJson,
        statuses: [200: body("An OpenAPI 3.1 document.").headers(&[DOCUMENT_ETAG]), 304: empty("It has not changed.")],
    }
}

#[derive(Debug, JsonSchema)]
#[schemars(inline, extend("type" = "object"))]
pub struct OpenApiJson(pub Value);

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Liveness {
    #[schemars(extend("const" = "ok"))]
    pub status: String,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ReadyQuery {
    /// `leader`: the answer is 200 only on the leader. For load balancers of admin writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("const" = "leader", "example" = "leader"))]
    pub role: Option<String>,
    /// `lb`: a failing database gives 503 only if another node is ready, and a wrong clock or a slow link to the database gives 503. For load balancers.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    #[schemars(extend("example" = "lb"))]
    pub reader: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Readiness {
    #[schemars(extend("enum" = ["ready", "unavailable"]))]
    pub status: String,
    /// The code of the first item in `failing`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failing: Vec<FailingCheck>,
    /// What needs an operator, but leaves the node ready.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<FailingCheck>,
    pub checks: ReadinessChecks,
    /// The last round trip to the primary of the global database, while that works.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub db_round_trip_ms: Option<u64>,
    /// The issuer of tenants without their own, once the cluster is formed. It must be the same at all nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
    /// Whether the control plane's files could not be written.
    pub fs_degraded: bool,
    pub cluster: ReadyCluster,
    pub raft: ReadyRaft,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub build: Option<ReadyBuild>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FailingCheck {
    pub code: String,
    pub detail: String,
}

/// `ok`, `disabled` if it is not configured, or what is wrong.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadinessChecks {
    pub db: String,
    pub cache: String,
    pub keystore: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "ClusterStatus")]
pub struct ReadyCluster {
    #[schemars(extend("enum" = ["embedded", "off"]))]
    pub mode: String,
    #[schemars(extend("enum" = ["leader", "follower", "learner", "single"]))]
    pub role: String,
    pub voter: bool,
    /// `true` if `CLUSTER_LEARNERS` names the node. It serves users and has no vote.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub permanent_learner: bool,
    #[schemars(with = "NodeNameSchema")]
    pub node_id: String,
    pub leader_id: Option<String>,
    pub term: u64,
    pub peers_configured: usize,
    pub cluster_id: Option<String>,
    /// Why the node has not joined a cluster yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting: Option<String>,
    /// Why its disk seems to belong to another cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_cluster: Option<String>,
    /// Present if the node has no quorum and its peer certificate has expired.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cut_off: Option<String>,
    /// How its state differs from that of other nodes; absent if it does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_differs: Option<String>,
    pub fs: ReadyFiles,
    pub raft: ReadyRaft,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_ends: Option<Timestamp>,
    pub leader_redirects: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "RaftStatus")]
pub struct ReadyRaft {
    pub num_peers: usize,
    pub state: String,
    pub applied_index: u64,
    pub commit_index: u64,
    pub last_log_index: u64,
    pub snapshot_index: u64,
    pub purged_index: u64,
    pub quorum_ok: bool,
    pub peers: Vec<ReadyPeer>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "PeerStatus")]
pub struct ReadyPeer {
    #[schemars(with = "NodeNameSchema")]
    pub id: String,
    pub addr: String,
    pub matched_index: Option<u64>,
    pub lag: Option<u64>,
    pub last_contact_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock_ahead_ms: Option<i64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "FileStatus")]
pub struct ReadyFiles {
    pub projected_index: u64,
    pub repairs: u64,
    pub quarantined: u64,
}

// Nodes of version 0.1 leave it out.
/// The program that the node runs.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "BuildInfo")]
pub struct ReadyBuild {
    pub version: String,
    /// `unknown` if the sources were no git checkout.
    pub commit: String,
    /// The newest format of the control plane that it knows.
    pub format: u16,
}
