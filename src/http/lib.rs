//! HTTP. It translates requests and errors, and makes no decisions.
//!
//! Routes are data ([`router::Surface`]). Each names its plane and its audience. From that, the router builds the
//! checks in front of the handler: authorisation, the leader gate and the time-out. `error` turns errors of the
//! services into answers.

pub mod admin;
pub mod auth;
pub mod bearer;
pub mod console;
pub mod cookies;
pub mod edge;
pub mod error;
pub mod extract;
pub mod forward;
pub mod health;
pub mod me;
pub mod mfa;
pub mod middleware;
pub mod oauth2;
mod older_routes;
pub mod openapi;
pub mod own_admin_ui;
pub mod pages;
pub mod read_view;
mod redirect;
mod relative_address;
pub mod request_id;
pub mod response_cache;
pub mod route;
pub mod router;
mod same_origin;
pub mod scim;
pub mod session;
mod sessions;
pub mod social;
pub mod state;
pub mod successor;
pub mod well_known;

#[cfg(test)]
mod testing;

pub use edge::{Edge, EdgeParts, EdgeSettings};
pub use error::{ApiError, ApiResult};
pub use route::{Auth, Plane, RouteSpec, Verb};
pub use router::Surface;
pub use state::AppState;
