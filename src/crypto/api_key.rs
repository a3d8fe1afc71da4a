//! The text of an API key: an opaque token, and a checksum by which a secret scanner tells it from other text.

use data_encoding::HEXLOWER;
use hellojohn_control::Slug;
use hellojohn_domain::runtime::rng::Rng;

use crate::opaque_token::{OpaqueToken, TokenKind};
use crate::secret::SecretString;

/// The checksum is this many bytes from the start of the token's SHA-256, in hexadecimal digits.
const CHECKSUM_BYTES: usize = 4;

/// The secret of an API key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiKeySecret(OpaqueToken);

impl ApiKeySecret {
    pub fn generate(rng: &dyn Rng, tenant: &Slug) -> Self {
        Self(OpaqueToken::generate_of(TokenKind::ApiKey, rng, tenant))
    }

    /// `None` for another kind of token, and for a wrong checksum.
    pub fn parse(text: &str) -> Option<Self> {
        let (token, checksum) = text.split_at_checked(text.len().checked_sub(2 * CHECKSUM_BYTES)?)?;
        let key = Self(OpaqueToken::parse_of(TokenKind::ApiKey, token).ok()?);
        (key.checksum() == checksum).then_some(key)
    }

    /// The tenant that it names. Only the look-up of the hash proves it.
    pub fn tenant(&self) -> &Slug {
        self.0.tenant()
    }

    /// What the database stores.
    pub fn hash(&self) -> [u8; 32] {
        self.0.hash()
    }

    /// The text to show to the user.
    pub fn text(&self) -> SecretString {
        [self.0.expose(), self.checksum().as_str()].concat().into()
    }

    fn checksum(&self) -> String {
        HEXLOWER.encode(&self.hash()[..CHECKSUM_BYTES])
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::rng::OsRng;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_api_key_parses_to_itself_and_a_changed_one_is_refused(
            slug in "[a-z0-9]{1,63}", place in 0..200_usize, sign: char, other in "hjk_\\PC{0,70}",
        ) {
            let key = ApiKeySecret::generate(&OsRng, &Slug::parse(&slug).unwrap());
            let text = key.text().expose().to_owned();
            prop_assert_eq!(ApiKeySecret::parse(&text), Some(key));
            let (mut changed, place) = (text.clone(), place % text.len());
            changed.replace_range(place..=place, &sign.to_string());
            prop_assert_eq!(ApiKeySecret::parse(&changed).is_some(), changed == text);
            prop_assert_eq!(ApiKeySecret::parse(&text[..place]), None);
            prop_assert_eq!(ApiKeySecret::parse(&other), None);
        }
    }
}
