//! The hosted pages, at the root and below `/t/{slug}`: login, registration, second factor, consent, account,
//! logout, and the pages of mailed links. Forms use relative paths, so a proxy may add a prefix.
//!
//! A GET changes nothing, so mail scanners can open links. Every form has a CSRF token (`guard`); the forms of
//! mailed links have the mailed token instead. Only passkeys and bot protection need a script.
//! Pages load only images and a font, cannot be framed,
//! and pass no address with a token on to other sites. Templates escape every value.

mod account;
pub mod frame;
mod home;
mod login;
mod oauth;
mod registration;
mod saml;
mod saml_portal;
mod setup;
pub mod table;

use axum::http::{HeaderMap, header};
pub(crate) use frame::busy_retry::keep_page_for_retry;
pub(crate) use frame::csrf::FormCookie;
pub(crate) use frame::error::{ErrorPlace, error_page, is_outage, outage_page, tenant_of_error};
pub(crate) use frame::language::keep_language;
pub use frame::page_policy::hash as hash_for_policy;
pub(crate) use frame::page_request::tenant_in_path;
pub use frame::samples::{DraftBranding, sample_page};
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::oauth::Params;
use hellojohn_service::{Code, Error, Result};
pub(crate) use login::browser_cookie::{keep_browser_name, read_browser_name};
pub(crate) use login::social_return::{
    LoginPageQuery, begin_social_login, social_link_failed, social_login_failed, social_login_succeeded,
    unknown_social_login,
};
pub(crate) use oauth::form_post::post_back;
pub(crate) use oauth::site_fragment::with_site_fragment;
pub(crate) use setup::back_to_setup;

use self::frame::page_route::PageHandler;
use crate::server::error::area_of;
use crate::server::redirect::redirect;
use crate::server::router::{not_found, tenant_paths};
use crate::server::state::AppState;
use crate::{Auth, Credential, Plane, Surface, Verb};

/// First path segments of the pages, at the root and below `/t/{slug}`.
const AREAS: [&str; 19] = [
    "login",
    "logged-out",
    "code",
    "saml",
    "setup",
    "register",
    "mfa",
    "recover",
    "join",
    "password",
    "terms",
    "consent",
    "device",
    "impersonate",
    "account",
    "forgot",
    "reset",
    "verify-email",
    "error",
];

/// Whether `path` belongs to a page. Then errors are pages, too.
pub fn is_page_path(path: &str) -> bool {
    let home = path == "/" || path.strip_prefix("/t/").is_some_and(|slug| !slug.contains('/'));
    home || area_of(path).is_some_and(|area| AREAS.contains(&area)) || path.ends_with("/oauth2/logout")
}

/// Whether a browser has asked for `path`, which has no route. Some libraries accept HTML, too, but they call the API.
pub(crate) fn is_missing_page(path: &str, headers: &HeaderMap) -> bool {
    let accepted = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
    accepted.is_some_and(|accepted| accepted.contains("text/html"))
        && !matches!(area_of(path), Some("v1" | "api" | ".well-known"))
}

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Credential::{
        ClientProof, IdToken, MailedToken, MfaToken, OneTimeCode, Passkey, Password, RecoveryLink,
        RefreshToken, SecondFactor, SessionCookie,
    };
    use Plane::User;
    use Verb::{Get, Post};
    let logs_in = Auth::public(&[Password, Passkey, SecondFactor], &[SessionCookie, MfaToken]);
    let logs_in_by_mail = Auth::public(&[MailedToken, SecondFactor], &[SessionCookie, MfaToken]);
    let joins = Auth::public(&[MailedToken, Passkey, SecondFactor], &[SessionCookie, MfaToken]);
    let registers = Auth::public(&[Password], &[SessionCookie, MfaToken]);
    let offers_session = Auth::public(&[SessionCookie], &[]);
    let shows_login = Auth::public(&[MfaToken, SessionCookie], &[]);
    let finishes_login = Auth::public(
        &[MfaToken, SecondFactor, MailedToken, RecoveryLink],
        &[SessionCookie, SecondFactor, MfaToken],
    );
    let keeps_recovery_link = Auth::public(&[RecoveryLink], &[]);
    let sets_password =
        [Auth::public(&[MfaToken], &[]), Auth::public(&[MfaToken], &[SessionCookie, MfaToken])];
    let accepts_terms = [Auth::public(&[MfaToken], &[]), Auth::public(&[MfaToken], &[SessionCookie])];
    let authorizes = Auth::public(&[SessionCookie], &[OneTimeCode]);
    let logs_out = Auth::public(&[SessionCookie, IdToken], &[]);
    let logs_out_by_form = Auth::public(&[SessionCookie, IdToken, ClientProof, RefreshToken], &[]);
    let reads_link = Auth::public(&[MailedToken], &[]);
    let joins_organization = [
        Auth::public(&[MailedToken, SessionCookie], &[]),
        Auth::public(&[MailedToken, SessionCookie], &[SessionCookie, MfaToken]),
    ];
    Surface::new()
        .route(Get, "/", User, Auth::ANONYMOUS, PageHandler::plain(home::show))
        .route(Get, "/t/{slug}", User, Auth::ANONYMOUS, PageHandler::plain(home::show))
        .form_page(tenant_paths!("/login"), [offers_session, logs_in], login::show, login::submit)
        .route(
            Get,
            "/t/{slug}/login/console",
            User,
            authorizes,
            PageHandler::plain(login::console_login::hand_over),
        )
        .form_page(
            tenant_paths!("/code"),
            [offers_session, logs_in_by_mail],
            login::mail_code::show,
            login::mail_code::submit,
        )
        .form_page(
            tenant_paths!("/register"),
            [offers_session, registers],
            registration::register::show,
            registration::register::submit,
        )
        .form_page(tenant_paths!("/mfa"), [shows_login, finishes_login], login::mfa::show, login::mfa::submit)
        .public(
            Get,
            tenant_paths!("/recover"),
            keeps_recovery_link,
            PageHandler::plain(login::recovery_link::show),
        )
        .public(
            Get,
            tenant_paths!("/impersonate"),
            Auth::public(&[SessionCookie], &[SessionCookie]),
            PageHandler::plain(login::impersonation::open),
        )
        .form_page(tenant_paths!("/password"), sets_password, login::password::show, login::password::submit)
        .form_page(tenant_paths!("/terms"), accepts_terms, login::terms::show, login::terms::submit)
        .public(Get, tenant_paths!("/consent"), authorizes, PageHandler::plain(oauth::consent::show))
        // A second answer gets a code of its own, because a code that comes twice revokes its tokens.
        .public(Post, tenant_paths!("/consent"), authorizes, PageHandler::plain(oauth::consent::submit))
        .public(Get, tenant_paths!("/device"), Auth::ANONYMOUS, PageHandler::plain(oauth::device::show))
        .form_page(
            tenant_paths!("/oauth2/logout"),
            [logs_out, logs_out_by_form],
            oauth::logout::get,
            oauth::logout::post,
        )
        .form_page(
            tenant_paths!("/forgot"),
            [Auth::ANONYMOUS; 2],
            registration::forgot::show,
            registration::forgot::submit,
        )
        .form_page(
            tenant_paths!("/reset"),
            [Auth::public(&[MailedToken, SessionCookie], &[]), joins],
            registration::reset::show,
            registration::reset::set,
        )
        .form_page(
            tenant_paths!("/join"),
            joins_organization,
            registration::join::show,
            registration::join::submit,
        )
        .form_page(
            tenant_paths!("/verify-email"),
            [reads_link; 2],
            registration::verify_email::show,
            registration::verify_email::confirm,
        )
        .public(Get, tenant_paths!("/error"), Auth::ANONYMOUS, PageHandler::plain(frame::error::show))
        .setup(Get, "/t/{slug}/setup")
        .setup(Post, "/t/{slug}/setup")
        .merge(account::surface())
        .merge(saml::surface())
        .or_missing(PageHandler::plain(not_found))
}

/// A required field of a form.
fn required_field(params: &Params, name: &'static str) -> Result<SecretString> {
    let missing = || Error::bad_input(Code::InvalidParameter, format!("the form needs {name} once"));
    params.secret(name).cloned().ok_or_else(missing)
}
