//! What a login leaves behind: browser sessions, families of refresh tokens, and API keys.

pub mod api_key;
pub mod browser_session;
pub mod impersonation;
pub mod organization_key;
pub mod refresh_token;
