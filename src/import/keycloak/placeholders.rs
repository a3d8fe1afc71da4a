//! The placeholders `${NAME}` and `${NAME:default}`, which Keycloak fills from its environment when it reads a realm file.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

/// They belong to the templates of identity providers' mappers.
const TEMPLATE_NAMES: [&str; 2] = ["ALIAS", "UUID"];
/// A realm file must not read the administrator's token.
const OWN_PREFIX: &str = "HELLOJOHN_";

struct Placeholder<'t> {
    name: &'t str,
    default: Option<&'t str>,
    /// The text behind the closing brace.
    rest: &'t str,
}

/// Fills the placeholders in all texts and field names, and returns the names of those that are left. Without `variables`
/// it changes nothing.
pub fn fill_placeholders(
    realm: &mut Value,
    variables: Option<&BTreeMap<String, String>>,
) -> BTreeSet<String> {
    let mut unfilled = BTreeSet::new();
    let mut open = vec![realm];
    while let Some(value) = open.pop() {
        match value {
            Value::String(text) if text.contains("${") => *text = fill(text, variables, &mut unfilled),
            Value::Array(items) => open.extend(items),
            Value::Object(fields) => {
                if fields.keys().any(|name| name.contains("${")) {
                    let old = std::mem::take(fields).into_iter();
                    *fields =
                        old.map(|(name, field)| (fill(&name, variables, &mut unfilled), field)).collect();
                }
                open.extend(fields.values_mut());
            }
            _ => {}
        }
    }
    unfilled
}

/// Whether the text is a secret, and not a mask, a reference to a vault, or a placeholder.
pub(super) fn is_real_secret(text: &str) -> bool {
    let has_placeholder =
        text.match_indices("${").any(|(at, start)| text.get(at + start.len()..).and_then(parse).is_some());
    !(has_placeholder || text.starts_with("${") || text.bytes().all(|byte| byte == b'*'))
}

fn fill(text: &str, variables: Option<&BTreeMap<String, String>>, unfilled: &mut BTreeSet<String>) -> String {
    let (mut filled, mut open) = (String::new(), text);
    while let Some((before, after)) = open.split_once("${") {
        filled.push_str(before);
        if let Some(Placeholder { name, default, rest }) = parse(after) {
            // A default with a placeholder of its own would end at the wrong brace.
            let is_nested = default.is_some_and(|default| default.contains("${"));
            let usable = variables.filter(|_| !is_nested && !name.starts_with(OWN_PREFIX));
            if let Some(value) = usable.and_then(|all| all.get(name).map(String::as_str).or(default)) {
                filled.push_str(value);
                open = rest;
                continue;
            }
            unfilled.insert(name.to_owned());
        }
        filled.push_str("${");
        open = after;
    }
    filled.push_str(open);
    filled
}

/// Reads what follows `${`. A name with small letters, such as `client_account`, is a key of Keycloak's messages.
fn parse(text: &str) -> Option<Placeholder<'_>> {
    let (inner, rest) = text.split_once('}')?;
    let (written, default) = inner.split_once(':').map_or((inner, None), |(name, text)| (name, Some(text)));
    let marked = written.strip_prefix("env.");
    let name = marked.unwrap_or(written);
    let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let is_key = name.bytes().any(|byte| byte.is_ascii_lowercase()) || TEMPLATE_NAMES.contains(&name);
    (is_name && (marked.is_some() || !is_key)).then_some(Placeholder { name, default, rest })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_variables_are_filled() {
        let variables = [("APP", "https://app.example"), ("client_account", "x"), ("HELLOJOHN_BEARER", "x")];
        let variables = BTreeMap::from(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let kept = ["${client_account}", "${ALIAS}.${CLAIM.sub}", "${MISSING}", "${HELLOJOHN_BEARER}"];
        let mut realm =
            json!({"${ID:web}": ["${APP}/*", "${env.APP:x}", "${URL:http://localhost:1}/"], "kept": kept});
        let unfilled = fill_placeholders(&mut realm, Some(&variables));
        let filled = ["https://app.example/*", "https://app.example", "http://localhost:1/"];
        assert_eq!(realm, json!({"web": filled, "kept": kept}));
        assert_eq!(Vec::from_iter(unfilled), ["HELLOJOHN_BEARER", "MISSING"]);
    }

    proptest! {
        #[test]
        fn without_variables_a_text_stays_and_is_no_secret(text in r"(\$\{|\}|:|A|b|env\.|é){0,10}") {
            let mut realm = json!([text]);
            let unfilled = fill_placeholders(&mut realm, None);
            prop_assert_eq!(realm, json!([text]));
            prop_assert!(unfilled.is_empty() || !is_real_secret(&text));
        }
    }
}
