//! Consents: the scopes that people have granted to clients. User plane: every node answers.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::{ClientId, ScopeName, Slug, Timestamp};
use hellojohn_domain::consent::Consent;
use hellojohn_domain::exported_values;
use hellojohn_domain::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::{ConsentKey, ConsentSearch, UserService};
use hellojohn_service::{Code, Error, Principal};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::tenant_or_own::TenantOrOwn;
use super::{FIND_USERS, MANAGE};
use crate::server::extract::{
    Caller, Extracted, JsonBody, OptionalQueryTenant, Page, PathParam as _, Query, Segment,
};
use crate::server::state::AppState;
use crate::{ApiResult, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Plane::User;
    use Verb::{Delete, Get, Post};
    Surface::new()
        .route(Post, "/v1/admin/consents/upsert", User, MANAGE, upsert)
        .route(Get, "/v1/admin/consents", User, FIND_USERS, list)
        .route(Get, "/v1/admin/consents/by-user/{user_id}", User, FIND_USERS, of_user)
        .route(Post, "/v1/admin/consents/revoke", User, MANAGE, revoke)
        .route(Delete, "/v1/admin/consents/{user_id}/{client_id}", User, MANAGE, delete)
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PairBody {
    #[serde(default, alias = "tenantId")]
    tenant_id: Option<Slug>,
    #[serde(alias = "userId")]
    user_id: UserId,
    #[serde(alias = "clientId")]
    client_id: ClientId,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct UpsertBody {
    #[serde(default, alias = "tenantId")]
    tenant_id: Option<Slug>,
    #[serde(alias = "userId")]
    user_id: UserId,
    #[serde(alias = "clientId")]
    client_id: ClientId,
    scopes: Vec<ScopeName>,
}

#[derive(Deserialize)]
struct ConsentFilter {
    #[serde(alias = "clientId")]
    client_id: Option<String>,
    #[serde(alias = "userId")]
    user_id: Option<String>,
    #[serde(alias = "activeOnly")]
    active_only: Option<String>,
}

impl ConsentFilter {
    fn is_active_only(&self) -> Result<bool, Error> {
        let flag = |text: &str| exported_values::flag(&text.into());
        let wrong = || Error::bad_input(Code::InvalidParameter, "active_only must be true or false");
        self.active_only.as_deref().map_or(Some(false), flag).ok_or_else(wrong)
    }
}

/// The person and the client of a request.
fn pair(
    users: &UserService,
    caller: &Principal,
    tenant: Option<Slug>,
    user: UserId,
    client: ClientId,
) -> Result<ConsentKey, Error> {
    let (tenant, name) = users.tenant_meant(tenant, Some(&client), caller)?;
    Ok(ConsentKey { tenant, user, client_id: name.unwrap_or(client) })
}

#[derive(Serialize, Deserialize)]
pub(crate) struct ConsentBody {
    user_id: UserId,
    client_id: ClientId,
    scopes: Vec<ScopeName>,
    granted_at: Timestamp,
    updated_at: Timestamp,
    revoked_at: Option<Timestamp>,
    #[serde(skip)]
    place: String,
}

#[derive(Serialize)]
struct ConsentAnswer {
    consent: ConsentBody,
}

impl From<Consent> for ConsentBody {
    fn from(consent: Consent) -> Self {
        Self {
            place: format!("{}/{}", consent.user_id, consent.client_uuid),
            user_id: consent.user_id,
            client_id: consent.client_id,
            scopes: consent.scopes,
            granted_at: consent.granted_at,
            updated_at: consent.updated_at,
            revoked_at: consent.revoked_at,
        }
    }
}

/// The consent after which a page begins.
fn after(page: &Page) -> Result<Option<(UserId, Uuid)>, Error> {
    page.after(|place| {
        let (user, client) = place.split_once('/').ok_or(())?;
        Ok::<_, ()>((user.parse().map_err(drop)?, client.parse().map_err(drop)?))
    })
}

fn answer(page: &Page, consents: Vec<Consent>) -> Response {
    let items = consents.into_iter().map(ConsentBody::from).collect();
    Json(page.answer(items, |item: &ConsentBody| &item.place)).into_response()
}

async fn upsert(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Caller(caller): Caller,
    JsonBody(body): JsonBody<UpsertBody>,
) -> ApiResult<Response> {
    let pair = pair(&users, &caller, body.tenant_id, body.user_id, body.client_id)?;
    let consent = users.upsert_consent(&by, &pair, &body.scopes).await?.into();
    Ok(Json(ConsentAnswer { consent }).into_response())
}

async fn list(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    OptionalQueryTenant(tenant): OptionalQueryTenant,
    Caller(caller): Caller,
    Query(filter): Query<ConsentFilter>,
    page: Page,
) -> ApiResult<Response> {
    let client_id = filter.client_id.as_deref().map(ClientId::parse_input).transpose()?;
    let user = filter.user_id.as_deref().map(UserId::parse_input).transpose()?;
    let (tenant, client_id) = users.tenant_meant(tenant, client_id.as_ref(), &caller)?;
    let wanted = ConsentSearch { user, client_id, active_only: filter.is_active_only()? };
    let consents = users.list_consents(&by, &tenant, &wanted, after(&page)?, page.limit + 1).await?;
    Ok(answer(&page, consents))
}

async fn of_user(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(user): Segment<UserId>,
    Query(filter): Query<ConsentFilter>,
    page: Page,
) -> ApiResult<Response> {
    let consents = users
        .list_consents_of_user(&by, &tenant, user, filter.is_active_only()?, after(&page)?, page.limit + 1)
        .await?;
    Ok(answer(&page, consents))
}

async fn revoke(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Caller(caller): Caller,
    JsonBody(body): JsonBody<PairBody>,
) -> ApiResult<StatusCode> {
    let pair = pair(&users, &caller, body.tenant_id, body.user_id, body.client_id)?;
    users.revoke_consent(&by, &pair).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn delete(
    State(users): State<UserService>,
    OptionalQueryTenant(tenant): OptionalQueryTenant,
    Segment(user): Segment<UserId>,
    Segment(client_id): Segment<ClientId>,
    Extracted(by): Extracted<Administrator>,
    Caller(caller): Caller,
) -> ApiResult<StatusCode> {
    users.delete_consent(&by, &pair(&users, &caller, tenant, user, client_id)?).await?;
    Ok(StatusCode::NO_CONTENT)
}
