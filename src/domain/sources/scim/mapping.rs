//! The values that a source's `attributes` name in a user's resource.
//!
//! The schema drops the attributes of custom extensions. Those that a source maps are kept beside it, because a PATCH does
//! not repeat them, and a client that reads a user sends back only what it has received.

use std::collections::{BTreeMap, HashSet};

use serde_json::Value;

use super::path::ScimPath;
use super::schema::{self, ENTERPRISE, ScimKind};
use super::{ScimObject, member};

/// Most bytes of JSON that a resource keeps of custom extensions. A user's attributes have no more room.
const MAX_KEPT: usize = 16 * 1024;

/// Where a mapped value is in a resource.
#[derive(Debug, Clone, PartialEq)]
pub enum MappedPath<'a> {
    /// An attribute of the core schema or of the enterprise extension.
    Standard(ScimPath),
    /// An attribute that the schema does not have.
    Custom { urn: &'a str, name: &'a str },
}

impl<'a> MappedPath<'a> {
    /// `None` if no resource can have a value there.
    pub fn parse(text: &'a str) -> Option<Self> {
        let text = text.trim();
        let parse = |text: &str| ScimPath::parse(ScimKind::User, text).ok().flatten();
        if let Some(mut path) = parse(text).or_else(|| parse(&format!("{ENTERPRISE}:{text}"))) {
            // `manager` and `emails` stand for their `value`.
            let parts = path.steps.last()?.parts();
            if !parts.is_empty() {
                path.steps.push(schema::find(parts, "value")?);
            }
            return (path.names() != "id").then_some(Self::Standard(path));
        }
        let (urn, name) = text.rsplit_once(':')?;
        // The core schema has `password`, which must never be stored.
        let is_extension = urn.get(..4)?.eq_ignore_ascii_case("urn:")
            && !urn.eq_ignore_ascii_case(&ScimKind::User.schema())
            && urn.bytes().all(|byte| byte.is_ascii_graphic());
        // RFC 7643 §2.1.
        let is_name = name.starts_with(|first: char| first.is_ascii_alphabetic())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-$".contains(&byte));
        let urn = if urn.eq_ignore_ascii_case(ENTERPRISE) { ENTERPRISE } else { urn };
        (is_extension && is_name).then_some(Self::Custom { urn, name })
    }

    fn value_in(&self, resource: &ScimObject) -> Option<Value> {
        let path = match self {
            Self::Custom { urn, name } => return resource.get(*urn)?.get(*name).cloned(),
            Self::Standard(path) => path,
        };
        let (first, below) = path.steps.split_first()?;
        let value_below =
            |top: &Value| below.iter().try_fold(top, |value, step| value.get(step.name)).cloned();
        match resource.get(first.name)? {
            Value::Array(items) => {
                Some(items.iter().filter(|item| path.selects(item)).filter_map(value_below).collect())
            }
            top => value_below(top),
        }
    }
}

/// The value of each mapped attribute, under our name. It is `null` if the resource has none.
pub fn mapped_values(mapping: &BTreeMap<String, String>, resource: &ScimObject) -> ScimObject {
    let value_at = |path: &str| MappedPath::parse(path)?.value_in(resource);
    mapping.iter().map(|(name, path)| (name.clone(), value_at(path).unwrap_or_default())).collect()
}

/// Adds the mapped attributes of custom extensions to `resource`. `sent` is a PATCH of `patched`, or else a whole resource.
/// Returns our names of those that cannot be stored.
pub fn keep_custom_attributes<'a>(
    mapping: &'a BTreeMap<String, String>,
    patched: Option<&ScimObject>,
    sent: &Value,
    resource: &mut ScimObject,
) -> Vec<&'a str> {
    let (mut room, mut refused) = (MAX_KEPT, Vec::new());
    for (attribute, path) in mapping {
        let Some(path) = MappedPath::parse(path) else { continue };
        let MappedPath::Custom { urn, name } = path else { continue };
        let value = match patched {
            None => sent_in(sent, urn, name).cloned().unwrap_or_default(),
            Some(before) => {
                let operations = member(sent, "Operations").and_then(Value::as_array).into_iter().flatten();
                let before = path.value_in(before).unwrap_or_default();
                operations.fold(before, |value, operation| after_operation(value, operation, urn, name))
            }
        };
        if value.is_null() {
            continue;
        }
        let text = value.to_string();
        // PostgreSQL cannot store NUL.
        if text.len() > room || text.contains("\\u0000") {
            refused.push(attribute.as_str());
            continue;
        }
        room -= text.len();
        if let Value::Object(extension) = resource.entry(urn).or_insert_with(|| ScimObject::new().into()) {
            extension.insert(name.to_owned(), value);
        }
    }
    refused
}

/// Entra ID also sends the whole path as a name.
fn sent_in<'a>(object: &'a Value, urn: &str, name: &str) -> Option<&'a Value> {
    member(object, &format!("{urn}:{name}")).or_else(|| sent_in_extension(member(object, urn)?, name))
}

/// An extension that is sent as `null` loses all its attributes.
fn sent_in_extension<'a>(extension: &'a Value, name: &str) -> Option<&'a Value> {
    if extension.is_null() { Some(extension) } else { member(extension, name) }
}

/// The value of the attribute after one operation (RFC 7644 §3.5.2).
fn after_operation(before: Value, operation: &Value, urn: &str, name: &str) -> Value {
    let text = |part: &str| member(operation, part).and_then(Value::as_str).map(str::trim);
    let is = |verb: &str| text("op").is_some_and(|op| op.eq_ignore_ascii_case(verb));
    let value = member(operation, "value").unwrap_or(&Value::Null);
    let sent = match text("path") {
        None => sent_in(value, urn, name),
        Some(path) if path.eq_ignore_ascii_case(urn) => sent_in_extension(value, name),
        Some(path) => path.eq_ignore_ascii_case(&format!("{urn}:{name}")).then_some(value),
    };
    let Some(sent) = sent else { return before };
    let sent_items = sent.as_array().map_or(std::slice::from_ref(sent), Vec::as_slice);
    match before {
        Value::Array(mut items) if !is("replace") && !sent.is_null() => {
            let named: HashSet<&Value> = sent_items.iter().collect();
            items.retain(|item| !named.contains(item));
            if is("add") {
                items.extend_from_slice(sent_items);
            }
            Value::Array(items)
        }
        _ if is("remove") => Value::Null,
        _ => sent.clone(),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    const CUSTOM: &str = "urn:ietf:params:scim:schemas:extension:Corp:2.0:User";

    fn mapping_to(path: &str) -> BTreeMap<String, String> {
        [("ours".to_owned(), path.to_owned())].into()
    }

    fn stored(mapping: &BTreeMap<String, String>, sent: &Value) -> ScimObject {
        let mut resource = ScimKind::User.read(sent).unwrap();
        keep_custom_attributes(mapping, None, sent, &mut resource);
        resource
    }

    fn ada() -> Value {
        json!({"userName": "ada", "title": "Dr", "name": {"middleName": "K"}, "password": "secret",
            "phoneNumbers": [{"type": "work", "value": "1"}, {"type": "home", "value": "2"}],
            ENTERPRISE: {"department": "Sales", "manager": {"value": "7"}, "floor": 3},
            CUSTOM: {"Tags": ["a", "b"], "nul": "\0"}})
    }

    #[test]
    fn a_mapping_names_a_standard_or_a_custom_attribute() {
        for (path, value) in [
            ("Title", json!("Dr")),
            ("name.middleName", json!("K")),
            ("phoneNumbers[type eq \"work\"].value", json!(["1"])),
            ("phoneNumbers", json!(["1", "2"])),
            ("department", json!("Sales")),
            (format!("{ENTERPRISE}:department").as_str(), json!("Sales")),
            ("manager", json!("7")),
            ("manager.value", json!("7")),
            (format!("{ENTERPRISE}:floor").as_str(), json!(3)),
            (format!("{CUSTOM}:tags").as_str(), json!(["a", "b"])),
            (format!("{CUSTOM}:nul").as_str(), Value::Null),
            ("costCenter", Value::Null),
        ] {
            let mapping = mapping_to(path);
            assert_eq!(mapped_values(&mapping, &stored(&mapping, &ada()))["ours"], value, "{path}");
        }
        for path in
            ["", "id", "name", "dept", "password", "urn:ietf:params:scim:schemas:core:2.0:User:password"]
        {
            assert_eq!(MappedPath::parse(path), None, "{path}");
        }
    }

    #[test]
    fn a_patch_changes_only_the_custom_attribute_that_it_names() {
        let tags = format!("{CUSTOM}:tags");
        let (tags, mapping) = (tags.as_str(), mapping_to(&tags));
        for (operation, value) in [
            (json!({"op": "replace", "path": "title", "value": "x"}), json!(["a", "b"])),
            (json!({"op": "replace", "path": CUSTOM, "value": {"other": "x"}}), json!(["a", "b"])),
            (json!({"op": "Replace", "path": tags, "value": "c"}), json!("c")),
            (json!({"op": "replace", "value": {tags: "c"}}), json!("c")),
            (json!({"op": "replace", "value": {CUSTOM: {"tags": "c"}}}), json!("c")),
            (json!({"op": "Add", "path": tags, "value": ["b", "c"]}), json!(["a", "b", "c"])),
            (json!({"op": "Remove", "path": tags, "value": ["a"]}), json!(["b"])),
            (json!({"op": "Remove", "path": tags}), Value::Null),
            (json!({"op": "remove", "path": CUSTOM}), Value::Null),
        ] {
            let (before, mut after) = (stored(&mapping, &ada()), ScimObject::new());
            keep_custom_attributes(&mapping, Some(&before), &json!({"Operations": [operation]}), &mut after);
            assert_eq!(mapped_values(&mapping, &after)["ours"], value, "{operation}");
        }
    }

    proptest! {
        #[test]
        fn no_mapping_changes_a_standard_attribute(
            path in "(urn:|urn:ietf:params:scim:schemas:(core|extension:enterprise):2\\.0:User|title|password|manager|é|\\.|:|\\[){1,5}",
        ) {
            let mapping = mapping_to(&path);
            let resource = stored(&mapping, &ada());
            prop_assert!(mapped_values(&mapping, &resource)["ours"] != "secret");
            prop_assert_eq!(ScimKind::User.read(&resource.into()), ScimKind::User.read(&ada()));
        }
    }
}
