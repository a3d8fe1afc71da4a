//! `/login`: every way in that tenant and client have.

use axum::extract::{RawQuery, State};
use axum::http::{StatusCode, header};
use axum::response::Response;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_domain::first_factor::FirstFactor;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{LoginOutcome, LoginService, MfaRequired, NewBrowserSession, NewSession};
use hellojohn_service::oauth::Params;
use hellojohn_service::{Code, Error, Result};
use hellojohn_texts::text;
use minijinja::{Value, context};

use super::form_page::{FormError, FormPage, form_error};
use super::html_page::HtmlPage;
use super::page_request::PageRequest;
use super::return_cookie::{keep_return, kept_return};
use super::social_return::named_error;
use super::{last_way, pending_login_cookie, redirect};
use crate::ApiResult;
use crate::server::extract::Extracted;

pub(super) async fn show(
    State(accounts): State<LoginService>,
    desk: FormPage,
    RawQuery(query): RawQuery,
) -> ApiResult<Response> {
    let shown = match named_error(query.as_deref())? {
        Some((error, told)) => show_again(&accounts, &desk, error, told),
        None => desk.show("login", values(&accounts, &desk, desk.request.login_hint.as_deref(), false)),
    };
    Ok(shown?)
}

pub(super) async fn submit(
    State(accounts): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    mut desk: FormPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    desk.request.stays = params.get("stay").is_some();
    let desk = FormPage { request: desk.request.begin_anew(&requester), ..desk };
    let by_passkey = params.get("passkey").is_some();
    let entered = match desk.check(&params) {
        Err(error) => Err(error),
        Ok(()) if by_passkey => match desk.read_passkey(&params) {
            Some(proof) => accounts.log_in_with_passkey(&requester, &desk.entry(), &proof).await,
            None => Err(Code::InvalidCredentials.into()),
        },
        Ok(()) if params.get("password").is_none() || params.get("do").is_some() => {
            return Ok(
                without_password(&accounts, &requester, desk.with_typed_address(&params), &params).await?
            );
        }
        Ok(()) => accounts.log_in_browser(&requester, &desk.read_login(&params)).await,
    };
    let shown = match entered {
        Ok(reached) => go_on(&accounts, &desk, reached).await,
        Err(error) if by_passkey => {
            let told = match error.code() {
                Code::InvalidCredentials => Some((StatusCode::UNAUTHORIZED, "passkey_wrong")),
                Code::ProviderNotAllowed => Some((StatusCode::FORBIDDEN, "provider_way")),
                _ => form_error(&error),
            };
            desk.show_error("login", values(&accounts, &desk, None, false), error, told)
        }
        Err(error) => refuse_password(&accounts, &desk.with_typed_address(&params), &params, error),
    };
    Ok(shown?)
}

fn refuse_password(
    accounts: &LoginService,
    desk: &FormPage,
    params: &Params,
    error: Error,
) -> Result<Response> {
    let (wrong, told) =
        (matches!(error.code(), Code::InvalidCredentials | Code::InvalidParameter), form_error(&error));
    desk.show_error("login", values(accounts, desk, params.get("email"), wrong), error, told)
}

/// An address alone leads to the provider of its company, or gets a code.
async fn without_password(
    accounts: &LoginService,
    requester: &Requester,
    desk: FormPage,
    params: &Params,
) -> Result<Response> {
    let FormPage { request, tenant } = &desk;
    let (offers, email) = (request.oauth.login_methods(tenant), params.get("email").unwrap_or_default());
    if let Some(company) = desk.company_provider(&offers).filter(|_| params.get("do").is_none()) {
        let (to, title) = (desk.start_link(company), text(request.language, "one_moment"));
        return HtmlPage { go_to: Some(&to), ..HtmlPage::new(request.language, Some(tenant), title) }
            .show_message("");
    }
    let (error, told) = if request.oauth.allows_way(tenant, &FirstFactor::MailCode) {
        match accounts.send_login_code(requester, &desk.entry(), email).await {
            Ok(()) => return redirect(&request.link_to("code")),
            Err(error) if error.code() == Code::ValidationFailed => (error, "email_wrong"),
            Err(error) => return refuse_password(accounts, &desk, params, error),
        }
    } else if offers.iter().any(|offer| !offer.has_button) {
        (Code::InvalidCredentials.into(), "login_no_company")
    } else {
        return match accounts.log_in_browser(requester, &desk.read_login(params)).await {
            Ok(reached) => go_on(accounts, &desk, reached).await,
            Err(error) => refuse_password(accounts, &desk, params, error),
        };
    };
    desk.show_error(
        "login",
        values(accounts, &desk, Some(email), true),
        error,
        Some((StatusCode::BAD_REQUEST, told)),
    )
}

/// Continues after a first factor that was right.
pub(super) async fn go_on(
    accounts: &LoginService,
    desk: &FormPage,
    reached: LoginOutcome,
) -> Result<Response> {
    match reached {
        LoginOutcome::Session(NewSession::Browser(start)) => finish(accounts, desk, &start).await,
        reached => continue_login(desk, reached),
    }
}

/// The login page, after another step has failed.
pub(super) fn show_again(
    accounts: &LoginService,
    desk: &FormPage,
    error: Error,
    told: FormError,
) -> Result<Response> {
    desk.show_error(
        "login",
        values(accounts, desk, desk.request.login_hint.as_deref(), false),
        error,
        Some(told),
    )
}

/// `wrong`: whether the typed credentials were wrong.
fn values(accounts: &LoginService, desk: &FormPage, email: Option<&str>, wrong: bool) -> Value {
    let FormPage { request, tenant } = desk;
    let passkey = accounts.passkey_login_options(tenant.slug(), request.form_cookie.cookie());
    context! {
        passkey => passkey.filter(|_| request.oauth.allows_way(tenant, &FirstFactor::Passkey)).map(|options| options.to_string()),
        by_name => tenant.document().settings.directories.values().any(|directory| directory.enabled && directory.bare_names),
        wrong,
        email => email.unwrap_or_default(),
        can_stay => accounts.stay_ttl().is_some(),
        stays => desk.request.stays && wrong || desk.request.rules.has_stayed(&desk.request.headers, desk.tenant.slug()),
        forgot => desk.request.link_to("forgot"),
        register => desk.tenant.may_register().then(|| desk.request.link_to("register")),
    }
}

/// As [`go_to_target`], for a person who may want to stay logged in.
pub(super) async fn finish(
    accounts: &LoginService,
    desk: &FormPage,
    start: &NewBrowserSession,
) -> Result<Response> {
    let mut response = go_to_target(desk, start)?;
    if desk.request.stays {
        stay(accounts, &desk.request, &start.token, &mut response).await?;
    }
    Ok(response)
}

/// Lets a new session outlast a closed browser.
pub(super) async fn stay(
    accounts: &LoginService,
    visit: &PageRequest,
    session: &OpaqueToken,
    response: &mut Response,
) -> Result<()> {
    if let Some(life) = accounts.stay_logged_in(session).await {
        response
            .headers_mut()
            .append(header::SET_COOKIE, visit.rules.add_staying(&visit.headers, session, life)?);
    }
    Ok(())
}

/// Continues after the right password: to the target, or to the second factor.
///
/// # Errors
/// `internal`, as [`crate::server::cookies::CookieRules::set`].
pub(super) fn continue_login(desk: &FormPage, reached: LoginOutcome) -> Result<Response> {
    match reached {
        LoginOutcome::Session(NewSession::Browser(start)) => go_to_target(desk, &start),
        LoginOutcome::Session(NewSession::Tokens(_)) => {
            Err(Error::internal("a page has started a session of tokens"))
        }
        LoginOutcome::MfaRequired(half) => go_to_second_factor(desk, &half),
    }
}

fn go_to_second_factor(desk: &FormPage, first: &MfaRequired) -> Result<Response> {
    let mut response = redirect(&desk.request.link_to("mfa"))?;
    response.headers_mut().append(header::SET_COOKIE, pending_login_cookie::add(desk, &first.token)?);
    Ok(response)
}

/// Sets the session cookie and sends the browser to its target.
///
/// # Errors
/// `internal`, as [`crate::server::cookies::CookieRules::set`].
pub(super) fn go_to_target(desk: &FormPage, start: &NewBrowserSession) -> Result<Response> {
    let mut response = lead_on(desk)?;
    let cookie = desk.request.rules.add_session(&desk.request.headers, &start.token)?;
    response.headers_mut().append(header::SET_COOKIE, cookie);
    response
        .headers_mut()
        .extend(last_way::remember(desk, &start.way)?.map(|cookie| (header::SET_COOKIE, cookie)));
    let (PageRequest { rules, headers, .. }, tenant) = (&desk.request, desk.tenant.slug());
    // The application will not take the same authorization request again.
    if kept_return(rules, headers, Some(tenant)).is_some() {
        response.headers_mut().append(header::SET_COOKIE, keep_return(rules, tenant, None)?);
    }
    Ok(response)
}

/// Sends a person who is logged in to the page's target. Another tab may have begun the login that ends here, so its own
/// target does not count.
pub(super) fn lead_on(desk: &FormPage) -> Result<Response> {
    let FormPage { request: visit, tenant } = desk;
    let (to, title) = (visit.target(), text(visit.language, "one_moment"));
    if visit.return_to.is_none() {
        return redirect(&to);
    }
    HtmlPage { go_to: Some(&to), ..HtmlPage::new(visit.language, Some(tenant), title) }.show_message("")
}
