//! Recovery codes: they replace a code of the authenticator, and each works once.
//!
//! A code of letters has 120 random bits, so a fast hash is safe to store. One of digits has 40, so its hash needs the
//! master key. Tenant and account are part of the hash, so that a row that is copied to another account is useless there.

use std::fmt;
use std::str::FromStr;

use data_encoding::BASE32_NOPAD;
use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::typed_code::code_characters;
use hellojohn_domain::runtime::rng::{self, Rng};
use serde::{Deserialize, Deserializer, de};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use super::secret::SecretString;
use super::subject_key::SubjectHasher;

const RANDOM_BYTES: usize = 15;
/// Characters of base32 for 120 bits: no bit is left over, so every code has one text.
const CHARS: usize = 24;
const DIGITS: usize = 12;
/// Characters between two hyphens.
const GROUP: usize = 4;
/// Longest text that is parsed, in bytes.
const MAX_TYPED: usize = 192;
const LABEL: &[u8] = b"hellojohn/recovery-code/v1";

/// A recovery code, shown in groups of four.
#[derive(Clone)]
pub struct RecoveryCode(CodeValue);

#[derive(Clone)]
enum CodeValue {
    Letters(Zeroizing<[u8; RANDOM_BYTES]>),
    Digits(Zeroizing<String>),
}

/// What new codes look like.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RecoveryCodeForm {
    /// 24 characters of base32, which programs expect of the API.
    Letters,
    /// 12 digits, which users can type.
    Digits,
}

/// A text is not a recovery code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a recovery code has {CHARS} letters and digits from 2 to 7, or {DIGITS} digits")]
pub struct InvalidRecoveryCode;

impl RecoveryCode {
    /// A new random code.
    pub fn generate(rng: &dyn Rng, form: RecoveryCodeForm) -> Self {
        Self(match form {
            RecoveryCodeForm::Letters => CodeValue::Letters(Zeroizing::new(rng::bytes(rng))),
            RecoveryCodeForm::Digits => {
                // Of 128 bits, the remainder has no bias that matters.
                let number = u128::from_le_bytes(rng::bytes(rng)) % 1_000_000_000_000;
                CodeValue::Digits(Zeroizing::new(format!("{number:0DIGITS$}")))
            }
        })
    }

    /// The text to show to its owner, once.
    pub fn text(&self) -> SecretString {
        let plain = match &self.0 {
            CodeValue::Letters(bytes) => {
                Zeroizing::new(BASE32_NOPAD.encode(bytes.as_slice()).to_ascii_lowercase())
            }
            CodeValue::Digits(digits) => digits.clone(),
        };
        // Growing the string would leave copies in memory that are not wiped.
        let mut shown = String::with_capacity(CHARS + CHARS / GROUP);
        for (at, c) in plain.chars().enumerate() {
            if at > 0 && at % GROUP == 0 {
                shown.push('-');
            }
            shown.push(c);
        }
        SecretString::from(shown)
    }

    /// The hash that the database stores for this account.
    pub fn hash(&self, keyed: &SubjectHasher, tenant: &Slug, user: UserId) -> [u8; 32] {
        match &self.0 {
            CodeValue::Letters(bytes) => hash_for_account(tenant, user, bytes.as_slice()),
            CodeValue::Digits(digits) => {
                hash_for_account(tenant, user, &keyed.hash(&[LABEL, digits.as_bytes()]))
            }
        }
    }

    /// The hashes that the database may have stored: one for each key of `keyed`, if the hash needs a key.
    pub fn hashes(&self, keyed: &SubjectHasher, tenant: &Slug, user: UserId) -> Vec<[u8; 32]> {
        let CodeValue::Digits(digits) = &self.0 else { return vec![self.hash(keyed, tenant, user)] };
        keyed
            .hashes(&[LABEL, digits.as_bytes()])
            .iter()
            .map(|code| hash_for_account(tenant, user, code))
            .collect()
    }
}

fn hash_for_account(tenant: &Slug, user: UserId, code: &[u8]) -> [u8; 32] {
    let mut hash = Sha256::new();
    hash.update(LABEL);
    // A slug holds no zero byte and the rest has a fixed length, so no two inputs share their bytes.
    hash.update(tenant.as_str());
    hash.update([0]);
    hash.update(user.0.as_bytes());
    hash.update(code);
    hash.finalize().into()
}

impl FromStr for RecoveryCode {
    type Err = InvalidRecoveryCode;

    /// Ignores letter case.
    fn from_str(typed: &str) -> Result<Self, InvalidRecoveryCode> {
        if typed.len() > MAX_TYPED {
            return Err(InvalidRecoveryCode);
        }
        // Growing the string would leave copies in memory that are not wiped.
        let mut plain = Zeroizing::new(String::with_capacity(typed.len()));
        plain.extend(code_characters(typed).map(|c| c.to_ascii_uppercase()));
        if plain.len() == DIGITS && plain.bytes().all(|byte| byte.is_ascii_digit()) {
            return Ok(Self(CodeValue::Digits(plain)));
        }
        let decoded =
            BASE32_NOPAD.decode(plain.as_bytes()).map(Zeroizing::new).map_err(|_| InvalidRecoveryCode)?;
        let code = decoded.as_slice().try_into().map_err(|_| InvalidRecoveryCode)?;
        Ok(Self(CodeValue::Letters(Zeroizing::new(code))))
    }
}

impl fmt::Debug for RecoveryCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RecoveryCode(..)")
    }
}

impl<'de> Deserialize<'de> for RecoveryCode {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        SecretString::deserialize(deserializer)?.expose().parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::rng::OsRng;
    use proptest::prelude::*;
    use uuid::Uuid;

    use super::*;

    fn hash(code: &RecoveryCode, tenant: &str, user: u128) -> [u8; 32] {
        code.hash(
            &SubjectHasher::new(b"master").unwrap(),
            &Slug::parse(tenant).unwrap(),
            UserId(Uuid::from_u128(user)),
        )
    }

    #[test]
    fn a_code_is_found_again_however_it_is_typed() {
        let code = RecoveryCode::generate(&OsRng, RecoveryCodeForm::Letters);
        let text = code.text();
        assert_eq!(text.expose().len(), 29);
        let shouted = text.expose().to_uppercase();
        let bare = text.expose().replace('-', "");
        let typeset = text.expose().replace('-', "\u{2011}");
        for typed in [text.expose(), &shouted, &bare, &text.expose().replace('-', " - "), &typeset] {
            let parsed: RecoveryCode = typed.parse().unwrap();
            assert_eq!(hash(&parsed, "acme", 1), hash(&code, "acme", 1), "{typed}");
        }
        for typed in ["", "abcd", &bare[1..], &format!("{bare}a"), &bare.replacen(&bare[..1], "1", 1)] {
            assert!(typed.parse::<RecoveryCode>().is_err(), "{typed}");
        }
    }

    #[test]
    fn a_code_of_digits_cannot_be_tested_without_the_master_key() {
        let code = RecoveryCode::generate(&OsRng, RecoveryCodeForm::Digits);
        let text = code.text();
        assert_eq!(text.expose().split('-').map(str::len).collect::<Vec<_>>(), [4, 4, 4]);
        let typed: RecoveryCode = text.expose().replace('-', " ").parse().unwrap();
        assert_eq!(hash(&typed, "acme", 1), hash(&code, "acme", 1));
        assert_ne!(hash(&code, "acme", 1), hash(&code, "acme", 2));
        let (other, acme) = (SubjectHasher::new(b"other").unwrap(), Slug::parse("acme").unwrap());
        assert_ne!(code.hash(&other, &acme, UserId(Uuid::from_u128(1))), hash(&code, "acme", 1));
        assert!("123456".parse::<RecoveryCode>().is_err());
    }

    /// The hash belongs to one account of one tenant.
    #[test]
    fn the_hash_is_of_one_account_and_two_codes_differ() {
        let (one, two) = (
            RecoveryCode::generate(&OsRng, RecoveryCodeForm::Letters),
            RecoveryCode::generate(&OsRng, RecoveryCodeForm::Letters),
        );
        assert_ne!(hash(&one, "acme", 1), hash(&two, "acme", 1));
        assert_ne!(hash(&one, "acme", 1), hash(&one, "acme", 2));
        assert_ne!(hash(&one, "acme", 1), hash(&one, "evil", 1));
    }

    /// Pins what is stored: the codes of an earlier release go on working.
    #[test]
    fn the_hash_of_a_known_code_does_not_change() {
        let code: RecoveryCode = "aaaa-bbbb-cccc-dddd-eeee-ffff".parse().unwrap();
        let hex: String = hash(&code, "acme", 7).iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex, "428e70b8dde1be2854d4f1f99590a7e38879f1f87cce77e1eb6297eb55a5337d");
    }

    #[test]
    fn a_code_is_not_printed() {
        assert_eq!(
            format!("{:?}", RecoveryCode::generate(&OsRng, RecoveryCodeForm::Letters)),
            "RecoveryCode(..)"
        );
    }

    proptest! {
        #[test]
        fn any_text_is_a_code_or_refused(typed in ".{0,80}") {
            if let Ok(code) = typed.parse::<RecoveryCode>() {
                let plain: String = code_characters(&typed).collect();
                prop_assert_eq!(code.text().expose().replace('-', ""), plain.to_lowercase());
            }
        }
    }
}
