//! The endpoints of OAuth 2.1 and OpenID Connect, at the root and below `/t/{slug}`. Their errors follow RFC 6749
//! and RFC 6750.

mod authorize;
mod client_credentials;
mod device;
pub(crate) mod forward_auth;
mod introspect;
mod parameters;
mod register;
mod revoke;
mod token;
mod userinfo;

pub(crate) use authorize::{client_response, keep_outage, outcome_response, told};
pub(crate) use client_credentials::optional_client;
pub(crate) use introspect::read_caller;
pub(crate) use parameters::parse_query;
pub(crate) use token::{error_of_client, tenant_hint};

use crate::server::router::tenant_paths;
use crate::server::state::AppState;
use crate::{Auth, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Verb::{Get, Post};
    Surface::new()
        .public(Get, tenant_paths!("/oauth2/authorize"), authorize::get)
        .public(Post, tenant_paths!("/oauth2/authorize"), authorize::post)
        .public(Post, tenant_paths!("/oauth2/token"), token::token)
        .public(Post, tenant_paths!("/oauth2/device_authorization"), device::start)
        .public(Post, tenant_paths!("/oauth2/revoke"), revoke::revoke)
        .public(Post, tenant_paths!("/oauth2/introspect"), introspect::introspect)
        .public(Post, tenant_paths!("/oauth2/register"), register::register)
        .route(Get, forward_auth::ROUTE, Plane::User, Auth::Public, forward_auth::check)
        .public(Get, tenant_paths!("/userinfo"), userinfo::get)
        .public(Post, tenant_paths!("/userinfo"), userinfo::post)
}
