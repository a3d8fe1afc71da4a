//! `rate`: rate limits.

use std::time::Duration;

use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::{duration, switch, whole};

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);
const DAY: Duration = Duration::from_secs(86_400);
/// Most guesses at an account's password or code in an hour.
const MOST_AN_HOUR: u64 = 100;

section! {
    /// Rate limits in fixed windows. Every limit except `max_requests` applies per account. An IP address gets ten
    /// times the limit, because several users can share it.
    pub struct RateConfig in "rate" {
        /// Apply the rate limits. The lockout after failed logins (`auth.max_failed_logins`) applies in either case.
        enabled: bool = Literal("1"), env ["RATE_ENABLED"], Public, switch;
        /// The length of the window for `rate.max_requests`.
        window: Duration = Literal("1m"), env ["RATE_WINDOW"], Public, duration::between(SECOND, DAY);
        /// The maximum number of requests per window from one IP address to one path.
        max_requests: u32 = Literal("3000"), env ["RATE_MAX_REQUESTS"], Public, whole(1, 10_000_000);
        /// The maximum number of wrong passwords per window. It applies at the login and wherever a user enters the
        /// password again. Registrations from one IP address have the same limit, with a separate counter.
        login_limit: u32 = Literal("20"), env ["RATE_LOGIN_LIMIT"], Public, whole(1, 1_000_000);
        /// The length of the window for `rate.login_limit`.
        login_window: Duration = Literal("15m"), env ["RATE_LOGIN_WINDOW"], Public, duration::between(SECOND, DAY);
        /// The maximum number of requests for a password reset email per window. The limit also applies to uses of the
        /// link.
        forgot_limit: u32 = Literal("5"), env ["RATE_FORGOT_LIMIT"], Public, whole(1, 1_000_000);
        /// The length of the window for `rate.forgot_limit`.
        forgot_window: Duration = Literal("15m"), env ["RATE_FORGOT_WINDOW"], Public, duration::between(SECOND, DAY);
        /// The maximum number of requests for a verification email per window. The limit also applies to uses of the
        /// link.
        verify_limit: u32 = Literal("10"), env ["RATE_VERIFY_LIMIT"], Public, whole(1, 1_000_000);
        /// The length of the window for `rate.verify_limit`.
        verify_window: Duration = Literal("15m"), env ["RATE_VERIFY_WINDOW"], Public, duration::between(SECOND, DAY);
        /// The maximum number of MFA enrolments per window.
        mfa_enroll_limit: u32 = Literal("10"), env ["RATE_MFA_ENROLL_LIMIT"], Public, whole(1, 1_000_000);
        /// The length of the window for `rate.mfa_enroll_limit`.
        mfa_enroll_window: Duration = Literal("15m"), env ["RATE_MFA_ENROLL_WINDOW"], Public,
            duration::between(SECOND, DAY);
        /// The maximum number of wrong codes per window when a user confirms an MFA enrolment.
        mfa_verify_limit: u32 = Literal("10"), env ["RATE_MFA_VERIFY_LIMIT"], Public, whole(1, 1_000_000);
        /// The length of the window for `rate.mfa_verify_limit`.
        mfa_verify_window: Duration = Literal("15m"), env ["RATE_MFA_VERIFY_WINDOW"], Public,
            duration::between(SECOND, DAY);
        /// The maximum number of wrong MFA codes per window at the login.
        mfa_challenge_limit: u32 = Literal("10"), env ["RATE_MFA_CHALLENGE_LIMIT"], Public, whole(1, 1_000_000);
        /// The length of the window for `rate.mfa_challenge_limit`.
        mfa_challenge_window: Duration = Literal("15m"), env ["RATE_MFA_CHALLENGE_WINDOW"], Public,
            duration::between(SECOND, DAY);
        /// The maximum number of wrong codes per window when a user disables MFA or replaces the recovery codes.
        mfa_disable_limit: u32 = Literal("10"), env ["RATE_MFA_DISABLE_LIMIT"], Public, whole(1, 1_000_000);
        /// The length of the window for `rate.mfa_disable_limit`.
        mfa_disable_window: Duration = Literal("15m"), env ["RATE_MFA_DISABLE_WINDOW"], Public,
            duration::between(SECOND, DAY);
    }
}

impl RateConfig {
    /// `behind_proxy` is true when requests seem to come through a proxy that TRUSTED_PROXIES does not name.
    pub(crate) fn validate(&self, behind_proxy: bool, intake: &mut SectionReader<'_>) {
        if !self.enabled {
            intake.warn("rate.enabled", "no rate limit applies");
            return;
        }
        if behind_proxy {
            intake.warn(
                "server.trusted_proxies",
                "is empty: behind a proxy, all requests have the proxy's address and share its rate limits; name the proxy",
            );
        }
        for (key, limit, window) in [
            ("rate.login_limit", self.login_limit, self.login_window),
            ("rate.mfa_verify_limit", self.mfa_verify_limit, self.mfa_verify_window),
            ("rate.mfa_challenge_limit", self.mfa_challenge_limit, self.mfa_challenge_window),
            ("rate.mfa_disable_limit", self.mfa_disable_limit, self.mfa_disable_window),
        ] {
            // Guesses around the end of a window count in two windows.
            let windows = HOUR.as_secs().div_ceil(window.as_secs().max(1));
            let an_hour = u64::from(limit) * windows;
            if an_hour > MOST_AN_HOUR {
                intake.warn(
                    key,
                    format!("{an_hour} guesses an hour are possible for each account; allow at most 100"),
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::tests::loaded;

    fn warned(env: &[(&str, &str)]) -> Vec<String> {
        loaded(env)
            .warnings
            .iter()
            .map(ToString::to_string)
            .filter(|text| !text.contains("key_rotation"))
            .collect()
    }

    #[test]
    fn limits_that_let_too_much_be_guessed_are_told() {
        assert!(warned(&[]).is_empty(), "{:?}", warned(&[]));
        assert!(warned(&[("RATE_LOGIN_LIMIT", "26")])[0].contains("104 guesses an hour"));
        assert!(
            warned(&[("RATE_MFA_CHALLENGE_LIMIT", "100"), ("RATE_MFA_CHALLENGE_WINDOW", "1d")]).is_empty()
        );
        let switched_off = warned(&[("RATE_ENABLED", "0"), ("RATE_LOGIN_LIMIT", "1000")]);
        assert_eq!(switched_off.len(), 1, "{switched_off:?}");
    }

    /// Behind a proxy that is not named everybody has one address.
    #[test]
    fn a_proxy_that_is_not_named_is_told() {
        let https = ("SERVER_PUBLIC_URL", "https://id.example.com");
        assert!(warned(&[https])[0].contains("share its rate limits"));
        assert!(warned(&[https, ("TRUSTED_PROXIES", "10.0.0.0/8")]).is_empty());
        assert_eq!(warned(&[https, ("RATE_ENABLED", "0")]).len(), 1);
    }
}
