//! The tenant that `?tenant_id=` names, else that of the administrator's token.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use hellojohn_control::Slug;

use crate::server::extract::{Caller, OptionalQueryTenant};
use crate::server::state::AppState;
use crate::{ApiError, ApiResult};

#[derive(Debug)]
pub(super) struct TenantOrOwn(pub(super) Slug);

impl FromRequestParts<AppState> for TenantOrOwn {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &AppState) -> ApiResult<Self> {
        let OptionalQueryTenant(named) = OptionalQueryTenant::from_request_parts(parts, state).await?;
        let Caller(caller) = Caller::from_request_parts(parts, state).await?;
        Ok(Self(state.users.tenant_meant(named, None, &caller)?.0))
    }
}
