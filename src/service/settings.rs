//! The settings that logins, sessions and accounts share.
//!
//! It uses no service.

use std::time::Duration;

use hellojohn_config::Config;
use hellojohn_domain::accounts::password_policy::{Blacklist, PasswordPolicy};
use hellojohn_domain::oauth::consent::ConsentPolicy;

/// The part of the configuration that accounts use.
#[derive(Debug, Clone)]
pub struct AccountSettings {
    /// Rules for new passwords, unless the tenant has its own.
    pub password_policy: PasswordPolicy,
    /// Forbidden passwords.
    pub blacklist: Blacklist,
    /// Whether a registration is answered with tokens (`REGISTER_AUTO_LOGIN`).
    pub auto_login: bool,
    /// Whether a registration is answered the same for a taken address (`REGISTER_ENUMERATION_SAFE`).
    pub enumeration_safe: bool,
    /// Whether a password reset is answered with tokens (`AUTH_RESET_AUTO_LOGIN`).
    pub reset_auto_login: bool,
    /// Failed logins in a row that lock an account (`AUTH_MAX_FAILED_LOGINS`).
    pub max_failed_logins: u32,
    /// How long such a lockout lasts (`AUTH_LOCK_DURATION`).
    pub lock_duration: Duration,
    /// Lifetime of a browser session (`AUTH_SESSION_TTL`).
    pub session_ttl: Duration,
    /// The same for users who want to stay logged in; zero if they cannot (`AUTH_SESSION_STAY_TTL`).
    pub stay_ttl: Duration,
    /// Which scopes are granted without asking.
    pub consent: ConsentPolicy,
    /// The origin of the hosted pages, which passkeys sign.
    pub origin: String,
    /// `SERVER_PUBLIC_URL`.
    pub public_url: String,
}

impl AccountSettings {
    /// The settings of `config`. `blacklist` is the content of the file that it names.
    pub fn new(config: &Config, blacklist: Blacklist) -> Self {
        let chars = |count: u32| usize::try_from(count).unwrap_or(usize::MAX);
        let rules = &config.password;
        Self {
            password_policy: PasswordPolicy {
                min_length: chars(rules.min_length),
                max_length: chars(rules.max_length),
                require_upper: rules.require_upper,
                require_lower: rules.require_lower,
                require_digit: rules.require_digit,
                require_symbol: rules.require_symbol,
                refuse_predictable: false,
            },
            blacklist,
            public_url: config.server.public_url.as_str().to_owned(),
            origin: config.server.public_url.url().origin().ascii_serialization(),
            auto_login: config.register.auto_login,
            enumeration_safe: config.register.enumeration_safe,
            reset_auto_login: config.auth.reset_auto_login,
            max_failed_logins: config.auth.max_failed_logins,
            lock_duration: config.auth.lock_duration,
            session_ttl: config.auth.session_ttl,
            stay_ttl: config.auth.session_stay_ttl,
            consent: ConsentPolicy {
                auto_scopes: if config.oauth.consent_auto {
                    config.oauth.consent_auto_scopes.clone()
                } else {
                    Vec::new()
                },
            },
        }
    }
}
