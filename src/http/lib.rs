//! HTTP. It translates requests and errors, and makes no decisions.
//!
//! | Folder | Content |
//! |---|---|
//! | `api/` | the routes that programs call: OAuth and OpenID Connect, SCIM, the JSON API, health, discovery, and their OpenAPI description |
//! | `pages/` | the pages that users see |
//! | `grpc/` | the gRPC listener, with the same limits, log and metrics |
//! | `server/` | what all routes share: their declaration and guard, extractors, middleware, errors |
//!
//! The administrators' pages are in `hellojohn-console`, which builds on this crate.

// Proving that the future of a gRPC call is `Send` takes about as many steps as the default allows.
#![recursion_limit = "256"]

pub mod api;
pub mod grpc;
pub mod pages;
pub mod server;

pub use hellojohn_api::{Credential, CredentialFlow};
pub use server::edge::{Edge, EdgeParts, EdgeSettings};
pub use server::error::{ApiError, ApiResult};
pub use server::route::{Auth, Plane, RouteSpec, Verb};
pub use server::router::Surface;
pub use server::state::AppState;
