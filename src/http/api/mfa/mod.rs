//! `/v1/mfa`: second factors.

mod challenge;
mod disable;
mod enroll;
mod proof;
mod qr;
mod recovery;
mod send_sms;
mod status;
mod verify;

pub(crate) use proof::proof_of;
pub(crate) use qr::QrImage;

use crate::server::state::AppState;
use crate::{Auth, Credential, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Credential::{
        AccessToken, IdToken, MailedToken, MfaToken, RefreshCookie, RefreshToken, SecondFactor, SessionCookie,
    };
    let logs_in = Auth::public(
        &[MfaToken, SecondFactor, MailedToken],
        &[SessionCookie, SecondFactor, AccessToken, RefreshToken, RefreshCookie, IdToken],
    );
    Surface::new()
        .route(Verb::Get, "/v1/mfa", Plane::User, Auth::Owner, status::status)
        .route(Verb::Post, "/v1/mfa/totp/enroll", Plane::User, Auth::Owner, enroll::enroll)
        .route(Verb::Post, "/v1/mfa/totp/verify", Plane::User, Auth::Owner, verify::verify)
        .route(Verb::Post, "/v1/mfa/totp/challenge", Plane::User, logs_in, challenge::challenge)
        .route(
            Verb::Post,
            "/v1/mfa/sms/send",
            Plane::User,
            Auth::public(&[MfaToken], &[]),
            send_sms::send_sms,
        )
        .route(Verb::Post, "/v1/mfa/totp/disable", Plane::User, Auth::Owner, disable::disable)
        .route(Verb::Post, "/v1/mfa/recovery/rotate", Plane::User, Auth::Owner, recovery::rotate)
}
