//! `/account/security`: the second factor.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_control::Timestamp;
use hellojohn_crypto::recovery_code::{InvalidRecoveryCode, RecoveryCodeForm};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::factors::mfa::TotpCode;
use hellojohn_service::audit::Requester;
use hellojohn_service::factors::{SecondFactorProof, is_by_recovery_link};
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::{
    NewTotpSecret, OwnAccountService, Reauthentication, must_type_password,
};
use hellojohn_service::{Code, Error, Result};
use hellojohn_texts::day;
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::new_factor::{
    find_waiting_secret, resume_step, secret_values, show_new_codes, show_new_secret, show_unsaved_codes,
};
use super::nothing_to_do;
use crate::ApiResult;
use crate::server::extract::Extracted;

const PAGE: &str = "account_security";
/// The forms on the page.
const FORMS: [&str; 6] = ["enrol", "verify", "rotate", "disable", "renew", "remove"];

/// The result of a form.
enum FormResult {
    /// A new secret, which needs a first code to become active.
    Secret(NewTotpSecret),
    /// The secret that this browser has made before. The user's app may have it already.
    Waiting(NewTotpSecret),
    /// New recovery codes.
    Codes(Vec<SecretString>),
    /// The second factor was removed.
    Off,
}

pub(super) async fn show(State(account): State<OwnAccountService>, page: AccountPage) -> ApiResult<Response> {
    if let Some(response) = resume_step(&account, &page, PAGE).await? {
        return Ok(response);
    }
    let values = match find_waiting_secret(&account, &page).await? {
        Some(secret) => secret_values(&page, PAGE, Some(&secret))?,
        None => status(&account, &page).await?,
    };
    Ok(page.show(PAGE, values)?)
}

pub(super) async fn submit(
    State(account): State<OwnAccountService>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let Some(wanted) = params.get("do").filter(|wanted| FORMS.contains(wanted)) else {
        return Err(nothing_to_do().into());
    };
    let done = match page.check(&params) {
        Ok(()) => submit_form(&account, &requester, &page, wanted, &params).await,
        Err(error) => Err(error),
    };
    let error = match done {
        Ok(FormResult::Secret(secret)) => return Ok(show_new_secret(&page, PAGE, &secret)?),
        Ok(FormResult::Waiting(secret)) => {
            return Ok(page.show(PAGE, secret_values(&page, PAGE, Some(&secret))?)?);
        }
        Ok(FormResult::Codes(codes)) => {
            let notice = if wanted == "verify" { "security_on_now" } else { "codes_new" };
            return Ok(show_new_codes(&page, PAGE, &codes, notice)?);
        }
        Ok(FormResult::Off) => {
            let is_off = account.mfa_status(&page.principal()).await?.methods.is_empty();
            let notice = if is_off { "security_off_now" } else { "factor_removed" };
            return Ok(page.show_done(PAGE, status(&account, &page).await?, notice)?);
        }
        Err(error) => error,
    };
    let began = params.get("began").and_then(|millis| millis.parse().ok()).map(Timestamp::from_millis);
    // The form was sent again, or from a second tab.
    if error.code() == Code::MfaEnrolmentNotFound && is_on_since(&account, &page, began).await? {
        if let Some(response) = show_unsaved_codes(&account, &page, PAGE).await? {
            return Ok(response);
        }
        let values = context! { open => "rotate", ..status(&account, &page).await? };
        return Ok(page.show_done(PAGE, values, "security_on_before")?);
    }
    let told = match error.code() {
        Code::MfaEnrolmentNotFound => Some((StatusCode::CONFLICT, "enrol_over")),
        Code::MfaNotEnabled => Some((StatusCode::CONFLICT, "security_is_off")),
        Code::ReauthenticationRequired if page.login.user.password_hash.is_none() => {
            Some((StatusCode::UNAUTHORIZED, "confirm_by_login"))
        }
        Code::ValidationFailed => Some((StatusCode::UNAUTHORIZED, "confirm_yourself")),
        _ => account_error(&error),
    };
    let values = match (wanted, error.code()) {
        ("verify", Code::InvalidMfaCode | Code::TooManyRequests) => {
            secret_values(&page, PAGE, find_waiting_secret(&account, &page).await?.as_ref())?
        }
        (_, Code::InvalidToken) => context! {},
        // The form stays open for another try.
        _ => context! { open => wanted, ..status(&account, &page).await? },
    };
    Ok(page.show_error(PAGE, values, error, told)?)
}

async fn submit_form(
    account: &OwnAccountService,
    requester: &Requester,
    page: &AccountPage,
    wanted: &str,
    params: &Params,
) -> Result<FormResult> {
    let (principal, password) = (page.principal(), params.secret("password").cloned());
    let both = || {
        let proof = parse_proof(params)?.ok_or(Code::InvalidMfaCode)?;
        Ok::<_, Error>((password.clone().unwrap_or_else(|| SecretString::from("")), proof))
    };
    match wanted {
        "enrol" => {
            if let Some(secret) = find_waiting_secret(account, page).await? {
                return Ok(FormResult::Waiting(secret));
            }
            let said = Reauthentication { password, proof: parse_proof(params)? };
            account.enrol_totp(requester, &principal, &said).await.map(FormResult::Secret)
        }
        "verify" => {
            let code = params.get("code").and_then(|text| text.parse::<TotpCode>().ok());
            let code = code.ok_or(Code::InvalidMfaCode)?;
            account
                .verify_totp(requester, &principal, &code, RecoveryCodeForm::Digits)
                .await
                .map(FormResult::Codes)
        }
        "rotate" => {
            let (password, proof) = both()?;
            account
                .rotate_recovery_codes(requester, &principal, &password, &proof, RecoveryCodeForm::Digits)
                .await
                .map(FormResult::Codes)
        }
        "disable" => {
            let (password, proof) = both()?;
            account.disable_totp(requester, &principal, &password, &proof).await.map(|()| FormResult::Off)
        }
        "renew" => account.renew_recovery_codes(requester, &principal).await.map(FormResult::Codes),
        "remove" => account.remove_totp(requester, &principal).await.map(|()| FormResult::Off),
        _ => Err(nothing_to_do()),
    }
}

/// Whether the set-up that `began` then has led to the present authenticator.
async fn is_on_since(
    account: &OwnAccountService,
    page: &AccountPage,
    began: Option<Timestamp>,
) -> Result<bool> {
    let since = account.mfa_status(&page.principal()).await?.totp_since;
    Ok(since.zip(began).is_some_and(|(since, began)| since > began))
}

async fn status(account: &OwnAccountService, page: &AccountPage) -> Result<Value> {
    let status = account.mfa_status(&page.principal()).await?;
    let has_other = status.totp_since.is_none() && !status.methods.is_empty();
    // Without a second factor, the set-up asks for nothing until it is refused.
    let is_always_by_login = has_other || page.login.user.directory.is_some();
    let confirmation = if is_always_by_login || status.totp_since.is_some() {
        confirmation_values(account, page, is_always_by_login).await?
    } else {
        context! { by_login => false }
    };
    let session = &page.login.session;
    let recovers = is_by_recovery_link(&session.amr)
        && status.totp_since.is_none_or(|since| since <= session.auth_time)
        && account.is_fresh(&page.principal()).await?;
    let has_passkeys = page.tenant.document().settings.passkey_domain().is_some();
    Ok(context! {
        recovers,
        passkeys_page => has_passkeys.then(|| page.request.link_to("account/passkeys")),
        has_other,
        since => status.totp_since.map(|since| day(page.request.language, since)),
        codes_left => status.recovery_codes_left,
        ..confirmation
    })
}

/// Whether a form asks for a recent login or for the password. A user who could use either gets the password only
/// after an older login, with a link to log in again.
///
/// # Errors
/// `invalid_token`, `storage_unavailable`.
pub(super) async fn confirmation_values(
    account: &OwnAccountService,
    page: &AccountPage,
    is_always_by_login: bool,
) -> Result<Value> {
    let user = &page.login.user;
    let offers_login = is_always_by_login || !must_type_password(user, &page.login.session.amr);
    let fresh = offers_login && account.is_fresh(&page.principal()).await?;
    let by_login = is_always_by_login || fresh || user.password_hash.is_none();
    Ok(context! { by_login, fresh, offers_login })
}

/// Whether the second factor is needed in addition to the password.
///
/// # Errors
/// `invalid_token`, `storage_unavailable`.
pub(super) async fn asks_for_code(account: &OwnAccountService, page: &AccountPage) -> Result<bool> {
    Ok(!page.login.has_both_factors() && !account.mfa_status(&page.principal()).await?.methods.is_empty())
}

/// The typed second factor, if any: a TOTP code or a recovery code.
///
/// # Errors
/// `invalid_mfa_code` if it is neither.
pub(super) fn parse_proof(params: &Params) -> Result<Option<SecondFactorProof>> {
    let Some(text) = params.get("code") else { return Ok(None) };
    let proof = text
        .parse()
        .map(SecondFactorProof::Digits)
        .or_else(|_| text.parse().map(SecondFactorProof::Recovery));
    proof.map(Some).map_err(|_: InvalidRecoveryCode| Code::InvalidMfaCode.into())
}
