//! A tenant's declared attributes as fields of a form, on the hosted pages and in the console.
//!
//! A form carries a digest of what each field showed, and only a changed field enters the patch. So saving a form keeps
//! the values that it lacks, those that another writer changed meanwhile, and old ones that do not fit their type.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::documents::{AttributeKind, Tenant, UserAttribute};
use hellojohn_service::FieldError;
use hellojohn_texts::{Language, text};
use serde::Serialize;
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

/// The hidden field with `NAME:DIGEST` for each editable field. It is one field, because a request has few parameters.
pub const SHOWN: &str = "attributes_shown";

/// The value `attributes` of the template `attribute_fields.html`.
#[derive(Debug, Serialize)]
pub struct AttributeForm<'a> {
    fields: Vec<AttributeField<'a>>,
    shown: String,
}

#[derive(Debug, Serialize)]
struct AttributeField<'a> {
    /// The name in the form and in errors.
    name: String,
    label: &'a str,
    control: AttributeControl,
    texts: Vec<String>,
    /// The declared choices, then the values that are none of them.
    options: Vec<String>,
    is_number: bool,
    is_optional: bool,
    /// Whether the browser refuses the form while the field is empty.
    must_be_filled: bool,
    is_editable: bool,
    wrong: &'static str,
}

#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
enum AttributeControl {
    Line,
    Select,
    Checkbox,
    Lines,
    Checkboxes,
}

impl AttributeControl {
    fn of(attribute: &UserAttribute) -> Self {
        match (attribute.kind, attribute.choices.is_empty()) {
            (AttributeKind::Boolean, _) => Self::Checkbox,
            (AttributeKind::List, true) => Self::Lines,
            (AttributeKind::List, false) => Self::Checkboxes,
            (AttributeKind::Text, false) => Self::Select,
            (AttributeKind::Text | AttributeKind::Number, _) => Self::Line,
        }
    }
}

/// How a form offers an attribute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AttributeOffer {
    /// Without a field.
    LeftOut,
    /// With a field that cannot be edited.
    ReadOnly,
    /// At registration, where a required attribute must be filled in.
    ToNewUser,
    /// For its user, who cannot empty a required attribute.
    ToUser,
    /// For an administrator, who may also empty a required attribute.
    ToAdministrator,
}

impl<'a> AttributeForm<'a> {
    /// The fields with the `stored` values. After a refusal, they show the refused `patch` and its `errors`.
    pub fn new(
        tenant: &'a Tenant,
        offer: impl Fn(&str) -> AttributeOffer,
        stored: &Map<String, Value>,
        (patch, errors): (&Map<String, Value>, &[FieldError]),
        language: Language,
    ) -> Self {
        let (mut fields, mut shown) = (Vec::new(), Vec::new());
        for (name, attribute) in &tenant.settings.attributes {
            let offer = offer(name);
            if offer == AttributeOffer::LeftOut {
                continue;
            }
            let is_editable = offer != AttributeOffer::ReadOnly;
            let before = texts_of(attribute, stored.get(name));
            if is_editable {
                shown.push(mark(name, &before));
            }
            let is_for_user = matches!(offer, AttributeOffer::ToNewUser | AttributeOffer::ToUser);
            let is_required = attribute.required && is_for_user;
            let texts = texts_of(attribute, patch.get(name).or(stored.get(name)));
            let field = format!("custom.{name}");
            // The limit on all attributes together is reported at each changed field.
            let is_meant = |error: &&FieldError| {
                error.field == field || error.field == "custom" && patch.contains_key(name)
            };
            let wrong =
                errors.iter().find(is_meant).map_or("", |error| text(language, words_for(attribute, error)));
            let others = texts.iter().filter(|&given| !attribute.choices.contains(given));
            fields.push(AttributeField {
                name: field,
                label: attribute.label.as_deref().unwrap_or(name),
                control: AttributeControl::of(attribute),
                options: attribute.choices.iter().chain(others).cloned().collect(),
                texts,
                is_number: attribute.kind == AttributeKind::Number,
                is_optional: is_for_user && !attribute.required,
                must_be_filled: is_required && (offer == AttributeOffer::ToNewUser || !before.is_empty()),
                is_editable,
                wrong,
            });
        }
        Self { fields, shown: shown.join(" ") }
    }

    /// The label of each field, by its name in errors.
    pub fn labels(&self) -> BTreeMap<String, &'a str> {
        self.fields.iter().map(|field| (field.name.clone(), field.label)).collect()
    }
}

/// The merge patch of the attributes that a posted form has changed.
pub fn read_attribute_patch<'a>(
    tenant: &Tenant,
    posted: impl Iterator<Item = (&'a str, &'a str)>,
) -> Map<String, Value> {
    let posted = Vec::from_iter(posted);
    let shown = posted.iter().find(|(key, _)| *key == SHOWN).map_or("", |(_, marks)| *marks);
    let mut patch = Map::new();
    for was in shown.split(' ') {
        let name = was.split(':').next().unwrap_or_default();
        let Some(attribute) = tenant.settings.attributes.get(name) else { continue };
        // Each box of a list has `/N` after the name, because a parameter cannot be repeated.
        let field = format!("custom.{name}");
        let own = posted.iter().filter(|(key, _)| key.split('/').next() == Some(field.as_str()));
        let typed: Value = own.flat_map(|(_, typed)| typed.lines()).collect();
        let texts = texts_of(attribute, Some(&typed));
        if mark(name, &texts) != was {
            let is_checkbox = attribute.kind == AttributeKind::Boolean;
            patch.insert(
                name.to_owned(),
                if is_checkbox { Value::Bool(!texts.is_empty()) } else { texts.into() },
            );
        }
    }
    patch
}

/// A value as its control shows it, and as the browser sends it back.
fn texts_of(attribute: &UserAttribute, value: Option<&Value>) -> Vec<String> {
    let Some(value) = value else { return Vec::new() };
    let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let line = |item: &Value| {
        let whole = item.as_str().map_or_else(|| item.to_string(), str::to_owned);
        whole.replace(char::is_control, " ").trim().to_owned()
    };
    let mut texts: Vec<String> =
        items.iter().filter(|item| !item.is_null()).map(line).filter(|line| !line.is_empty()).collect();
    match AttributeControl::of(attribute) {
        AttributeControl::Checkbox => {
            let is_ticked = attribute.convert(value) == Ok(Some(Value::Bool(true)));
            Vec::from_iter(is_ticked.then(|| "true".to_owned()))
        }
        AttributeControl::Checkboxes => {
            texts.sort_unstable();
            texts.dedup();
            texts
        }
        AttributeControl::Line | AttributeControl::Select if texts.len() > 1 => vec![texts.join(", ")],
        AttributeControl::Line | AttributeControl::Select | AttributeControl::Lines => texts,
    }
}

fn mark(name: &str, texts: &[String]) -> String {
    let digest: [u8; 32] = Sha256::digest(texts.join("\n")).into();
    format!("{name}:{}", URL_SAFE_NO_PAD.encode(&digest[..9]))
}

fn words_for(attribute: &UserAttribute, error: &FieldError) -> &'static str {
    match &*error.code {
        "required" => "attribute_missing",
        "too_long" => "attribute_long",
        "invalid_type" if attribute.kind == AttributeKind::Number => "attribute_number",
        _ => "attribute_wrong",
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    proptest! {
        /// Otherwise an untouched field would count as changed.
        #[test]
        fn what_a_control_shows_comes_back_the_same(
            kind in prop::sample::select(
                vec![AttributeKind::Text, AttributeKind::Number, AttributeKind::Boolean, AttributeKind::List]
            ),
            choices in prop::collection::vec("[ab]", 0..2),
            stored in prop::collection::vec(prop_oneof!["[ab \\r\\n\\t]{0,4}", "\\PC{0,6}", "yes"], 0..3),
        ) {
            let attribute = UserAttribute { kind, choices, ..UserAttribute::default() };
            let shown = texts_of(&attribute, Some(&json!(stored)));
            let sent: Value = shown.join("\r\n").lines().collect();
            prop_assert_eq!(texts_of(&attribute, Some(&sent)), shown);
        }
    }
}
