//! `--until` and `--for`: when a membership, a role or an account expires.

use std::time::Duration;

use clap::Args;
use hellojohn_config::value::duration;
use hellojohn_control::Timestamp;
use hellojohn_domain::roles::expiry::TypedExpiry;

#[derive(Debug, Args)]
pub(crate) struct ExpiryOptions {
    /// Last day, such as friday or 2027-01-15, or a time such as 2027-01-15T17:00+01:00. The default zone is UTC
    #[arg(long, value_name = "TIME")]
    until: Option<TypedExpiry>,
    /// Time from now until the expiry, such as 4h or 30d
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_lifetime, conflicts_with = "until")]
    lifetime: Option<Duration>,
}

impl ExpiryOptions {
    /// `None` without either option.
    pub(crate) fn resolve(&self, now: Timestamp) -> Option<Timestamp> {
        self.until.map(|typed| typed.resolve(now)).or(self.lifetime.map(|lifetime| now.plus(lifetime)))
    }
}

/// A plain number is refused, because few would mean seconds by it.
pub(crate) fn parse_lifetime(text: &str) -> Result<Duration, &'static str> {
    let parsed =
        duration::parse(text).filter(|lifetime| !lifetime.is_zero() && text.ends_with(char::is_alphabetic));
    parsed.ok_or("write a duration with its unit, such as 90m, 4h or 30d")
}
