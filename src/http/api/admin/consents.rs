//! Consents: the scopes that users have granted to clients. User plane: every node answers.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::consents::{
    ConsentAnswer, ConsentBody, ConsentFilter, ConsentInput, ConsentPair, DeleteConsent, ListConsents,
    ListUserConsents, RevokeConsent, UpsertConsent, UserConsentFilter,
};
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::oauth::consent::Consent;
use hellojohn_domain::values::exported_values;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::{ConsentKey, ConsentSearch, UserService};
use hellojohn_service::{Code, Error, Principal};
use uuid::Uuid;

use super::tenant_or_own::TenantOrOwn;
use crate::server::extract::{
    Caller, Extracted, JsonBody, OptionalQueryTenant, Page, PageOf, PathParam as _, Query, Segment,
};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(UpsertConsent, upsert)
        .serve(ListConsents, list)
        .serve(ListUserConsents, of_user)
        .serve(RevokeConsent, revoke)
        .serve(DeleteConsent, delete)
}

fn parse_active_only(value: Option<&str>) -> Result<bool, Error> {
    let flag = |text: &str| exported_values::flag(&text.into());
    let wrong = || Error::bad_input(Code::InvalidParameter, "active_only must be true or false");
    value.map_or(Some(false), flag).ok_or_else(wrong)
}

/// The user and the client of a request.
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

fn consent_body(consent: Consent) -> ConsentBody {
    ConsentBody {
        user_id: consent.user_id,
        client_id: consent.client_id,
        scopes: consent.scopes,
        granted_at: consent.granted_at,
        updated_at: consent.updated_at,
        revoked_at: consent.revoked_at,
    }
}

/// The consent after which a page begins.
fn after(page: &Page) -> Result<Option<(UserId, Uuid)>, Error> {
    page.after(|place| {
        let (user, client) = place.split_once('/').ok_or(())?;
        Ok::<_, ()>((user.parse().map_err(drop)?, client.parse().map_err(drop)?))
    })
}

fn answer(page: &Page, consents: Vec<Consent>) -> Json<PageOf<ConsentBody>> {
    let with_place = |consent: Consent| (format!("{}/{}", consent.user_id, consent.client_uuid), consent);
    let found: Vec<_> = consents.into_iter().map(with_place).collect();
    let PageOf { items, next_cursor } = page.answer(found, |(place, _)| place);
    Json(PageOf { items: items.into_iter().map(|(_, consent)| consent_body(consent)).collect(), next_cursor })
}

async fn upsert(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Caller(caller): Caller,
    JsonBody(body): JsonBody<ConsentInput>,
) -> ApiResult<Json<ConsentAnswer>> {
    let pair = pair(&users, &caller, body.tenant_id, body.user_id, body.client_id)?;
    let consent = consent_body(users.upsert_consent(&by, &pair, &body.scopes).await?);
    Ok(Json(ConsentAnswer { consent }))
}

async fn list(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    OptionalQueryTenant(tenant): OptionalQueryTenant,
    Caller(caller): Caller,
    Query(filter): Query<ConsentFilter>,
    page: Page,
) -> ApiResult<Json<PageOf<ConsentBody>>> {
    let client_id = filter.client_id.as_deref().map(ClientId::parse_input).transpose()?;
    let user = filter.user_id.as_deref().map(UserId::parse_input).transpose()?;
    let (tenant, client_id) = users.tenant_meant(tenant, client_id.as_ref(), &caller)?;
    let wanted =
        ConsentSearch { user, client_id, active_only: parse_active_only(filter.active_only.as_deref())? };
    let consents = users.list_consents(&by, &tenant, &wanted, after(&page)?, page.limit + 1).await?;
    Ok(answer(&page, consents))
}

async fn of_user(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(user): Segment<UserId>,
    Query(filter): Query<UserConsentFilter>,
    page: Page,
) -> ApiResult<Json<PageOf<ConsentBody>>> {
    let active_only = parse_active_only(filter.active_only.as_deref())?;
    let consents =
        users.list_consents_of_user(&by, &tenant, user, active_only, after(&page)?, page.limit + 1).await?;
    Ok(answer(&page, consents))
}

async fn revoke(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Caller(caller): Caller,
    JsonBody(body): JsonBody<ConsentPair>,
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
