//! `/v1/session`: browser sessions in a cookie.

mod login;
mod logout;

use hellojohn_api::operations::session::{LogInBrowser, LogOutBrowser};

use crate::Surface;
use crate::server::state::AppState;

/// The routes.
pub fn surface() -> Surface<AppState> {
    Surface::new().serve(LogInBrowser, login::login).serve(LogOutBrowser, logout::logout)
}
