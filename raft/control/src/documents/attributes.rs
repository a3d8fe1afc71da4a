//! The attributes that a tenant declares for its users. Their values are in `custom` of each account.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};

use super::TenantSettings;
use super::declaration::declare::object;
use super::declaration::value::{TextRule, choices};
use crate::validate::DocumentErrors;

/// Longest name of an attribute, in bytes.
const MAX_NAME: usize = 64;
/// Longest text in an attribute, in characters. It is Keycloak's default.
const MAX_TEXT: usize = 2048;

/// Names by which applications know a user, or which state that something was verified (OpenID Connect Core §5.1).
const IDENTIFYING: [&str; 8] = [
    "sub",
    "id",
    "username",
    "preferred_username",
    "nickname",
    "email",
    "email_verified",
    "phone_number_verified",
];
/// The attribute whose value `phone_number_verified` is about.
const PHONE_NUMBER: &str = "phone_number";

/// The type of an attribute's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttributeKind {
    /// One line of text.
    Text,
    /// A number.
    Number,
    /// True or false.
    Boolean,
    /// A list of texts.
    List,
}

/// What users may do with an attribute of their own account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttributeAccess {
    /// They do not see it.
    Hidden,
    /// They see it.
    Read,
    /// They see and change it.
    Write,
}

choices! {
    AttributeKind { Text, Number, Boolean, List }
    AttributeAccess { Hidden, Read, Write }
}

object! {
    /// An attribute of the tenant's users.
    pub struct UserAttribute in "camelCase", patch UserAttributePatch {
        /// The type of the value: `text`, `number`, `boolean`, or a `list` of texts. Default: `text`.
        RecentLogin kind: AttributeKind = AttributeKind::Text;
        /// The label in forms. Default: the attribute's name.
        Harmless label: Option<String> [TextRule::Short("Department")] = None;
        /// The allowed values of a text or a list. Default: any value.
        RecentLogin choices: Vec<String> [TextRule::Short("Finance")] = Vec::new();
        /// Whether users must fill it in at registration, and cannot empty it. A boolean must then be true. It needs
        /// `user: write`. Default: false.
        RecentLogin required: bool = false;
        /// What users may do with their own value: `hidden`, `read` or `write`. Default: `hidden`.
        RecentLogin user: AttributeAccess = AttributeAccess::Hidden;
    }
}

/// Why a value does not fit its attribute. The text follows the name of the field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AttributeMisfit {
    /// It is a list or an object, or has a control character.
    #[error("must be one line of text")]
    NotText,
    /// A text is too long.
    #[error("must have at most {MAX_TEXT} characters")]
    TooLong,
    /// It is no number.
    #[error("must be a number, such as 42 or 1.5")]
    NotNumber,
    /// It is no boolean.
    #[error("must be true or false")]
    NotBoolean,
    /// It is none of these choices.
    #[error("must be one of: {}", .0.join(", "))]
    NoChoice(Vec<String>),
}

impl AttributeMisfit {
    /// The code of the field's error.
    pub const fn code(&self) -> &'static str {
        match self {
            Self::TooLong => "too_long",
            Self::NotText | Self::NotNumber | Self::NotBoolean => "invalid_type",
            Self::NoChoice(_) => "invalid_choice",
        }
    }
}

impl UserAttribute {
    /// The value as it is stored, or `None` if it is empty.
    ///
    /// Forms, CSV files, LDAP and SAML have only texts, so a text is read as the declared type. A list of one value counts as
    /// that value, and the other way round.
    ///
    /// # Errors
    /// Why the value does not fit.
    pub fn convert(&self, value: &Value) -> Result<Option<Value>, AttributeMisfit> {
        let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        let is_empty =
            |item: &Value| item.is_null() || item.as_str().is_some_and(|text| text.trim().is_empty());
        let items: Vec<&Value> = items.iter().filter(|item| !is_empty(item)).collect();
        let converted = match (self.kind, items.as_slice()) {
            (_, []) => return Ok(None),
            (AttributeKind::Text, [item]) => self.text(item)?,
            (AttributeKind::Text, _) => return Err(AttributeMisfit::NotText),
            (AttributeKind::Number, [item]) => number(item).ok_or(AttributeMisfit::NotNumber)?,
            (AttributeKind::Number, _) => return Err(AttributeMisfit::NotNumber),
            (AttributeKind::Boolean, [item]) => boolean(item).ok_or(AttributeMisfit::NotBoolean)?,
            (AttributeKind::Boolean, _) => return Err(AttributeMisfit::NotBoolean),
            (AttributeKind::List, items) => {
                items.iter().map(|item| self.text(item)).collect::<Result<_, _>>()?
            }
        };
        Ok(Some(converted))
    }

    /// A choice is found in any case, and stored as it is declared.
    fn text(&self, item: &Value) -> Result<Value, AttributeMisfit> {
        let text = match item {
            Value::String(text) => text.trim().to_owned(),
            Value::Number(_) | Value::Bool(_) => item.to_string(),
            Value::Null | Value::Array(_) | Value::Object(_) => return Err(AttributeMisfit::NotText),
        };
        if text.chars().any(char::is_control) {
            return Err(AttributeMisfit::NotText);
        }
        if text.chars().count() > MAX_TEXT {
            return Err(AttributeMisfit::TooLong);
        }
        if self.choices.is_empty() || self.choices.contains(&text) {
            return Ok(text.into());
        }
        let text = text.to_lowercase();
        let choice = self.choices.iter().find(|choice| choice.to_lowercase() == text);
        choice
            .map(|choice| choice.as_str().into())
            .ok_or_else(|| AttributeMisfit::NoChoice(self.choices.clone()))
    }

    fn check_rules(&self, name: &str, errors: &mut DocumentErrors) {
        let field = format!("settings.attributes.{name}");
        check_name(name, &field, errors);
        if !self.choices.is_empty() && matches!(self.kind, AttributeKind::Number | AttributeKind::Boolean) {
            errors.add(format!("{field}.choices"), "invalid_value", "only a text or a list can have choices");
        }
        if self.user != AttributeAccess::Write {
            if self.required {
                let message = "users could not fill it in; set user to write, or switch required off";
                errors.add(format!("{field}.required"), "invalid_value", message);
            }
        } else if is_never_writable_attribute(name) {
            let message = "applications identify users by this name, so users cannot change it; set user to read, or \
                           choose another name";
            errors.add(format!("{field}.user"), "reserved_attribute", message);
        }
    }
}

fn number(item: &Value) -> Option<Value> {
    let Some(text) = item.as_str() else { return item.is_number().then(|| item.clone()) };
    let text = text.trim();
    let number = match text.parse::<i64>() {
        Ok(whole) => Number::from(whole),
        Err(_) => Number::from_f64(text.parse().ok()?)?,
    };
    Some(Value::Number(number))
}

fn boolean(item: &Value) -> Option<Value> {
    let text = item.as_str().map_or_else(|| item.to_string(), |text| text.trim().to_ascii_lowercase());
    match text.as_str() {
        "true" | "yes" | "on" | "1" => Some(Value::Bool(true)),
        "false" | "no" | "off" | "0" => Some(Value::Bool(false)),
        _ => None,
    }
}

/// Whether applications identify a user by an attribute of this name. Some of them ignore case.
pub fn is_identifying_attribute(name: &str) -> bool {
    IDENTIFYING.iter().any(|identifying| identifying.eq_ignore_ascii_case(name))
}

/// Whether an attribute of this name cannot have `user: write`.
pub fn is_never_writable_attribute(name: &str) -> bool {
    is_identifying_attribute(name) || name.eq_ignore_ascii_case(PHONE_NUMBER)
}

/// Whether an attribute can be declared or mapped under this name.
pub fn is_attribute_name(name: &str) -> bool {
    name.len() <= MAX_NAME
        && name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte))
}

fn check_name(name: &str, field: &str, errors: &mut DocumentErrors) {
    if !is_attribute_name(name) {
        let message = format!(
            "must begin with a letter, and have at most {MAX_NAME} letters, digits, '_', '-' and '.'"
        );
        errors.add(field, "invalid_name", message);
    }
}

/// A source must not choose whom its user passes for.
fn check_mapping(source: &str, mapping: &BTreeMap<String, String>, errors: &mut DocumentErrors) {
    for name in mapping.keys() {
        let field = format!("settings.{source}.attributes.{name}");
        check_name(name, &field, errors);
        if is_identifying_attribute(name) {
            let message =
                "applications identify users by this name, so a source cannot fill it; choose another name";
            errors.add(field, "reserved_attribute", message);
        }
    }
}

impl TenantSettings {
    pub(super) fn check_attributes(&self, errors: &mut DocumentErrors) {
        for (name, attribute) in &self.attributes {
            attribute.check_rules(name, errors);
        }
        for (name, provider) in &self.social_providers {
            check_mapping(&format!("socialProviders.{name}"), &provider.attributes, errors);
        }
        for (name, directory) in &self.directories {
            check_mapping(&format!("directories.{name}"), &directory.attributes, errors);
        }
        for (name, source) in &self.scim_sources {
            check_mapping(&format!("scimSources.{name}"), &source.attributes, errors);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn of_kind(kind: AttributeKind) -> UserAttribute {
        UserAttribute { kind, ..UserAttribute::default() }
    }

    fn codes(name: &str, attribute: &UserAttribute) -> Vec<String> {
        let mut errors = DocumentErrors::default();
        attribute.check_rules(name, &mut errors);
        errors.into_result().err().into_iter().flatten().map(|error| error.code).collect()
    }

    #[test]
    fn a_text_is_read_as_the_declared_type() {
        for (kind, given, stored) in [
            (AttributeKind::Text, json!([" Sales "]), json!("Sales")),
            (AttributeKind::Text, json!(7), json!("7")),
            (AttributeKind::Number, json!(" 042"), json!(42)),
            (AttributeKind::Number, json!("1.5"), json!(1.5)),
            (AttributeKind::Boolean, json!("TRUE"), json!(true)),
            (AttributeKind::Boolean, json!(false), json!(false)),
            (AttributeKind::List, json!("a"), json!(["a"])),
            (AttributeKind::List, json!(["a", "", 1]), json!(["a", "1"])),
        ] {
            assert_eq!(of_kind(kind).convert(&given), Ok(Some(stored)));
            assert_eq!(of_kind(kind).convert(&json!([" ", null])), Ok(None));
        }
    }

    #[test]
    fn a_value_of_another_type_is_refused() {
        for (kind, given, misfit) in [
            (AttributeKind::Text, json!(["a", "b"]), AttributeMisfit::NotText),
            (AttributeKind::Text, json!("a\nb"), AttributeMisfit::NotText),
            (AttributeKind::Text, json!("x".repeat(MAX_TEXT + 1)), AttributeMisfit::TooLong),
            (AttributeKind::Number, json!("NaN"), AttributeMisfit::NotNumber),
            (AttributeKind::Boolean, json!("maybe"), AttributeMisfit::NotBoolean),
            (AttributeKind::List, json!([{}]), AttributeMisfit::NotText),
        ] {
            assert_eq!(of_kind(kind).convert(&given), Err(misfit));
        }
    }

    #[test]
    fn a_choice_is_stored_as_it_is_declared() {
        let attribute = UserAttribute { choices: vec!["Finance".to_owned()], ..UserAttribute::default() };
        assert_eq!(attribute.convert(&json!("FINANCE")), Ok(Some(json!("Finance"))));
        assert_eq!(attribute.convert(&json!("Sales")).unwrap_err().to_string(), "must be one of: Finance");
    }

    #[test]
    fn users_never_write_what_identifies_them() {
        let writable = UserAttribute { user: AttributeAccess::Write, ..UserAttribute::default() };
        for name in ["preferred_username", "nickname", "Email", "phone_number", "phone_number_verified"] {
            assert_eq!(codes(name, &writable), ["reserved_attribute"], "{name}");
            assert!(codes(name, &UserAttribute::default()).is_empty(), "{name}");
        }
        assert!(codes("department", &writable).is_empty());
        assert_eq!(codes("cost center", &writable), ["invalid_name"]);
    }

    proptest! {
        #[test]
        fn a_stored_value_fits_its_attribute(
            kind in prop::sample::select(
                vec![AttributeKind::Text, AttributeKind::Number, AttributeKind::Boolean, AttributeKind::List]
            ),
            texts in prop::collection::vec(prop_oneof!["\\PC{0,6}", " ?-?[0-9.]{1,4}", "(on|No|1)"], 0..3),
        ) {
            let attribute = of_kind(kind);
            if let Ok(Some(stored)) = attribute.convert(&json!(texts)) {
                prop_assert_eq!(attribute.convert(&stored), Ok(Some(stored.clone())));
            }
        }
    }
}
