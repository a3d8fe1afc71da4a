//! Serves uploaded pictures, and takes the logos of tenants.

use axum::Json;
use axum::extract::{Request, State};
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::Slug;
use hellojohn_service::audit::Administrator;
use hellojohn_service::pictures::{PictureFile, picture_id};
use hellojohn_service::{AdminTask, Code};
use serde_json::{Value, json};

use crate::server::extract::{Extracted, Segment, upload};
use crate::server::state::AppState;
use crate::{ApiResult, Auth, Plane, Surface, Verb};

/// The content at a URL never changes. The time limits how long caches show a deleted picture.
const CACHE: &str = "public, max-age=86400, immutable";

/// The routes.
pub fn surface() -> Surface<AppState> {
    const LOGOS: &str = "/v1/admin/tenants/{slug}/user-store/logos";
    Surface::new().route(Verb::Get, "/t/{slug}/pictures/{id}", Plane::User, Auth::ANONYMOUS, serve).route(
        Verb::Post,
        LOGOS,
        Plane::User,
        Auth::TenantAdmin(AdminTask::Manage),
        upload_logo,
    )
}

async fn serve(State(state): State<AppState>, Segment(slug): Segment<Slug>, uri: Uri) -> ApiResult<Response> {
    let id = picture_id(uri.path()).ok_or(Code::RouteNotFound)?;
    let PictureFile { media_type, content } =
        state.pictures.find(&slug, id).await?.ok_or(Code::RouteNotFound)?;
    let headers = [(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, CACHE.to_owned())];
    Ok((headers, [("cross-origin-resource-policy", "cross-origin")], content).into_response())
}

async fn upload_logo(
    State(state): State<AppState>,
    Segment(slug): Segment<Slug>,
    Extracted(by): Extracted<Administrator>,
    request: Request,
) -> ApiResult<(StatusCode, Json<Value>)> {
    let url = state.pictures.upload_logo(&by, &slug, Box::pin(upload::read_picture(request))).await?;
    Ok((StatusCode::CREATED, Json(json!({ "url": url }))))
}
