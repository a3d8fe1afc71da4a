//! Builds the OpenAPI document from the YAML files, and adds the public URL, the version and the error codes.

use std::fmt::Write as _;

use axum::http::HeaderValue;
use axum::http::header::InvalidHeaderValue;
use bytes::Bytes;
use hellojohn_config::yaml::{self, NotYaml};
use hellojohn_service::Code;
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use super::{documents, reference};

/// What all files share.
const BASE: (&str, &str) = ("base.yaml", include_str!("base.yaml"));

/// The files, in the order in which readers see them.
const AREAS: &[(&str, &str)] = &[
    ("accounts.yaml", include_str!("accounts.yaml")),
    ("session.yaml", include_str!("session.yaml")),
    ("social.yaml", include_str!("social.yaml")),
    ("mfa.yaml", include_str!("mfa.yaml")),
    ("mail.yaml", include_str!("mail.yaml")),
    ("me.yaml", include_str!("me.yaml")),
    ("tenants.yaml", include_str!("tenants.yaml")),
    ("databases.yaml", include_str!("databases.yaml")),
    ("pictures.yaml", include_str!("pictures.yaml")),
    ("clients.yaml", include_str!("clients.yaml")),
    ("scopes.yaml", include_str!("scopes.yaml")),
    ("files.yaml", include_str!("files.yaml")),
    ("keys.yaml", include_str!("keys.yaml")),
    ("cluster.yaml", include_str!("cluster.yaml")),
    ("users.yaml", include_str!("users.yaml")),
    ("sources.yaml", include_str!("sources.yaml")),
    ("import.yaml", include_str!("import.yaml")),
    ("groups.yaml", include_str!("groups.yaml")),
    ("rbac.yaml", include_str!("rbac.yaml")),
    ("consents.yaml", include_str!("consents.yaml")),
    ("audit.yaml", include_str!("audit.yaml")),
    ("stats.yaml", include_str!("stats.yaml")),
    ("events.yaml", include_str!("events.yaml")),
    ("webhooks.yaml", include_str!("webhooks.yaml")),
    ("changes.yaml", include_str!("changes.yaml")),
    ("explain.yaml", include_str!("explain.yaml")),
    ("discovery.yaml", include_str!("discovery.yaml")),
    ("health.yaml", include_str!("health.yaml")),
];

/// The groups of the operations.
const TAGS: (&str, &str) = ("tags.yaml", include_str!("tags.yaml"));

/// Why the files make no document. This is a programming error.
#[derive(Debug, thiserror::Error)]
pub enum OpenApiError {
    /// A file is not YAML.
    #[error("{file}: {error}")]
    NotYaml {
        /// The file.
        file: &'static str,
        /// The parser's words.
        error: NotYaml,
    },
    /// A file has something where it has no place.
    #[error("{file}: {place} is not what belongs there")]
    Misplaced {
        /// The file.
        file: &'static str,
        /// Where.
        place: String,
    },
    /// Two files describe the same.
    #[error("{file}: {place} is described elsewhere, too")]
    Twice {
        /// The second of them.
        file: &'static str,
        /// What.
        place: String,
    },
    /// A header cannot be written.
    #[error("the document's headers cannot be written: {0}")]
    Header(#[from] InvalidHeaderValue),
}

/// The document, as JSON and as a page. Cheap to clone.
#[derive(Debug, Clone)]
pub struct OpenApiDocument {
    /// For programs.
    pub json: Text,
    /// For people.
    pub page: Text,
    /// The Content-Security-Policy of the page.
    pub page_policy: HeaderValue,
}

/// A text and its entity tag. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Text {
    /// The text.
    pub body: Bytes,
    /// Its entity tag.
    pub etag: HeaderValue,
}

impl Text {
    fn new(body: impl Into<Bytes>) -> Result<Self, OpenApiError> {
        let body = body.into();
        let etag = HeaderValue::try_from(tag(&body))?;
        Ok(Self { body, etag })
    }
}

impl OpenApiDocument {
    /// Builds the document for an installation at `public_url`. The address never comes from the `Host` header, which
    /// anybody can forge.
    pub fn new(public_url: &str) -> Result<Self, OpenApiError> {
        let document = Self::describe(public_url)?;
        Ok(Self {
            json: Text::new(document.to_string())?,
            page: Text::new(reference::render(&document))?,
            page_policy: HeaderValue::try_from(reference::policy())?,
        })
    }

    /// The content of the document.
    pub fn describe(public_url: &str) -> Result<Value, OpenApiError> {
        let mut document = object(BASE)?;
        set(&mut document, "info", "version", json!(env!("CARGO_PKG_VERSION")))?;
        document.insert("servers".to_owned(), json!([{ "url": public_url }]));
        document.extend(object(TAGS)?);
        for area in AREAS {
            merge(&mut document, *area)?;
        }
        let paths = document.get_mut("paths").and_then(Value::as_object_mut);
        paths.into_iter().flatten().filter_map(|(_, item)| item.as_object_mut()).for_each(complete);
        let codes: Vec<_> = Code::ALL.iter().map(|code| code.as_str()).collect();
        let schemas = document.get_mut("components").and_then(|all| all.get_mut("schemas"));
        let schemas =
            schemas.and_then(Value::as_object_mut).ok_or_else(|| misplaced("components.schemas"))?;
        set(schemas, "ProblemCode", "enum", json!(codes))?;
        documents::add_members(schemas).map_err(misplaced)?;
        Ok(Value::Object(document))
    }
}

fn misplaced(place: &str) -> OpenApiError {
    OpenApiError::Misplaced { file: BASE.0, place: place.to_owned() }
}

fn tag(json: &[u8]) -> String {
    let mut tag = String::from("\"");
    for byte in Sha256::digest(json).iter().take(16) {
        // Writing to a text cannot fail.
        let _written = write!(tag, "{byte:02x}");
    }
    tag.push('"');
    tag
}

fn object((file, text): (&'static str, &str)) -> Result<Map<String, Value>, OpenApiError> {
    match yaml::to_json(text).map_err(|error| OpenApiError::NotYaml { file, error })? {
        Value::Object(object) => Ok(object),
        _ => Err(OpenApiError::Misplaced { file, place: "the whole".to_owned() }),
    }
}

fn set(
    document: &mut Map<String, Value>,
    parent: &str,
    name: &str,
    value: Value,
) -> Result<(), OpenApiError> {
    let parent_object = document.get_mut(parent).and_then(Value::as_object_mut);
    parent_object.ok_or_else(|| misplaced(parent))?.insert(name.to_owned(), value);
    Ok(())
}

/// Completes the operations of a path for generators of clients: some ignore the parameters that all methods of a path
/// share, and some treat an error without a status of its own as an exception.
fn complete(item: &mut Map<String, Value>) {
    let shared = item.remove("parameters");
    let shared = shared.as_ref().and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    for operation in item.values_mut().filter_map(Value::as_object_mut) {
        if let Some(own) = operation.entry("parameters").or_insert_with(|| json!([])).as_array_mut() {
            own.splice(0..0, shared.iter().cloned());
        }
        if let Some(responses) = operation.get_mut("responses").and_then(Value::as_object_mut)
            && let Some(default) = responses.get("default").cloned()
        {
            responses.insert("400".to_owned(), default);
        }
        tell_codes(operation);
    }
}

/// Adds the codes of `x-codes` to the description, because most tools do not show extensions.
fn tell_codes(operation: &mut Map<String, Value>) {
    let codes = operation.get("x-codes").and_then(Value::as_array);
    let codes: Vec<_> =
        codes.into_iter().flatten().filter_map(Value::as_str).map(|c| format!("`{c}`")).collect();
    if codes.is_empty() {
        return;
    }
    let said =
        operation.get("description").and_then(Value::as_str).map(|text| format!("{}\n\n", text.trim_end()));
    let told = format!("{}Codes: {}.", said.unwrap_or_default(), codes.join(", "));
    operation.insert("description".to_owned(), Value::String(told));
}

/// Adds an area: `paths.{path}.{method}` and `components.{kind}.{name}`, each of which only one file may have.
fn merge(document: &mut Map<String, Value>, area: (&'static str, &str)) -> Result<(), OpenApiError> {
    let file = area.0;
    for (section, groups) in object(area)? {
        let known = matches!(section.as_str(), "paths" | "components");
        let (Value::Object(groups), true) = (groups, known) else {
            return Err(OpenApiError::Misplaced { file, place: section });
        };
        for (group, named) in groups {
            let place = format!("{section}.{group}");
            let target = members(document, &section).and_then(|section| members(section, &group));
            let (Some(target), Value::Object(named)) = (target, named) else {
                return Err(OpenApiError::Misplaced { file, place });
            };
            for (name, value) in named {
                if target.contains_key(&name) {
                    return Err(OpenApiError::Twice { file, place: format!("{place}.{name}") });
                }
                target.insert(name, value);
            }
        }
    }
    Ok(())
}

/// The members of the object `name` in `parent`, which is made if it is not there.
fn members<'a>(parent: &'a mut Map<String, Value>, name: &str) -> Option<&'a mut Map<String, Value>> {
    parent.entry(name).or_insert_with(|| json!({})).as_object_mut()
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOTH: &str = "paths: {/a: {get: {}}}\ncomponents: {schemas: {A: {}}}";

    fn merged(areas: &[&'static str]) -> Result<Value, OpenApiError> {
        let mut document = Map::new();
        for text in areas {
            merge(&mut document, ("area.yaml", text))?;
        }
        Ok(Value::Object(document))
    }

    #[test]
    fn areas_add_up_also_at_the_same_path() {
        let merged = merged(&[BOTH, "paths: {/a: {put: {}}}"]).unwrap();
        let expected = json!({"paths": {"/a": {"get": {}, "put": {}}}, "components": {"schemas": {"A": {}}}});
        assert_eq!(merged, expected);
    }

    #[test]
    fn what_is_described_twice_or_misplaced_is_refused_by_file_and_place() {
        for (second, expected) in [
            ("paths: {/a: {get: {}}}", "area.yaml: paths./a.get is described elsewhere, too"),
            ("components: {schemas: {A: {}}}", "area.yaml: components.schemas.A is described elsewhere, too"),
            ("path: {}", "area.yaml: path is not what belongs there"),
            ("paths: []", "area.yaml: paths is not what belongs there"),
            ("paths: {/b: 1}", "area.yaml: paths./b is not what belongs there"),
            ("[]", "area.yaml: the whole is not what belongs there"),
        ] {
            assert_eq!(merged(&[BOTH, second]).unwrap_err().to_string(), expected);
        }
        let told = merged(&["paths: {/a: {}, /a: {}}"]).unwrap_err().to_string();
        assert!(told.starts_with("area.yaml: ") && told.contains("duplicate"), "{told}");
    }

    #[test]
    fn codes_are_told_in_the_description() {
        for (operation, expected) in [
            (
                json!({"x-codes": ["email_taken", "user_not_found"]}),
                json!("Codes: `email_taken`, `user_not_found`."),
            ),
            (
                json!({"x-codes": ["email_taken"], "description": "Once.\n"}),
                json!("Once.\n\nCodes: `email_taken`."),
            ),
            (json!({"description": "Once."}), json!("Once.")),
        ] {
            let mut operation = operation.as_object().cloned().unwrap();
            tell_codes(&mut operation);
            assert_eq!(operation["description"], expected);
        }
    }

    #[test]
    fn the_document_says_its_version_and_the_configured_address() {
        let document = OpenApiDocument::new("https://id.example").unwrap();
        let json: Value = serde_json::from_slice(&document.json.body).unwrap();
        assert_eq!(json["info"]["version"], env!("CARGO_PKG_VERSION"));
        assert_eq!(json["servers"], json!([{"url": "https://id.example"}]));
        let codes: Vec<_> = Code::ALL.iter().map(|code| code.as_str()).collect();
        assert_eq!(json["components"]["schemas"]["ProblemCode"]["enum"], json!(codes));
        let elsewhere = OpenApiDocument::new("https://other.example").unwrap();
        assert_ne!(document.json.etag, elsewhere.json.etag);
        assert_eq!(document.json.etag, OpenApiDocument::new("https://id.example").unwrap().json.etag);
    }
}
