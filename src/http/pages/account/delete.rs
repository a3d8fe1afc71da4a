//! `/account/delete`: deletes the account.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::OwnAccountService;
use hellojohn_service::{Code, Error, Payload};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::logged_out_page;
use super::owner_visit::link_to_organization;
use super::security::{asks_for_code, confirmation_values, parse_proof};
use crate::ApiResult;
use crate::server::extract::Extracted;

const PAGE: &str = "account_delete";

pub(super) async fn show(State(account): State<OwnAccountService>, page: AccountPage) -> ApiResult<Response> {
    Ok(page.show(PAGE, values(&account, &page).await?)?)
}

pub(super) async fn submit(
    State(account): State<OwnAccountService>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let deleted = match page.check(&params).and_then(|()| parse_proof(&params)) {
        Ok(proof) => {
            account
                .delete_own_account(&requester, &page.principal(), params.secret("password"), proof.as_ref())
                .await
        }
        Err(error) => Err(error),
    };
    let Err(error) = deleted else { return Ok(logged_out_page(&page, "deleted", None)?) };
    let told = match error.code() {
        Code::Forbidden => Some((StatusCode::FORBIDDEN, "delete_forbidden")),
        Code::LastOwner => Some((StatusCode::CONFLICT, "own_org_last_owner")),
        Code::ReauthenticationRequired => Some((StatusCode::UNAUTHORIZED, "confirm_by_login")),
        Code::ValidationFailed => Some((StatusCode::UNAUTHORIZED, "confirm_yourself")),
        _ => account_error(&error),
    };
    let values = values(&account, &page).await?;
    let last_owned = describe_last_owned(&page, &error);
    Ok(page.show_error(PAGE, context! { last_owned, ..values }, error, told)?)
}

/// The organization that needs another owner first.
fn describe_last_owned(page: &AccountPage, error: &Error) -> Option<Value> {
    let Payload::Organizations(organizations) = error.payload() else { return None };
    let owned = organizations.first()?;
    Some(context! { name => owned.name.as_str(), members => link_to_organization(page, owned.slug.as_str()) })
}

async fn values(account: &OwnAccountService, page: &AccountPage) -> ApiResult<Value> {
    let asks_for_code = asks_for_code(account, page).await?;
    let is_allowed = page.tenant.document().settings.self_deletion && page.login.user.directory.is_none();
    let confirmation = confirmation_values(account, page, false).await?;
    Ok(context! { asks_for_code, is_allowed, ..confirmation })
}
