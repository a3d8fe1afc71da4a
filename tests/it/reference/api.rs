//! The pages in `api/`, from the OpenAPI document: one for each tag, one for the types and one for the errors.

use std::collections::BTreeMap;

use hellojohn_api::{AdminTask, Auth, Code, operations};
use hellojohn_control::documents::TenantRole;
use regex::Regex;
use serde_json::{Value, json};

use super::markdown::{anchor, code_block, description, escape, paragraph, table, unquoted};
use super::rewrite_stale_pages;
use super::schemas::{NamedSchemas, choices, entries, has_fields, items};
use crate::openapi::description::{DESCRIBED, Operation};
use crate::openapi::instances::{Members, instance};

const MARK: &str = "<!-- Generated from src/api/ by: scripts/test the_api_reference -->\n\n";

const INTRODUCTION: &str = "\
# API reference

These pages describe each operation of the JSON API. A running node serves the same at `/docs`, and as OpenAPI 3.1 at
`/openapi.json`. [HTTP API](../http-api.md) describes the token endpoint, the other OAuth and OpenID Connect endpoints, and
the rules that all routes share.

";

/// The documents with a page of their own: their types in a response and in a request, and the link to the page.
const DOCUMENTS: [(&str, &str, &str); 2] = [
    ("Tenant", "TenantPatch", "[tenant fields](../tenant-fields.md)"),
    ("OAuthClient", "ClientPatch", "[client fields](../client-fields.md)"),
];

/// A parameter of so many operations is described only on the first page.
const COMMON_FROM: usize = 10;
const PARAMETERS_HEAD: [&str; 4] = ["Parameter", "In", "Type", "Description"];

/// Rows of the table of parameters, by their first cell.
type CommonParameters = BTreeMap<String, [String; 4]>;

fn schemas() -> NamedSchemas<'static> {
    NamedSchemas(&DESCRIBED.document["components"]["schemas"])
}

fn link_to_type(name: Option<&str>) -> String {
    let Some(name) = name else { return "object".to_owned() };
    match DOCUMENTS.iter().find(|(_, patch, _)| *patch == name) {
        Some((_, _, link)) => (*link).to_owned(),
        None if name == "ProblemCode" => "[error code](errors.md)".to_owned(),
        None => format!("[{name}](types.md#{})", anchor(name)),
    }
}

fn describe_type(schema: &Value) -> String {
    schemas().describe_type(schema, &link_to_type)
}

fn is_nullable(schema: &Value) -> bool {
    let has_null = |kind: &Value| kind == "null" || items(kind).any(|one| one == "null");
    DESCRIBED.alternatives(schema).iter().any(|choice| has_null(&choice["type"]))
}

/// A row for each field, also for those of the objects without a name inside.
fn field_rows(object: &Value, prefix: &str) -> Vec<[String; 3]> {
    let mut rows = Vec::new();
    for (name, field) in entries(&object["properties"]) {
        let is_required = items(&object["required"]).any(|required| required == name.as_str());
        let null = if is_required && is_nullable(field) { " or null" } else { "" };
        rows.push([
            format!("`{prefix}{name}`{}", if is_required { " (required)" } else { "" }),
            format!("{}{null}", describe_type(field)),
            schemas().describe_meaning(&description(field), field),
        ]);
        if let Some(inner) = schemas().find_object(field).filter(|inner| inner.name.is_none()) {
            rows.extend(field_rows(inner.schema, &format!("{prefix}{name}{}.", inner.steps)));
        }
    }
    rows
}

fn render_fields(object: &Value) -> String {
    paragraph(&description(object)) + &table(["Field", "Type", "Description"], &field_rows(object, ""))
}

fn parameter_row(parameter: &Value) -> [String; 4] {
    let schema = &parameter["schema"];
    let required = if parameter["required"] == true { " (required)" } else { "" };
    [
        format!("`{}`{required}", unquoted(&parameter["name"])),
        unquoted(&parameter["in"]),
        describe_type(schema),
        schemas().describe_meaning(&description(parameter), schema),
    ]
}

/// If a name has several meanings, only one of them becomes common.
fn find_common_parameters() -> CommonParameters {
    let mut counts = BTreeMap::<[String; 4], usize>::new();
    for operation in DESCRIBED.operations() {
        for parameter in DESCRIBED.parameters(&operation) {
            *counts.entry(parameter_row(parameter)).or_default() += 1;
        }
    }
    counts
        .into_iter()
        .filter(|(_, count)| *count >= COMMON_FROM)
        .map(|(row, _)| (row[0].clone(), row))
        .collect()
}

/// The OpenAPI document does not say which roles may call an operation, but the operation's guard does.
fn describe_access(operation: &Operation<'_>) -> String {
    let method = operation.method.to_uppercase();
    let spec =
        operations::all().find(|spec| spec.path == operation.path && spec.verb.method() == method.as_str());
    match spec.unwrap().guard {
        Auth::User => "a user's token".to_owned(),
        Auth::Owner => "a user's token from the password API, or with the scope `account`".to_owned(),
        Auth::Member => {
            "a user's token from the password API, or with the scope `account` or `organizations:manage`"
                .to_owned()
        }
        Auth::Admin => "`sys:admin`".to_owned(),
        Auth::TenantAdmin(task) => {
            let roles = [TenantRole::Admin, TenantRole::Users, TenantRole::Support, TenantRole::Auditor];
            let roles = roles.into_iter().filter(|role| AdminTask::of(*role).contains(&task));
            let roles: Vec<_> = roles.map(|role| format!("`{}`", unquoted(&json!(role)))).collect();
            format!("`sys:admin`, {}", roles.join(", "))
        }
        _ if operation.takes("person") => "public, with or without a user's token".to_owned(),
        _ => "public".to_owned(),
    }
}

fn quote_for_shell(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// A request with the required parameters, and with the declared example or else the required fields as its body.
fn render_curl(operation: &Operation<'_>) -> String {
    let (mut path, mut query, mut options) = (operation.path.to_owned(), Vec::new(), Vec::new());
    if !operation.is_public() {
        let token = if operation.takes("administrator") { "HELLOJOHN_BEARER" } else { "TOKEN" };
        options.push(format!("-H \"Authorization: Bearer ${token}\""));
    }
    for parameter in DESCRIBED.parameters(operation).into_iter().filter(|one| one["required"] == true) {
        let name = unquoted(&parameter["name"]);
        let value = parameter.get("example").map_or_else(|| name.to_uppercase(), unquoted);
        match parameter["in"].as_str() {
            Some("path") => path = path.replace(&format!("{{{name}}}"), &value),
            Some("query") => query.push(format!("{name}={value}")),
            _ => options.push(format!("-H {}", quote_for_shell(&format!("{name}: {value}")))),
        }
    }
    for (media_type, body) in entries(&operation.fields["requestBody"]["content"]) {
        if media_type == "application/json" {
            let example = body.get("example").cloned();
            let example = example.unwrap_or_else(|| instance(&body["schema"], Members::Required));
            options.push(format!("--json {}", quote_for_shell(&example.to_string())));
        } else {
            options.push("--data-binary @FILE".to_owned());
        }
    }
    let url = format!("https://id.example.com{path}?{}", query.join("&")).replace(' ', "%20");
    let url = quote_for_shell(url.trim_end_matches('?'));
    let method = operation.method.to_uppercase();
    options
        .insert(0, if method == "GET" { format!("curl {url}") } else { format!("curl -X {method} {url}") });
    code_block("sh", &options.join(" \\\n  "))
}

fn render_parameters(operation: &Operation<'_>, common: &CommonParameters) -> String {
    let rows = DESCRIBED.parameters(operation).into_iter().map(parameter_row);
    let (shared, own): (Vec<_>, Vec<_>) = rows.partition(|row| common.get(&row[0]) == Some(row));
    let shared: Vec<_> = shared.iter().map(|row| row[0].as_str()).collect();
    let mut text = table(PARAMETERS_HEAD, &own);
    if !shared.is_empty() {
        text.push_str(&format!(
            "[Common parameters](README.md#common-parameters): {}.\n\n",
            shared.join(", ")
        ));
    }
    text
}

fn render_body(operation: &Operation<'_>) -> String {
    let body = &operation.fields["requestBody"];
    let label = if body["required"] == true { "Body" } else { "Optional body" };
    let mut text = String::new();
    for (media_type, content) in entries(&body["content"]) {
        let (name, schema) = schemas().resolve(&content["schema"]);
        let is_document = DOCUMENTS.iter().any(|(_, patch, _)| name == Some(*patch));
        if has_fields(schema) && !is_document {
            text.push_str(&format!("{label} (`{media_type}`):\n\n{}", render_fields(schema)));
        } else {
            text.push_str(&format!("{label} (`{media_type}`): {}.\n\n", describe_type(&content["schema"])));
        }
    }
    text
}

/// Leaves out the errors and redirects that all operations share.
fn render_responses(operation: &Operation<'_>) -> String {
    let mut rows: Vec<[String; 3]> = Vec::new();
    for (status, response) in
        entries(&operation.fields["responses"]).filter(|(_, one)| one.get("$ref").is_none())
    {
        let bodies = entries(&response["content"]).map(|(media_type, content)| {
            if media_type.ends_with("json") {
                describe_type(&content["schema"])
            } else {
                format!("`{media_type}`")
            }
        });
        let (body, text) = (bodies.collect::<Vec<_>>().join(" or "), description(response));
        match rows.iter().position(|row| row[1] == body && row[2] == text) {
            Some(same) => rows[same][0].push_str(&format!(", {status}")),
            None => rows.push([status.clone(), body, text]),
        }
    }
    table(["Status", "Response", "Description"], &rows)
}

fn summary_of(operation: &Operation<'_>) -> String {
    unquoted(&operation.fields["summary"])
}

fn render_operation(operation: &Operation<'_>, common: &CommonParameters) -> String {
    let leader = if operation.is_gated() { " The cluster's leader handles it." } else { "" };
    [
        format!("## {}\n\n`{operation}`\n\n", summary_of(operation)),
        format!("[Access](README.md#access): {}.{leader}\n\n", describe_access(operation)),
        render_curl(operation),
        paragraph(&description(operation.fields).replace("Codes: `", "[Error codes](errors.md): `")),
        render_parameters(operation, common),
        render_body(operation),
        render_responses(operation),
    ]
    .concat()
}

fn render_tag(tag: &Value, common: &CommonParameters) -> String {
    let (mut rows, mut sections) = (Vec::new(), String::new());
    for operation in DESCRIBED.operations().filter(|operation| operation.fields["tags"][0] == tag["name"]) {
        let summary = summary_of(&operation);
        rows.push([format!("[{summary}](#{})", anchor(&summary)), format!("`{operation}`")]);
        sections.push_str(&render_operation(&operation, common));
    }
    let (name, about) = (unquoted(&tag["name"]), paragraph(&description(tag)));
    format!("{MARK}# API: {name}\n\n{about}{}{sections}", table(["Operation", "Route"], &rows))
}

fn render_type(name: &str) -> String {
    let named = schemas().0;
    let mut schema = named[name].clone();
    if let Some((_, patch, link)) = DOCUMENTS.iter().find(|(response, _, _)| *response == name) {
        let accepted = &named[*patch]["properties"];
        schema["description"] = json!(format!("It has the {link}, and these read-only fields:"));
        schema["properties"].as_object_mut().unwrap().retain(|field, _| {
            accepted.get(field.as_str()).is_none_or(|one| DESCRIBED.resolved(one)["x-ignored"] == true)
        });
    }
    let mut text = format!("## {name}\n\n{}", render_fields(&schema));
    let (inline, others): (Vec<&Value>, Vec<&Value>) =
        choices(&schema).into_iter().partition(|one| has_fields(one));
    let mut rows = Vec::new();
    for choice in others {
        let title = schemas().resolve(choice).1["title"].as_str().map(|title| format!("`{title}`"));
        rows.push([describe_type(choice), title.unwrap_or_default()]);
    }
    text.push_str(&table(["One of", "For"], &rows));
    text.extend(inline.into_iter().map(render_fields));
    text
}

/// Describes the types that `linking_text` links to, and those that they link to.
fn render_types(linking_text: String) -> String {
    let link = Regex::new(r"\[(\w+)\]\(types\.md#").unwrap();
    let (mut sections, mut unread) = (BTreeMap::new(), vec![linking_text]);
    while let Some(text) = unread.pop() {
        for found in link.captures_iter(&text) {
            sections.entry(found[1].to_owned()).or_insert_with(|| {
                let section = render_type(&found[1]);
                unread.push(section.clone());
                section
            });
        }
    }
    let about = "A response always has the required fields, and can leave out the others. Ignore fields that you do not know.";
    format!("{MARK}# API: types\n\n{about}\n\n{}", sections.into_values().collect::<String>())
}

fn render_errors() -> String {
    let mut rows = Vec::new();
    for code in Code::ALL {
        let (name, meaning) = (format!("`{}`", code.as_str()), escape(code.description(), "<"));
        rows.push([name, code.appcode().to_string(), code.status().to_string(), meaning]);
    }
    format!(
        "{MARK}# API: error codes\n\nThe body of an error is a {}. Programs should use its `code` or `appcode`.\n\n{}",
        link_to_type(Some("Problem")),
        table(["`code`", "`appcode`", "Status", "Meaning"], &rows)
    )
}

fn page_of(tag: &Value) -> String {
    format!("{}.md", anchor(&unquoted(&tag["name"])))
}

fn render_overview(common: &CommonParameters) -> String {
    let document = &DESCRIBED.document;
    let mut text = format!("{MARK}{INTRODUCTION}");
    for tag in items(&document["tags"]) {
        text.push_str(&format!("- [{}]({})\n", unquoted(&tag["name"]), page_of(tag)));
    }
    text.push_str("- [types](types.md)\n- [error codes](errors.md)\n\n## Requests and errors\n\n");
    text.push_str(&paragraph(&description(&document["info"])));
    text.push_str("## Access\n\nEach operation names who may call it. A public operation needs no token. The others take one of these:\n\n");
    for (_, scheme) in entries(&document["components"]["securitySchemes"]) {
        text.push_str(&format!("- {}\n", description(scheme)));
    }
    text.push_str("\nIn the examples, `$TOKEN` is a user's token, and `$HELLOJOHN_BEARER` is an ");
    text.push_str("[administrator's token](../cli.md#url-and-credentials).\n\n## Common parameters\n\n");
    text.push_str(&table(PARAMETERS_HEAD, &common.values().cloned().collect::<Vec<_>>()));
    text
}

#[test]
fn the_api_reference_is_generated_from_the_openapi_document() {
    let common = find_common_parameters();
    let mut pages = vec![
        ("api/README.md".to_owned(), render_overview(&common)),
        ("api/errors.md".to_owned(), render_errors()),
    ];
    for tag in items(&DESCRIBED.document["tags"]) {
        pages.push((format!("api/{}", page_of(tag)), render_tag(tag, &common)));
    }
    let types = render_types(pages.iter().map(|(_, text)| text.as_str()).collect());
    pages.push(("api/types.md".to_owned(), types));
    rewrite_stale_pages(pages);
}
