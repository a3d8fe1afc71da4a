//! The sessions of users: browser sessions and token families, from their start to their end.
//!
//! A login decides whether a session starts. Every later use of one asks the access policy again.
//!
//! `logout` ends the sessions of tokens, and `browser` those of cookies. The sweep keeps an expired browser session while a
//! logout has work in it.
//!
//! Every cause of a session's end uses the statements in `refresh_tokens.rs` and `browser_sessions.rs` of
//! `src/store/pg/sessions/`. The same statements queue the logout notices for applications in `logout_outbox`.
//!
//! `new_token` makes refresh tokens. Every endpoint that takes one asks `presented_token` what it is.
//!
//! `api_keys` starts and checks API keys. A user's key is a token family without refresh tokens.
//!
//! `impersonation` has the browser sessions in which support acts as a user.
//!
//! It may use `accounts`, `factors`, `hooks`, `delivery`, `tokens` and `access`. Must never check a first factor; `login/` does
//! that.

pub(crate) mod api_key_terms;
pub(crate) mod api_keys;
pub(crate) mod browser;
pub(crate) mod hook_values;
pub(crate) mod impersonation;
mod logout;
mod new_token;
pub(crate) mod presented_token;
mod refresh;
mod refresh_writes;
pub(crate) mod role_claims;
pub(crate) mod start;

use std::sync::Arc;

use hellojohn_domain::runtime::opaque_arc::OpaqueArc;

pub use self::api_keys::offers_api_keys;
pub use self::browser::{BrowserUser, NewBrowserSession};
pub use self::impersonation::OpenedImpersonation;
pub use self::logout::LogoutTokens;
pub use self::refresh::{AuthenticatedRefresh, RefreshRequest};
pub use self::start::NewSession;
use crate::base::{ServiceBase, deref_to_base};
use crate::hooks::HookCaller;
use crate::settings::AccountSettings;
use crate::tokens::TokenIssuer;
use crate::tokens::authenticator::Authenticator;

/// The parts of [`Sessions`].
#[derive(Debug)]
pub struct SessionParts {
    pub base: ServiceBase,
    /// Issues tokens.
    pub tokens: Arc<TokenIssuer>,
    /// Reads access tokens.
    pub authenticator: Authenticator,
    /// Calls the hook for claims.
    pub hooks: HookCaller,
    /// The lifetimes of browser sessions, and the scopes that need no consent.
    pub settings: Arc<AccountSettings>,
}

deref_to_base!(SessionParts);

/// Starts, continues and ends sessions. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Sessions(OpaqueArc<SessionParts>);

impl Sessions {
    /// The service over `parts`.
    pub fn new(parts: SessionParts) -> Self {
        Self(OpaqueArc::new(parts))
    }

    /// Drops opened signing keys that were deleted. Call it when the view has changed.
    pub fn forget_old_keys(&self) {
        self.0.tokens.forget_old_keys(&self.0.plane.view());
    }
}
