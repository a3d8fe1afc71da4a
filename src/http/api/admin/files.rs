//! Export, plan and apply a tenant's configuration files.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use hellojohn_api::operations::files::{
    ApplyRequest, ApplyTenantFiles, ExportTenantFiles, PlanRequest, PlanTenantFiles, TenantPlans,
};
use hellojohn_control::Slug;
use hellojohn_domain::control_plane::tenant_files::TenantFiles;
use hellojohn_service::WriteContext;
use hellojohn_service::audit::Administrator;
use hellojohn_service::control_plane::ControlPlaneService;

use super::answer::AdminAnswer;
use crate::server::extract::{Caller, Extracted, JsonBody, Segment};
use crate::server::read_view::{ReadView, set_applied};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ExportTenantFiles, export)
        .serve(PlanTenantFiles, plan)
        .serve(ApplyTenantFiles, apply)
}

async fn export(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<TenantFiles>> {
    let files = control_plane.export_files(&caller.rights, &view, &slug).await?;
    Ok(AdminAnswer::list(view.applied_index(), files))
}

async fn plan(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    Caller(caller): Caller,
    JsonBody(body): JsonBody<PlanRequest>,
) -> ApiResult<AdminAnswer<TenantPlans>> {
    let items = control_plane.plan_files(&caller, body.tenants, body.prune).await?;
    Ok(AdminAnswer::list(view.applied_index(), TenantPlans { items }))
}

async fn apply(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Extracted(by): Extracted<Administrator>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<ApplyRequest>,
) -> ApiResult<Response> {
    let index = control_plane.apply_files(&context, &by, &slug, body).await?;
    let mut response = StatusCode::NO_CONTENT.into_response();
    set_applied(response.headers_mut(), index);
    Ok(response)
}
