//! Signing keys, and the states that a key passes through.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::declaration::value::choices;
use crate::validate::DocumentErrors;
use crate::{Kid, Sealed, Slug, Timestamp, limits};

/// Whose signing keys: the global issuer's or a tenant's. Written as `_global` or as the slug, which cannot have an
/// underscore.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum KeySet {
    /// The keys of the global issuer.
    Global,
    /// The keys of a tenant with an issuer of its own.
    Tenant(Slug),
}

const GLOBAL: &str = "_global";

impl KeySet {
    /// The name of the directory below `keys/`.
    pub fn as_str(&self) -> &str {
        match self {
            KeySet::Global => GLOBAL,
            KeySet::Tenant(slug) => slug.as_str(),
        }
    }
}

impl TryFrom<String> for KeySet {
    type Error = crate::InvalidId;
    fn try_from(text: String) -> Result<Self, Self::Error> {
        if text == GLOBAL { Ok(KeySet::Global) } else { Slug::parse(&text).map(KeySet::Tenant) }
    }
}

impl From<KeySet> for String {
    fn from(set: KeySet) -> String {
        set.as_str().to_owned()
    }
}

impl fmt::Display for KeySet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// JWS algorithms that hellojohn signs with (RFC 7518 §3.1, RFC 8037 §3.1). Never `none`, never HMAC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Alg {
    /// Ed25519; the default.
    #[serde(rename = "EdDSA")]
    EdDsa,
    /// ECDSA with P-256 and SHA-256.
    #[serde(rename = "ES256")]
    Es256,
    /// RSASSA-PKCS1-v1_5 with SHA-256.
    #[serde(rename = "RS256")]
    Rs256,
}

choices! { Alg { EdDsa, Es256, Rs256 } }

impl Alg {
    /// Every algorithm, the default first.
    pub const ALL: [Self; 3] = [Self::EdDsa, Self::Es256, Self::Rs256];

    /// The name in a JOSE header.
    pub fn as_str(self) -> &'static str {
        match self {
            Alg::EdDsa => "EdDSA",
            Alg::Es256 => "ES256",
            Alg::Rs256 => "RS256",
        }
    }
}

/// The public half of a key, as RFC 7517 and RFC 8037 name its members. All values are base64url.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kty", deny_unknown_fields)]
#[schemars(rename = "PublicKey", description = "The public key (RFC 7517).")]
pub enum PublicJwk {
    /// Octet key pair: Ed25519.
    #[serde(rename = "OKP")]
    Okp {
        /// Curve, `Ed25519`.
        #[schemars(extend("const" = "Ed25519"))]
        crv: String,
        /// Public key.
        x: String,
    },
    /// Elliptic curve.
    #[serde(rename = "EC")]
    Ec {
        /// Curve, `P-256`.
        #[schemars(extend("const" = "P-256"))]
        crv: String,
        /// X coordinate.
        x: String,
        /// Y coordinate.
        y: String,
    },
    /// RSA.
    #[serde(rename = "RSA")]
    Rsa {
        /// Modulus.
        n: String,
        /// Exponent.
        e: String,
    },
}

/// `next`: published, not yet used for signing. `retiring`: still published. `retired`: no longer published.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeyState {
    /// Published, not signing yet.
    Next,
    /// Signs new tokens.
    Active,
    /// Signs nothing more; published until `retire_at`.
    Retiring,
    /// No longer published.
    Retired,
}

/// How a [`KeyState::Next`] key is to be activated. It is replicated so that a new leader can finish the rotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Activation {
    /// The earliest moment at which the key may start to sign.
    pub not_before: Timestamp,
    /// How long the replaced key stays published, in seconds.
    pub grace_seconds: u32,
}

/// A signing key of a tenant or of the global set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SigningKey {
    /// Key id, as in JOSE headers.
    pub kid: Kid,
    /// The only algorithm that this key is used with.
    pub alg: Alg,
    /// Public half.
    pub public_jwk: PublicJwk,
    /// PKCS#8 private key, sealed with `SIGNING_MASTER_KEY`.
    pub private_key: Sealed,
    /// The state of the key.
    pub state: KeyState,
    /// When the key starts to sign.
    pub not_before: Timestamp,
    /// Pending activation of a `next` key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub activation: Option<Activation>,
    /// When a retiring key leaves the JWKS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retire_at: Option<Timestamp>,
    /// When the key was made.
    pub created_at: Timestamp,
}

/// A new signing key, as a command carries it. The leader made and sealed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewKey {
    /// Key id.
    pub kid: Kid,
    /// Algorithm.
    pub alg: Alg,
    /// Public half.
    pub public_jwk: PublicJwk,
    /// PKCS#8 private key, sealed with `SIGNING_MASTER_KEY`.
    pub private_key: Sealed,
}

impl NewKey {
    /// Checks the key. The leader made it, so an error here is a bug of the leader, which must not reach the JWKS.
    pub(crate) fn check(&self, field: &str, errors: &mut DocumentErrors) {
        let (fits, members): (bool, &[&String]) = match (&self.public_jwk, self.alg) {
            (PublicJwk::Okp { crv, x }, alg) => (alg == Alg::EdDsa && crv == "Ed25519", &[x]),
            (PublicJwk::Ec { crv, x, y }, alg) => (alg == Alg::Es256 && crv == "P-256", &[x, y]),
            (PublicJwk::Rsa { n, e }, alg) => (alg == Alg::Rs256, &[n, e]),
        };
        if !fits {
            errors.add(format!("{field}.public_jwk"), "invalid_key", "must fit the key's algorithm");
        }
        let base64url = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_');
        let sound =
            |text: &str| (1..=limits::JWK_MEMBER).contains(&text.len()) && text.bytes().all(base64url);
        if !members.iter().all(|text| sound(text)) {
            errors.add(format!("{field}.public_jwk"), "invalid_key", "must have base64url members");
        }
    }
}
