//! Opaque tokens: refresh tokens, pending logins, trusted devices, mailed links, browser sessions and authorization
//! codes.
//!
//! A token has 256 random bits, so its plain SHA-256 is safe to store, and a look-up by hash compares no secrets.
//! In front of the random part stands the tenant, which leads to the database that knows the token. The tenant is
//! part of the hash, so changing it makes another, unknown token. A token itself is never stored or printed.
//!
//! A refresh token can also be a longer [family token](super::family_token).

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::Slug;
use hellojohn_domain::runtime::rng::{self, Rng};
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use zeroize::Zeroizing;

use super::family_token::FAMILY_TOKEN_BYTES;
use super::jwt_shaped_token;
use super::secret::SecretString;

/// The purpose of a token. Its prefix is part of the hash, so a token cannot be used for another purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenKind {
    /// Refreshes a session's tokens.
    Refresh,
    /// Continues a login that waits for the second factor.
    Mfa,
    /// Continues a login whose user must set up a second factor.
    MfaSetup,
    /// An API key, without its checksum.
    ApiKey,
    /// Identifies a trusted device.
    Device,
    /// Authenticates a mailed link.
    Mail,
    /// The cookie of a browser session.
    Browser,
    /// An authorization code (RFC 6749 §4.1.2).
    Code,
    /// What a device polls with (RFC 8628 §3.2).
    DeviceCode,
    /// Lets an application collect a login at an upstream provider.
    Login,
    /// The `state` of a login at an upstream provider.
    ProviderState,
    /// Stands in for the second factor in one login.
    RecoveryLink,
    /// The cookie of an impersonation.
    Impersonation,
}

impl TokenKind {
    /// The prefix of every token of this kind. Secret scanners can find leaked ones by it.
    pub const fn prefix(self) -> &'static str {
        match self {
            Self::Refresh => REFRESH_PREFIX,
            Self::Mfa => "hjm_",
            Self::MfaSetup => "hju_",
            Self::ApiKey => "hjk_",
            Self::Device => "hjd_",
            Self::Mail => "hjl_",
            Self::Browser => "hjb_",
            Self::Code => "hjc_",
            Self::DeviceCode => "hjv_",
            Self::Login => "hja_",
            Self::ProviderState => "hjp_",
            Self::RecoveryLink => "hjf_",
            Self::Impersonation => "hji_",
        }
    }
}

/// The prefix of refresh tokens. The other prefixes have the same length.
pub const REFRESH_PREFIX: &str = "hjr_";
const RANDOM_BYTES: usize = 32;
/// Prefix, the longest slug, a dot, and a family token in base64url without padding.
const MAX_LEN: usize = REFRESH_PREFIX.len() + 63 + 1 + (FAMILY_TOKEN_BYTES * 4).div_ceil(3);

/// An opaque token: a prefix such as `hjr_`, the tenant, a dot, and 32 random bytes in base64url without padding.
/// Compared in constant time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpaqueToken {
    tenant: Slug,
    text: SecretString,
}

/// The text is not an opaque token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not an opaque token: it has the form {REFRESH_PREFIX}<tenant>.<base64url>")]
pub struct NotAToken;

impl OpaqueToken {
    /// A new stored refresh token of `tenant`.
    pub fn generate(rng: &dyn Rng, tenant: &Slug) -> Self {
        Self::generate_of(TokenKind::Refresh, rng, tenant)
    }

    /// A new token of `tenant`.
    pub fn generate_of(kind: TokenKind, rng: &dyn Rng, tenant: &Slug) -> Self {
        let random: Zeroizing<[u8; RANDOM_BYTES]> = Zeroizing::new(rng::bytes(rng));
        Self::of_bytes(kind, tenant, random.as_slice())
    }

    pub(crate) fn of_bytes(kind: TokenKind, tenant: &Slug, bytes: &[u8]) -> Self {
        // Allocated at once, because growing would leave a copy that is not wiped.
        let mut text = String::with_capacity(MAX_LEN);
        text.push_str(kind.prefix());
        text.push_str(tenant.as_str());
        text.push('.');
        URL_SAFE_NO_PAD.encode_string(bytes, &mut text);
        Self { tenant: tenant.clone(), text: text.into() }
    }

    /// Parses a refresh token. Accepts only its canonical text, alone or [in the shape of a JWT](jwt_shaped_token).
    pub fn parse(text: &str) -> Result<Self, NotAToken> {
        Self::parse_of(TokenKind::Refresh, text)
    }

    /// Parses a token of this kind. Refuses the other kinds.
    pub fn parse_of(kind: TokenKind, text: &str) -> Result<Self, NotAToken> {
        let inside = jwt_shaped_token::opaque_text(text).filter(|_| kind == TokenKind::Refresh);
        let text = inside.as_ref().map_or(text, |inside| inside.as_str());
        if text.len() > MAX_LEN {
            return Err(NotAToken);
        }
        let (tenant, random) =
            text.strip_prefix(kind.prefix()).and_then(|rest| rest.split_once('.')).ok_or(NotAToken)?;
        let tenant = Slug::parse(tenant).map_err(|_| NotAToken)?;
        let decoded = URL_SAFE_NO_PAD.decode(random).map(Zeroizing::new).map_err(|_| NotAToken)?;
        match (decoded.len(), kind) {
            (RANDOM_BYTES, _) | (FAMILY_TOKEN_BYTES, TokenKind::Refresh) => {
                Ok(Self { tenant, text: text.into() })
            }
            _ => Err(NotAToken),
        }
    }

    /// The bytes after the tenant.
    pub(crate) fn bytes(&self) -> Option<Zeroizing<Vec<u8>>> {
        URL_SAFE_NO_PAD.decode(self.expose().split_once('.')?.1).ok().map(Zeroizing::new)
    }

    /// The tenant that it names. Only the look-up of the hash proves it.
    pub fn tenant(&self) -> &Slug {
        &self.tenant
    }

    /// The text to hand to the client.
    pub fn expose(&self) -> &str {
        self.text.expose()
    }

    /// The same text as a secret.
    pub fn secret(&self) -> &SecretString {
        &self.text
    }

    /// SHA-256 of the text, as stored in the database.
    pub fn hash(&self) -> [u8; 32] {
        Sha256::digest(self.expose().as_bytes()).into()
    }

    /// Whether `hash` is the hash of this token, in constant time.
    pub fn matches(&self, hash: &[u8; 32]) -> bool {
        self.hash().ct_eq(hash).into()
    }
}

/// A pending login keeps this hash of the password's PHC string. It tells whether the password was changed since,
/// and nothing else.
pub fn password_fingerprint(phc: Option<&str>) -> [u8; 32] {
    Sha256::digest(phc.unwrap_or_default().as_bytes()).into()
}

#[cfg(test)]
pub(super) mod tests {
    use hellojohn_domain::runtime::rng::OsRng;

    use super::*;

    pub(crate) fn fresh() -> OpaqueToken {
        OpaqueToken::generate(&OsRng, &Slug::parse("acme").unwrap())
    }

    #[test]
    fn a_generated_token_parses_to_itself_and_to_the_same_hash() {
        let token = fresh();
        let parsed = OpaqueToken::parse(token.expose()).unwrap();
        assert_eq!(parsed, token);
        assert_eq!(parsed.hash(), token.hash());
        assert!(token.matches(&parsed.hash()));
    }

    #[test]
    fn two_tokens_differ() {
        let (one, two) = (fresh(), fresh());
        assert_ne!(one, two);
        assert!(!one.matches(&two.hash()));
    }

    #[test]
    fn a_token_of_one_kind_does_not_parse_as_another() {
        let kinds = [
            TokenKind::Refresh,
            TokenKind::Mfa,
            TokenKind::ApiKey,
            TokenKind::Device,
            TokenKind::Mail,
            TokenKind::Browser,
            TokenKind::Code,
            TokenKind::DeviceCode,
            TokenKind::Login,
            TokenKind::ProviderState,
            TokenKind::RecoveryLink,
        ];
        for made in kinds {
            let token = OpaqueToken::generate_of(made, &OsRng, &Slug::parse("acme").unwrap());
            assert!(token.expose().len() <= MAX_LEN && token.expose().starts_with(made.prefix()));
            for read in kinds {
                assert_eq!(
                    OpaqueToken::parse_of(read, token.expose()).is_ok(),
                    made == read,
                    "{made:?} {read:?}"
                );
            }
        }
    }

    #[test]
    fn the_tenant_is_part_of_a_token_and_of_its_hash() {
        let token = fresh();
        assert_eq!(token.tenant().as_str(), "acme");
        let moved = OpaqueToken::parse(&token.expose().replacen("acme", "evil", 1)).unwrap();
        assert_eq!(moved.tenant().as_str(), "evil");
        assert!(!token.matches(&moved.hash()));
        let longest = Slug::parse(&"a".repeat(63)).unwrap();
        let token = OpaqueToken::generate(&OsRng, &longest);
        assert_eq!(OpaqueToken::parse(token.expose()).unwrap().tenant(), &longest);
    }

    #[test]
    fn anything_but_the_canonical_text_is_refused() {
        let token = fresh();
        let text = token.expose();
        let mut bad = vec![
            String::new(),
            "hjr_".to_owned(),
            "hjr_acme.".to_owned(),
            text[..text.len() - 1].to_owned(),
            format!("{text}A"),
            format!("{text}="),
            text.replacen("hjr_", "hjx_", 1),
            text.replacen("acme.", "", 1),
            text.replacen("acme", "", 1),
            text.replacen("acme", "ACME", 1),
            text.replacen("acme", "../x", 1),
            text.replacen("acme", &"a".repeat(64), 1),
            text.replacen("acme.", "acme..", 1),
            format!("{}+", &text[..text.len() - 1]),
            "hjr_".repeat(1_000_000),
        ];
        // 43 characters carry 258 bits; the two beyond 256 must be zero.
        let last = text.bytes().last().unwrap();
        let next = if last == b'8' { '9' } else { char::from(last + 1) };
        bad.push(format!("{}{next}", &text[..text.len() - 1]));
        for text in bad {
            assert_eq!(OpaqueToken::parse(&text).unwrap_err(), NotAToken);
        }
    }

    #[test]
    fn debug_does_not_show_the_token() {
        let token = fresh();
        assert!(!format!("{token:?}").contains(token.expose()));
    }
}
