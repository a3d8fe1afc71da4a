//! Encrypts the stored secrets with new master keys.

use axum::extract::State;
use hellojohn_service::WriteContext;
use hellojohn_service::catalogue::{CatalogueService, ResealRequest, ResealStep};
use hellojohn_service::user_store::UserStores;

use super::answer::AdminAnswer;
use crate::ApiResult;
use crate::server::extract::{Extracted, OptionalJsonBody};

pub(super) async fn step(
    State(catalogue): State<CatalogueService>,
    State(stores): State<UserStores>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(request): OptionalJsonBody<ResealRequest>,
) -> ApiResult<AdminAnswer<ResealStep>> {
    let step = catalogue.reseal(&context, &stores, &request).await?;
    Ok(AdminAnswer::list(catalogue.plane().view().applied_index(), step))
}
