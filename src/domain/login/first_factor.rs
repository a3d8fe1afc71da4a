//! The first factor of a login: what somebody shows to say who they are.
//!
//! Owns its name in `amr`. Every session stores `amr`, so each later use of the session can check whether this way to log in
//! is still allowed.

use crate::factors::mfa::{AMR_MFA, AMR_OTP};

/// The name of the password login in a client's `providers`.
pub const PASSWORD: &str = "password";
/// The names of passkeys and of codes by mail there.
const PASSKEY: &str = "passkey";
const MAIL_CODE: &str = "mail_code";
/// A passkey in `amr`: proof of possession of a key (OpenID Connect EAP ACR Values §2.2).
pub const AMR_PASSKEY: &str = "pop";
/// A code by SMS in `amr` (RFC 8176 §2).
pub const AMR_SMS: &str = "sms";
/// The first name in the `amr` of an impersonation. No provider can have it, so code that does not know it refuses the session.
/// SQL statements have it too.
pub const AMR_IMPERSONATION: &str = "urn:hellojohn:impersonation";
/// A password in `amr` (RFC 8176 §2).
const AMR_PASSWORD: &str = "pwd";

/// Names with another meaning in `amr` (RFC 8176 §2). A provider with such a name could pass for a second factor.
const RESERVED_NAMES: [&str; 23] = [
    AMR_IMPERSONATION,
    AMR_PASSWORD,
    AMR_OTP,
    AMR_MFA,
    PASSWORD,
    "face",
    "fpt",
    "geo",
    "hwk",
    "iris",
    "kba",
    "mca",
    "pin",
    AMR_PASSKEY,
    "rba",
    "refresh",
    "retina",
    "sc",
    AMR_SMS,
    "swk",
    "tel",
    "user",
    "vbm",
];

/// The first factor of a login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FirstFactor {
    /// The password.
    Password,
    /// An account at the identity provider with this name.
    Provider(String),
    /// The password at the directory with this name.
    Directory(String),
    /// A passkey whose authenticator has verified the user. It is two factors.
    Passkey,
    /// A code that was mailed to the account's address.
    MailCode,
    /// The user has shown nothing. The rest of `amr` is from the login of the impersonator.
    Impersonation,
}

/// Whether a session with this `amr` is an impersonation.
pub fn is_impersonation(amr: &[String]) -> bool {
    amr.first().is_some_and(|first| first == AMR_IMPERSONATION)
}

impl FirstFactor {
    /// The provider with this name; `None` for a name that `amr` reserves.
    pub fn provider(name: &str) -> Option<Self> {
        (!name.is_empty() && !RESERVED_NAMES.contains(&name)).then(|| Self::Provider(name.to_owned()))
    }

    /// The first factor of a session with this `amr`.
    pub fn from_amr(amr: &[String]) -> Option<Self> {
        match (amr.first()?.as_str(), amr.get(1).map(String::as_str)) {
            (AMR_PASSWORD, _) => Some(Self::Password),
            (AMR_PASSKEY, _) => Some(Self::Passkey),
            (AMR_OTP, _) => Some(Self::MailCode),
            (AMR_IMPERSONATION, _) => Some(Self::Impersonation),
            (name, Some(AMR_PASSWORD)) => Self::provider(name).map(|_| Self::Directory(name.to_owned())),
            (name, _) => Self::provider(name),
        }
    }

    /// Its name in a client's `providers`.
    pub fn name(&self) -> &str {
        match self {
            Self::Password => PASSWORD,
            Self::Passkey => PASSKEY,
            Self::MailCode => MAIL_CODE,
            Self::Impersonation => AMR_IMPERSONATION,
            Self::Provider(name) | Self::Directory(name) => name,
        }
    }

    /// Whether it needs no second factor.
    pub fn is_two_factors(&self) -> bool {
        *self == Self::Passkey
    }

    /// Whether the application may have seen a password, with which it could do all that the user can.
    pub fn is_typed_password(&self) -> bool {
        matches!(self, Self::Password | Self::Directory(_))
    }

    /// The `amr` of a login with this factor, followed by `more`.
    pub fn amr(&self, more: &[&str]) -> Vec<String> {
        let own: &[&str] = match self {
            Self::Password => &[AMR_PASSWORD],
            Self::Passkey => &[AMR_PASSKEY, AMR_MFA],
            Self::MailCode => &[AMR_OTP],
            Self::Impersonation => &[AMR_IMPERSONATION],
            Self::Provider(name) => &[name],
            Self::Directory(name) => &[name, AMR_PASSWORD],
        };
        own.iter()
            .chain(more.iter().filter(|name| !own.contains(name)))
            .map(|name| (*name).to_owned())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_knows_how_it_began() {
        let google = FirstFactor::provider("google").unwrap();
        for first in [FirstFactor::Password, google] {
            for more in [&[][..], &[AMR_MFA], &[AMR_OTP, AMR_MFA]] {
                assert_eq!(FirstFactor::from_amr(&first.amr(more)).as_ref(), Some(&first));
            }
        }
        assert_eq!(FirstFactor::Password.amr(&[]), ["pwd"]);
    }

    /// A provider's name must not raise a session to `loa:2`.
    #[test]
    fn no_provider_has_the_name_of_something_else() {
        for name in RESERVED_NAMES.into_iter().chain([""]) {
            assert_eq!(FirstFactor::provider(name), None, "{name}");
        }
        assert_eq!(FirstFactor::from_amr(&[]), None);
        assert_eq!(FirstFactor::from_amr(&["mfa".to_owned()]), None);
    }
}
