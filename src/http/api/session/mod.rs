//! `/v1/session`: browser sessions in a cookie.

mod login;
mod logout;

use crate::server::state::AppState;
use crate::{Auth, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    Surface::new().route(Verb::Post, "/v1/session/login", Plane::User, Auth::Public, login::login).route(
        Verb::Post,
        "/v1/session/logout",
        Plane::User,
        Auth::Public,
        logout::logout,
    )
}
