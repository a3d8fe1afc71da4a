//! Programs were written against the descriptions of released versions. Every name in them must stay.

use std::collections::BTreeSet;

use serde_json::Value;

use super::description::DESCRIBED;

/// `/openapi.json` of 7ca35b4c, 69e3a278 and bed00a9d.
pub(crate) const RELEASED_DESCRIPTIONS: [&str; 3] = [
    concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/openapi/openapi-0.2.0.json"),
    concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/openapi/openapi-0.3.0.json"),
    concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/openapi/openapi-0.4.0.json"),
];

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    value["$ref"].as_str().map_or(value, |reference| document.pointer(&reference[1..]).unwrap())
}

fn add_fields(document: &Value, place: &str, schema: &Value, names: &mut BTreeSet<String>) {
    let schema = resolve(document, schema);
    names.insert(place.to_owned());
    names.extend(
        items(&schema["enum"])
            .chain(schema.get("const"))
            .filter_map(Value::as_str)
            .map(|value| format!("{place} = {value}")),
    );
    for (name, field) in entries(&schema["properties"]) {
        add_fields(document, &format!("{place}.{name}"), field, names);
    }
    let choices = items(&schema["anyOf"]).chain(items(&schema["oneOf"]));
    for inner in choices.chain(schema.get("items")).chain(schema.get("additionalProperties")) {
        add_fields(document, place, inner, names);
    }
}

/// Operations, parameters, statuses, error codes, schemas, fields and their values.
fn names_in(document: &Value) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for (path, methods) in entries(&document["paths"]) {
        for (method, operation) in entries(methods) {
            let parameters = items(&operation["parameters"]).map(|one| &resolve(document, one)["name"]);
            let parts = parameters.chain(items(&operation["x-codes"])).chain([&operation["operationId"]]);
            names.extend(parts.map(|part| format!("{method} {path}: {part}")));
            names.extend(
                entries(&operation["responses"]).map(|(status, _)| format!("{method} {path}: {status}")),
            );
        }
    }
    for (name, schema) in entries(&document["components"]["schemas"]) {
        add_fields(document, name, schema, &mut names);
    }
    names
}

#[test]
fn every_name_of_the_released_descriptions_stays() {
    let current = names_in(&DESCRIBED.document);
    for path in RELEASED_DESCRIPTIONS {
        let released = names_in(&serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap());
        assert!(released.contains("GroupMemberChange.by_email"));
        let lost = &released - &current;
        assert!(lost.is_empty(), "{path}: {lost:#?}");
    }
}
