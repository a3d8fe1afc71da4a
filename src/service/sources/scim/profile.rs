//! The name and the language of a user, from the attributes of RFC 7643 §4.1.1.

use hellojohn_domain::accounts::personal_name::valid_name;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::sources::scim::ScimObject;
use serde_json::Value;

use crate::accounts::fields::FieldErrors;

/// Values that are invalid here are left out, because the same request may disable the user.
pub(super) fn follow_profile(user: &mut User, before: Option<&ScimObject>, after: &ScimObject) {
    let name = |part: &str| valid_name(after.get("name")?.get(part)?.as_str());
    (user.given_name, user.family_name) = (name("givenName"), name("familyName"));
    if user.given_name.is_none() && user.family_name.is_none() {
        // No rule splits every full name correctly.
        user.given_name =
            valid_name(after.get("displayName").and_then(Value::as_str)).or_else(|| name("formatted"));
    }
    // A language that the user has chosen stays until the source sends another one.
    let locale = locale_of(after);
    if locale.is_some() && (user.locale.is_none() || locale != before.and_then(locale_of)) {
        user.locale = locale;
    }
}

/// `preferredLanguage` has the form of `Accept-Language`.
fn locale_of(attributes: &ScimObject) -> Option<String> {
    ["preferredLanguage", "locale"].into_iter().find_map(|name| {
        let mut errors = FieldErrors::default();
        let locale = errors.locale(attributes.get(name)?.as_str()?.split([',', ';']).next()?);
        errors.into_result().ok().and(locale)
    })
}
