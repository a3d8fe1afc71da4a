//! Any value is refused or gets its attribute's type, and a stored value converts to itself.

#![no_main]

use hellojohn_control::documents::{AttributeKind, UserAttribute};
use libfuzzer_sys::fuzz_target;
use serde_json::{Value, json};

const KINDS: [AttributeKind; 4] =
    [AttributeKind::Text, AttributeKind::Number, AttributeKind::Boolean, AttributeKind::List];

fuzz_target!(|text: &str| {
    let parts: Vec<&str> = text.split(',').collect();
    for value in [json!(text), json!(parts), serde_json::from_str(text).unwrap_or_default()] {
        for kind in KINDS {
            for choices in [Vec::new(), vec!["Finance".to_owned(), "7".to_owned()]] {
                check(&UserAttribute { kind, choices, ..UserAttribute::default() }, &value);
            }
        }
    }
});

fn check(attribute: &UserAttribute, value: &Value) {
    let Ok(Some(stored)) = attribute.convert(value) else { return };
    let is_line = |item: &Value| {
        item.as_str().is_some_and(|text| {
            (1..=2048).contains(&text.chars().count())
                && text == text.trim()
                && !text.contains(char::is_control)
                && (attribute.choices.is_empty() || attribute.choices.iter().any(|choice| choice == text))
        })
    };
    let fits = match attribute.kind {
        AttributeKind::Text => is_line(&stored),
        AttributeKind::Number => stored.is_number(),
        AttributeKind::Boolean => stored.is_boolean(),
        AttributeKind::List => {
            stored.as_array().is_some_and(|items| !items.is_empty() && items.iter().all(is_line))
        }
    };
    assert!(fits, "{stored}");
    assert_eq!(attribute.convert(&stored), Ok(Some(stored)));
}
