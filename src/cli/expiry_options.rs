//! `--until`, `--for` and `--zone`: when a membership, a role or an account expires, and the time zone of days.

use std::time::Duration;

use clap::Args;
use hellojohn_config::value::duration;
use hellojohn_control::Timestamp;
use hellojohn_domain::values::typed_time::{DayZone, LocalCalendar, TypedTime};

use crate::context::CommandContext;

#[derive(Debug, Args)]
pub(crate) struct ZoneOption {
    /// Time zone of days and of times without an offset, such as Europe/Madrid [default: UTC]
    #[arg(long, value_name = "ZONE")]
    pub(crate) zone: Option<DayZone>,
}

impl ZoneOption {
    pub(crate) fn calendar(&self, now: Timestamp) -> LocalCalendar {
        LocalCalendar { zone: self.zone.clone().unwrap_or_default(), now }
    }
}

#[derive(Debug, Args)]
pub(crate) struct ExpiryOptions {
    /// Last day, such as friday or 2027-01-15, or a time such as 2027-01-15T17:00+01:00
    #[arg(long, value_name = "TIME")]
    until: Option<TypedTime>,
    /// Time from now until the expiry, such as 4h or 30d
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_lifetime, conflicts_with = "until")]
    lifetime: Option<Duration>,
    #[command(flatten)]
    zone: ZoneOption,
}

impl ExpiryOptions {
    /// Tells the user what `--until` means. `None` without either option.
    pub(crate) fn resolve(&self, context: &mut CommandContext<'_>) -> Option<Timestamp> {
        let now = context.clock.now();
        let Some(typed) = self.until else { return self.lifetime.map(|lifetime| now.plus(lifetime)) };
        for line in self.describe(typed, now) {
            context.terminal.note(&line);
        }
        Some(self.zone.calendar(now).expiry(typed))
    }

    fn describe(&self, typed: TypedTime, now: Timestamp) -> Vec<String> {
        let calendar = self.zone.calendar(now);
        let mut lines = vec![format!("--until means {}", calendar.zone.describe(calendar.expiry(typed)))];
        if self.zone.zone.is_none() && typed.is_today_only_west_of_utc(now) {
            let warning = "warning: this weekday is over in UTC, so it is that of next week; \
                if you mean today, run the command again with --zone";
            lines.push(warning.to_owned());
        }
        lines
    }
}

/// A plain number is refused, because few would mean seconds by it.
pub(crate) fn parse_lifetime(text: &str) -> Result<Duration, &'static str> {
    let parsed =
        duration::parse(text).filter(|lifetime| !lifetime.is_zero() && text.ends_with(char::is_alphabetic));
    parsed.ok_or("write a duration with its unit, such as 90m, 4h or 30d")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_weekday_that_is_over_only_in_utc_gets_a_warning() {
        let describe = |zone: Option<&str>, now: &str| {
            let zone = ZoneOption { zone: zone.map(|name| name.parse().unwrap()) };
            let options = ExpiryOptions { until: None, lifetime: None, zone };
            options.describe("thursday".parse().unwrap(), now.parse().unwrap())
        };
        let afternoon = "2027-01-14T16:28:00-08:00";
        let in_utc = describe(None, afternoon);
        assert_eq!(in_utc[0], "--until means thursday 2027-01-21 23:59:59 UTC");
        assert!(in_utc[1].contains("--zone"), "{in_utc:?}");
        assert_eq!(
            describe(Some("America/Los_Angeles"), afternoon),
            ["--until means thursday 2027-01-14 23:59:59 America/Los_Angeles"]
        );
        for now in ["2027-01-14T23:00:00Z", "2027-01-15T12:00:00Z"] {
            assert_eq!(describe(None, now).len(), 1, "{now}");
        }
    }
}
