//! Encrypts the stored secrets with new master keys.

use axum::extract::State;
use hellojohn_api::operations::keys::{ResealRequest, ResealSecrets, ResealStep};
use hellojohn_service::WriteContext;
use hellojohn_service::control_plane::KeyService;

use super::answer::AdminAnswer;
use crate::server::extract::{Extracted, OptionalJsonBody};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(ResealSecrets, step)
}

async fn step(
    State(keys): State<KeyService>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(request): OptionalJsonBody<ResealRequest>,
) -> ApiResult<AdminAnswer<ResealStep>> {
    let step = keys.reseal(&context, &request).await?;
    Ok(AdminAnswer::list(keys.plane.view().applied_index(), step))
}
