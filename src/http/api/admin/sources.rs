//! GET /v1/admin/tenants/{slug}/sources/{name}: the activity of providers, directories and SCIM sources.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::sources::{GetSourceActivity, SourceActivityList};
use hellojohn_control::Slug;
use hellojohn_service::Code;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::server::extract::{Extracted, PathParam, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(GetSourceActivity, get)
}

struct SourceSegment(String);

impl PathParam for SourceSegment {
    const NAME: &'static str = "name";
    const CODE: Code = Code::InvalidParameter;
    fn parse(text: &str) -> Result<Self, String> {
        (text.len() <= 32)
            .then(|| Self(text.to_owned()))
            .ok_or_else(|| "a source's name has at most 32 characters".to_owned())
    }
}

async fn get(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
    Segment(SourceSegment(name)): Segment<SourceSegment>,
) -> ApiResult<Json<SourceActivityList>> {
    Ok(Json(SourceActivityList { items: users.read_source_activity(&by, &slug, &name).await? }))
}
