//! The tenant of an admin route about users: the query parameter `tenant_id`.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use hellojohn_control::Slug;
use hellojohn_service::{Code, Error};
use serde::Deserialize;

use super::{PathParam as _, Query};
use crate::server::error::{ApiError, ApiResult};

/// The slug that `tenant_id` names. 400 without one, or with one outside the grammar.
#[derive(Debug, Clone)]
pub struct QueryTenant(pub Slug);

#[derive(Deserialize)]
struct TenantQuery {
    #[serde(alias = "tenantId")]
    tenant_id: Option<String>,
}

/// The same where it may be missing.
#[derive(Debug, Clone)]
pub struct OptionalQueryTenant(pub Option<Slug>);

impl<S: Send + Sync> FromRequestParts<S> for OptionalQueryTenant {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> ApiResult<Self> {
        let Query(TenantQuery { tenant_id }) = Query::from_request_parts(parts, state).await?;
        Ok(Self(tenant_id.as_deref().map(Slug::parse_input).transpose()?))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for QueryTenant {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> ApiResult<Self> {
        let OptionalQueryTenant(named) = OptionalQueryTenant::from_request_parts(parts, state).await?;
        let missing = || {
            Error::bad_input(Code::InvalidParameter, "tenant_id is missing: add ?tenant_id=SLUG to the URL")
        };
        Ok(Self(named.ok_or_else(missing)?))
    }
}
