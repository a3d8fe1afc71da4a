//! Brings derived schemas into the form that generators of clients handle well.

use serde_json::{Map, Value, json};

pub(super) fn simplify(schema: &mut Value, is_response: bool) {
    if schema == true {
        *schema = json!({});
    }
    let Value::Object(schema) = schema else { return };
    // Some generators ignore a reference that has other keywords beside it.
    if schema.contains_key("$ref") {
        return schema
            .retain(|keyword, _| keyword == "$ref" || keyword.starts_with("x-") && keyword != "x-default");
    }
    // Generated clients send every default, so only those marked with `x-default` are published.
    schema.remove("default");
    if let Some(default) = schema.remove("x-default") {
        schema.insert("default".to_owned(), default);
    }
    // Rust's number types are no formats of OpenAPI.
    if schema
        .get("format")
        .and_then(Value::as_str)
        .is_some_and(|format| format.contains("int") || format == "double")
    {
        schema.remove("format");
    }
    // A later release can add fields to a response.
    if is_response && schema.get("additionalProperties").is_some_and(|others| others == false) {
        schema.remove("additionalProperties");
    }
    if let Some(Value::String(description)) = schema.get_mut("description") {
        *description = join_lines(description);
    }
    merge_constants(schema);
    let required = schema.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    for (keyword, inner) in schema {
        match (keyword.as_str(), inner) {
            ("properties", Value::Object(fields)) => {
                for (name, field) in fields {
                    // A response leaves such a field out.
                    if is_response && !required.iter().any(|one| one == name) {
                        without_null(field);
                    }
                    simplify(field, is_response);
                }
            }
            ("anyOf" | "oneOf", Value::Array(choices)) => {
                choices.iter_mut().for_each(|choice| simplify(choice, is_response));
            }
            ("items", inner) | ("additionalProperties", inner @ Value::Object(_)) => {
                simplify(inner, is_response);
            }
            _ => {}
        }
    }
}

/// Variants with doc comments are derived as one schema each. Generators want a plain `enum`.
fn merge_constants(schema: &mut Map<String, Value>) {
    let Some(Value::Array(choices)) = schema.get("oneOf") else { return };
    let constants = |choice: &Value| {
        choice.get("const").map(|one| vec![one.clone()]).or(choice["enum"].as_array().cloned())
    };
    if let Some(values) = choices.iter().map(constants).collect::<Option<Vec<_>>>() {
        schema.remove("oneOf");
        schema.extend([("type".to_owned(), json!("string")), ("enum".to_owned(), values.concat().into())]);
    }
}

pub(super) fn without_null(schema: &mut Value) {
    let Value::Object(schema) = schema else { return };
    for keyword in ["type", "enum", "anyOf"] {
        let Some(Value::Array(choices)) = schema.get_mut(keyword) else { continue };
        choices.retain(|choice| !choice.is_null() && choice != "null" && choice["type"] != "null");
        match (keyword, choices.clone().as_slice()) {
            ("type", [only]) => schema[keyword] = only.clone(),
            ("anyOf", [Value::Object(only)]) => {
                schema.remove(keyword);
                for (keyword, value) in only {
                    schema.entry(keyword).or_insert_with(|| value.clone());
                }
            }
            _ => {}
        }
    }
}

/// Undoes the line breaks of a doc comment. Paragraphs, list items and table rows keep theirs.
pub(super) fn join_lines(comment: &str) -> String {
    let mut text = String::new();
    for line in comment.trim().lines().map(str::trim) {
        let joint = match line {
            "" => "\n\n",
            _ if text.is_empty() || text.ends_with('\n') => "",
            _ if line.starts_with("- ") || line.starts_with('|') => "\n",
            _ => " ",
        };
        text.extend([joint, line]);
    }
    text
}
