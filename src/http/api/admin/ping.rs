//! Whether the caller's token is an administrator's, and which node answered.

use axum::extract::State;
use hellojohn_control::documents::TenantRole;
use hellojohn_service::AdminRights;
use hellojohn_service::control_plane::ControlPlaneService;
use serde::Serialize;

use super::answer::AdminAnswer;
use crate::server::extract::Caller;
use crate::server::read_view::ReadView;

#[derive(Debug, Serialize)]
pub(super) struct Pong {
    status: &'static str,
    node_id: String,
    subject: String,
    tenant: String,
    /// Absent for an administrator of the installation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    tenant_roles: Vec<TenantRole>,
}

pub(super) async fn ping(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    Caller(caller): Caller,
) -> AdminAnswer<Pong> {
    let node_id = control_plane.plane().node().name().to_owned();
    let tenant_roles = match caller.rights {
        AdminRights::Tenant(_, roles) => roles,
        AdminRights::None | AdminRights::Installation => Vec::new(),
    };
    let pong = Pong { status: "ok", node_id, subject: caller.subject, tenant: caller.tenant, tenant_roles };
    AdminAnswer::list(view.applied_index(), pong)
}
