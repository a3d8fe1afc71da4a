//! Encrypts the stored secrets with new master keys.

use axum::extract::State;
use hellojohn_service::WriteContext;
use hellojohn_service::control_plane::{ControlPlaneService, ResealRequest, ResealStep};
use hellojohn_service::user_store::UserStores;

use super::answer::AdminAnswer;
use crate::ApiResult;
use crate::server::extract::{Extracted, OptionalJsonBody};

pub(super) async fn step(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(request): OptionalJsonBody<ResealRequest>,
) -> ApiResult<AdminAnswer<ResealStep>> {
    let step = control_plane.reseal(&context, &stores, &request).await?;
    Ok(AdminAnswer::list(control_plane.plane().view().applied_index(), step))
}
