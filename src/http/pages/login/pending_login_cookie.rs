//! The cookie for logins that wait for their second factor, a new password or the terms. It holds one for each tenant, so that
//! parallel logins do not interfere.

use std::time::Duration;

use axum::http::HeaderValue;
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::Result;

use crate::pages::frame::form_page::FormPage;
use crate::server::cookies::held_in;

const COOKIE: &str = "hj_half";
/// As long as a login may wait for its second factor.
const LIFE: Duration = Duration::from_secs(5 * 60);

/// The token of the waiting login in this tenant, if the browser has one.
pub(crate) fn read(form_page: &FormPage) -> Option<SecretString> {
    held(form_page).of(form_page.tenant.slug()).map(|token| token.secret().clone())
}

/// The header that adds a waiting login.
///
/// # Errors
/// `internal`, as [`crate::server::cookies::CookieRules::set`].
pub(super) fn add(form_page: &FormPage, token: &OpaqueToken) -> Result<HeaderValue> {
    keep(form_page, &held(form_page).with(token))
}

/// The header that removes the waiting login of this tenant.
pub(crate) fn remove(form_page: &FormPage) -> Result<HeaderValue> {
    keep(form_page, &held(form_page).without(form_page.tenant.slug()))
}

fn held(form_page: &FormPage) -> CookieTokens {
    held_in(&form_page.request.headers, &form_page.request.rules.own_name(COOKIE), TokenKind::Mfa)
}

fn keep(form_page: &FormPage, held: &CookieTokens) -> Result<HeaderValue> {
    let rules = &form_page.request.rules;
    rules.set(&rules.own_name(COOKIE), &held.text(), if held.is_empty() { Duration::ZERO } else { LIFE })
}
