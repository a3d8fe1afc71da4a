//! A form field for every member of a document, made from its declaration, and the values that fields stand for.

use std::sync::LazyLock;

use hellojohn_control::documents::{
    Client, Directory, Group, MemberSchemas, SchemaSide, Schemas, ScimSource, SetupLink, SocialProvider,
    Tenant, Webhook,
};
use hellojohn_control::limits;
use serde::Serialize;
use serde_json::{Value, json};

use super::api::{items, text_at};

/// Members that have pages of their own.
const ELSEWHERE: [&str; 8] = [
    "settings.socialProviders",
    "settings.directories",
    "settings.scimSources",
    "settings.setupLinks",
    "settings.groups",
    "settings.webhooks",
    "access",
    "visible_groups",
];

/// The object of clients and providers that is a group of its own.
pub(super) const SAML: &str = "saml";

pub(super) static TENANT: LazyLock<Vec<FormField>> = LazyLock::new(|| declared(Tenant::describe));
pub(super) static CLIENT: LazyLock<Vec<FormField>> = LazyLock::new(|| declared(Client::describe));
pub(super) static GROUP: LazyLock<Vec<FormField>> = LazyLock::new(|| declared(Group::describe));
pub(super) static WEBHOOK: LazyLock<Vec<FormField>> = LazyLock::new(|| declared(Webhook::describe));
pub(super) static PROVIDER: LazyLock<Vec<FormField>> = LazyLock::new(|| declared(SocialProvider::describe));
pub(super) static DIRECTORY: LazyLock<Vec<FormField>> = LazyLock::new(|| declared(Directory::describe));
pub(super) static SCIM_SOURCE: LazyLock<Vec<FormField>> = LazyLock::new(|| declared(ScimSource::describe));
pub(super) static SETUP_LINK: LazyLock<Vec<FormField>> = LazyLock::new(|| declared(SetupLink::describe));

/// How a member is entered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum FieldKind {
    Text,
    Number,
    /// One of `choices`.
    Choice,
    YesOrNo,
    /// One text of several lines.
    Paragraph,
    /// Texts, one a line.
    Lines,
    /// Never shown; empty keeps it.
    Secret,
    Json,
    /// A box that removes an object or a secret.
    Remove,
}

/// The field of one member.
#[derive(Debug, Clone, Serialize)]
pub(super) struct FormField {
    /// The path of the member, with dots, as errors of the API have it.
    pub(super) path: String,
    pub(super) kind: FieldKind,
    /// The object below `settings` that it belongs to; empty if none.
    pub(super) group: String,
    description: String,
    example: String,
    choices: Vec<Value>,
}

fn declared(describe: fn(SchemaSide, &mut Schemas) -> MemberSchemas) -> Vec<FormField> {
    let (mut schemas, mut root, mut fields) = (Schemas::default(), json!({}), Vec::new());
    describe(SchemaSide::Patch, &mut schemas).extend(&mut root);
    collect(&root, "", &schemas, &mut fields);
    fields
}

/// The schema behind `null` or a reference.
fn resolved<'a>(schema: &'a Value, schemas: &'a Schemas) -> &'a Value {
    let schema = schema.pointer("/anyOf/0").unwrap_or(schema);
    text_at(schema, "/$ref").rsplit('/').next().and_then(|name| schemas.0.get(name)).unwrap_or(schema)
}

fn collect(object: &Value, above: &str, schemas: &Schemas, fields: &mut Vec<FormField>) {
    let members = &object["properties"];
    for (name, declared) in members.as_object().into_iter().flatten() {
        let (path, schema) = (format!("{above}{name}"), resolved(declared, schemas));
        if text_at(declared, "/$ref").ends_with("/Ignored") || ELSEWHERE.contains(&path.as_str()) {
            continue;
        }
        let is = |kind: &str| schema["type"] == kind || items(&schema["type"]).iter().any(|one| one == kind);
        let item = resolved(&schema["items"], schemas);
        let kind = match () {
            () if members.get(format!("{name}Set")).is_some() => FieldKind::Secret,
            // A patch replaces the keys as a whole.
            () if schema.get("properties").is_some() && name != "jwks" => FieldKind::Remove,
            () if schema.get("enum").is_some() => FieldKind::Choice,
            () if is("boolean") => FieldKind::YesOrNo,
            () if is("integer") => FieldKind::Number,
            () if [limits::LONG_TEXT, limits::FILE].iter().any(|long| schema["maxLength"] == *long) => {
                FieldKind::Paragraph
            }
            () if is("string") => FieldKind::Text,
            () if is("array") => FieldKind::Lines,
            () => FieldKind::Json,
        };
        let field = FormField {
            example: [schema, item].map(|of| text_at(of, "/example")).concat(),
            choices: [items(&schema["enum"]), items(&item["enum"])].concat(),
            ..FormField::new(&path, kind, &text_at(declared, "/description").replace('`', ""))
        };
        match kind {
            FieldKind::Remove => {
                collect(schema, &format!("{path}."), schemas, fields);
                let group = path.split('.').nth(1).or((path == SAML).then_some(SAML)).map(str::to_owned);
                fields.extend(group.map(|group| FormField { group, ..field }));
            }
            FieldKind::Secret => {
                fields.extend([field.clone(), FormField { kind: FieldKind::Remove, ..field }]);
            }
            _ => fields.push(field),
        }
    }
}

impl FormField {
    pub(super) fn new(path: &str, kind: FieldKind, description: &str) -> Self {
        let mut names = path.split('.').skip(1);
        let group = names.next().filter(|_| names.next().is_some());
        let group =
            group.or(path.split('.').next().filter(|first| *first == SAML)).unwrap_or_default().to_owned();
        Self {
            path: path.to_owned(),
            kind,
            group,
            description: description.to_owned(),
            example: String::new(),
            choices: Vec::new(),
        }
    }

    /// Its name in the form.
    pub(super) fn name(&self) -> String {
        if self.kind == FieldKind::Remove { format!("remove.{}", self.path) } else { self.path.clone() }
    }

    pub(super) fn stored<'a>(&self, document: &'a Value) -> &'a Value {
        self.path.split('.').fold(document, |value, name| &value[name])
    }

    /// Whether the document has the member. Of a secret it tells only that.
    pub(super) fn is_set(&self, document: &Value) -> bool {
        let mark = document.pointer(&format!("/{}Set", self.path.replace('.', "/")));
        !self.stored(document).is_null() || mark == Some(&Value::Bool(true))
    }

    /// What the field shows for a document.
    pub(super) fn text(&self, document: &Value) -> String {
        match (self.kind, self.stored(document)) {
            (FieldKind::Secret | FieldKind::Remove, _) | (_, Value::Null) => String::new(),
            (_, Value::Object(members)) if members.is_empty() => String::new(),
            (FieldKind::Lines, list) => {
                items(list).iter().filter_map(Value::as_str).collect::<Vec<_>>().join("\n")
            }
            (_, Value::String(text)) => text.clone(),
            (_, other) => format!("{other:#}"),
        }
    }

    /// The value for what was typed. Empty means the default, or an empty list. What does not fit stays a text, so that the API
    /// names the member and says what it takes.
    pub(super) fn value(&self, typed: &str) -> Value {
        match self.kind {
            FieldKind::Lines => typed.lines().map(str::trim).filter(|line| !line.is_empty()).collect(),
            FieldKind::Remove => Value::Null,
            _ if typed.is_empty() => Value::Null,
            FieldKind::Text | FieldKind::Paragraph | FieldKind::Choice | FieldKind::Secret => typed.into(),
            FieldKind::Number | FieldKind::YesOrNo | FieldKind::Json => {
                serde_json::from_str(typed).unwrap_or_else(|_| typed.into())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn members_get_the_field_that_fits() {
        let kind = |fields: &[FormField], name: &str| {
            fields.iter().find(|field| field.name() == name).map(|field| field.kind)
        };
        for (fields, name, expected) in [
            (&*TENANT, "status", Some(FieldKind::Choice)),
            (&TENANT, "settings.smtp.port", Some(FieldKind::Number)),
            (&TENANT, "settings.smtp.oauth.refreshToken", Some(FieldKind::Secret)),
            (&TENANT, "settings.smtp.passwordSet", None),
            (&TENANT, "remove.settings.smtp", Some(FieldKind::Remove)),
            (&TENANT, "remove.settings", None),
            (&TENANT, "settings.groups", None),
            (&CLIENT, "enabled", Some(FieldKind::YesOrNo)),
            (&CLIENT, "scopes", Some(FieldKind::Lines)),
            (&CLIENT, "jwks", Some(FieldKind::Json)),
            (&CLIENT, "claim_sources", Some(FieldKind::Json)),
            (&PROVIDER, "clientSecret", Some(FieldKind::Secret)),
        ] {
            assert_eq!(kind(fields, name), expected, "{name}");
        }
    }

    proptest! {
        #[test]
        fn a_list_is_read_as_it_was_shown(list in prop::collection::vec("[!-~]{1,12}", 0..5), end in "\r?\n{1,2} ?") {
            let field = FormField::new("list", FieldKind::Lines, "");
            let typed = field.text(&json!({"list": list})).replace('\n', &end) + &end;
            prop_assert_eq!(field.value(&typed), json!(list));
        }
    }
}
