//! The steps of a new second factor that several pages share: the TOTP secret, and the recovery codes.
//!
//! Only the browser whose session has made them sees them again, because the session may be stolen. `name` is the page.

use axum::response::Response;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::factors::mfa::FactorId;
use hellojohn_service::Result;
use hellojohn_service::own_account::{NewTotpSecret, OwnAccountService};
use hellojohn_texts::fill;
use minijinja::{Value, context};
use url::form_urlencoded;

use super::account_page::{AccountPage, path_of};
use crate::api::mfa::QrImage;
use crate::pages::frame::kept_value::KeptValue;
use crate::pages::frame::page_step::PageStep;
use crate::pages::redirect;

/// The response to a GET whose URL names one of these steps.
pub(super) async fn resume_step(
    account: &OwnAccountService,
    page: &AccountPage,
    name: &str,
) -> Result<Option<Response>> {
    let finished = match page.request.step {
        Some(PageStep::Codes) => return show_unsaved_codes(account, page, name).await,
        Some(PageStep::Saved) => KeptValue::RecoveryCodes,
        Some(PageStep::Anew) => KeptValue::TotpEnrolment,
        _ => return Ok(None),
    };
    // The redirect keeps this URL out of the history, where it would drop a later value.
    finished.forget(&page.request, redirect(&page.request.link_to(&path_of(name)))?).map(Some)
}

/// The secret that this browser has made, as long as its first code would activate it.
pub(super) async fn find_waiting_secret(
    account: &OwnAccountService,
    page: &AccountPage,
) -> Result<Option<NewTotpSecret>> {
    match page.read_kept(KeptValue::TotpEnrolment).and_then(|id| id.expose().parse().ok()) {
        Some(id) => Box::pin(account.find_waiting_totp(&page.login, FactorId(id))).await,
        None => Ok(None),
    }
}

/// The page with a secret that was just made.
pub(super) fn show_new_secret(page: &AccountPage, name: &str, secret: &NewTotpSecret) -> Result<Response> {
    let shown = page.show(name, secret_values(page, name, Some(secret))?)?;
    page.keep(KeptValue::TotpEnrolment, &secret.id.0.to_string(), shown)
}

/// The values of `totp_secret.html`. Without a secret it only asks for the code.
pub(super) fn secret_values(page: &AccountPage, name: &str, secret: Option<&NewTotpSecret>) -> Result<Value> {
    let link = secret.map(|secret| secret.otpauth_url.expose());
    Ok(context! {
        waits => true,
        qr => link.map(QrImage::of).transpose()?.map(|image| image.svg()),
        secret => secret.map(|secret| spaced(secret.secret_base32.expose())),
        link,
        began => page.login.at.millis(),
        anew => page.link_to_step(name, PageStep::Anew),
        step_url => page.link_to_step(name, PageStep::Shown),
    })
}

/// In groups of four, which are easier to type.
fn spaced(secret: &str) -> String {
    let letters: Vec<char> = secret.chars().collect();
    letters.chunks(4).map(String::from_iter).collect::<Vec<_>>().join(" ")
}

/// The page with recovery codes that were just made.
pub(super) fn show_new_codes(
    page: &AccountPage,
    name: &str,
    codes: &[SecretString],
    notice: &str,
) -> Result<Response> {
    let codes: Vec<&str> = codes.iter().map(SecretString::expose).collect();
    let shown = page.show_done(name, codes_values(page, name, &codes), notice)?;
    page.keep(KeptValue::RecoveryCodes, SecretString::from(codes.join("\n")).expose(), shown)
}

/// The page with the codes that this browser has got, until the user has saved them, used one, replaced them or turned MFA off.
pub(super) async fn show_unsaved_codes(
    account: &OwnAccountService,
    page: &AccountPage,
    name: &str,
) -> Result<Option<Response>> {
    let Some(kept) = page.read_kept(KeptValue::RecoveryCodes) else { return Ok(None) };
    let codes: Vec<&str> = kept.expose().lines().collect();
    let are_valid = Box::pin(account.has_recovery_codes(&page.principal(), &codes)).await?;
    are_valid.then(|| page.show(name, codes_values(page, name, &codes))).transpose()
}

/// The values of `recovery_codes.html`, with a file that needs no request.
fn codes_values(page: &AccountPage, name: &str, codes: &[&str]) -> Value {
    let names = [("email", page.login.user.label()), ("app", page.tenant.display_name())];
    let file = format!(
        "{}\r\n\r\n{}\r\n",
        fill(page.request.language, "codes_file_head", &names),
        codes.join("\r\n")
    );
    let file = form_urlencoded::byte_serialize(file.as_bytes()).collect::<String>().replace('+', "%20");
    context! {
        codes => codes.iter().copied().map(Value::from).collect::<Vec<Value>>(),
        file => format!("data:text/plain;charset=utf-8,{file}"),
        saved => page.link_to_step(name, PageStep::Saved),
        step_url => page.link_to_step(name, PageStep::Codes),
    }
}
