//! The identities of the user databases, and the move and the restore of one tenant.

use std::convert::Infallible;

use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use hellojohn_api::operations::databases::{
    AcceptDatabase, CancelMoveQuery, CancelTenantMove, DatabaseChoice, DecideLostTime, GetTenantMove,
    KnownDatabase, KnownDatabases, ListDatabases, ListLostTimes, LostTimeDecision, LostTimes, MoveStatus,
    MoveTarget, MoveTenant, RestoreTenant, RestoredTenant, TenantRestore,
};
use hellojohn_control::Slug;
use hellojohn_service::WriteContext;
use hellojohn_service::audit::Administrator;
use hellojohn_service::databases::DatabaseService;

use super::answer::AdminAnswer;
use crate::api::health::HealthState;
use crate::server::extract::{Extracted, JsonBody, Query, Segment};
use crate::server::middleware::observe::BodyLimits;
use crate::server::read_view::ReadView;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

/// The default budget of a tenant, and room for its keys.
const MAX_TENANT_BYTES: usize = 33 << 20;

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListDatabases, list)
        .serve(AcceptDatabase, accept)
        .serve(ListLostTimes, list_lost_times)
        .serve(DecideLostTime, decide_lost_time)
        .serve(GetTenantMove, move_status)
        .serve(MoveTenant, begin_move)
        .serve(CancelTenantMove, cancel_move)
        .serve(RestoreTenant, restore)
}

async fn list(
    ReadView(view): ReadView,
    State(databases): State<DatabaseService>,
) -> ApiResult<AdminAnswer<KnownDatabases>> {
    Ok(AdminAnswer::list(view.applied_index(), KnownDatabases { items: databases.known_databases(&view) }))
}

async fn accept(
    State(databases): State<DatabaseService>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<DatabaseChoice>,
) -> ApiResult<AdminAnswer<KnownDatabase>> {
    let (database, index) = Box::pin(databases.accept_database(&context, body)).await?;
    Ok(AdminAnswer::list(index, database))
}

async fn list_lost_times(
    State(health): State<HealthState>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<LostTimes>> {
    Ok(Json(Box::pin(health.lost_time().list(&by)).await?))
}

async fn decide_lost_time(
    State(health): State<HealthState>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(body): JsonBody<LostTimeDecision>,
) -> ApiResult<Json<LostTimes>> {
    Ok(Json(Box::pin(health.lost_time().decide(&by, body)).await?))
}

async fn move_status(
    ReadView(view): ReadView,
    State(databases): State<DatabaseService>,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<MoveStatus>> {
    Ok(AdminAnswer::list(view.applied_index(), databases.move_status(&slug)?))
}

async fn begin_move(
    State(databases): State<DatabaseService>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<MoveTarget>,
) -> ApiResult<AdminAnswer<MoveStatus>> {
    let index = Box::pin(databases.begin_move(&context, &slug, body.dsn)).await?;
    Ok(AdminAnswer::list(index, databases.move_status(&slug)?))
}

async fn cancel_move(
    State(databases): State<DatabaseService>,
    Segment(slug): Segment<Slug>,
    Query(query): Query<CancelMoveQuery>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<AdminAnswer<MoveStatus>> {
    let index = databases.cancel_move(&context, &slug, query.force.as_deref() == Some("1")).await?;
    Ok(AdminAnswer::list(index, databases.move_status(&slug)?))
}

/// Raises the limit for the extractor of the body, which runs after it.
struct TenantSizedBody;

impl FromRequestParts<AppState> for TenantSizedBody {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &AppState) -> Result<Self, Infallible> {
        let limits = BodyLimits { max_bytes: MAX_TENANT_BYTES, ..BodyLimits::of(&parts.extensions) };
        parts.extensions.insert(limits);
        Ok(Self)
    }
}

async fn restore(
    State(databases): State<DatabaseService>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    _: TenantSizedBody,
    JsonBody(body): JsonBody<TenantRestore>,
) -> ApiResult<AdminAnswer<RestoredTenant>> {
    let (restored, index) = Box::pin(databases.restore_tenant(&context, &slug, body)).await?;
    Ok(AdminAnswer::list(index, restored))
}
