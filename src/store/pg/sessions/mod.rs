//! Browser sessions, families of refresh tokens, and API keys.
//!
//! Every cause of a session's end uses the statements of `refresh_tokens` and `browser_sessions`.
//! The same statements queue the logout notices for applications.

pub mod api_keys;
pub(super) mod browser_lookup;
pub mod browser_sessions;
mod hook_values;
pub mod impersonations;
pub mod live_clients;
pub mod live_logins;
pub mod of_account;
pub mod openid_sessions;
pub mod refresh_renewal;
pub mod refresh_rotation;
pub mod refresh_tokens;
