//! Fills the attributes of a user from a provider, a directory or a SCIM source.
//!
//! The source's values arrive under our names of the attributes. `null` says that the source has no value. An attribute
//! without an entry stays as it is.

use hellojohn_control::documents::{AttributeKind, AttributeMisfit, Tenant, TenantSettings, UserAttribute};
use hellojohn_domain::accounts::user::{User, UserId};
use serde_json::{Map, Value};

use crate::accounts::fields::FieldErrors;

/// Applies the values of the source with this name. Returns whether the account has changed, and must be stored.
///
/// A value that cannot be stored is removed. It must not refuse a login, nor a request that disables the user.
pub(crate) fn follow_attributes(
    tenant: &Tenant,
    source: &str,
    values: &Map<String, Value>,
    user: &mut User,
) -> bool {
    if values.is_empty() {
        return false;
    }
    let before = user.custom.clone();
    for (attribute, reason) in replace_values(&tenant.settings, values, &mut user.custom) {
        log_left_out(tenant, source, Some(user.id), &attribute, &reason);
    }
    user.custom != before
}

/// `user` is `None` before the account is known. The reason must not contain the value.
pub(crate) fn log_left_out(
    tenant: &Tenant,
    source: &str,
    user: Option<UserId>,
    attribute: &str,
    reason: &str,
) {
    let (tenant, user) = (tenant.slug.as_str(), user.map(tracing::field::display));
    tracing::warn!(tenant, source, user, attribute, reason, "a mapped attribute was left out");
}

/// What the test of a source shows for each attribute.
pub(crate) fn describe_attributes(settings: &TenantSettings, values: &Map<String, Value>) -> Vec<String> {
    let mut custom = Map::new();
    let refused = replace_values(settings, values, &mut custom);
    let describe = |name: &String| match (custom.get(name), refused.iter().find(|(of, _)| of == name)) {
        (Some(Value::String(text)), _) => format!("{name}: {text}"),
        (Some(value), _) => format!("{name}: {value}"),
        (None, Some((_, reason))) => format!("{name} is left out: {reason}"),
        (None, None) => format!("{name} has no value"),
    };
    values.keys().map(describe).collect()
}

/// Returns the attributes that were left out, each with a reason that does not contain the value.
fn replace_values(
    settings: &TenantSettings,
    values: &Map<String, Value>,
    custom: &mut Map<String, Value>,
) -> Vec<(String, String)> {
    // The former values go first, so that the room for a new one does not depend on them.
    custom.retain(|name, _| !values.contains_key(name));
    let mut refused = Vec::new();
    for (name, value) in values {
        match convert(settings.attributes.get(name), value) {
            Ok(None) => {}
            Ok(Some(value)) => {
                custom.insert(name.clone(), value);
                let mut errors = FieldErrors::default();
                errors.custom(custom);
                if let Some(error) = errors.into_errors().first() {
                    custom.remove(name);
                    refused.push((name.clone(), format!("the user's attributes {}", error.message)));
                }
            }
            Err(misfit) => refused.push((name.clone(), format!("it {misfit}"))),
        }
    }
    refused
}

/// An undeclared attribute is a text, or a list if it has several values.
fn convert(declared: Option<&UserAttribute>, value: &Value) -> Result<Option<Value>, AttributeMisfit> {
    if let Some(declared) = declared {
        return declared.convert(value);
    }
    let list = UserAttribute { kind: AttributeKind::List, ..UserAttribute::default() };
    Ok(match list.convert(value)? {
        Some(Value::Array(mut texts)) if texts.len() == 1 => texts.pop(),
        texts => texts,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn object(value: &Value) -> Map<String, Value> {
        value.as_object().unwrap().clone()
    }

    fn with_number(name: &str) -> TenantSettings {
        let number = UserAttribute { kind: AttributeKind::Number, ..UserAttribute::default() };
        TenantSettings { attributes: [(name.to_owned(), number)].into(), ..TenantSettings::default() }
    }

    #[test]
    fn mapped_values_are_converted_or_removed_and_others_stay() {
        let mut custom = object(&json!({"own": 1, "gone": "x", "nested": "x"}));
        let values =
            json!({"floor": ["3"], "gone": null, "nested": {"a": 1}, "one": [7], "several": ["a", "", "b"]});
        let refused = replace_values(&with_number("floor"), &object(&values), &mut custom);
        assert_eq!(Value::Object(custom), json!({"own": 1, "floor": 3, "one": "7", "several": ["a", "b"]}));
        assert_eq!(refused, [("nested".to_owned(), "it must be one line of text".to_owned())]);
    }

    #[test]
    fn a_mapped_value_beyond_the_size_limit_is_left_out() {
        let mut custom = object(&json!({"large": "x"}));
        let values = object(&json!({"large": vec!["x".repeat(2000); 9], "small": "y"}));
        assert_eq!(replace_values(&TenantSettings::default(), &values, &mut custom).len(), 1);
        assert_eq!(Value::Object(custom), json!({"small": "y"}));
    }

    #[test]
    fn the_test_of_a_source_shows_what_would_be_stored() {
        let values = object(&json!({"department": ["Sales"], "floor": "top", "job": null}));
        let misfit = "floor is left out: it must be a number, such as 42 or 1.5";
        assert_eq!(
            describe_attributes(&with_number("floor"), &values),
            ["department: Sales", misfit, "job has no value"]
        );
    }
}
