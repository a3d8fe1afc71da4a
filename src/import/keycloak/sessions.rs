//! The lifetimes of the realm's sessions.

use serde_json::json;

use super::RealmConversion;
use super::export::{compact, is_on, positive};

const DAY: u64 = 86_400;
/// The ranges of `settings.sessions`.
const SHORTEST: u64 = 300;
const LONGEST_LIFETIME: u64 = 30 * DAY;
const LONGEST_STAY: u64 = 365 * DAY;

impl RealmConversion<'_> {
    pub(super) fn convert_sessions(&mut self) {
        let realm = self.realm;
        let seconds = |field: &str| positive(&realm[field]);
        let (lifespan, idle) = (seconds("ssoSessionMaxLifespan"), seconds("ssoSessionIdleTimeout"));
        // "Remember me" never shortens a limit.
        let (stay, idle_of_stay) = if is_on(&realm["rememberMe"]) {
            let longer = |usual: Option<u64>, field: &str| usual.max(seconds(field));
            (
                longer(lifespan, "ssoSessionMaxLifespanRememberMe"),
                longer(idle, "ssoSessionIdleTimeoutRememberMe"),
            )
        } else {
            (None, None)
        };
        if idle.zip(lifespan).is_some_and(|(idle, lifespan)| idle > lifespan / 2) {
            self.note(
                "ssoSessionIdleTimeout",
                "By default, an unused refresh token expires after half its lifetime, which is before the realm's idle timeout.",
                "Set JWT_REFRESH_IDLE_TTL on the nodes.",
            );
        }
        let idle = idle.filter(|idle| stay.or(lifespan).is_none_or(|longest| *idle < longest));
        self.settings["sessions"] = compact(json!({
            "lifetimeSeconds": self.fit_seconds("ssoSessionMaxLifespan", lifespan, LONGEST_LIFETIME),
            "idleSeconds": self.fit_seconds("ssoSessionIdleTimeout", idle, LONGEST_STAY),
            "staySeconds": self.fit_seconds("ssoSessionMaxLifespanRememberMe", stay, LONGEST_STAY),
        }));
        if idle.is_some() {
            self.note(
                "ssoSessionIdleTimeout",
                "The idle time ends only single sign-on. A refresh does not count as a use, and refresh tokens can outlast it.",
                "Raise settings.sessions.idleSeconds if users must log in too often. JWT_REFRESH_IDLE_TTL limits unused tokens.",
            );
        }
        if stay > lifespan || (idle.is_some() && idle_of_stay > idle) {
            self.note(
                "rememberMe",
                "Users who stay logged in have the same idle time and refresh lifetime as all others.",
                "Raise settings.sessions.idleSeconds and settings.tokens.refreshTtlSeconds if all users may have more.",
            );
        }
    }

    fn fit_seconds(&mut self, field: &str, seconds: Option<u64>, longest: u64) -> Option<u64> {
        let fitted = seconds.map(|seconds| seconds.clamp(SHORTEST, longest));
        if fitted != seconds {
            self.note(
                field,
                "Limits of browser sessions are changed to the nearest allowed value.",
                "Check settings.sessions.",
            );
        }
        fitted
    }
}
