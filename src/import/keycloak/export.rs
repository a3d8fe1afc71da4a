//! Reads the values of an export. Keycloak writes a setting as `true`, `"true"` or `["true"]`, depending on its place.

use serde_json::Value;

pub(super) fn text(value: &Value) -> &str {
    value.as_str().or_else(|| value[0].as_str()).unwrap_or_default()
}

pub(super) fn some_text(value: &Value) -> Option<&str> {
    Some(text(value)).filter(|text| !text.is_empty())
}

/// A name for users. `${…}` is a key of a theme's messages.
pub(super) fn label(value: &Value) -> Option<&str> {
    some_text(value).map(str::trim).filter(|label| {
        (1..=hellojohn_control::limits::TEXT).contains(&label.len())
            && !label.starts_with("${")
            && !label.contains(char::is_control)
    })
}

pub(super) fn is_on(value: &Value) -> bool {
    *value == true || text(value).eq_ignore_ascii_case("true")
}

/// For a switch that restricts. A placeholder that nobody has filled may mean true.
pub(super) fn is_demanded(value: &Value) -> bool {
    is_on(value) || text(value).starts_with("${")
}

pub(super) fn is_on_or_absent(value: &Value) -> bool {
    value.is_null() || is_on(value)
}

pub(super) fn positive(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| text(value).parse().ok()).filter(|number| *number > 0)
}

pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub(super) fn texts(value: &Value) -> impl Iterator<Item = &str> {
    list(value).filter_map(Value::as_str)
}

pub(super) fn entries(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

pub(super) fn find<'a>(items: &'a Value, field: &str, wanted: &str) -> Option<&'a Value> {
    list(items).find(|item| item[field] == wanted)
}

/// The object without its null fields and empty lists, so that they get their defaults.
pub(super) fn compact(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !value.is_null() && !value.as_array().is_some_and(Vec::is_empty));
    }
    object
}
