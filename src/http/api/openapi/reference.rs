//! `GET /docs`: the OpenAPI document as one HTML page, without scripts and other resources.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_service::Code;
use minijinja::HtmlEscape;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::markdown::{inline, to_html};
use crate::server::error::status_of;

const STYLE: &str = include_str!("reference.css");

/// The Content-Security-Policy of the page: its style, and nothing else.
pub(super) fn policy() -> String {
    let style = STANDARD.encode(Sha256::digest(STYLE));
    format!(
        "default-src 'none'; style-src 'sha256-{style}'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"
    )
}

/// The page for a document.
pub(super) fn render(document: &Value) -> String {
    let reference = Reference { document };
    let groups = members(document, "/tags").map(|(_, tag)| tag);
    let (links, groups): (String, String) = groups.map(|tag| reference.group(tag)).unzip();
    let access = members(document, "/components/securitySchemes").map(|(name, scheme)| {
        format!("<li id=\"access-{name}\"><strong>{name}</strong>: {}</li>", description(scheme))
    });
    let schemas = members(document, "/components/schemas").map(|(name, schema)| {
        format!("<section id=\"{name}\"><h3>{name}</h3>{}</section>", reference.schema(schema))
    });
    format!(
        "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\">\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\
         <title>{title} API</title><style>{STYLE}</style></head><body>\
         <nav><details open><summary>Contents</summary><ul>{links}\
         <li><a href=\"#errors\">Error codes</a></li><li><a href=\"#schemas\">Schemas</a></li></ul></details></nav>\
         <main><h1>{title} API</h1>\
         <p>Version {version}. <a href=\"openapi.json\">OpenAPI description</a> for client generators.</p>{intro}\
         <h2 id=\"access\">Access</h2><ul>{access}</ul>{groups}\
         <h2 id=\"errors\">Error codes</h2>{errors}<h2 id=\"schemas\">Schemas</h2>{schemas}</main></body></html>",
        title = text(&document["info"]["title"]),
        version = text(&document["info"]["version"]),
        intro = to_html(document["info"]["description"].as_str().unwrap_or_default()),
        access = access.collect::<String>(),
        errors = errors(),
        schemas = schemas.collect::<String>(),
    )
}

struct Reference<'a> {
    document: &'a Value,
}

impl<'a> Reference<'a> {
    /// The value, or the target of its `$ref`.
    fn resolved(&self, value: &'a Value) -> &'a Value {
        let target = value["$ref"].as_str().and_then(|reference| reference.strip_prefix('#'));
        target.and_then(|pointer| self.document.pointer(pointer)).unwrap_or(value)
    }

    /// The entry in the table of contents, and the section with all operations of a tag.
    fn group(&self, tag: &'a Value) -> (String, String) {
        let name = text(&tag["name"]);
        let anchor = format!("group-{}", name.replace(' ', "-"));
        let (mut links, mut operations) = (String::new(), String::new());
        for (path, item) in members(self.document, "/paths") {
            for method in ["get", "post", "put", "patch", "delete"] {
                let operation = &item[method];
                if operation["tags"][0] == tag["name"] {
                    let (id, summary) = (text(&operation["operationId"]), text(&operation["summary"]));
                    links.push_str(&format!("<li><a href=\"#{id}\">{summary}</a></li>"));
                    operations.push_str(&self.operation(method, path, operation));
                }
            }
        }
        let about = to_html(tag["description"].as_str().unwrap_or_default());
        (
            format!("<li><a href=\"#{anchor}\">{name}</a><ul>{links}</ul></li>"),
            format!("<h2 id=\"{anchor}\">{name}</h2>{about}{operations}"),
        )
    }

    fn operation(&self, method: &str, path: &str, operation: &'a Value) -> String {
        let rows = members(operation, "/parameters").map(|(_, parameter)| {
            let parameter = self.resolved(parameter);
            let needed = if parameter["required"] == true { " (required)" } else { "" };
            row(&[
                format!("<code>{}</code>{needed}", text(&parameter["name"])),
                format!("{}, {}", text(&parameter["in"]), self.kind(&parameter["schema"])),
                description(parameter),
            ])
        });
        let parameters = table(&["Parameter", "Type", "Description"], rows);
        let body = members(operation, "/requestBody/content").map(|(_, media)| {
            let example = media
                .get("example")
                .map(|example| format!("<pre>{}</pre>", HtmlEscape(&format!("{example:#}"))));
            format!("<p>Body: {}</p>{}", self.kind(&media["schema"]), example.unwrap_or_default())
        });
        let answers = members(operation, "/responses").map(|(status, answer)| {
            let answer = self.resolved(answer);
            let kinds = members(answer, "/content").map(|(media, content)| match content.get("schema") {
                Some(schema) if media.ends_with("json") => self.kind(schema),
                Some(_) | None => format!("<code>{media}</code>"),
            });
            let kinds: Vec<String> = kinds.collect();
            row(&[status.to_owned(), kinds.join("<br>"), description(answer)])
        });
        let answers = table(&["Answer", "Body", "Description"], answers);
        format!(
            "<section id=\"{id}\"><h3>{summary}</h3><p class=\"route\"><b>{method}</b> <code>{path}</code></p>\
             <p>Access: {access}</p>{about}{parameters}{body}{answers}</section>",
            id = text(&operation["operationId"]),
            summary = text(&operation["summary"]),
            method = method.to_uppercase(),
            access = access(operation),
            about = to_html(operation["description"].as_str().unwrap_or_default()),
            body = body.collect::<String>(),
        )
    }

    /// The description of a named schema.
    fn schema(&self, schema: &'a Value) -> String {
        let rows = self.members_of(schema, "");
        let kind = if rows.is_empty() { format!("<p>{}</p>", self.kind(schema)) } else { String::new() };
        let about = to_html(schema["description"].as_str().unwrap_or_default());
        format!("{about}{kind}{}", table(&["Field", "Type", "Description"], rows.into_iter()))
    }

    /// A row for each member of an object, also for those of objects inside it.
    fn members_of(&self, schema: &'a Value, prefix: &str) -> Vec<String> {
        let mut rows = Vec::new();
        for (name, member) in members(schema, "/properties") {
            let required = members(schema, "/required").any(|(_, required)| required == name);
            let needed = if required { " (required)" } else { "" };
            let name = format!("{prefix}{name}");
            rows.push(row(&[format!("<code>{name}</code>{needed}"), self.kind(member), description(member)]));
            rows.extend(self.members_of(member, &format!("{name}.")));
        }
        if let Some(any) = schema.get("additionalProperties").filter(|any| any.is_object()) {
            rows.extend(self.members_of(any, &format!("{prefix}*.")));
        }
        rows
    }

    /// The type of a value, with links to named schemas.
    fn kind(&self, schema: &'a Value) -> String {
        if let Some(name) = schema["$ref"].as_str().and_then(|reference| reference.rsplit('/').next()) {
            return format!("<a href=\"#{name}\">{name}</a>");
        }
        for word in ["anyOf", "oneOf"] {
            if let Some(kinds) = schema[word].as_array() {
                return kinds.iter().map(|kind| self.kind(kind)).collect::<Vec<_>>().join(" or ");
            }
        }
        if let Some(value) = schema.get("const") {
            return format!("<code>{}</code>", text(value));
        }
        if let Some(values) = schema["enum"].as_array() {
            let values: Vec<_> = values.iter().map(|value| format!("<code>{}</code>", text(value))).collect();
            return values.join(" or ");
        }
        let kinds = match &schema["type"] {
            Value::Array(kinds) => kinds.iter().collect(),
            Value::Null => return "any value".to_owned(),
            kind => vec![kind],
        };
        let kinds = kinds.into_iter().map(|kind| match kind.as_str() {
            Some("array") => format!("array of {}", self.kind(&schema["items"])),
            _ => text(kind),
        });
        let mut kind = kinds.collect::<Vec<_>>().join(" or ");
        for (word, limit) in [
            ("format", ""),
            ("minimum", "at least "),
            ("maximum", "at most "),
            ("minLength", "min. length "),
            ("maxLength", "max. length "),
            ("minItems", "min. items "),
            ("maxItems", "max. items "),
        ] {
            if let Some(value) = schema.get(word) {
                kind.push_str(&format!(", {limit}{}", text(value)));
            }
        }
        if let Some(pattern) = schema.get("pattern") {
            kind.push_str(&format!(", <code>{}</code>", text(pattern)));
        }
        kind
    }
}

/// The members of the object at a JSON pointer, or the items of the array there.
fn members<'a>(value: &'a Value, pointer: &str) -> Box<dyn Iterator<Item = (&'a str, &'a Value)> + 'a> {
    match value.pointer(pointer) {
        Some(Value::Object(members)) => Box::new(members.iter().map(|(name, value)| (name.as_str(), value))),
        Some(Value::Array(items)) => Box::new(items.iter().map(|item| ("", item))),
        _ => Box::new(std::iter::empty()),
    }
}

/// Who may call an operation, with links to the descriptions.
fn access(operation: &Value) -> String {
    let schemes = members(operation, "/security").map(|(_, schemes)| match members(schemes, "").next() {
        Some((name, _)) => format!("<a href=\"#access-{name}\">{name}</a>"),
        None => "public".to_owned(),
    });
    let schemes: Vec<String> = schemes.collect();
    let access = if schemes.is_empty() { "public".to_owned() } else { schemes.join(" or ") };
    let gate = if operation["x-gated"] == true { "; only the leader of the cluster" } else { "" };
    access + gate
}

fn errors() -> String {
    let rows = Code::ALL.iter().map(|code| {
        row(&[
            format!("<code>{}</code>", code.as_str()),
            code.appcode().to_string(),
            status_of(*code).as_u16().to_string(),
            inline(code.description().trim()),
        ])
    });
    table(&["<code>code</code>", "<code>appcode</code>", "Status", "Meaning"], rows)
}

/// A value as escaped text.
fn text(value: &Value) -> String {
    match value {
        Value::String(text) => HtmlEscape(text).to_string(),
        other => HtmlEscape(&other.to_string()).to_string(),
    }
}

fn description(value: &Value) -> String {
    inline(value["description"].as_str().unwrap_or_default())
}

fn row(cells: &[String]) -> String {
    let cells: String = cells.iter().map(|cell| format!("<td>{cell}</td>")).collect();
    format!("<tr>{cells}</tr>")
}

/// A table; nothing when it has no rows.
fn table(heads: &[&str], rows: impl Iterator<Item = String>) -> String {
    let rows: String = rows.collect();
    if rows.is_empty() {
        return rows;
    }
    let heads: String = heads.iter().map(|head| format!("<th>{head}</th>")).collect();
    format!("<div class=\"table\"><table><thead><tr>{heads}</tr></thead><tbody>{rows}</tbody></table></div>")
}
