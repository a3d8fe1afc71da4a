//! The cluster and its members.

use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use hellojohn_cluster::{Handover, MemberStatus};
use hellojohn_config::cluster::NodeName;
use hellojohn_service::audit::Administrator;
use hellojohn_service::control_plane::ControlPlaneService;
use hellojohn_service::user_store::UserStores;
use hellojohn_service::{Code, Error, WriteContext};
use hellojohn_store::DatabaseServers;
use hellojohn_store::failover::DatabaseWatch;
use serde::{Deserialize, Serialize};

use super::answer::AdminAnswer;
use crate::ApiResult;
use crate::server::extract::{Extracted, JsonBody, OptionalJsonBody, PathParam, Segment};
use crate::server::read_view::{ReadView, set_applied};
use crate::server::successor;

/// The cluster, as this node knows it.
#[derive(Debug, Serialize)]
pub(super) struct ClusterBody {
    cluster_id: Option<String>,
    node_id: String,
    leader_id: Option<String>,
    term: u64,
    /// The entry that `state_hash` belongs to.
    applied_index: u64,
    /// SHA-256 of the whole state: equal on all nodes at the same index.
    state_hash: String,
    /// The format that the cluster writes.
    format: u16,
    /// The newest format that this node knows: once all members know it, it is written.
    format_known: u16,
    members: Vec<MemberStatus>,
    /// The servers of the global database, while it has a primary.
    #[serde(skip_serializing_if = "Option::is_none")]
    database: Option<DatabaseServers>,
}

pub(super) async fn get(
    ReadView(_): ReadView,
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
) -> ApiResult<AdminAnswer<ClusterBody>> {
    let plane = control_plane.plane().clone();
    let status = plane.node().status().await;
    let hashed = {
        let plane = plane.clone();
        // Hashing a large catalogue takes long.
        tokio::task::spawn_blocking(move || plane.node().state_hash()).await.map_err(Error::internal)?
    };
    let (applied_index, state_hash) = hashed.map_err(Error::internal)?;
    let cluster = ClusterBody {
        cluster_id: status.cluster_id,
        node_id: status.node_id,
        leader_id: status.leader_id,
        term: status.term,
        applied_index,
        state_hash,
        format: plane.view().format(),
        format_known: hellojohn_control::FORMAT,
        members: plane.node().members(),
        database: stores
            .pools()
            .global_watch()
            .filter(|watch| watch.outage().is_none())
            .and_then(DatabaseWatch::servers),
    };
    Ok(AdminAnswer::list(applied_index, cluster))
}

impl PathParam for NodeName {
    const NAME: &'static str = "id";
    const CODE: Code = Code::InvalidParameter;
    fn parse(text: &str) -> Result<Self, String> {
        NodeName::parse(text).ok_or_else(|| "a member is named by its NODE_ID".to_owned())
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewMember {
    name: String,
}

pub(super) async fn add(
    State(control_plane): State<ControlPlaneService>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<NewMember>,
) -> ApiResult<AdminAnswer<Option<MemberStatus>>> {
    let name = NodeName::parse(&body.name)
        .ok_or_else(|| Error::invalid_field("name", "invalid", "must be the NODE_ID of a node"))?;
    let settled = control_plane.add_member(&context, name.as_str()).await?;
    Ok(AdminAnswer::list(settled.index, settled.member).created(settled.created))
}

pub(super) async fn promote(
    State(control_plane): State<ControlPlaneService>,
    Segment(name): Segment<NodeName>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<AdminAnswer<Option<MemberStatus>>> {
    let settled = control_plane.promote_member(&context, name.as_str()).await?;
    Ok(AdminAnswer::list(settled.index, settled.member))
}

/// 204 when the member has left; 200 with its status while the change is not complete.
pub(super) async fn remove(
    State(control_plane): State<ControlPlaneService>,
    Segment(name): Segment<NodeName>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<Response> {
    let settled = control_plane.remove_member(&context, name.as_str()).await?;
    Ok(match settled.member {
        Some(member) => AdminAnswer::list(settled.index, member).into_response(),
        None => {
            let mut response = StatusCode::NO_CONTENT.into_response();
            set_applied(response.headers_mut(), settled.index);
            response
        }
    })
}

/// The format in which the cluster writes.
#[derive(Debug, Serialize)]
pub(super) struct Format {
    format: u16,
}

/// Raises the format. After that, the previous release can no longer read the state.
pub(super) async fn raise_format(
    State(control_plane): State<ControlPlaneService>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<AdminAnswer<Format>> {
    let raised = control_plane.raise_format(&context).await?;
    Ok(AdminAnswer::list(raised.index, Format { format: raised.format }))
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct StepDown {
    #[serde(default)]
    to: Option<String>,
}

pub(super) async fn step_down(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Extracted(by): Extracted<Administrator>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(body): OptionalJsonBody<StepDown>,
) -> ApiResult<AdminAnswer<Handover>> {
    if context.idempotency.is_some() {
        let detail = "a hand-over takes no Idempotency-Key; look who leads before you repeat it";
        return Err(Error::bad_input(Code::InvalidHeader, detail).into());
    }
    let to = body.to.as_deref();
    let obstacle = match to.filter(|to| *to != control_plane.plane().node().name()) {
        Some(to) => successor::obstacle(control_plane.plane(), to, !database_works(&stores).await).await,
        None => None,
    };
    let handed = control_plane.hand_over(&context, &by, &stores, to, obstacle).await?;
    Ok(AdminAnswer::list(control_plane.plane().view().applied_index(), handed))
}

/// Whether people can log in through this node's global database, if it has one.
async fn database_works(stores: &UserStores) -> bool {
    match stores.pools().global() {
        Some(global) => global.check_ready(Duration::from_secs(1)).await.is_ok(),
        None => true,
    }
}
