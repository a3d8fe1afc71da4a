//! `/account/address`: changes the email address.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::email::Email;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::OwnAccountService;
use hellojohn_service::{Code, Error, Result};
use minijinja::{Value, context};

use super::account_page::{AccountPage, factor_error};
use super::nothing_to_do;
use crate::ApiResult;
use crate::pages::frame::kept_value::KeptValue;
use crate::pages::frame::page_step::PageStep;
use crate::server::extract::Extracted;

const PAGE: &str = "account_address";

pub(super) async fn show(State(account): State<OwnAccountService>, page: AccountPage) -> ApiResult<Response> {
    let kept = page.read_kept(KeptValue::NewAddress).filter(|_| page.request.step == Some(PageStep::Sent));
    let typed = kept.as_ref().map_or("", SecretString::expose);
    Ok(page.show(PAGE, values(&account, &page, typed, kept.is_some()).await?)?)
}

pub(super) async fn submit(
    State(account): State<OwnAccountService>,
    Extracted(requester): Extracted<Requester>,
    mut page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let (principal, typed) = (page.principal(), params.get("email").unwrap_or_default());
    let done = match (page.check(&params), params.get("do"), Email::parse(typed)) {
        (Err(error), ..) => Err(error),
        (Ok(()), _, Err(why)) => Err(Error::invalid_field("email", "invalid_email", why.to_string())),
        (Ok(()), Some("send"), Ok(new)) => {
            account.begin_address_change(&requester, &principal, &new).await.map(|()| None)
        }
        (Ok(()), Some("confirm"), Ok(_)) => {
            let codes = ["old_code", "new_code"].map(|name| params.get(name).unwrap_or_default());
            account.finish_address_change(&requester, &principal, codes).await.map(Some)
        }
        (Ok(()), ..) => return Err(nothing_to_do().into()),
    };
    Ok(match done {
        Ok(None) => {
            let shown = page.show(PAGE, values(&account, &page, typed, true).await?)?;
            page.keep(KeptValue::NewAddress, typed, shown)
        }
        Ok(Some(new)) => {
            page.login.user.email = new;
            let shown = page.show_done(PAGE, context! { changed => true }, "address_changed")?;
            KeptValue::NewAddress.forget(&page.request, shown)
        }
        Err(error) => {
            let told = match error.code() {
                Code::ValidationFailed => Some((StatusCode::BAD_REQUEST, "email_wrong")),
                Code::InvalidMailToken => Some((StatusCode::BAD_REQUEST, "email_code_wrong")),
                Code::EmailTaken => Some((StatusCode::CONFLICT, "email_taken")),
                Code::EmailUnverified => Some((StatusCode::FORBIDDEN, "address_unconfirmed")),
                Code::Forbidden => Some((StatusCode::FORBIDDEN, "address_managed")),
                _ => factor_error(&error),
            };
            let sent = params.get("sent").is_some() && error.code() != Code::EmailTaken;
            page.show_error(PAGE, values(&account, &page, typed, sent).await?, error, told)
        }
    }?)
}

/// `sent`: whether the codes for the `typed` address are on their way.
async fn values(account: &OwnAccountService, page: &AccountPage, typed: &str, sent: bool) -> Result<Value> {
    let (verified, fresh) = (page.login.user.email_verified, account.is_fresh(&page.principal()).await?);
    Ok(
        context! { typed, sent, verified, fresh, step_url => sent.then(|| page.link_to_step(PAGE, PageStep::Sent)) },
    )
}
