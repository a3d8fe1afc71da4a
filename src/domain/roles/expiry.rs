//! The expiry of a membership or an account, as administrators type it.

use std::str::FromStr;

use hellojohn_control::Timestamp;
use serde_json::Value;

use crate::values::{exported_values, pasted};

const DAY: i64 = 24 * 60 * 60;
/// In the languages of the console. They begin with the weekday of 1970-01-01.
const WEEKDAYS: [&[&str]; 7] = [
    &["thursday", "thu", "jueves"],
    &["friday", "fri", "viernes"],
    &["saturday", "sat", "sábado", "sabado"],
    &["sunday", "sun", "domingo"],
    &["monday", "mon", "lunes"],
    &["tuesday", "tue", "martes"],
    &["wednesday", "wed", "miércoles", "miercoles"],
];

/// A time, or a day that is named from today. A day lasts until its last second in UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TypedExpiry {
    At(Timestamp),
    InDays(i64),
    /// The next day with this name, which can be today. Thursday is 0.
    Weekday(i64),
}

/// A text is no [`TypedExpiry`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("write a day such as friday or 2027-01-15, or a time such as 2027-01-15 17:00+01:00")]
pub struct InvalidExpiry;

impl FromStr for TypedExpiry {
    type Err = InvalidExpiry;

    fn from_str(text: &str) -> Result<Self, InvalidExpiry> {
        let text = pasted::trim(text);
        let word = text.to_lowercase();
        if let Some((weekday, _)) = (0..).zip(WEEKDAYS).find(|(_, names)| names.contains(&word.as_str())) {
            return Ok(Self::Weekday(weekday));
        }
        match word.as_str() {
            "today" | "hoy" => Ok(Self::InDays(0)),
            "tomorrow" | "mañana" => Ok(Self::InDays(1)),
            _ => {
                let time = exported_values::time(&Value::from(text)).ok_or(InvalidExpiry)?;
                let is_day = text.len() == "2027-01-15".len() && text.contains(['-', '/']);
                Ok(Self::At(if is_day { end_of_day(time.secs() / DAY) } else { time }))
            }
        }
    }
}

impl TypedExpiry {
    /// The time that is meant at `now`.
    pub fn resolve(self, now: Timestamp) -> Timestamp {
        let today = now.secs() / DAY;
        match self {
            Self::At(time) => time,
            Self::InDays(days) => end_of_day(today + days),
            Self::Weekday(weekday) => end_of_day(today + (weekday - today).rem_euclid(7)),
        }
    }
}

fn end_of_day(days_since_1970: i64) -> Timestamp {
    Timestamp::from_secs((days_since_1970 + 1) * DAY - 1)
}

/// The first of two expiries. `None` stands for never.
pub fn earlier_expiry(one: Option<Timestamp>, other: Option<Timestamp>) -> Option<Timestamp> {
    one.into_iter().chain(other).min()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_typed_expiry_is_a_time_or_the_end_of_a_day() {
        // A Friday.
        let now: Timestamp = "2027-01-15T08:00:00Z".parse().unwrap();
        for (typed, meant) in [
            (" Friday ", "2027-01-15T23:59:59Z"),
            ("thu", "2027-01-21T23:59:59Z"),
            ("Sábado", "2027-01-16T23:59:59Z"),
            ("tomorrow", "2027-01-16T23:59:59Z"),
            ("2027-02-01", "2027-02-01T23:59:59Z"),
            ("2027-02-01 17:00", "2027-02-01T17:00:00Z"),
            ("2027-02-01 17:00+01:00", "2027-02-01T16:00:00Z"),
        ] {
            assert_eq!(typed.parse::<TypedExpiry>().unwrap().resolve(now), meant.parse().unwrap(), "{typed}");
        }
        for bad in ["", "soon", "4h", "01/02/2027", "2027-02-30"] {
            assert_eq!(bad.parse::<TypedExpiry>(), Err(InvalidExpiry), "{bad}");
        }
    }

    proptest! {
        #[test]
        fn a_typed_expiry_of_a_weekday_is_within_a_week(now in 0..4_000_000_000_i64, day in 0..7_usize) {
            let end = WEEKDAYS[day][0].parse::<TypedExpiry>().unwrap().resolve(Timestamp::from_secs(now));
            prop_assert!((0..7 * DAY).contains(&(end.secs() - now)));
            prop_assert_eq!(end.secs() / DAY % 7, i64::try_from(day).unwrap());
        }

        #[test]
        fn a_typed_expiry_reads_back(text in "20[0-9]{2}-0[1-9]-[0-3][0-9][ T0-9:+Z]{0,12}|\\PC{0,12}") {
            if let Ok(typed) = text.parse::<TypedExpiry>() {
                let time = typed.resolve(Timestamp::default());
                prop_assert_eq!(time.to_string().parse::<TypedExpiry>(), Ok(TypedExpiry::At(time)));
            }
        }
    }
}
