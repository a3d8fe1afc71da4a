//! The fields of the files, derived from the declarations of the documents.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use hellojohn_control::documents::{Client, MemberSchemas, SchemaSide, Schemas, Tenant};
use serde_json::{Map, Value, json};

/// The field of a client's file that is no part of its document.
pub const CLIENT_SECRET: &str = "client_secret";

/// Settings that no file has: links expire, and an apply sets the mark.
const NOT_IN_FILES: [&str; 2] = ["setupLinks", "managedByFiles"];

pub static TENANT_FILE: LazyLock<FileField> =
    LazyLock::new(|| FileField::of_document(Tenant::describe, json!({})));

pub static CLIENT_FILE: LazyLock<FileField> = LazyLock::new(|| {
    let secret = json!({"writeOnly": true, "description": "The secret of a confidential client."});
    FileField::of_document(Client::describe, json!({"properties": {CLIENT_SECRET: secret}}))
});

/// A document, or a field at any depth of one.
#[derive(Debug)]
pub struct FileField {
    pub(super) kind: FileFieldKind,
    pub(super) default: Value,
    pub(super) description: Option<Value>,
}

#[derive(Debug)]
pub(super) enum FileFieldKind {
    /// Replaced as a whole. It has this JSON Schema.
    Plain(Value),
    Secret,
    Object(BTreeMap<String, FileField>),
    Map(Box<FileField>),
}

impl FileField {
    fn of_document(describe: fn(SchemaSide, &mut Schemas) -> MemberSchemas, mut root: Value) -> Self {
        let mut schemas = Schemas::with_defaults();
        describe(SchemaSide::Patch, &mut schemas).extend(&mut root);
        Self::of_schema(&root, &schemas)
    }

    fn of_schema(declared: &Value, schemas: &Schemas) -> Self {
        let not_null = declared.pointer("/anyOf/0").unwrap_or(declared);
        let schema = resolve(not_null, schemas);
        let kind = if let Some(properties) = schema["properties"].as_object() {
            let in_files = properties.iter().filter(|(name, field)| {
                referenced(field) != "Ignored" && !NOT_IN_FILES.contains(&name.as_str())
            });
            FileFieldKind::Object(
                in_files.map(|(name, field)| (name.clone(), Self::of_schema(field, schemas))).collect(),
            )
        } else if schema["additionalProperties"].is_object() {
            FileFieldKind::Map(Box::new(Self::of_schema(&schema["additionalProperties"], schemas)))
        } else if schema["writeOnly"] == true && schema["maxLength"].is_null() {
            FileFieldKind::Secret
        } else {
            FileFieldKind::Plain(plain_schema(schema, schemas))
        };
        Self { kind, default: not_null["default"].clone(), description: declared.get("description").cloned() }
    }

    pub fn is_secret(&self) -> bool {
        matches!(self.kind, FileFieldKind::Secret)
    }

    pub(super) fn has_fields(&self) -> bool {
        matches!(self.kind, FileFieldKind::Object(_) | FileFieldKind::Map(_))
    }

    pub(super) fn child(&self, name: &str) -> Option<&Self> {
        match &self.kind {
            FileFieldKind::Object(fields) => fields.get(name),
            FileFieldKind::Map(entry) => Some(&**entry),
            FileFieldKind::Plain(_) | FileFieldKind::Secret => None,
        }
    }

    /// Lets `keep` change or remove each value of a file. It gets the path below `above`, and the field unless that is
    /// unknown.
    pub fn retain_values(
        &self,
        file: &mut Map<String, Value>,
        above: &[&str],
        keep: &mut impl FnMut(&[&str], Option<&Self>, &mut Value) -> bool,
    ) {
        file.retain(|name, value| {
            let path: Vec<&str> = above.iter().copied().chain([name.as_str()]).collect();
            let field = self.child(name);
            if let Some((field, inner)) = field.filter(|field| field.has_fields()).zip(value.as_object_mut())
            {
                field.retain_values(inner, &path, keep);
                return true;
            }
            keep(&path, field, value)
        });
    }

    /// The fields of a stored document that differ from their defaults, with `true` for a secret. `implied` has the
    /// defaults that replace declared ones; `null` there means that a field has none.
    pub fn chosen_fields(&self, stored: &Value, implied: &Value) -> Map<String, Value> {
        let names = [stored, implied].into_iter().filter_map(Value::as_object).flat_map(Map::keys);
        let chosen = |name: &String| {
            let field = self.child(name)?;
            let value = Some(stored.get(name).unwrap_or(&field.default)).filter(|value| !value.is_null())?;
            let value = if field.has_fields() {
                let inner = field.chosen_fields(value, &implied[name]);
                // An optional object has an effect even if it is empty.
                (!inner.is_empty() || field.default.is_null()).then_some(Value::Object(inner))?
            } else if field.is_secret() {
                Value::Bool(true)
            } else {
                (value != implied.get(name).unwrap_or(&field.default)).then(|| value.clone())?
            };
            Some((name.clone(), value))
        };
        names.filter_map(chosen).collect()
    }
}

fn referenced(schema: &Value) -> &str {
    schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()).unwrap_or_default()
}

fn resolve<'a>(schema: &'a Value, schemas: &'a Schemas) -> &'a Value {
    schemas.0.get(referenced(schema)).unwrap_or(schema)
}

/// The schema without references and `null`. The declared default goes too, because it is not always that of a file.
fn plain_schema(schema: &Value, schemas: &Schemas) -> Value {
    let words = resolve(schema, schemas).as_object().into_iter().flatten();
    let kept = words.filter_map(|(word, value)| match word.as_str() {
        "$ref" | "default" => None,
        "example" => Some(("examples", json!([value]))),
        "type" => Some(("type", value.get(0).unwrap_or(value).clone())),
        "items" => Some(("items", plain_schema(value, schemas))),
        other => Some((other, value.clone())),
    });
    kept.collect()
}
