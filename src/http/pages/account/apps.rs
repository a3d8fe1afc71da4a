//! `/account/apps`: lists the connected applications and disconnects them.

use axum::extract::State;
use axum::response::Response;
use hellojohn_control::ClientId;
use hellojohn_service::Result;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::{ConnectedApp, OwnAccountService};
use hellojohn_texts::{day, fill};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::nothing_to_do;
use crate::ApiResult;
use crate::pages::oauth::consent::describe_scopes;
use crate::server::extract::Extracted;

const PAGE: &str = "account_apps";
/// Most applications on the page.
const MOST: usize = 200;

pub(super) async fn show(State(account): State<OwnAccountService>, page: AccountPage) -> ApiResult<Response> {
    Ok(page.show(PAGE, values(&account, &page).await?)?)
}

pub(super) async fn submit(
    State(account): State<OwnAccountService>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let Some(id) = params.get("client_id").and_then(|id| ClientId::parse(id).ok()) else {
        return Err(nothing_to_do().into());
    };
    let ended = match page.check(&params) {
        Ok(()) => account.disconnect_app(&requester, &page.principal(), &id).await,
        Err(error) => Err(error),
    };
    let Err(error) = ended else {
        let name = page.tenant.client_name(&id).unwrap_or(id.as_str());
        let notice = fill(page.request.language, "app_removed", &[("client", name)]);
        return Ok(page.show_notice(PAGE, values(&account, &page).await?, &notice)?);
    };
    let told = account_error(&error);
    Ok(page.show_error(PAGE, values(&account, &page).await?, error, told)?)
}

async fn values(account: &OwnAccountService, page: &AccountPage) -> Result<Value> {
    let language = page.request.language;
    let shown = |app: &ConnectedApp| {
        context! {
            id => app.client_id.as_str(),
            name => app.name.as_str(),
            since => day(language, app.since),
            scopes => describe_scopes(language, &app.scopes),
        }
    };
    let mut apps = account.list_connected_apps(&page.principal(), None, MOST).await?;
    apps.sort_by_cached_key(|app| app.name.to_lowercase());
    Ok(context! { apps => apps.iter().map(shown).collect::<Vec<Value>>() })
}
