//! `tenant-fields.md` and `client-fields.md`, from the declarations of the documents.

use hellojohn_control::FORMAT;
use hellojohn_control::documents::{
    Client, FieldClass, MemberSchemas, SchemaSide, Schemas, ScopeCatalogue, Tenant,
};
use hellojohn_domain::control_plane::recommended_settings::recommended_tenant;
use serde_json::{Value, json};
use url::Url;

use super::markdown::{anchor, code_block, description, paragraph, table};
use super::rewrite_stale_pages;
use super::schemas::{NamedSchemas, entries};
use crate::openapi::description::DESCRIBED;

const MARK: &str = "<!-- Generated from raft/control/src/documents/ by: scripts/test the_field_pages -->\n\n";

const TENANT_INTRODUCTION: &str = "\
# Tenant fields

This page lists every field of a tenant, and of its [scopes](#scopes). You can set the fields in the console, with
[`hellojohn tenants put --file`](cli.md#hellojohn-tenants-put), with [`hellojohn apply`](cli.md#hellojohn-apply), or with
the [API](api/tenants.md).

```sh
echo '{\"settings\": {\"tokens\": {\"accessTtlSeconds\": 600}}}' > patch.json
hellojohn tenants put acme --file patch.json
```

The defaults on this page are those of the API. The console starts from the [recommended settings](#recommended-settings).

";

const CLIENT_INTRODUCTION: &str = "\
# Client fields

This page lists every field of a client. You can set the fields in the console, with
[`hellojohn admin clients put`](cli.md#hellojohn-admin-clients-put), with [`hellojohn apply`](cli.md#hellojohn-apply), or
with the [API](api/clients.md).

```sh
hellojohn admin clients put web --tenant acme --redirect-uri https://app.example.com/callback
```

";

const RULES: &str = "\
- A write is a merge patch. An absent field stays as it is, `null` resets a field, and a list replaces the whole list.
- A field without a default is unset or empty.
- A map has entries under names that you choose. `NAME` stands for such a name.
- Responses leave out a write-only field. For a secret, they show whether it is set.
- `sys:admin` can change every field. So can `sys:tenant-admin` in its own tenant, except where a description says
  otherwise. [HTTP API](http-api.md) lists the values that a tenant administrator cannot choose.

";

const RECOMMENDED: &str = "\
## Recommended settings

The console gives a new tenant these settings, and so does `hellojohn tenants put --recommended`. Passkeys stay off if
the public URL has an IP address.

";

/// Writes a section for each object of a document.
struct FieldSections<'a> {
    schemas: NamedSchemas<'a>,
    patch_class: fn(&Value) -> FieldClass,
}

impl<'a> FieldSections<'a> {
    /// `prefix` is the path of the object, with a dot at its end.
    fn render(&self, heading: &str, about: &str, prefix: &str, object: &'a Value) -> String {
        let (mut rows, mut inner_sections) = (Vec::new(), String::new());
        // The others only say whether a secret is set.
        let settable = entries(&object["properties"])
            .filter(|(_, field)| self.schemas.resolve(field).0 != Some("Ignored"));
        for (name, field) in settable {
            let path = format!("{prefix}{name}");
            let kind = self.schemas.describe_type(field, &|_| format!("[object](#{})", anchor(&path)));
            rows.push([format!("`{name}`"), kind, self.describe_field(&path, field)]);
            if let Some(inner) = self.schemas.find_object(field) {
                let inner_prefix = format!("{path}{}.", inner.steps);
                inner_sections.push_str(&self.render(
                    &path,
                    &description(field),
                    &inner_prefix,
                    inner.schema,
                ));
            }
        }
        let fields = table(["Field", "Type", "Description"], &rows);
        format!("## {heading}\n\n{}{fields}{inner_sections}", paragraph(about))
    }

    fn describe_field(&self, path: &str, field: &'a Value) -> String {
        let mut text = self.schemas.describe_meaning(&description(field), field);
        let patch = path.rsplit('.').fold(json!({}), |inner, name| json!({name: inner}));
        if (self.patch_class)(&patch) == FieldClass::SysAdmin && !text.contains("Only `sys:admin`") {
            text.push_str(" Only `sys:admin` can change it.");
        }
        let schema = self.schemas.resolve(field).1;
        let example = schema["example"].as_str().or(schema["items"]["example"].as_str());
        if let Some(example) = example.filter(|example| example.len() <= 60 && !example.contains('\n')) {
            text.push_str(&format!(" Example: `{example}`."));
        }
        text
    }
}

fn render_document(
    heading: &str,
    describe: fn(SchemaSide, &mut Schemas) -> MemberSchemas,
    patch_class: fn(&Value) -> FieldClass,
) -> String {
    let (mut declared, mut root) = (Schemas::with_defaults(), json!({}));
    describe(SchemaSide::Patch, &mut declared).extend(&mut root);
    // Only the declarations have the defaults, and only the OpenAPI document has the other types.
    let mut named = DESCRIBED.document["components"]["schemas"].clone();
    named.as_object_mut().unwrap().extend(declared.0);
    FieldSections { schemas: NamedSchemas(&named), patch_class }.render(heading, "", "", &root)
}

fn render_scopes() -> String {
    let named = &DESCRIBED.document["components"]["schemas"];
    let sections = FieldSections { schemas: NamedSchemas(named), patch_class: |_| FieldClass::RecentLogin };
    let scope = sections.schemas.find_object(&named["ScopeCatalogueInput"]["properties"]["scopes"]).unwrap();
    let about = "A tenant's scopes are a document of their own. Set them with \
        [`hellojohn admin scopes put`](cli.md#hellojohn-admin-scopes-put) or the [API](api/scopes.md). \
        Each scope has these fields:";
    let mut rows = Vec::new();
    for standard in ScopeCatalogue::standard().scopes {
        let claims: Vec<_> = standard.claims.iter().map(|claim| format!("`{claim}`")).collect();
        rows.push([format!("`{}`", standard.name.as_str()), standard.description, claims.join(", ")]);
    }
    format!(
        "{}A new tenant has these scopes:\n\n{}",
        sections.render("Scopes", about, "scopes.", scope.schema),
        table(["Scope", "Description", "Claims"], &rows)
    )
}

#[test]
fn the_field_pages_are_generated_from_the_declarations() {
    let recommended = recommended_tenant(FORMAT, &Url::parse("https://id.example.com").unwrap());
    let tenant = format!(
        "{MARK}{TENANT_INTRODUCTION}{RULES}{}{}{RECOMMENDED}{}",
        render_document("Tenant", Tenant::describe, Tenant::patch_class),
        render_scopes(),
        code_block("json", &format!("{recommended:#}")),
    );
    let client = render_document("Client", Client::describe, Client::patch_class);
    rewrite_stale_pages(vec![
        ("tenant-fields.md".to_owned(), tenant),
        ("client-fields.md".to_owned(), format!("{MARK}{CLIENT_INTRODUCTION}{RULES}{client}")),
    ]);
}
