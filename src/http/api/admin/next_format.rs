//! A route of the build with the next format, so that a test can write a command that older members cannot read.

use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_control::Slug;
use hellojohn_service::WriteContext;
use hellojohn_service::control_plane::ControlPlaneService;
use serde::Deserialize;

use crate::ApiResult;
use crate::server::extract::{Extracted, JsonBody, Segment};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Rename {
    name: String,
}

pub(super) async fn rename(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<Rename>,
) -> ApiResult<StatusCode> {
    control_plane.rename_tenant(&context, slug, body.name).await?;
    Ok(StatusCode::NO_CONTENT)
}
