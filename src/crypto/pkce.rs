//! Proof Key for Code Exchange (RFC 7636) with S256. `plain` is not supported: it is no proof once somebody has
//! seen the request.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_domain::runtime::rng::{self, Rng};
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

use super::secret::SecretString;

/// Lengths of a verifier (RFC 7636 §4.1).
const VERIFIER: std::ops::RangeInclusive<usize> = 43..=128;

/// The S256 challenge: SHA-256 of the client's verifier (RFC 7636 §4.2).
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct CodeChallenge(pub [u8; 32]);

/// The text is not an S256 challenge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("code_challenge must be base64url without padding of a SHA-256: 43 characters")]
pub struct NotAChallenge;

/// A new verifier for our own request to another server.
pub fn new_verifier(rng: &dyn Rng) -> SecretString {
    SecretString::from(URL_SAFE_NO_PAD.encode(rng::bytes::<32>(rng)))
}

impl CodeChallenge {
    /// The challenge of a verifier.
    pub fn of(verifier: &str) -> Self {
        Self(Sha256::digest(verifier.as_bytes()).into())
    }

    /// The text in a request.
    pub fn text(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.0)
    }

    /// Parses a challenge. Accepts only its canonical text.
    pub fn parse(text: &str) -> Result<Self, NotAChallenge> {
        let bytes = URL_SAFE_NO_PAD.decode(text).map_err(|_| NotAChallenge)?;
        bytes.try_into().map(Self).map_err(|_| NotAChallenge)
    }

    /// Whether `verifier` belongs to this challenge. Compares in constant time. A malformed verifier does not.
    pub fn is_met_by(&self, verifier: &str) -> bool {
        let unreserved = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        let well_formed = VERIFIER.contains(&verifier.len()) && verifier.bytes().all(unreserved);
        let hash: [u8; 32] = Sha256::digest(verifier.as_bytes()).into();
        well_formed && bool::from(hash.ct_eq(&self.0))
    }
}

impl fmt::Debug for CodeChallenge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CodeChallenge(..)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// RFC 7636 appendix B.
    const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
    const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";

    #[test]
    fn the_example_of_the_rfc_holds() {
        assert!(CodeChallenge::parse(CHALLENGE).unwrap().is_met_by(VERIFIER));
        assert_eq!(CodeChallenge::of(VERIFIER).text(), CHALLENGE);
        let verifier = new_verifier(&hellojohn_domain::runtime::rng::OsRng);
        assert!(CodeChallenge::of(verifier.expose()).is_met_by(verifier.expose()));
    }

    #[test]
    fn a_malformed_verifier_meets_no_challenge() {
        let of = |verifier: &str| CodeChallenge(Sha256::digest(verifier.as_bytes()).into());
        for good in ["a".repeat(43), "~".repeat(128)] {
            assert!(of(&good).is_met_by(&good));
        }
        for bad in
            ["a".repeat(42), "a".repeat(129), format!("{}+", "a".repeat(43)), String::new(), "é".repeat(30)]
        {
            assert!(!of(&bad).is_met_by(&bad), "{bad}");
        }
        assert!(!CodeChallenge::parse(CHALLENGE).unwrap().is_met_by(&VERIFIER.to_uppercase()));
    }

    #[test]
    fn a_challenge_has_one_text() {
        let padded = format!("{CHALLENGE}=");
        // The last character has two unused bits, which must be zero.
        let other_bits = CHALLENGE.replace("-cM", "-cN");
        for bad in ["", VERIFIER_AS_PLAIN, &padded, &other_bits, &CHALLENGE[1..]] {
            assert_eq!(CodeChallenge::parse(bad), Err(NotAChallenge), "{bad}");
        }
    }

    const VERIFIER_AS_PLAIN: &str = "this-is-a-plain-verifier-of-more-than-43-characters-length";
}
