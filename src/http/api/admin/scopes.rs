//! The scope catalogue of a tenant.

use axum::extract::State;
use hellojohn_control::documents::Scope;
use hellojohn_control::{ScopesMode, Slug};
use hellojohn_service::WriteContext;
use hellojohn_service::control_plane::{ControlPlaneService, ScopeInput};
use hellojohn_service::user_store::UserStores;
use serde::{Deserialize, Serialize};

use super::answer::AdminAnswer;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody, Query, Segment};
use crate::server::read_view::ReadView;

/// The catalogue, in answers.
#[derive(Debug, Serialize)]
pub(super) struct ScopesBody {
    scopes: Vec<Scope>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PutScopesBody {
    scopes: Vec<ScopeInput>,
}

#[derive(Debug, Deserialize)]
pub(super) struct PutScopesQuery {
    #[serde(default)]
    mode: ScopesMode,
}

pub(super) async fn get(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<ScopesBody>> {
    let entry = caller.rights.tenant(&view, &slug)?;
    let body = ScopesBody { scopes: entry.scopes.scopes.clone() };
    Ok(AdminAnswer::at(view.applied_index(), entry.scopes.revision, body))
}

pub(super) async fn put(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Segment(slug): Segment<Slug>,
    Query(query): Query<PutScopesQuery>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<PutScopesBody>,
) -> ApiResult<AdminAnswer<ScopesBody>> {
    let scopes = body.scopes.into_iter().map(Scope::from).collect();
    let (stored, index) = control_plane.put_scopes(&context, &slug, scopes, query.mode, &stores).await?;
    let body = ScopesBody { scopes: stored.scopes.clone() };
    Ok(AdminAnswer::at(index, stored.revision, body))
}
