//! The scopes of a tenant.

use axum::extract::State;
use hellojohn_api::operations::scopes::{GetScopes, PutScopes, PutScopesBody, PutScopesQuery, ScopesBody};
use hellojohn_control::Slug;
use hellojohn_control::documents::Scope;
use hellojohn_service::WriteContext;
use hellojohn_service::control_plane::ControlPlaneService;

use super::answer::AdminAnswer;
use crate::server::extract::{Caller, Extracted, JsonBody, Query, Segment};
use crate::server::read_view::ReadView;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(GetScopes, get).serve(PutScopes, put)
}

async fn get(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<ScopesBody>> {
    let entry = caller.rights.tenant(&view, &slug)?;
    let body = ScopesBody { scopes: entry.scopes.scopes.clone() };
    Ok(AdminAnswer::at(view.applied_index(), entry.scopes.revision, body))
}

async fn put(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Query(query): Query<PutScopesQuery>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<PutScopesBody>,
) -> ApiResult<AdminAnswer<ScopesBody>> {
    let scopes = body.scopes.into_iter().map(Scope::from).collect();
    let (stored, index) = control_plane.put_scopes(&context, &slug, scopes, query.mode).await?;
    let body = ScopesBody { scopes: stored.scopes.clone() };
    Ok(AdminAnswer::at(index, stored.revision, body))
}
