//! Puts JSON Schemas into words.

use serde_json::Value;

use super::markdown::{description, unquoted};

/// Writes the link to an object, which has a name if it is a named schema.
pub(super) type ObjectLink<'a> = &'a dyn Fn(Option<&str>) -> String;

/// An object inside a field.
pub(super) struct InnerObject<'a> {
    /// The way from the field to the object: nothing, `[]` in a list, or `.NAME` in a map.
    pub(super) steps: String,
    pub(super) name: Option<&'a str>,
    pub(super) schema: &'a Value,
}

/// Schemas by name, as in `components.schemas`.
#[derive(Clone, Copy)]
pub(super) struct NamedSchemas<'a>(pub(super) &'a Value);

impl<'a> NamedSchemas<'a> {
    /// The schema behind references and `null`, with its name.
    pub(super) fn resolve(self, schema: &'a Value) -> (Option<&'a str>, &'a Value) {
        if let Some(name) =
            schema["$ref"].as_str().and_then(|path| path.strip_prefix("#/components/schemas/"))
        {
            let (inner_name, target) = self.resolve(self.0.get(name).unwrap());
            return (inner_name.or(Some(name)), target);
        }
        let choices = choices(schema);
        if choices.len() == 1 { self.resolve(choices[0]) } else { (None, schema) }
    }

    pub(super) fn find_object(self, schema: &'a Value) -> Option<InnerObject<'a>> {
        let (name, schema) = self.resolve(schema);
        if has_fields(schema) {
            return Some(InnerObject { steps: String::new(), name, schema });
        }
        let (step, inner) = match schema.get("items") {
            Some(items) => ("[]", items),
            None => (".NAME", schema.get("additionalProperties")?),
        };
        let object = self.find_object(inner)?;
        Some(InnerObject {
            steps: format!("{step}{}", object.steps),
            name: object.name,
            schema: object.schema,
        })
    }

    /// The type of a value with its limits.
    pub(super) fn describe_type(self, schema: &'a Value, link: ObjectLink<'_>) -> String {
        let (name, schema) = self.resolve(schema);
        let choices = choices(schema);
        let is_one_of_objects =
            name.is_some() && choices.iter().any(|choice| has_fields(self.resolve(choice).1));
        // The codes of errors are too many for a cell.
        if has_fields(schema) || is_one_of_objects || name == Some("ProblemCode") {
            return link(name);
        }
        if !choices.is_empty() {
            let types: Vec<_> = choices.into_iter().map(|choice| self.describe_type(choice, link)).collect();
            return types.join(" or ");
        }
        let values = items(&schema["enum"]).chain(schema.get("const")).filter(|value| !value.is_null());
        let values: Vec<_> = values.map(|value| format!("`{}`", unquoted(value))).collect();
        if !values.is_empty() {
            return values.join(" or ");
        }
        let (limits, entry) = (describe_limits(schema), &schema["additionalProperties"]);
        let types = items(&schema["type"]).chain([&schema["type"]]).filter_map(Value::as_str);
        match types.filter(|kind| *kind != "null").collect::<Vec<_>>().join(" or ").as_str() {
            "" => "any value".to_owned(),
            "array" => format!("list{limits} of {}", self.describe_type(&schema["items"], link)),
            "object" if entry.is_object() => format!("map{limits} of {}", self.describe_type(entry, link)),
            kind => format!("{kind}{limits}"),
        }
    }

    /// The description of a field or a parameter, or else that of its type, and its default.
    pub(super) fn describe_meaning(self, own_description: &str, schema: &'a Value) -> String {
        let target = self.resolve(schema).1;
        let text = if own_description.is_empty() { description(target) } else { own_description.to_owned() };
        let default = [schema, &schema["anyOf"][0], target].into_iter().find_map(|part| part.get("default"));
        let default = default.filter(|value| !value.is_null() && !value.is_object()).map(unquoted);
        // A description knows more, for example that a default depends on another field.
        match default
            .filter(|value| !value.is_empty() && value != "[]" && !text.to_lowercase().contains("default"))
        {
            Some(default) => format!("{text} Default: `{default}`."),
            None => text,
        }
    }
}

/// The items of an array. Any other value has none.
pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// The entries of an object. Any other value has none.
pub(super) fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

pub(super) fn has_fields(schema: &Value) -> bool {
    schema["properties"].is_object()
}

/// The alternatives of a schema, without `null`.
pub(super) fn choices(schema: &Value) -> Vec<&Value> {
    items(&schema["anyOf"]).chain(items(&schema["oneOf"])).filter(|choice| choice["type"] != "null").collect()
}

fn describe_limits(schema: &Value) -> String {
    let mut limits: Vec<String> = schema.get("format").map(unquoted).into_iter().collect();
    for (least, most, unit) in [
        ("minimum", "maximum", ""),
        ("minLength", "maxLength", " characters"),
        ("minItems", "maxItems", ""),
        ("minProperties", "maxProperties", ""),
    ] {
        match (schema.get(least), schema.get(most)) {
            (Some(least), Some(most)) => limits.push(format!("{least} to {most}{unit}")),
            (None, Some(most)) => limits.push(format!("up to {most}{unit}")),
            (Some(least), None) if least.as_u64() > Some(1) => limits.push(format!("at least {least}{unit}")),
            _ => {}
        }
    }
    if schema["writeOnly"] == true {
        limits.push("write-only".to_owned());
    }
    if limits.is_empty() { String::new() } else { format!(" ({})", limits.join(", ")) }
}
