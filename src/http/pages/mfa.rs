//! `/mfa`: the second factor of a login. A cookie that scripts cannot read identifies the waiting login.

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::Response;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::mfa::DEVICE_TTL;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{
    BrowserUser, CompletedLogin, LoginService, NewSession, OfferedFactors, PendingLoginAnswer,
    SecondFactorProof,
};
use hellojohn_service::oauth::Params;
use hellojohn_service::{Code, Error, Result};
use hellojohn_texts::{duration, text};
use minijinja::{Value, context};

use super::form_page::{FormPage, form_error};
use super::html_page::HtmlPage;
use super::{login, pending_login_cookie};
use crate::ApiResult;
use crate::server::extract::Extracted;

pub(super) async fn show(State(accounts): State<LoginService>, desk: FormPage) -> ApiResult<Response> {
    if pending_login_cookie::read(&desk).is_some() {
        return Ok(desk.show("mfa", values(&accounts, &desk, None, false).await?)?);
    }
    let Some(person) = find_person(&accounts, &desk).await? else {
        return Ok(begin_again(&accounts, &desk)?);
    };
    // Leading on by itself would hold people here who use the back button.
    let (visit, language) = (&desk.request, desk.request.language);
    let words = text(language, "account_as").replace("{email}", person.user.label());
    let page = HtmlPage::new(language, Some(&desk.tenant), text(language, "login_title"));
    Ok(page.show_link(&words, &visit.target(), text(language, "go_on"))?)
}

pub(super) async fn submit(
    State(accounts): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    desk: FormPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let Some(token) = pending_login_cookie::read(&desk) else {
        return Ok(no_pending_login(&accounts, &desk).await?);
    };
    if params.get("do") == Some("sms") && desk.check(&params).is_ok() {
        return Ok(send_code(&accounts, &requester, &desk, &token).await?);
    }
    let proof =
        desk.check(&params).and_then(|()| proof(&desk, &params).ok_or_else(|| Code::InvalidMfaCode.into()));
    let passed = match proof {
        Ok(proof) => {
            let challenge = PendingLoginAnswer {
                token,
                proof,
                remember_device: params.get("remember_device").is_some(),
                sessions: desk.request.sessions(),
                no_cookie: None,
            };
            accounts.finish_pending_login(&requester, &challenge).await
        }
        Err(error) => Err(error),
    };
    let shown = match passed {
        Ok(passed) => finish_login(&accounts, &desk, &passed).await,
        Err(error) if error.code() == Code::InvalidMfaToken => no_pending_login(&accounts, &desk).await,
        Err(error) => {
            let told = match error.code() {
                Code::InvalidMfaCode if params.get("passkey").is_some() => {
                    Some((StatusCode::UNAUTHORIZED, "passkey_failed"))
                }
                Code::InvalidMfaCode => Some((StatusCode::UNAUTHORIZED, "mfa_wrong")),
                _ => form_error(&error),
            };
            let values = values(&accounts, &desk, Some(&params), params.get("sent").is_some()).await?;
            desk.show_error("mfa", values, error, told)
        }
    };
    Ok(shown?)
}

async fn send_code(
    accounts: &LoginService,
    requester: &Requester,
    desk: &FormPage,
    token: &SecretString,
) -> Result<Response> {
    let Err(error) = accounts.send_sms_code(requester, token).await else {
        return desk.show("mfa", values(accounts, desk, None, true).await?);
    };
    let told = match error.code() {
        Code::InvalidMfaToken => return no_pending_login(accounts, desk).await,
        Code::ProviderNotAllowed | Code::MfaNotEnabled => Some((StatusCode::FORBIDDEN, "sms_country")),
        _ => form_error(&error),
    };
    // An earlier code may still be good.
    desk.show_error(
        "mfa",
        values(accounts, desk, None, error.code() == Code::TooManyRequests).await?,
        error,
        told,
    )
}

/// `sent` is the form that was refused.
async fn values(
    accounts: &LoginService,
    desk: &FormPage,
    sent: Option<&Params>,
    has_sms: bool,
) -> Result<Value> {
    let settings = &desk.tenant.document().settings;
    let offered = match pending_login_cookie::read(desk)
        .filter(|_| settings.passkeys.is_some() || settings.sms.is_some())
    {
        Some(token) => accounts.offered_factors(&token, desk.request.form_cookie.cookie()).await?,
        None => None,
    };
    let OfferedFactors { totp, passkey, phone } =
        offered.unwrap_or(OfferedFactors { totp: true, passkey: None, phone: None });
    Ok(context! {
        totp,
        passkey => passkey.map(|options| options.to_string()),
        sent => has_sms && phone.is_some(),
        phone,
        trust_life => duration(desk.request.language, DEVICE_TTL),
        trusts => sent.is_some_and(|sent| sent.get("remember_device").is_some()),
        recovery_code => sent.and_then(|sent| sent.get("recovery_code")),
    })
}

/// The second factor of the form, if it is well-formed.
fn proof(desk: &FormPage, params: &Params) -> Option<SecondFactorProof> {
    if let Some(proof) = desk.read_passkey(params) {
        return Some(SecondFactorProof::Passkey(Box::new(proof)));
    }
    match params.get("code") {
        Some(code) => code.parse().ok().map(SecondFactorProof::Totp),
        None => params.get("recovery_code")?.parse().ok().map(SecondFactorProof::Recovery),
    }
}

/// No login waits for a second factor. It was finished in another tab, or the person must begin again.
async fn no_pending_login(accounts: &LoginService, desk: &FormPage) -> Result<Response> {
    match find_person(accounts, desk).await? {
        Some(_) => login::lead_on(desk),
        None => begin_again(accounts, desk),
    }
}

/// The person who is logged in at this browser.
async fn find_person(accounts: &LoginService, desk: &FormPage) -> Result<Option<BrowserUser>> {
    match desk.request.sessions().of(desk.tenant.slug()) {
        Some(token) => accounts.browser_user(token).await,
        None => Ok(None),
    }
}

fn begin_again(accounts: &LoginService, desk: &FormPage) -> Result<Response> {
    // The cookie ends with the time for the login. If it is still there, wrong codes have ended the login.
    let why = if pending_login_cookie::read(desk).is_some() { "mfa_too_many" } else { "mfa_over" };
    let over = (StatusCode::UNAUTHORIZED, why);
    let mut response = login::show_again(accounts, desk, Code::InvalidMfaToken.into(), over)?;
    response.headers_mut().append(header::SET_COOKIE, pending_login_cookie::remove(desk)?);
    Ok(response)
}

async fn finish_login(accounts: &LoginService, desk: &FormPage, passed: &CompletedLogin) -> Result<Response> {
    let NewSession::Browser(start) = &passed.started else {
        return Err(Error::internal("a half login of a page was finished with tokens"));
    };
    let rules = &desk.request.rules;
    let mut response = login::finish(accounts, desk, start).await?;
    let headers = response.headers_mut();
    headers.append(header::SET_COOKIE, pending_login_cookie::remove(desk)?);
    if let Some(device) = &passed.device {
        headers.append(header::SET_COOKIE, rules.add_device(&desk.request.headers, device)?);
    }
    Ok(response)
}
