//! The maps `groupRoles` and `attributes`, which providers and directories share.

use hellojohn_control::limits;
use serde_json::{Value, json};

use crate::keycloak::export::{entries, text};
use crate::keycloak::user_profile::is_free_attribute_name;

/// Returns whether the group gives the role now. A group gives one role, and its case makes no difference.
pub(super) fn map_group(source: &mut Value, group: &str, role: &str) -> bool {
    add_entry(source, "groupRoles", group, role)
}

/// Returns whether the source's claim or attribute `origin` fills the user's attribute now.
pub(super) fn map_attribute(source: &mut Value, name: &str, origin: &str) -> bool {
    // Both are fields of the account, which the map does not reach.
    !["locale", "picture"].contains(&name)
        && is_free_attribute_name(name)
        && add_entry(source, "attributes", name, origin)
}

fn add_entry(source: &mut Value, map: &str, key: &str, value: &str) -> bool {
    let known = entries(&source[map]).find(|(known, _)| known.to_lowercase() == key.to_lowercase());
    if let Some((_, known)) = known {
        return text(known) == value;
    }
    let has_room = entries(&source[map]).count() < limits::LIST;
    if has_room {
        source[map][key] = json!(value);
    }
    has_room
}
