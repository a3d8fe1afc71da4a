//! The header `Retry-After` (RFC 9110 §10.2.3).

use std::time::Duration;

use hellojohn_control::Timestamp;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;

/// A mistaken header must not hold messages back until they expire.
const LONGEST: Duration = Duration::from_hours(1);

/// The pause that a number of seconds or a date asks for at `now`, but at most an hour.
pub fn requested_pause(value: &str, now: Timestamp) -> Option<Duration> {
    let value = value.trim();
    let pause = if !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit()) {
        value.parse().map_or(LONGEST, Duration::from_secs)
    } else {
        Timestamp::from_secs(OffsetDateTime::parse(value, &Rfc2822).ok()?.unix_timestamp()).since(now)
    };
    Some(pause.min(LONGEST))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_date_counts_from_now() {
        let pause =
            |value: &str| requested_pause(value, Timestamp::from_secs(60)).map(|pause| pause.as_secs());
        assert_eq!(pause("Thu, 01 Jan 1970 00:03:00 GMT"), Some(120));
        assert_eq!(pause("Thu, 01 Jan 1970 00:00:00 GMT"), Some(0));
        assert_eq!(pause("Fri, 02 Jan 1970 00:00:00 GMT"), Some(3600));
        assert_eq!(["", "-1", "soon"].map(pause), [None; 3]);
    }

    proptest! {
        #[test]
        fn seconds_count_up_to_an_hour(seconds in prop_oneof![0..7200_u128, any::<u128>()]) {
            let pause = requested_pause(&seconds.to_string(), Timestamp::default()).unwrap();
            prop_assert_eq!(u128::from(pause.as_secs()), seconds.min(3600));
        }
    }
}
