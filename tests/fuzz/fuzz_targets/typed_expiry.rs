//! Any text is an expiry or refused, and its time reads back as itself.

#![no_main]

use hellojohn_control::Timestamp;
use hellojohn_domain::values::exported_values::WrittenTime;
use hellojohn_domain::values::typed_time::{LocalCalendar, TypedTime};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let (zone, text) = text.split_once('|').unwrap_or(("America/Santiago", text));
    if let Ok(typed) = text.parse::<TypedTime>() {
        let (zone, now) = (zone.parse().unwrap_or_default(), Timestamp::from_secs(1_800_000_000));
        let time = LocalCalendar { zone, now }.expiry(typed);
        assert_eq!(time.to_string().parse(), Ok(TypedTime::Written(WrittenTime::Moment(time))));
    }
});
