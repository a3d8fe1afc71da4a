//! Whether the caller's token is an administrator's, and which node answered.

use axum::extract::State;
use hellojohn_api::operations::tenants::{Ping, Pong};
use hellojohn_service::AdminRights;
use hellojohn_service::control_plane::ControlPlaneService;

use super::answer::AdminAnswer;
use crate::Surface;
use crate::server::extract::Caller;
use crate::server::read_view::ReadView;
use crate::server::state::AppState;

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(Ping, ping)
}

async fn ping(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    Caller(caller): Caller,
) -> AdminAnswer<Pong> {
    let node_id = control_plane.plane().node().name().to_owned();
    let tenant_roles = match caller.rights {
        AdminRights::Tenant(_, roles) => roles,
        AdminRights::None | AdminRights::Installation => Vec::new(),
    };
    let pong = Pong {
        status: "ok".to_owned(),
        node_id,
        subject: caller.subject,
        tenant: caller.tenant,
        tenant_roles,
    };
    AdminAnswer::list(view.applied_index(), pong)
}
