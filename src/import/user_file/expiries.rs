//! Turns the expiries of an account into moments, because the server does not know the administrator's time zone.

use hellojohn_domain::values::typed_time::DayZone;
use serde_json::{Map, Value, json};

/// What cannot be read stays, and the server refuses it.
pub(super) fn resolve_expiries(account: &mut Map<String, Value>, zone: &DayZone) {
    let resolve = |end: &mut Value| {
        if let Some(moment) = zone.read_expiry(end) {
            *end = json!(moment);
        }
    };
    for (name, value) in account {
        match name.as_str() {
            "expires_at" | "expiresAt" => resolve(value),
            "roles_expire_at" | "rolesExpireAt" => {
                // A cell has the object as a text.
                if let Some(ends) = value.as_str().and_then(|text| serde_json::from_str(text).ok()) {
                    *value = Value::Object(ends);
                }
                for end in value.as_object_mut().into_iter().flat_map(Map::values_mut) {
                    resolve(end);
                }
            }
            _ => {}
        }
    }
}
