//! API keys. A key is a token family without refresh tokens, so whatever ends a user's sessions reaches it too.

use std::time::Duration;

use hellojohn_control::{ScopeName, Timestamp};
use uuid::Uuid;

use crate::sessions::refresh_token::TokenFamily;

/// Most keys of one user that are neither revoked nor expired.
pub const MAX_API_KEYS: usize = 25;
/// Most characters of a key's name.
pub const MAX_API_KEY_NAME: usize = 64;
/// A provider without SCIM reports no leaver. So a key pauses when its user has not logged in there for this long.
pub const PROVIDER_LOGIN_LIFE: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The id of a key's family.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ApiKeyId(pub Uuid);

/// What becomes of a user's keys when the other sessions end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ApiKeyFate {
    Kept,
    /// A factor or a login method is gone, and its holder may have made keys with it.
    Revoked,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredApiKey {
    /// Its only resource is the key's API.
    pub family: TokenFamily,
    pub name: String,
    pub scopes: Vec<ScopeName>,
    pub last_used_at: Option<Timestamp>,
}
