//! Reads the field of a form in which an administrator types an expiry.

use hellojohn_control::Timestamp;
use hellojohn_domain::roles::expiry::TypedExpiry;
use hellojohn_service::Error;

use crate::frame::visit::VisitParts;

/// `None` for an empty field.
pub(crate) fn read_expiry(visit: &VisitParts, name: &'static str) -> Result<Option<Timestamp>, Error> {
    let Some(text) = visit.given(name) else { return Ok(None) };
    match text.parse::<TypedExpiry>() {
        Ok(typed) => Ok(Some(typed.resolve(visit.app().clock.now()))),
        Err(why) => Err(Error::invalid_field(name, "invalid", why.to_string())),
    }
}
