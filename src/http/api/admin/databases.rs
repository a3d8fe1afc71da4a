//! The identities of the user databases, and the move and the restore of one tenant.

use axum::extract::{FromRequest as _, Request, State};
use hellojohn_control::Slug;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::WriteContext;
use hellojohn_service::control_plane::{ControlPlaneService, KnownDatabase, MoveStatus, RestoredTenant};
use hellojohn_service::user_store::UserStores;
use serde::{Deserialize, Serialize};

use super::answer::AdminAnswer;
use crate::server::extract::{Extracted, JsonBody, Query, Segment};
use crate::server::middleware::observe::BodyLimits;
use crate::server::read_view::ReadView;
use crate::server::state::AppState;
use crate::{ApiResult, Auth, Plane, Surface, Verb};

/// The default budget of a tenant, and room for its keys.
const MAX_TENANT_BYTES: usize = 33 << 20;

pub(super) fn surface() -> Surface<AppState> {
    const MOVE: &str = "/v1/admin/tenants/{slug}/move";
    Surface::new()
        .route(Verb::Get, "/v1/admin/databases", Plane::Control, Auth::Admin, list)
        .route(Verb::Post, "/v1/admin/databases/accept", Plane::Control, Auth::Admin, accept)
        .route(Verb::Get, MOVE, Plane::Control, Auth::Admin, move_status)
        .route(Verb::Post, MOVE, Plane::Control, Auth::Admin, begin_move)
        .route(Verb::Delete, MOVE, Plane::Control, Auth::Admin, cancel_move)
        .route(Verb::Post, "/v1/admin/tenants/{slug}/restore", Plane::Control, Auth::Admin, restore)
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct KnownDatabases {
    pub(crate) items: Vec<KnownDatabase>,
}

async fn list(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
) -> ApiResult<AdminAnswer<KnownDatabases>> {
    Ok(AdminAnswer::list(
        view.applied_index(),
        KnownDatabases { items: control_plane.known_databases(&view, &stores) },
    ))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct AcceptBody {
    tenant_id: Option<Slug>,
}

async fn accept(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<AcceptBody>,
) -> ApiResult<AdminAnswer<KnownDatabase>> {
    let (database, index) =
        Box::pin(control_plane.accept_database(&context, body.tenant_id, &stores)).await?;
    Ok(AdminAnswer::list(index, database))
}

async fn move_status(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<MoveStatus>> {
    Ok(AdminAnswer::list(view.applied_index(), control_plane.move_status(&slug)?))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct MoveBody {
    /// Required, so that an empty object moves nobody.
    #[serde(deserialize_with = "Option::deserialize")]
    dsn: Option<SecretString>,
}

async fn begin_move(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<MoveBody>,
) -> ApiResult<AdminAnswer<MoveStatus>> {
    let index = Box::pin(control_plane.begin_move(&context, &slug, body.dsn, &stores)).await?;
    Ok(AdminAnswer::list(index, control_plane.move_status(&slug)?))
}

#[derive(Debug, Deserialize)]
struct CancelQuery {
    force: Option<String>,
}

async fn cancel_move(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Query(query): Query<CancelQuery>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<AdminAnswer<MoveStatus>> {
    let index = control_plane.cancel_move(&context, &slug, query.force.as_deref() == Some("1")).await?;
    Ok(AdminAnswer::list(index, control_plane.move_status(&slug)?))
}

async fn restore(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    mut request: Request,
) -> ApiResult<AdminAnswer<RestoredTenant>> {
    let limits = BodyLimits { max_bytes: MAX_TENANT_BYTES, ..BodyLimits::of(request.extensions()) };
    request.extensions_mut().insert(limits);
    let JsonBody(body) = JsonBody::from_request(request, &()).await?;
    let (restored, index) = Box::pin(control_plane.restore_tenant(&context, &slug, body, &stores)).await?;
    Ok(AdminAnswer::list(index, restored))
}
