//! Clients of a tenant.

use std::ops::Bound;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use hellojohn_api::operations::clients::{
    ClientFilter, DeleteClient, DeleteClientQuery, GetClient, ListClients, NewSecret, PutClient,
    RevokeClientTokens, RotateClientSecret, ShownClient,
};
use hellojohn_api::operations::tenants::MAX_SEARCH;
use hellojohn_api::operations::used_uris::{AdoptUsedUris, ChosenUris, ListUsedUris, UsedUris};
use hellojohn_control::documents::Client;
use hellojohn_control::{ClientId, Slug};
use hellojohn_service::audit::Administrator;
use hellojohn_service::control_plane::{ControlPlaneService, StoredClient};
use hellojohn_service::{Code, Error, WriteCondition, WriteContext};

use super::answer::{AdminAnswer, deletion_answer};
use super::body::{self, Object};
use super::filters::parse_search;
use crate::server::extract::{Caller, Extracted, JsonBody, OptionalJsonBody, Page, PageOf, Query, Segment};
use crate::server::read_view::{ReadView, set_applied};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListClients, list)
        .serve(GetClient, get)
        .serve(PutClient, put)
        .serve(DeleteClient, delete)
        .serve(RevokeClientTokens, revoke)
        .serve(RotateClientSecret, rotate_secret)
        .serve(ListUsedUris, used_uris)
        .serve(AdoptUsedUris, adopt_used_uris)
}

/// The parameter `q` in lower case.
pub(super) fn search_text(q: Option<String>) -> Result<String, Error> {
    let q = q.unwrap_or_default();
    if q.chars().count() > MAX_SEARCH {
        return Err(Error::bad_input(
            Code::InvalidParameter,
            format!("q may have at most {MAX_SEARCH} characters"),
        ));
    }
    Ok(q.to_lowercase())
}

async fn list(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
    Query(search): Query<ClientFilter>,
    page: Page,
) -> ApiResult<AdminAnswer<PageOf<ShownClient>>> {
    let entry = caller.rights.tenant(&view, &slug)?;
    let (q, words) = (search_text(search.q)?, parse_search(search.search.as_deref())?);
    let matches = |client: &Client| {
        (client.client_id.as_str().to_lowercase().contains(&q) || client.name.to_lowercase().contains(&q))
            && words.matches(&[client.name.as_str(), client.client_id.as_str()])
    };
    let after = page.after(ClientId::parse)?;
    let start = after.as_ref().map_or(Bound::Unbounded, Bound::Excluded);
    let items: Vec<ShownClient> = entry
        .clients
        .range::<_, ClientId>((start, Bound::Unbounded))
        .filter(|(_, client)| matches(client))
        .take(page.limit + 1)
        .map(|(_, client)| client.into())
        .collect();
    Ok(AdminAnswer::list(view.applied_index(), page.answer(items, |shown| shown.client.client_id.as_str())))
}

async fn get(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
) -> ApiResult<AdminAnswer<ShownClient>> {
    let entry = caller.rights.tenant(&view, &slug)?;
    let client = entry.clients.get(&client_id).ok_or_else(|| Error::new(Code::ClientNotFound))?;
    Ok(AdminAnswer::at(view.applied_index(), client.revision, client.into()))
}

async fn put(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<Object>,
) -> ApiResult<AdminAnswer<ShownClient>> {
    let (patch, secret) = body::client(body, &client_id)?;
    Ok(shown(Box::pin(control_plane.put_client(&context, &slug, &client_id, patch, secret)).await?))
}

async fn delete(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    Query(how): Query<DeleteClientQuery>,
    Extracted(by): Extracted<Administrator>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<Response> {
    if how.soft {
        if context.idempotency.is_some() {
            let detail = "?soft=true takes no Idempotency-Key; it may be repeated as it is";
            return Err(Error::bad_input(Code::InvalidHeader, detail).into());
        }
        control_plane.revoke_client_tokens(&by, &slug, &client_id, context.precondition).await?;
        return Ok(revoked(&control_plane));
    }
    Ok(deletion_answer(&control_plane.delete_client(&context, &slug, &client_id).await?))
}

async fn revoke(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Response> {
    control_plane.revoke_client_tokens(&by, &slug, &client_id, WriteCondition::None).await?;
    Ok(revoked(&control_plane))
}

fn revoked(control_plane: &ControlPlaneService) -> Response {
    let mut response = StatusCode::NO_CONTENT.into_response();
    set_applied(response.headers_mut(), control_plane.plane().view().applied_index());
    response
}

async fn rotate_secret(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(body): OptionalJsonBody<NewSecret>,
) -> ApiResult<AdminAnswer<ShownClient>> {
    let NewSecret { overlap_seconds, client_secret } = body;
    Ok(shown(
        control_plane
            .rotate_client_secret(&context, &slug, &client_id, overlap_seconds, client_secret)
            .await?,
    ))
}

async fn used_uris(
    State(control_plane): State<ControlPlaneService>,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
) -> ApiResult<Json<UsedUris>> {
    Ok(Json(control_plane.used_uris(&caller.rights, &slug, &client_id).await?))
}

async fn adopt_used_uris(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(chosen): OptionalJsonBody<ChosenUris>,
) -> ApiResult<AdminAnswer<ShownClient>> {
    Ok(shown(Box::pin(control_plane.adopt_used_uris(&context, &slug, &client_id, chosen)).await?))
}

fn shown(put: StoredClient) -> AdminAnswer<ShownClient> {
    let revision = put.client.revision;
    let body = ShownClient { client: put.client, client_secret: put.secret };
    AdminAnswer::at(put.index, revision, body).created(put.created)
}
