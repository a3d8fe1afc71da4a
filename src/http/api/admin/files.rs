//! Export, plan and apply a tenant's configuration files.

use std::collections::BTreeMap;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::Slug;
use hellojohn_domain::tenant_files::{TenantFiles, TenantPlan};
use hellojohn_service::WriteContext;
use hellojohn_service::audit::Administrator;
use hellojohn_service::control_plane::{ApplyRequest, ControlPlaneService};
use hellojohn_service::user_store::UserStores;
use serde::{Deserialize, Serialize};

use super::answer::AdminAnswer;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody, Segment};
use crate::server::read_view::{ReadView, set_applied};

pub(super) async fn export(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<TenantFiles>> {
    let files = control_plane.export_files(&caller.rights, &view, &slug, &stores).await?;
    Ok(AdminAnswer::list(view.applied_index(), files))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PlanBody {
    tenants: BTreeMap<Slug, TenantFiles>,
    #[serde(default)]
    prune: bool,
}

#[derive(Debug, Serialize)]
pub(super) struct PlanAnswer {
    items: Vec<TenantPlan>,
}

pub(super) async fn plan(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Caller(caller): Caller,
    JsonBody(body): JsonBody<PlanBody>,
) -> ApiResult<AdminAnswer<PlanAnswer>> {
    let items = control_plane.plan_files(&caller.rights, body.tenants, body.prune, &stores).await?;
    Ok(AdminAnswer::list(view.applied_index(), PlanAnswer { items }))
}

pub(super) async fn apply(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Segment(slug): Segment<Slug>,
    Extracted(by): Extracted<Administrator>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<ApplyRequest>,
) -> ApiResult<Response> {
    let index = control_plane.apply_files(&context, &by, &slug, body, &stores).await?;
    let mut response = StatusCode::NO_CONTENT.into_response();
    set_applied(response.headers_mut(), index);
    Ok(response)
}
