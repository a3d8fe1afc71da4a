//! `/login`: every way in that tenant and client have.
//!
//! The modules below have the later steps of a login, and its cookies.

pub(super) mod browser_cookie;
pub(super) mod console_login;
pub(crate) mod impersonation;
pub(super) mod last_way;
pub(super) mod mail_code;
pub(super) mod mfa;
pub(super) mod password;
mod pending_login_cookie;
pub(super) mod present_session;
pub(super) mod recovery_link;
pub(super) mod return_cookie;
pub(super) mod social_return;
pub(super) mod terms;

use axum::extract::{RawQuery, State};
use axum::http::{StatusCode, header};
use axum::response::Response;
use hellojohn_api::operations::challenges::ChallengeAction;
use hellojohn_control::documents::SourceKey;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{LoginOutcome, LoginService, PendingLoginStep};
use hellojohn_service::oauth::Params;
use hellojohn_service::sessions::{NewBrowserSession, NewSession};
use hellojohn_service::{Code, Error, Payload, Result};
use hellojohn_texts::text;
use minijinja::{Value, context};

use self::browser_cookie::keep_browser_name;
use self::present_session::offer_session;
use self::return_cookie::{keep_return, kept_return};
use self::social_return::named_error;
use super::frame::challenge::read_human_proof;
use super::frame::form_page::{FormError, FormPage, form_error};
use super::frame::html_page::HtmlPage;
use super::frame::page_request::PageRequest;
use super::redirect;
use crate::ApiResult;
use crate::server::extract::Extracted;

pub(super) async fn show(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    form_page: FormPage,
    RawQuery(query): RawQuery,
) -> ApiResult<Response> {
    if let Some((error, told)) = named_error(query.as_deref())? {
        return Ok(show_again(&login_service, &form_page, error, told)?);
    }
    let session = offer_session(&login_service, &requester, &form_page).await;
    let values = values(&login_service, &form_page, form_page.request.login_hint.as_deref(), false);
    Ok(form_page.show("login", context! { session, ..values })?)
}

pub(super) async fn submit(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    mut form_page: FormPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    form_page.request.stays = params.get("stay").is_some();
    let form_page = FormPage { request: form_page.request.begin_anew(&requester), ..form_page };
    let by_passkey = params.get("passkey").is_some();
    let entered = match form_page.check(&params) {
        Err(error) => Err(error),
        Ok(()) if by_passkey => match form_page.read_passkey(&params) {
            Some(proof) => login_service.log_in_with_passkey(&requester, &form_page.entry(), &proof).await,
            None => Err(Code::InvalidCredentials.into()),
        },
        Ok(()) if params.get("password").is_none() || params.get("do").is_some() => {
            return Ok(without_password(
                &login_service,
                &requester,
                form_page.with_typed_address(&params),
                &params,
            )
            .await?);
        }
        Ok(()) => login_service.log_in_browser(&requester, &form_page.read_login(&params)).await,
    };
    let shown = match entered {
        Ok(reached) => go_on(&login_service, &form_page, reached).await,
        Err(error) if by_passkey => {
            let told = match error.code() {
                Code::InvalidCredentials => Some((StatusCode::UNAUTHORIZED, "passkey_wrong")),
                Code::ProviderNotAllowed if !error.demands_sso() => {
                    Some((StatusCode::FORBIDDEN, "provider_way"))
                }
                _ => form_error(&error),
            };
            form_page.show_error("login", values(&login_service, &form_page, None, false), error, told)
        }
        Err(error) => refuse_password(&login_service, &form_page.with_typed_address(&params), &params, error),
    };
    Ok(shown?)
}

fn refuse_password(
    login_service: &LoginService,
    form_page: &FormPage,
    params: &Params,
    error: Error,
) -> Result<Response> {
    if let Payload::PasswordToken(token) = error.payload() {
        return go_to_step(form_page, "password", token);
    }
    let (wrong, told) =
        (matches!(error.code(), Code::InvalidCredentials | Code::InvalidParameter), form_error(&error));
    form_page.show_error("login", values(login_service, form_page, params.get("email"), wrong), error, told)
}

/// An address alone leads to the provider of its company, to the password field, or to a code.
async fn without_password(
    login_service: &LoginService,
    requester: &Requester,
    form_page: FormPage,
    params: &Params,
) -> Result<Response> {
    let FormPage { request, tenant } = &form_page;
    let email = params.get("email").unwrap_or_default();
    let offers = request.oauth.login_methods_for(tenant, request.login_hint.as_deref(), &[]);
    if let Some(company) = form_page.company_provider(&offers).filter(|_| params.get("do").is_none()) {
        return form_page.go_to_provider(company);
    }
    // Only the domain has decided, so the answer is the same with and without an account.
    if params.get("address_first").is_some() && matches!(params.get("do"), None | Some("other_way")) {
        let values = values(login_service, &form_page, Some(email), false);
        return form_page.show("login", context! { stays => request.stays, ..values });
    }
    let (error, told) = if request.oauth.allows_way(tenant, &FirstFactor::MailCode) {
        let proof = (ChallengeAction::Login, &read_human_proof(params));
        match mail_code::send_code(login_service, requester, &form_page, email, proof).await {
            Ok(()) => return redirect(&request.link_to("code")),
            Err(error) if error.code() == Code::ValidationFailed => (error, "email_wrong"),
            Err(error) => return refuse_password(login_service, &form_page, params, error),
        }
    } else if offers.iter().any(|offer| !offer.has_button) {
        (Code::InvalidCredentials.into(), "login_no_company")
    } else {
        return match login_service.log_in_browser(requester, &form_page.read_login(params)).await {
            Ok(reached) => go_on(login_service, &form_page, reached).await,
            Err(error) => refuse_password(login_service, &form_page, params, error),
        };
    };
    form_page.show_error(
        "login",
        values(login_service, &form_page, Some(email), true),
        error,
        Some((StatusCode::BAD_REQUEST, told)),
    )
}

/// Continues after a first factor that was right.
pub(super) async fn go_on(
    login_service: &LoginService,
    form_page: &FormPage,
    reached: LoginOutcome,
) -> Result<Response> {
    match reached {
        LoginOutcome::Session(NewSession::Browser(start)) => finish(login_service, form_page, &start).await,
        reached => continue_login(form_page, reached),
    }
}

/// The login page, after another step has failed.
pub(super) fn show_again(
    login_service: &LoginService,
    form_page: &FormPage,
    error: Error,
    told: FormError,
) -> Result<Response> {
    form_page.show_error(
        "login",
        values(login_service, form_page, form_page.request.login_hint.as_deref(), false),
        error,
        Some(told),
    )
}

/// `wrong`: whether the typed credentials were wrong.
fn values(login_service: &LoginService, form_page: &FormPage, email: Option<&str>, wrong: bool) -> Value {
    let FormPage { request, tenant } = form_page;
    let passkey = login_service.passkey_login_options(tenant.slug(), request.form_cookie.cookie());
    context! {
        passkey => passkey.filter(|_| request.oauth.allows_way(tenant, &FirstFactor::Passkey)).map(|options| options.to_string()),
        by_username => tenant.document().settings.allows_username_login(),
        by_name => tenant.document().settings.directories.has(SourceKey::BareNames),
        wrong,
        email => email.unwrap_or_default(),
        can_stay => login_service.sessions().stay_ttl(tenant.document()).is_some(),
        stays => request.stays && request.is_form || form_page.request.rules.has_stayed(&form_page.request.headers, form_page.tenant.slug()),
        forgot => form_page.request.link_to("forgot"),
        signs_up_by_code => tenant.document().settings.signs_up_by_code(),
        register => form_page.tenant.may_register().then(|| form_page.request.link_to("register")),
    }
}

/// As [`go_to_target`], for a user who may want to stay logged in.
pub(super) async fn finish(
    login_service: &LoginService,
    form_page: &FormPage,
    start: &NewBrowserSession,
) -> Result<Response> {
    let mut response = go_to_target(form_page, start)?;
    if form_page.request.stays {
        stay(login_service, &form_page.request, start, &mut response).await?;
    }
    Ok(response)
}

/// Lets a new session outlast a closed browser.
pub(super) async fn stay(
    login_service: &LoginService,
    visit: &PageRequest,
    start: &NewBrowserSession,
    response: &mut Response,
) -> Result<()> {
    if let Some(life) = login_service.sessions().stay_logged_in(start).await {
        response
            .headers_mut()
            .append(header::SET_COOKIE, visit.rules.add_staying(&visit.headers, &start.token, life)?);
    }
    Ok(())
}

/// Continues after the right password: to the target, to the second factor, or to the terms.
///
/// # Errors
/// `internal`, as [`crate::server::cookies::CookieRules::set`].
pub(super) fn continue_login(form_page: &FormPage, reached: LoginOutcome) -> Result<Response> {
    match reached {
        LoginOutcome::Session(NewSession::Browser(start)) => go_to_target(form_page, &start),
        LoginOutcome::Session(NewSession::Tokens(_)) | LoginOutcome::MfaSetupRequired(_) => {
            Err(Error::internal("a page has started a session of tokens"))
        }
        LoginOutcome::MfaRequired(half) => go_to_step(form_page, "mfa", &half.token),
        LoginOutcome::TermsRequired(token, _) => go_to_step(form_page, terms::PAGE, &token),
    }
}

/// Sends the browser to the page that continues the pending login with this token.
pub(super) fn go_to_step(form_page: &FormPage, page: &str, token: &OpaqueToken) -> Result<Response> {
    let mut response = redirect(&form_page.request.link_to(page))?;
    response.headers_mut().append(header::SET_COOKIE, pending_login_cookie::add(form_page, token)?);
    Ok(response)
}

/// Sends the browser to the terms that `error` asks for. Any other error is returned.
pub(super) fn go_to_terms(form_page: &FormPage, error: Error) -> Result<Response> {
    if let Payload::TermsToken(token, _) = error.payload() {
        return go_to_step(form_page, terms::PAGE, token);
    }
    Err(error)
}

/// As [`finish`], after a step for which the login has waited.
pub(super) async fn finish_step(
    login_service: &LoginService,
    form_page: &FormPage,
    session: NewSession,
) -> Result<Response> {
    let NewSession::Browser(start) = session else {
        return Err(Error::internal("a page has started a session of tokens"));
    };
    let mut response = finish(login_service, form_page, &start).await?;
    response.headers_mut().append(header::SET_COOKIE, pending_login_cookie::remove(form_page)?);
    Ok(response)
}

/// The step that this browser's login waits for.
async fn find_pending_step(
    login_service: &LoginService,
    form_page: &FormPage,
) -> Result<Option<PendingLoginStep>> {
    match pending_login_cookie::read(form_page) {
        Some(token) => login_service.find_pending_step(&token).await,
        None => Ok(None),
    }
}

/// The back button, or a second tab, has opened the page of another step.
fn go_to_pending_step(form_page: &FormPage, step: PendingLoginStep) -> Result<Response> {
    redirect(&form_page.request.link_to(match step {
        PendingLoginStep::SecondFactor => "mfa",
        PendingLoginStep::NewPassword => "password",
        PendingLoginStep::Terms => terms::PAGE,
    }))
}

/// No login can take the step `left`. If none waits for another step, `/mfa` tells whether it has finished in another tab or
/// expired.
async fn leave_step(
    login_service: &LoginService,
    form_page: &FormPage,
    left: PendingLoginStep,
) -> Result<Response> {
    if let Some(step) = find_pending_step(login_service, form_page).await?.filter(|step| *step != left) {
        return go_to_pending_step(form_page, step);
    }
    let mut response = redirect(&form_page.request.link_to("mfa"))?;
    response.headers_mut().append(header::SET_COOKIE, pending_login_cookie::remove(form_page)?);
    Ok(response)
}

/// Sets the session cookie and sends the browser to its target.
///
/// # Errors
/// `internal`, as [`crate::server::cookies::CookieRules::set`].
pub(super) fn go_to_target(form_page: &FormPage, start: &NewBrowserSession) -> Result<Response> {
    let mut response = lead_on(form_page)?;
    let cookie = form_page.request.rules.add_session(&form_page.request.headers, &start.token)?;
    response.headers_mut().append(header::SET_COOKIE, cookie);
    let (PageRequest { rules, headers, .. }, tenant) = (&form_page.request, form_page.tenant.slug());
    let lasting = [last_way::remember(form_page, &start.way)?, keep_browser_name(rules, headers)?];
    for cookie in lasting.into_iter().flatten() {
        response.headers_mut().append(header::SET_COOKIE, cookie);
    }
    // The application will not take the same authorization request again.
    if kept_return(rules, headers, Some(tenant)).is_some() {
        response.headers_mut().append(header::SET_COOKIE, keep_return(rules, tenant, None)?);
    }
    Ok(response)
}

/// Sends a user who is logged in to the page's target. Another tab may have begun the login that ends here, so its own
/// target does not count.
pub(super) fn lead_on(form_page: &FormPage) -> Result<Response> {
    let FormPage { request: visit, tenant } = form_page;
    let (to, title) = (visit.target(), text(visit.language, "one_moment"));
    if visit.return_to.is_none() {
        return redirect(&to);
    }
    HtmlPage { go_to: Some(&to), ..HtmlPage::new(visit.language, Some(tenant), title) }.show_message("")
}
