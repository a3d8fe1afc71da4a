//! Values in the forms in which spreadsheets, databases and other identity providers export them.

use hellojohn_control::Timestamp;
use serde_json::Value;

use crate::accounts::user::UserStatus;

/// MySQL's way to say that there is no date.
pub const ZERO_DATE: &str = "0000-00-00";

/// `true`, `TRUE`, `t`, `yes`, `1`, and their opposites.
pub fn flag(value: &Value) -> Option<bool> {
    match plain(value).to_lowercase().as_str() {
        "true" | "t" | "yes" | "y" | "1" => Some(true),
        "false" | "f" | "no" | "n" | "0" => Some(false),
        _ => None,
    }
}

/// Our names in any case, and those of Okta, Cognito and GitLab.
pub fn status(text: &str) -> Option<UserStatus> {
    match text.to_ascii_lowercase().replace([' ', '-'], "_").as_str() {
        "active"
        | "enabled"
        | "provisioned"
        | "pending_user_action"
        | "recovery"
        | "password_reset"
        | "password_expired"
        | "confirmed"
        | "unconfirmed"
        | "reset_required"
        | "force_change_password"
        | "external_provider" => Some(UserStatus::Active),
        "disabled"
        | "inactive"
        | "blocked"
        | "suspended"
        | "staged"
        | "deprovisioned"
        | "archived"
        | "deactivated"
        | "deleted"
        | "banned"
        | "closed"
        | "terminated"
        | "expired"
        | "ldap_blocked"
        | "blocked_pending_approval" => Some(UserStatus::Disabled),
        "locked" | "locked_out" | "compromised" => Some(UserStatus::Locked),
        _ => None,
    }
}

/// A list of names. In a cell it is JSON, an array of PostgreSQL, or names between commas, semicolons, bars or line ends.
pub fn names(value: &Value) -> Option<Vec<String>> {
    match value.as_str().map(str::trim) {
        None => value.as_array()?.iter().map(|name| Some(name.as_str()?.trim().to_owned())).collect(),
        Some(text) if text.starts_with('[') => names(&serde_json::from_str::<Value>(text).ok()?),
        Some(text) => {
            let (mut names, mut is_quoted) = (vec![String::new()], false);
            let mut characters = text.trim_matches(['{', '}']).chars();
            while let Some(character) = characters.next() {
                match character {
                    '"' => is_quoted = !is_quoted,
                    '\\' if is_quoted => names.last_mut()?.push(characters.next()?),
                    ',' | ';' | '|' | '\n' if !is_quoted => names.push(String::new()),
                    _ => names.last_mut()?.push(character),
                }
            }
            let names = names.iter().map(|name| name.trim()).filter(|name| !name.is_empty());
            (!is_quoted).then(|| names.map(str::to_owned).collect())
        }
    }
}

/// How much a written time says. What has no offset is kept as if it were in UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WrittenTime {
    /// Its midnight.
    Day(Timestamp),
    WallClock(Timestamp),
    Moment(Timestamp),
}

/// When something has happened. Without an offset it is in UTC. An expiry is read by `DayZone::read_expiry`.
pub fn time(value: &Value) -> Option<Timestamp> {
    let (WrittenTime::Day(time) | WrittenTime::WallClock(time) | WrittenTime::Moment(time)) =
        written_time(value)?;
    Some(time)
}

/// ISO 8601 with or without time, seconds and offset, or seconds or milliseconds since 1970. `05/01/2019` is none: it is
/// January in one country and May in the next.
pub(super) fn written_time(value: &Value) -> Option<WrittenTime> {
    let text = plain(value);
    let whole = text.split_once('.').map_or(text.as_str(), |(whole, _)| whole);
    if text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return match whole.len() {
            9 | 10 => whole.parse().ok().map(Timestamp::from_secs).map(WrittenTime::Moment),
            12 | 13 => whole.parse().ok().map(Timestamp::from_millis).map(WrittenTime::Moment),
            _ => None,
        };
    }
    let (date, rest) = text.split_at_checked(10)?;
    let date = date.replace('/', "-");
    let rest = rest.trim_start_matches(['T', 't', ' ']);
    let (clock, zone) =
        rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && c != ':' && c != '.').unwrap_or(rest.len()));
    let form: fn(Timestamp) -> WrittenTime = match (clock, zone.trim()) {
        ("", "") => WrittenTime::Day,
        (_, "") => WrittenTime::WallClock,
        _ => WrittenTime::Moment,
    };
    let clock = match clock.len() {
        0 => "00:00:00".to_owned(),
        5 => format!("{clock}:00"),
        _ => clock.to_owned(),
    };
    let zone = match zone.trim() {
        "" | "UTC" | "GMT" => "Z".to_owned(),
        hours if hours.len() == 3 => format!("{hours}:00"),
        joined if joined.len() == 5 => {
            joined.split_at_checked(3).map(|(hours, minutes)| format!("{hours}:{minutes}"))?
        }
        zone => zone.to_owned(),
    };
    serde_json::from_value(format!("{date}T{clock}{zone}").into()).ok().map(form)
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), |text| text.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_moment_is_the_same_in_every_form() {
        for form in [
            json!("2019-05-01T09:00:00Z"),
            json!("2019-05-01T11:00:00+0200"),
            json!("2019-05-01 09:00:00"),
            json!("2019-05-01 09:00"),
            json!("2019/05/01 09:00"),
            json!("2019-05-01 04:00:00.000-05"),
            json!("2019-05-01 09:00:00 UTC"),
            json!("2019-05-01 14:30:00 +05:30"),
            json!(1_556_701_200),
            json!(1_556_701_200.25),
            json!("1556701200000"),
        ] {
            assert_eq!(time(&form), Some(Timestamp::from_secs(1_556_701_200)), "{form}");
        }
        assert_eq!(time(&json!("2019-05-01")), Some(Timestamp::from_secs(1_556_668_800)));
        for other in [
            json!("05/01/2019"),
            json!("1.5567E+12"),
            json!(43586),
            json!(1e300),
            json!("2019-05-01 09:00 CET"),
        ] {
            assert_eq!(time(&other), None, "{other}");
        }
    }

    #[test]
    fn a_quoted_name_stays_one_name() {
        assert_eq!(
            names(&json!(r#"{"Sales, admin",ops,"a\"; b"}"#)).unwrap(),
            ["Sales, admin", "ops", "a\"; b"]
        );
        assert_eq!(names(&json!(r#"{"Sales, admin}"#)), None);
        assert_eq!(names(&json!([" ops "])).unwrap(), ["ops"]);
    }

    proptest! {
        #[test]
        fn a_list_is_the_same_in_every_form(list in prop::collection::vec("[a-z]( [A-Zé])?", 0..4)) {
            let array = json!(list).to_string();
            let postgres = array.replace('[', "{").replace(']', "}");
            for form in [json!(list), json!(array), json!(postgres), json!(list.join("; "))] {
                prop_assert_eq!(names(&form), Some(list.clone()));
            }
        }

        #[test]
        fn what_is_read_is_read_again_as_the_same(text in "20[0-9]{2}-0[0-9]-[0-9]{2}[ T0-9:.+Zé-]{0,16}") {
            if let Some(moment) = time(&json!(text)) {
                prop_assert_eq!(time(&json!(moment)), Some(moment));
            }
        }
    }
}
