//! Reads and fills the control of `day_picker.html`, in the time zone of the visitor's browser.

use hellojohn_control::Timestamp;
use hellojohn_domain::values::exported_values::WrittenTime;
use hellojohn_domain::values::typed_time::{DayZone, LocalCalendar, TypedTime};
use hellojohn_http::server::cookies::value_of;
use hellojohn_service::Error;

use crate::frame::visit::VisitParts;

/// `local_time.js` sets it.
const ZONE_COOKIE: &str = "hj_console_zone";

impl VisitParts {
    /// Its zone is UTC for a browser without scripts.
    pub(crate) fn calendar(&self) -> LocalCalendar {
        let zone = value_of(&self.parts.headers, ZONE_COOKIE).and_then(|name| name.expose().parse().ok());
        LocalCalendar { zone: zone.unwrap_or_default(), now: self.app().clock.now() }
    }

    /// A filter as the API takes it. `read` is the start or the end of a period. What is no day stays a text, so that the API
    /// refuses it.
    pub(crate) fn read_day_filter(
        &self,
        name: &str,
        read: fn(&LocalCalendar, TypedTime) -> Timestamp,
    ) -> Option<String> {
        self.given(name).map(|text| self.read_day(text, read))
    }

    /// The same for the value of a table's filter.
    pub(crate) fn read_day(&self, text: String, read: fn(&LocalCalendar, TypedTime) -> Timestamp) -> String {
        match text.parse() {
            Ok(typed) => read(&self.calendar(), typed).to_string(),
            Err(_) => text,
        }
    }
}

/// `None` for an empty field.
pub(crate) fn read_expiry(visit: &VisitParts, name: &'static str) -> Result<Option<Timestamp>, Error> {
    let Some(text) = visit.given(name) else { return Ok(None) };
    match text.parse::<TypedTime>() {
        Ok(typed) => Ok(Some(visit.calendar().expiry(typed))),
        Err(why) => Err(Error::invalid_field(name, "invalid", why.to_string())),
    }
}

/// Moves each field `time.NAME` to the end of the field `NAME`, so that pages and their links have one value for a picker.
pub(crate) fn join_days_and_times(fields: &mut [(String, String)]) {
    for index in 1..fields.len() {
        if let [(day_name, day), (time_name, time)] = &mut fields[index - 1..=index]
            && time_name.strip_prefix("time.") == Some(day_name.as_str())
            && !time.is_empty()
        {
            *day = format!("{day} {}", std::mem::take(time));
        }
    }
}

/// The values of the picker's two fields, for a stored moment or for what was typed.
pub(crate) fn split_day_and_time(text: &str, zone: &DayZone) -> [String; 2] {
    if let Ok(TypedTime::Written(WrittenTime::Moment(moment))) = text.parse::<TypedTime>() {
        return zone.write_day_and_time(moment);
    }
    let (day, time) = text.split_once([' ', 'T']).unwrap_or((text, ""));
    [day.to_owned(), time.to_owned()]
}
