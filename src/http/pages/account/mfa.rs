//! `/account/mfa`: the step of a login in which a user sets up a required second factor. It then goes on with the login.
//!
//! An invitation comes here without `return_to`, and goes on to its application.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_crypto::webauthn::PasskeyAnswer;
use hellojohn_domain::factors::mfa::TotpCode;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::{MfaSetupGoal, MfaSetupStep, OwnAccountService};
use hellojohn_service::{Code, Result};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::email::go_on;
use super::new_factor::{
    find_waiting_secret, resume_step, secret_values, show_new_codes, show_new_secret, show_unsaved_codes,
};
use super::nothing_to_do;
use crate::ApiResult;
use crate::pages::frame::page_step::PageStep;
use crate::pages::redirect;
use crate::server::extract::Extracted;

pub(super) const PAGE: &str = "account_mfa";

pub(super) async fn show(
    State(account): State<OwnAccountService>,
    mut page: AccountPage,
) -> ApiResult<Response> {
    if let Some(response) = resume_step(&account, &page, PAGE).await? {
        return Ok(response);
    }
    let step = Box::pin(account.mfa_setup_step(&page.login, &goal_of(&page))).await?;
    // A secret waits for longer than its session may begin a set-up.
    if matches!(step, MfaSetupStep::SetUp | MfaSetupStep::LogIn)
        && let Some(secret) = find_waiting_secret(&account, &page).await?
    {
        return Ok(page.show(PAGE, secret_values(&page, PAGE, Some(&secret))?)?);
    }
    Ok(match step {
        MfaSetupStep::Continue => page.leave_step(&next_url(&page)),
        MfaSetupStep::LogIn => {
            page.request.two_factors = true;
            redirect(&page.request.link_to_new_login())
        }
        MfaSetupStep::LogInWithPasskey => {
            page.request.two_factors = true;
            let (another, step_url) =
                (page.request.link_to_new_login(), page.link_to_step(PAGE, PageStep::Shown));
            page.show(PAGE, context! { has_passkey => true, another, step_url })
        }
        MfaSetupStep::SetUp | MfaSetupStep::AddPasskey => {
            page.show(PAGE, choices(&account, &page, step).await?)
        }
    }?)
}

fn next_url(AccountPage { request, tenant, .. }: &AccountPage) -> String {
    match request.oauth.end_of_invitation(tenant) {
        Some(url) if request.return_to.is_none() => request.link_to_application(url),
        _ => request.target(),
    }
}

fn goal_of(page: &AccountPage) -> MfaSetupGoal<'_> {
    let resources = page.request.return_to.as_ref().map(|to| to.requested_resources(page.tenant.client()));
    let organization =
        page.request.return_to.as_ref().and_then(|to| to.requested_organization(page.login.user.id));
    let organization = organization.or_else(|| page.organization_in_scope());
    // A request that only prefers MFA comes here when a rule demands it too.
    let demands_mfa = page.request.two_factors && page.request.return_to.is_some();
    MfaSetupGoal {
        client: page.tenant.client(),
        resources: resources.unwrap_or_default(),
        organization,
        demands_mfa,
    }
}

pub(super) async fn submit(
    State(account): State<OwnAccountService>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let error = match Box::pin(submit_form(&account, &requester, &page, &params)).await {
        Ok(next) => return Ok(next),
        Err(error) => error,
    };
    let step = Box::pin(account.mfa_setup_step(&page.login, &goal_of(&page))).await?;
    let is_done = page.login.has_both_factors() && step != MfaSetupStep::AddPasskey;
    // A reload without the page's script has sent the code again.
    if is_done && let Some(response) = show_unsaved_codes(&account, &page, PAGE).await? {
        return Ok(response);
    }
    // The form was open for too long, or another tab has finished. The login knows what comes next.
    if error.code() == Code::ReauthenticationRequired || is_done {
        return Ok(go_on(&page)?);
    }
    let has_code = params.get("do") == Some("verify");
    let told = match error.code() {
        Code::MfaEnrolmentNotFound => Some((StatusCode::CONFLICT, "enrol_over")),
        Code::InvalidMfaCode if !has_code => Some((StatusCode::BAD_REQUEST, "passkey_failed")),
        Code::InvalidParameter => None,
        _ => account_error(&error),
    };
    let values = if has_code && matches!(error.code(), Code::InvalidMfaCode | Code::TooManyRequests) {
        secret_values(&page, PAGE, find_waiting_secret(&account, &page).await?.as_ref())?
    } else {
        choices(&account, &page, step).await?
    };
    Ok(page.show_error(PAGE, values, error, told)?)
}

/// Returns the next page, or the way to it.
async fn submit_form(
    account: &OwnAccountService,
    requester: &Requester,
    page: &AccountPage,
    params: &Params,
) -> Result<Response> {
    page.check(params)?;
    let (login, goal) = (&page.login, goal_of(page));
    let codes = match params.get("do") {
        Some("enrol") => {
            // The user's app may have the waiting secret already.
            if let Some(secret) = find_waiting_secret(account, page).await? {
                return page.show(PAGE, secret_values(page, PAGE, Some(&secret))?);
            }
            let secret = account.begin_totp_setup(requester, login, &goal).await?;
            return show_new_secret(page, PAGE, &secret);
        }
        Some("verify") => {
            let code = params
                .get("code")
                .and_then(|text| text.parse::<TotpCode>().ok())
                .ok_or(Code::InvalidMfaCode)?;
            account.finish_totp_setup(requester, login, &code).await?
        }
        Some(_) => return Err(nothing_to_do()),
        None => {
            let answer = params.get("passkey").and_then(PasskeyAnswer::parse).ok_or(Code::InvalidMfaCode)?;
            account.set_up_passkey(requester, login, &goal, &answer, params.get("name")).await?
        }
    };
    if codes.is_empty() { go_on(page) } else { show_new_codes(page, PAGE, &codes, "") }
}

async fn choices(account: &OwnAccountService, page: &AccountPage, step: MfaSetupStep) -> Result<Value> {
    let options = match page.tenant.document().settings.passkey_domain() {
        Some(_) => account.list_passkeys(&page.principal()).await?.1,
        None => None,
    };
    Ok(context! {
        needs_passkey => step == MfaSetupStep::AddPasskey,
        passkey => options.map(|options| options.to_string()),
        another => page.request.link_to_new_login(),
        step_url => page.link_to_step(PAGE, PageStep::Shown),
    })
}
