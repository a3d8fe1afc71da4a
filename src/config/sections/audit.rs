//! `audit`: security events in the database.

use std::time::Duration;

use crate::setting::{RawValue, section};
use crate::value::{Invalid, duration, quoted};

const MIN_RETENTION: Duration = Duration::from_secs(3600);
const MAX_RETENTION: Duration = Duration::from_secs(10 * 365 * 86_400);

section! {
    /// Security events.
    pub struct AuditConfig in "audit" {
        /// How long the database keeps security events. With 0, it keeps them forever. Log files are not affected.
        retention: Duration = Literal("2160h"), env ["AUDIT_RETENTION"], Public, parse_retention;
    }
}

impl AuditConfig {
    /// How long events are kept; `None`: for ever.
    pub fn event_retention(&self) -> Option<Duration> {
        Some(self.retention).filter(|retention| !retention.is_zero())
    }
}

fn parse_retention(raw: &RawValue) -> Result<Duration, Invalid> {
    let retention = duration::between(Duration::ZERO, MAX_RETENTION)(raw)?;
    if retention.is_zero() || retention >= MIN_RETENTION {
        return Ok(retention);
    }
    Err(Invalid::new(
        format!("{} is out of range", quoted(raw.text()?)),
        "write a duration of 1h or longer, or 0 to keep events for ever",
    ))
}
