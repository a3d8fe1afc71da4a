//! GET /v1/me/consents, DELETE /v1/me/consents/{client_id}: the applications that may act for the caller.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::PageOf;
use hellojohn_api::operations::me::ConnectedAppBody;
use hellojohn_control::ClientId;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::{ConnectedApp, OwnAccountService};
use uuid::Uuid;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, Page, Segment};

fn app_body(app: ConnectedApp) -> ConnectedAppBody {
    ConnectedAppBody {
        cursor_key: app.uuid.to_string(),
        client_id: app.client_id,
        client_name: app.name,
        scopes: app.scopes.into_iter().map(|(name, _)| name).collect(),
        since: app.since,
    }
}

pub(super) async fn list(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    page: Page,
) -> ApiResult<Json<PageOf<ConnectedAppBody>>> {
    let after = page.after(Uuid::try_parse)?;
    let apps = account.list_connected_apps(&principal, after, page.limit + 1).await?;
    let items = apps.into_iter().map(app_body).collect();
    Ok(Json(page.answer(items, |item: &ConnectedAppBody| &item.cursor_key)))
}

pub(super) async fn revoke(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(client_id): Segment<ClientId>,
) -> ApiResult<StatusCode> {
    account.disconnect_app(&requester, &principal, &client_id).await?;
    Ok(StatusCode::NO_CONTENT)
}
