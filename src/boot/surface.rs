//! Every route of the public listener, so that tests can compare them with the OpenAPI description; and the console.

use hellojohn_console::ConsoleState;
use hellojohn_console::frame::own_admin_ui::{self, OwnAdminUi};
use hellojohn_http::api::{admin, auth, health, me, mfa, oauth2, openapi, scim, session, social, well_known};
use hellojohn_http::server::response_cache::ListenerService;
use hellojohn_http::server::router::RouteError;
use hellojohn_http::server::state::AppState;
use hellojohn_http::{Surface, pages};

use super::Services;

/// All routes.
pub fn surface() -> Surface<AppState> {
    Surface::new()
        .merge(auth::surface())
        .merge(session::surface())
        .merge(social::surface())
        .merge(me::surface())
        .merge(mfa::surface())
        .merge(oauth2::surface())
        .merge(pages::surface())
        .merge(hellojohn_http::api::pictures::surface())
        .merge(scim::surface())
        .merge(admin::surface())
        .merge(well_known::surface())
        .merge(health::surface())
        .merge(openapi::surface())
}

/// The service of the console's listener.
///
/// # Errors
/// A route that breaks a rule.
pub fn console_service(
    Services { state, console_edge, .. }: &Services,
) -> Result<ListenerService, RouteError> {
    if let Some(directory) = &state.settings.console.dir {
        let api_origin = state.settings.server.public_url.url().origin().ascii_serialization();
        return own_admin_ui::surface().into_service(console_edge, OwnAdminUi::new(directory, &api_origin));
    }
    let api = surface().into_router(console_edge, state.clone())?;
    hellojohn_console::surface().into_service(console_edge, ConsoleState::new(state.clone(), api))
}
