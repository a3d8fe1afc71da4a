//! `jwt`: issuer and lifetimes of tokens.

use std::time::Duration;

use crate::layers::Resolved;
use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::duration;
use crate::value::url::{self, BaseUrl};

const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(86_400);

section! {
    /// Issuer and lifetimes.
    pub struct JwtConfig in "jwt" {
        /// The global issuer, which is the `iss` claim of tokens. A tenant in path mode has the issuer `ISSUER/t/SLUG`.
        /// If neither this nor `server.public_url` is set, a new cluster takes the URL of the node with the smallest
        /// name in `cluster.leader_redirects`. The cluster keeps that issuer until you set one of the two.
        issuer: BaseUrl = Derived("server.public_url", default_issuer), env ["JWT_ISSUER"], Public,
            url::base_url;
        /// The lifetime of an access token. Tenants and clients can override it.
        access_ttl: Duration = Literal("15m"), env ["JWT_ACCESS_TTL"], Public,
            duration::between(SECOND, DAY);
        /// The lifetime of a refresh token. Tenants and clients can override it.
        refresh_ttl: Duration = Literal("7d"), env ["JWT_REFRESH_TTL"], Public,
            duration::between(SECOND, 366 * DAY);
        /// How long a refresh token can stay unused before it expires. This time is at least twice the lifetime of an
        /// access token.
        refresh_idle_ttl: Option<Duration> = Unset("half the lifetime that it has at the login"), env ["JWT_REFRESH_IDLE_TTL"], Public,
            duration::between(SECOND, 366 * DAY);
        /// How long a client can repeat a refresh whose response it has lost. It gets the same new token again. A later
        /// repetition counts as theft, and ends the session.
        refresh_overlap: Duration = Literal("10s"), env ["JWT_REFRESH_OVERLAP"], Public,
            duration::between(SECOND, 300 * SECOND);
    }
}

impl JwtConfig {
    pub(crate) fn validate(&self, intake: &mut SectionReader<'_>) {
        if self.refresh_ttl <= self.access_ttl {
            intake.conflict(
                &["jwt.refresh_ttl", "jwt.access_ttl"],
                format!(
                    "{} is not longer than the life of an access token ({})",
                    duration::show(self.refresh_ttl),
                    duration::show(self.access_ttl)
                ),
                "make jwt.refresh_ttl longer than jwt.access_ttl",
            );
        }
        if let Some(idle) = self.refresh_idle_ttl.filter(|idle| *idle <= self.access_ttl) {
            intake.conflict(
                &["jwt.refresh_idle_ttl", "jwt.access_ttl"],
                format!(
                    "{} is not longer than the life of an access token ({})",
                    duration::show(idle),
                    duration::show(self.access_ttl)
                ),
                "make jwt.refresh_idle_ttl longer than jwt.access_ttl",
            );
        }
    }
}

fn default_issuer(resolved: &Resolved) -> Option<String> {
    resolved.text("server.public_url")
}
