//! Time-based one-time passwords (RFC 6238, HOTP of RFC 4226): HMAC-SHA1, six digits, steps of 30 seconds, which is
//! what every authenticator understands.
//!
//! A code is compared with those of the current step and of its two neighbours, in constant time. The caller gets the step,
//! so that it can refuse a code that was used before. Must never print a secret.

use std::fmt;

use data_encoding::BASE32_NOPAD;
use hellojohn_control::Timestamp;
use hellojohn_domain::factors::mfa::TotpCode;
use hellojohn_domain::runtime::rng::Rng;
use hmac::{Hmac, KeyInit as _, Mac as _};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use sha1::Sha1;
use subtle::{Choice, ConditionallySelectable as _, ConstantTimeEq as _};
use zeroize::Zeroizing;

use super::secret::{SecretBytes, SecretString};

/// 160 bits, as RFC 4226 §4 recommends.
const SECRET_BYTES: usize = 20;
/// 80 bits, which other systems have issued.
const MIN_BYTES: usize = 10;
/// A block of SHA-1.
const BLOCK_BYTES: usize = 64;
/// Seconds of a step.
const PERIOD: i64 = 30;
/// How many steps a clock may be wrong.
const SKEW: i64 = 1;
/// 10^6: six digits.
const MODULUS: u32 = 1_000_000;
/// Longest issuer name, so that the URL fits into a QR code.
const MAX_ISSUER_CHARS: usize = 40;
/// Everything but the unreserved characters of RFC 3986 §2.3 is escaped in an otpauth URL.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The secret that an authenticator shares with us.
pub struct TotpSecret(Zeroizing<Vec<u8>>);

/// Number of a 30-second step since 1970.
pub type TimeStep = i64;

/// The value is no TOTP secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a TOTP secret has {MIN_BYTES} to {BLOCK_BYTES} bytes, written in Base32")]
pub struct InvalidTotpSecret;

impl TotpSecret {
    /// A new random secret.
    pub fn generate(rng: &dyn Rng) -> Self {
        let mut secret = Zeroizing::new(vec![0; SECRET_BYTES]);
        rng.fill(secret.as_mut_slice());
        Self(secret)
    }

    /// The secret with these bytes.
    ///
    /// # Errors
    /// [`InvalidTotpSecret`] for too few or too many.
    pub fn from_bytes(bytes: &SecretBytes) -> Result<Self, InvalidTotpSecret> {
        if !(MIN_BYTES..=BLOCK_BYTES).contains(&bytes.expose().len()) {
            return Err(InvalidTotpSecret);
        }
        Ok(Self(Zeroizing::new(bytes.expose().to_vec())))
    }

    /// The secret of another system, in either case, with or without blanks and padding.
    ///
    /// # Errors
    /// [`InvalidTotpSecret`] for another text.
    pub fn from_base32(text: &SecretString) -> Result<Self, InvalidTotpSecret> {
        let mut form = BASE32_NOPAD.specification();
        // Some systems draw random characters, so the unused bits of the last one are not zero.
        form.check_trailing_bits = false;
        form.ignore.push_str(" =");
        let text = Zeroizing::new(text.expose().to_ascii_uppercase());
        let bytes = form.encoding().ok().and_then(|base32| base32.decode(text.as_bytes()).ok());
        Self::from_bytes(&SecretBytes::from(bytes.ok_or(InvalidTotpSecret)?))
    }

    /// Whether it is as long as a new secret. Version 0.1 opens no other.
    pub fn has_usual_length(&self) -> bool {
        self.0.len() == SECRET_BYTES
    }

    /// The bytes, to be sealed.
    pub(super) fn expose(&self) -> &[u8] {
        self.0.as_slice()
    }

    /// The secret as users type it: base32 without padding.
    pub fn base32(&self) -> SecretString {
        SecretString::from(BASE32_NOPAD.encode(self.expose()))
    }

    /// The URL that an authenticator reads from a QR code. It names even the default parameters, because some programs need them.
    /// Colons in the issuer's name are replaced, because a colon ends it.
    pub fn otpauth_url(&self, issuer: &str, account: &str) -> SecretString {
        let issuer: String =
            issuer.chars().map(|c| if c == ':' { ' ' } else { c }).take(MAX_ISSUER_CHARS).collect();
        let issuer = utf8_percent_encode(issuer.trim(), RESERVED).to_string();
        let account = utf8_percent_encode(account, RESERVED);
        SecretString::from(format!(
            "otpauth://totp/{issuer}:{account}?secret={}&issuer={issuer}&algorithm=SHA1&digits=6&period={PERIOD}",
            self.base32().expose(),
        ))
    }

    /// The step of this code, if it is the current one or a neighbour. If the code fits two steps, the newer one.
    pub fn matching_step(&self, code: &TotpCode, now: Timestamp) -> Option<TimeStep> {
        let current = now.secs().div_euclid(PERIOD);
        let (mut found, mut step) = (Choice::from(0), 0);
        for candidate in current - SKEW..=current + SKEW {
            let equal = self.code(candidate).ct_eq(code.digits());
            step = i64::conditional_select(&step, &candidate, equal);
            found |= equal;
        }
        bool::from(found).then_some(step)
    }

    /// RFC 4226 §5.3.
    fn code(&self, step: TimeStep) -> Zeroizing<[u8; 6]> {
        let mut digits = Zeroizing::new([b'0'; 6]);
        let mut rest = self.truncated(step) % MODULUS;
        for digit in digits.iter_mut().rev() {
            // Below ten.
            *digit += u8::try_from(rest % 10).unwrap_or_default();
            rest /= 10;
        }
        digits
    }

    fn truncated(&self, step: TimeStep) -> u32 {
        // RFC 2104 §2 pads a short key with zeros. Passing a whole block makes the constructor infallible.
        let mut key = Zeroizing::new([0; BLOCK_BYTES]);
        for (to, from) in key.iter_mut().zip(self.expose()) {
            *to = *from;
        }
        let mut mac = Hmac::<Sha1>::new(&(*key).into());
        mac.update(&step.to_be_bytes());
        let mac = mac.finalize().into_bytes();
        let offset = usize::from(mac.last().copied().unwrap_or_default() & 0x0f);
        let four =
            mac.iter().skip(offset).take(4).fold(0, |number: u32, byte| number << 8 | u32::from(*byte));
        four & 0x7fff_ffff
    }
}

impl fmt::Debug for TotpSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TotpSecret(..)")
    }
}

#[cfg(test)]
mod tests;
