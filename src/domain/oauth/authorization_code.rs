//! Authorization codes (RFC 6749 §4.1.2): what a user granted a client, until the client redeems the code. Knows no
//! storage and no crypto.

use core::net::IpAddr;
use std::time::Duration;

use hellojohn_control::{ScopeName, Timestamp};

use crate::accounts::user::UserId;
use crate::organizations::OrganizationId;
use crate::sessions::browser_session::ClientRef;
use crate::sessions::refresh_token::FamilyId;

/// How long a code can be redeemed. RFC 6749 §4.1.2 allows ten minutes; clients redeem at once.
pub const CODE_TTL: Duration = Duration::from_secs(60);

/// The session in which a user authorized a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthorizingSession {
    /// The session of their browser.
    Browser(FamilyId),
    /// The session of an access token (`AUTH_ALLOW_BEARER_SESSION`).
    Family(FamilyId),
}

/// What a code stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuthorizationCode {
    /// The user who authorized the client.
    pub user_id: UserId,
    /// The session in which they did. It says how and when they were authenticated. When it ends, the code ends.
    pub authorizer: AuthorizingSession,
    /// The client that may redeem it.
    pub client: ClientRef,
    /// The address that received the code.
    pub redirect_uri: String,
    /// Whether the request named that address. If so, the redemption must name it too (RFC 6749 §4.1.3).
    pub redirect_uri_sent: bool,
    /// What is granted.
    pub scope: Vec<ScopeName>,
    /// Audience of the access tokens (RFC 8707).
    pub resources: Vec<String>,
    /// Copied into the ID token (OpenID Connect Core §3.1.2.1).
    pub nonce: Option<String>,
    /// SHA-256 of the verifier (RFC 7636).
    pub challenge: Option<[u8; 32]>,
    /// The IP address from which the user authorized the client.
    pub ip: Option<IpAddr>,
    /// The organization that the tokens are for.
    pub organization: Option<OrganizationId>,
    /// The thumbprint of the DPoP key that the redemption must prove (RFC 9449 §10).
    pub dpop_jkt: Option<String>,
    /// When it was made.
    pub created_at: Timestamp,
    /// When it expires.
    pub expires_at: Timestamp,
}

/// Whether a code can still be redeemed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Redemption {
    /// It was not redeemed yet.
    Unused,
    /// It was redeemed. Holds the token family that this opened, if it opened one.
    Used(Option<FamilyId>),
}
