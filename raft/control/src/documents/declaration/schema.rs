//! JSON Schemas of documents, for the API description.

use serde::Serialize;
use serde_json::{Map, Value as Json, json};

/// What a schema describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SchemaSide {
    /// A document in an answer.
    Answer,
    /// A merge patch in a request.
    Patch,
}

/// Named schemas, as in `components.schemas` of an OpenAPI description.
#[derive(Debug, Default)]
pub struct Schemas(pub Map<String, Json>, bool);

impl Schemas {
    /// Schemas that have each field's `default`, for forms. The API description has none, because a generated client would
    /// send them in every patch.
    pub fn with_defaults() -> Self {
        Self(Map::new(), true)
    }

    pub(crate) fn add_default(&self, mut schema: Json, default: &impl Serialize) -> Json {
        if self.1 {
            schema["default"] = serde_json::to_value(default).unwrap_or_default();
        }
        schema
    }

    /// Adds the schema of an enum, and returns a reference to it.
    pub(crate) fn choice<T: Serialize>(&mut self, name: &str, values: &[T]) -> Json {
        self.0.insert(name.to_owned(), json!({"type": "string", "enum": values}));
        reference(name)
    }

    /// Adds the schema of an object, and returns a reference to it.
    pub(crate) fn object(&mut self, name: &str, members: MemberSchemas) -> Json {
        let mut schema = json!({"type": "object"});
        members.extend(&mut schema);
        self.0.insert(name.to_owned(), schema);
        reference(name)
    }
}

fn reference(name: &str) -> Json {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

/// The schema of a value that may be `null` too.
pub(super) fn nullable(mut schema: Json) -> Json {
    match schema.get("type").cloned() {
        Some(kind) => {
            schema["type"] = json!([kind, "null"]);
            schema
        }
        None => json!({"anyOf": [schema, {"type": "null"}]}),
    }
}

/// Schemas of the members of an object.
#[derive(Debug)]
pub struct MemberSchemas {
    side: SchemaSide,
    properties: Map<String, Json>,
    required: Vec<Json>,
}

impl MemberSchemas {
    pub(crate) fn new(side: SchemaSide) -> Self {
        Self { side, properties: Map::new(), required: Vec::new() }
    }

    /// Adds a member. `shown` is its name in answers, if that is another one because it is a secret.
    pub(crate) fn add(
        &mut self,
        name: &str,
        shown: Option<&str>,
        description: &str,
        may_be_absent: bool,
        schema: Json,
    ) {
        let (name, mut schema) = match self.side {
            SchemaSide::Answer => (shown.unwrap_or(name), schema),
            SchemaSide::Patch => (name, nullable(schema)),
        };
        // Some generators of clients ignore a reference that has other members beside it.
        if schema.get("$ref").is_none() {
            schema["description"] = json!(description.trim());
        }
        self.properties.insert(name.to_owned(), schema);
        match (self.side, shown) {
            (SchemaSide::Answer, _) if !may_be_absent => {
                self.required.push(json!(name));
            }
            (SchemaSide::Patch, Some(shown)) => {
                self.properties.insert(shown.to_owned(), reference("Ignored"));
            }
            (SchemaSide::Answer | SchemaSide::Patch, _) => {}
        }
    }

    /// Adds the members to the schema of an object, which may have others.
    pub fn extend(self, schema: &mut Json) {
        let Json::Object(schema) = schema else { return };
        if let Json::Object(properties) = schema.entry("properties").or_insert_with(|| json!({})) {
            properties.extend(self.properties);
        }
        match self.side {
            SchemaSide::Answer => {
                if let Json::Array(required) = schema.entry("required").or_insert_with(|| json!([])) {
                    required.extend(self.required);
                }
            }
            SchemaSide::Patch => drop(schema.insert("additionalProperties".to_owned(), json!(false))),
        }
    }
}
