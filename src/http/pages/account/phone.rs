//! `/account/phone`: the number that gets codes by SMS.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::phone_number::PhoneNumber;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::OwnAccountService;
use hellojohn_service::{Code, Error, Result};
use minijinja::{Value, context};

use super::account_page::{AccountPage, factor_error};
use super::new_factor::{resume_step, show_new_codes};
use super::nothing_to_do;
use crate::ApiResult;
use crate::pages::frame::kept_value::KeptValue;
use crate::pages::frame::page_step::PageStep;
use crate::server::extract::Extracted;

const PAGE: &str = "account_phone";

pub(super) async fn show(State(account): State<OwnAccountService>, page: AccountPage) -> ApiResult<Response> {
    if let Some(response) = resume_step(&account, &page, PAGE).await? {
        return Ok(response);
    }
    let kept = page.read_kept(KeptValue::NewNumber).filter(|_| page.request.step == Some(PageStep::Sent));
    let typed = kept.as_ref().map_or("", SecretString::expose);
    Ok(page.show(PAGE, values(&account, &page, typed, kept.is_some()).await?)?)
}

pub(super) async fn submit(
    State(account): State<OwnAccountService>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let (principal, wanted, typed) =
        (page.principal(), params.get("do"), params.get("number").unwrap_or_default());
    let done = match (page.check(&params), wanted) {
        (Err(error), _) => Err(error),
        (Ok(()), Some("send")) => match typed.parse::<PhoneNumber>() {
            Ok(number) => {
                account.begin_phone_number(&requester, &principal, &number).await.map(|()| (Vec::new(), ""))
            }
            Err(why) => Err(Error::invalid_field("number", "invalid_value", why.to_string())),
        },
        (Ok(()), Some("confirm")) => {
            let code = params.get("code").unwrap_or_default();
            account
                .confirm_phone_number(&requester, &principal, code)
                .await
                .map(|codes| (codes, "phone_added"))
        }
        (Ok(()), Some("remove")) => {
            account.remove_phone_number(&requester, &principal).await.map(|()| (Vec::new(), "factor_removed"))
        }
        (Ok(()), _) => return Err(nothing_to_do().into()),
    };
    Ok(match done {
        Ok(_) if wanted == Some("send") => {
            let shown = page.show(PAGE, values(&account, &page, typed, true).await?)?;
            page.keep(KeptValue::NewNumber, typed, shown)
        }
        Ok((codes, notice)) => {
            let shown = if codes.is_empty() {
                page.show_done(PAGE, values(&account, &page, "", false).await?, notice)
            } else {
                show_new_codes(&page, PAGE, &codes, notice)
            };
            KeptValue::NewNumber.forget(&page.request, shown?)
        }
        Err(error) => {
            let told = match error.code() {
                Code::ValidationFailed => Some((StatusCode::BAD_REQUEST, "phone_wrong")),
                Code::ProviderNotAllowed => Some((StatusCode::BAD_REQUEST, "sms_country")),
                Code::Forbidden => Some((StatusCode::FORBIDDEN, "phone_admin")),
                _ => factor_error(&error),
            };
            let sent = params.get("sent").is_some();
            page.show_error(PAGE, values(&account, &page, typed, sent).await?, error, told)
        }
    }?)
}

/// `sent`: whether a code went to the `typed` number.
async fn values(account: &OwnAccountService, page: &AccountPage, typed: &str, sent: bool) -> Result<Value> {
    if page.tenant.document().settings.sms.is_none() {
        return Err(Code::RouteNotFound.into());
    }
    let number = account.phone_number(&page.principal()).await?.map(|number| number.hint());
    let fresh = account.is_fresh(&page.principal()).await?;
    Ok(
        context! { number, typed, sent, fresh, step_url => sent.then(|| page.link_to_step(PAGE, PageStep::Sent)) },
    )
}
