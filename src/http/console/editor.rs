//! Edits a document with a form: what the visitor has changed becomes a merge patch (RFC 7396).
//!
//! The form repeats what each field showed, and the revision. If somebody else has changed the document meanwhile, the form
//! comes again with both changes, and nothing is lost.

use axum::http::Method;
use hellojohn_service::WriteCondition;
use serde_json::{Value, json};

use super::api::ApiProblem;
use super::fields::{FieldKind, FormField, SAML};
use super::visit::Visit;

/// A form with these fields, as the visitor sees or has sent it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Editor<'a> {
    pub(super) visit: &'a Visit,
    pub(super) fields: &'a [FormField],
    /// Members that stand first, in this order. The others are folded away.
    pub(super) usual: &'a [&'a str],
}

impl Editor<'_> {
    /// Writes `body` if the document still has the revision that the form showed.
    pub(super) async fn save(&self, path: &str, body: &Value) -> Result<Value, ApiProblem> {
        let condition = WriteCondition::Revision(self.visit.value("revision").parse().unwrap_or(0));
        Ok(self.visit.call(Method::PUT, path, body, condition).await?.body)
    }

    /// The patch for `document`, which is the present one.
    pub(super) fn patch(&self, document: &Value) -> Value {
        let mut patch = json!({});
        // A box that removes an object comes after its members, and so wins.
        for field in self.fields {
            let Some(typed) = self.changed(field) else { continue };
            let place = field.path.split('.').fold(&mut patch, |value, name| &mut value[name]);
            *place = field.value(&typed);
            if field.path == "claim_sources" {
                clear_missing(place, field.stored(document));
            } else if field.kind == FieldKind::Json && field.path != "jwks" {
                clear_missing(place, &field.value(&self.sent(&format!("was.{}", field.name()))));
            }
        }
        patch
    }

    /// The values of the template `editor`.
    pub(super) fn values(&self, document: &Value, revision: u64) -> Value {
        let mut fields: Vec<&FormField> = self.fields.iter().collect();
        fields.retain(|field| field.kind != FieldKind::Remove || field.is_set(document));
        let place = |field: &FormField| self.usual.iter().position(|usual| *usual == field.path);
        fields.sort_by_key(|field| place(field).unwrap_or(usize::MAX));
        let mut groups: Vec<(&str, Vec<Value>)> = Vec::new();
        for field in fields {
            let (stored, typed) = (field.text(document), self.changed(field));
            let mut shown = json!(field);
            shown["name"] = json!(field.name());
            shown["is_set"] = json!(field.is_set(document));
            shown["is_changed"] = json!(typed.is_some());
            // Another form of the same page sends no revision.
            let is_sent = self.visit.is_post() && !self.visit.value("revision").is_empty();
            shown["theirs"] = json!(is_sent && self.sent(&format!("was.{}", field.name())) != stored);
            shown["text"] =
                json!(typed.filter(|_| field.kind != FieldKind::Secret).unwrap_or_else(|| stored.clone()));
            shown["was"] = json!(stored);
            let group = match (field.group.as_str(), place(field)) {
                ("" | SAML, Some(_)) => "",
                ("", None) => "more",
                (group, _) => group,
            };
            match groups.iter_mut().find(|(name, _)| *name == group) {
                Some((_, members)) => members.push(shown),
                None => groups.push((group, vec![shown])),
            }
        }
        groups.sort_by_key(|(name, _)| *name == "more");
        json!({"groups": groups, "revision": revision})
    }

    /// What the visitor has typed, if it differs from what the field showed.
    fn changed(&self, field: &FormField) -> Option<String> {
        let name = field.name();
        let is_sent = self.visit.is_post() && self.visit.values(&name).next().is_some();
        Some(self.sent(&name)).filter(|typed| is_sent && *typed != self.sent(&format!("was.{name}")))
    }

    /// Browsers send every line end as CR LF.
    fn sent(&self, name: &str) -> String {
        self.visit.value(name).replace("\r\n", "\n")
    }
}

/// A patch merges maps by their names, so a name that was deleted from the text needs a `null`.
fn clear_missing(new: &mut Value, old: &Value) {
    let (Some(new), Some(old)) = (new.as_object_mut(), old.as_object()) else { return };
    for (name, old) in old {
        clear_missing(new.entry(name).or_insert(Value::Null), old);
    }
}
