//! GET /v1/admin/stats: a tenant's users and logins in figures. User plane: every node answers.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::stats::GetStats;
use hellojohn_domain::users::stats::TenantStats;
use hellojohn_service::user_store::UserStores;

use super::tenant_or_own::TenantOrOwn;
use crate::server::extract::Caller;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(GetStats, get)
}

async fn get(
    State(stores): State<UserStores>,
    Caller(caller): Caller,
    TenantOrOwn(tenant): TenantOrOwn,
) -> ApiResult<Json<TenantStats>> {
    Ok(Json(stores.read_stats(&caller.rights, &tenant).await?))
}
