//! `/v1/session`: browser sessions in a cookie.

mod login;
mod logout;

use crate::server::state::AppState;
use crate::{Auth, Credential, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Credential::{MfaToken, Password, SecondFactor, SessionCookie};
    let logs_in = Auth::public(&[Password, SecondFactor], &[SessionCookie, MfaToken]);
    Surface::new().route(Verb::Post, "/v1/session/login", Plane::User, logs_in, login::login).route(
        Verb::Post,
        "/v1/session/logout",
        Plane::User,
        Auth::public(&[SessionCookie], &[]),
        logout::logout,
    )
}
