//! Times, durations, lists and devices in words.

use std::time::Duration;

use hellojohn_control::Timestamp;

use super::{Language, fill, text};

/// Operating systems by their mark in `User-Agent`, specific ones first.
const SYSTEMS: [(&str, &str); 8] = [
    ("iPhone", "iPhone"),
    ("iPad", "iPad"),
    ("Android", "Android"),
    ("CrOS", "ChromeOS"),
    ("Windows", "Windows"),
    ("Macintosh", "macOS"),
    ("Mac OS X", "macOS"),
    ("Linux", "Linux"),
];
/// Browsers by their mark in `User-Agent`. Most also claim to be those below them.
const BROWSERS: [(&str, &str); 10] = [
    ("Edg", "Edge"),
    ("OPR/", "Opera"),
    ("SamsungBrowser/", "Samsung Internet"),
    ("Vivaldi/", "Vivaldi"),
    ("FxiOS/", "Firefox"),
    ("Firefox/", "Firefox"),
    ("CriOS/", "Chrome"),
    ("Chromium/", "Chromium"),
    ("Chrome/", "Chrome"),
    ("Safari/", "Safari"),
];
/// Longest name of a program that is shown.
const MAX_NAME: usize = 40;

/// How long ago something was; `None` within the last five minutes.
pub fn ago(language: Language, then: Timestamp, now: Timestamp) -> Option<String> {
    let minutes = now.since(then).as_secs() / 60;
    let whole = match minutes {
        0..5 => return None,
        5..60 => minutes,
        60..2880 => minutes / 60 * 60,
        _ => minutes / 1440 * 1440,
    };
    Some(fill(language, "ago", &[("time", &duration(language, Duration::from_secs(whole * 60)))]))
}

/// A duration in the largest unit that is exact, rounded up to minutes.
pub fn duration(language: Language, duration: Duration) -> String {
    let minutes = duration.as_secs().div_ceil(60).max(1);
    let (count, unit) = match minutes {
        _ if minutes.is_multiple_of(24 * 60) && minutes > 24 * 60 => (minutes / (24 * 60), "days"),
        _ if minutes.is_multiple_of(60) => (minutes / 60, "hours"),
        _ => (minutes, "minutes"),
    };
    let number = if count == 1 { "one" } else { "other" };
    fill(language, &format!("{unit}_{number}"), &[("n", &count.to_string())])
}

/// "a, b and c".
pub fn list(language: Language, items: &[&str]) -> String {
    match items {
        [] | [_] => items.concat(),
        [others @ .., last] => fill(language, "list_end", &[("others", &others.join(", ")), ("last", last)]),
    }
}

/// A count with narrow spaces between its thousands, which no language takes for a decimal mark.
pub fn group_digits(count: u64) -> String {
    match count / 1000 {
        0 => count.to_string(),
        thousands => format!("{}\u{202f}{:03}", group_digits(thousands), count % 1000),
    }
}

/// A day and a time of day, in UTC.
pub fn moment(language: Language, moment: Timestamp) -> String {
    let minutes = moment.secs().rem_euclid(24 * 60 * 60) / 60;
    let time = format!("{:02}:{:02}", minutes / 60, minutes % 60);
    fill(language, "moment", &[("date", &day(language, moment)), ("time", &time)])
}

/// A day.
pub fn day(language: Language, moment: Timestamp) -> String {
    let written = moment.to_string();
    let mut parts = written.split(['-', 'T']);
    let (year, month, day) = (parts.next(), parts.next(), parts.next());
    let month = month.and_then(|month| month.parse::<usize>().ok()).unwrap_or_default();
    let month = text(language, "months").split(' ').nth(month.saturating_sub(1));
    text(language, "day")
        .replace("{day}", day.unwrap_or_default().trim_start_matches('0'))
        .replace("{month}", month.unwrap_or_default())
        .replace("{year}", year.unwrap_or_default())
}

/// The device that a `User-Agent` describes.
pub fn device(language: Language, user_agent: Option<&str>) -> String {
    let said = user_agent.unwrap_or_default();
    let known = |names: &[(&str, &'static str)]| {
        names.iter().find(|(mark, _)| said.contains(mark)).map(|(_, name)| *name)
    };
    match (known(&BROWSERS), known(&SYSTEMS)) {
        (Some(browser), Some(system)) => {
            text(language, "device_on").replace("{app}", browser).replace("{system}", system)
        }
        (Some(name), None) | (None, Some(name)) => name.to_owned(),
        (None, None) => {
            let program = said.split(['/', ' ']).next().filter(|name| !name.is_empty());
            let program = program.unwrap_or_else(|| text(language, "device_unknown"));
            program.chars().take(MAX_NAME).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_is_described_by_browser_and_system() {
        let cases = [
            ("Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0", "Firefox on Linux"),
            (
                "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 \
                 Safari/537.36 Edg/143.0.0.0",
                "Edge on Windows",
            ),
            (
                "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) \
                 Version/18.5 Mobile/15E148 Safari/604.1",
                "Safari on iPhone",
            ),
            (
                "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Mobile \
                 Safari/537.36",
                "Chrome on Android",
            ),
            ("curl/8.5.0", "curl"),
            ("", "Unknown device"),
        ];
        for (said, shown) in cases {
            assert_eq!(device(Language::ENGLISH, Some(said)), shown);
        }
        assert_eq!(device(Language::parse("es").unwrap(), None), "Dispositivo desconocido");
    }

    #[test]
    fn thousands_stand_apart() {
        assert_eq!([0, 999, 1_020_003].map(group_digits), ["0", "999", "1\u{202f}020\u{202f}003"]);
    }

    #[test]
    fn times_are_written_as_text() {
        let then = Timestamp::from_secs(1_799_971_200);
        assert_eq!(day(Language::ENGLISH, then), "15 January 2027");
        assert_eq!(day(Language::parse("es").unwrap(), then), "15 de enero de 2027");
        let ago = |seconds| ago(Language::ENGLISH, then, Timestamp::from_secs(then.secs() + seconds));
        for (seconds, told) in [
            (-5, ""),
            (299, ""),
            (300, "5 minutes ago"),
            (7_200, "2 hours ago"),
            (86_400, "24 hours ago"),
            (172_800, "2 days ago"),
        ] {
            assert_eq!(ago(seconds).unwrap_or_default(), told);
        }
        let evening = Timestamp::from_secs(then.secs() + 19 * 3600 + 5 * 60 + 59);
        assert_eq!(moment(Language::ENGLISH, evening), "15 January 2027 at 19:05 UTC");
    }

    #[test]
    fn durations_are_told_in_the_unit_that_fits() {
        for (seconds, words) in [
            (0, "1 minute"),
            (61, "2 minutes"),
            (3600, "1 hour"),
            (5400, "90 minutes"),
            (86_400, "24 hours"),
            (2 * 86_400, "2 days"),
        ] {
            assert_eq!(duration(Language::ENGLISH, Duration::from_secs(seconds)), words);
        }
    }
}
