//! Response bodies for accounts, tokens and logins.

use axum::Json;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::Timestamp;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::return_to::ReturnTo;
use hellojohn_domain::user::{User, UserId};
use hellojohn_service::Result;
use hellojohn_service::login::LoginOutcome;
use hellojohn_service::sessions::NewSession;
use hellojohn_service::tokens::TokenSet;
use serde::Serialize;

use super::refresh_cookie::add_refresh_cookie;
use crate::server::cookies::CookieRules;

/// An account, as its owner sees it.
#[derive(Debug, Serialize)]
pub(crate) struct OwnAccountBody<'a> {
    id: UserId,
    email: &'a str,
    email_verified: bool,
    given_name: Option<&'a str>,
    family_name: Option<&'a str>,
    picture: Option<&'a str>,
    locale: Option<&'a str>,
    created_at: Timestamp,
    updated_at: Timestamp,
    last_login_at: Option<Timestamp>,
}

impl<'a> From<&'a User> for OwnAccountBody<'a> {
    fn from(user: &'a User) -> Self {
        Self {
            id: user.id,
            email: user.email.shown(),
            email_verified: user.email_verified,
            given_name: user.given_name.as_deref(),
            family_name: user.family_name.as_deref(),
            picture: user.picture.as_deref(),
            locale: user.locale.as_deref(),
            created_at: user.created_at,
            updated_at: user.updated_at,
            last_login_at: user.last_login_at,
        }
    }
}

/// Tokens (RFC 6749 §5.1), with the absolute expiry as well.
#[derive(Serialize)]
pub(super) struct TokensBody<'a> {
    access_token: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    refresh_token: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id_token: Option<&'a str>,
    token_type: &'static str,
    expires_in: u64,
    expires_at: Timestamp,
    scope: &'a str,
}

impl<'a> From<&'a TokenSet> for TokensBody<'a> {
    fn from(tokens: &'a TokenSet) -> Self {
        Self {
            access_token: tokens.access.token.expose(),
            refresh_token: tokens
                .refresh
                .as_ref()
                .filter(|_| tokens.cookie.is_none())
                .map(SecretString::expose),
            id_token: tokens.id.as_ref().map(SecretString::expose),
            token_type: "Bearer",
            expires_in: tokens.access.expires_in,
            expires_at: tokens.access.expires_at,
            scope: &tokens.access.scope,
        }
    }
}

/// The answer to a login that needs a second factor.
#[derive(Serialize)]
struct MfaRequiredBody<'a> {
    mfa_required: bool,
    mfa_token: &'a str,
    methods: &'a [&'static str],
}

/// The answer to a login that sets a session cookie.
#[derive(Serialize)]
struct BrowserSessionBody<'a> {
    return_to: Option<&'a str>,
}

/// The answer to a login that passed its first factor.
///
/// # Errors
/// `internal`, as [`CookieRules::set`].
pub(crate) fn login_response(
    login: &LoginOutcome,
    rules: &CookieRules,
    headers: &HeaderMap,
) -> Result<Response> {
    match login {
        LoginOutcome::Session(session) => session_response(session, rules, headers),
        LoginOutcome::MfaRequired(half) => {
            let (mfa_token, methods) = (half.token.expose(), half.methods.as_slice());
            Ok(Json(MfaRequiredBody { mfa_required: true, mfa_token, methods }).into_response())
        }
    }
}

/// The answer with tokens. The refresh token is in the body or in a cookie, as the client says.
///
/// # Errors
/// `internal`, as [`CookieRules::set`].
pub(crate) fn tokens_response(
    tokens: &TokenSet,
    rules: &CookieRules,
    headers: &HeaderMap,
) -> Result<Response> {
    let mut response = Json(TokensBody::from(tokens)).into_response();
    add_refresh_cookie(&mut response, tokens, rules, headers)?;
    Ok(response)
}

/// The answer for a new session: tokens in the body, or a cookie.
///
/// # Errors
/// `internal`, as [`CookieRules::set`].
pub(crate) fn session_response(
    session: &NewSession,
    rules: &CookieRules,
    headers: &HeaderMap,
) -> Result<Response> {
    match session {
        NewSession::Tokens(tokens) => tokens_response(tokens, rules, headers),
        NewSession::Browser(start) => {
            let return_to = start.return_to.as_ref().map(ReturnTo::as_str);
            let mut response = Json(BrowserSessionBody { return_to }).into_response();
            response.headers_mut().append(header::SET_COOKIE, rules.add_session(headers, &start.token)?);
            Ok(response)
        }
    }
}
