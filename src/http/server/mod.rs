//! What all routes share: their declaration, the checks in front of them, extractors, middleware and errors.
//!
//! Routes are data ([`router::Surface`]). Each names its plane and its audience. From that, the router builds the
//! checks in front of the handler: authorisation, the leader gate and the time-out. `error` turns errors of the
//! services into answers.

pub mod bearer;
pub mod cookies;
mod dpop;
pub mod edge;
pub mod error;
pub mod extract;
pub mod forward;
pub(crate) mod https_only;
pub mod middleware;
pub(crate) mod older_routes;
pub mod read_view;
pub(crate) mod realm_path;
pub(crate) mod realm_urls;
pub mod redirect;
pub(crate) mod relative_address;
pub mod request_id;
pub mod response_cache;
pub mod route;
pub mod router;
pub mod same_origin;
pub mod state;
pub mod successor;
mod tenant_domain;

#[cfg(test)]
pub(crate) mod testing;
