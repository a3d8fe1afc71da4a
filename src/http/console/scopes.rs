//! The scope catalogue of a tenant.

use std::sync::LazyLock;

use axum::http::Method;
use hellojohn_service::WriteCondition;
use serde_json::{Value, json};

use super::Shown;
use super::api::{items, segment};
use super::editor::Editor;
use super::fields::{FieldKind, FormField};
use super::visit::{Visit, go_to};

static SCOPE: LazyLock<[FormField; 3]> = LazyLock::new(|| {
    [
        FormField::new("description", FieldKind::Text, "What the consent page says of it."),
        FormField::new("claims", FieldKind::Lines, "The standard claims that the application receives."),
        FormField::new(
            "claim_sources",
            FieldKind::Json,
            r#"Further claims, each with its source: {"groups": "roles"}."#,
        ),
    ]
});

pub(super) async fn list(visit: Visit) -> Shown {
    if visit.is_post() {
        return go_to(&visit.tenant_page(&format!("/scopes/{}", segment(visit.value("name")))));
    }
    visit.show("scopes", visit.get(&visit.tenant_api("/scopes")).await?)
}

/// Changes a scope, adds it or removes it.
pub(super) async fn edit(visit: Visit) -> Shown {
    let editor =
        Editor { visit: &visit, fields: &*SCOPE, usual: &["description", "claims", "claim_sources"] };
    let path = visit.tenant_api("/scopes");
    let catalogue = visit.call(Method::GET, &path, &Value::Null, WriteCondition::None).await?;
    let (own, others): (Vec<&Value>, Vec<&Value>) =
        items(&catalogue.body["scopes"]).iter().partition(|scope| scope["name"] == *visit.id);
    let scope = own.first().map_or_else(|| json!({"name": visit.id}), |scope| (*scope).clone());
    let mut problem = None;
    if visit.is_post() {
        let (mode, scopes) = if visit.value("remove").is_empty() {
            // The API replaces a scope as a whole.
            let mut members = scope.as_object().cloned().unwrap_or_default();
            members.extend(editor.patch(&Value::Null).as_object().cloned().unwrap_or_default());
            members.retain(|_, value| !value.is_null());
            ("merge", json!([members]))
        } else {
            ("replace", json!(others))
        };
        match editor.save(&format!("{path}?mode={mode}"), &json!({"scopes": scopes})).await {
            Ok(_) => return go_to(&visit.tenant_page("/scopes?done=saved")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let values = json!({"form": editor.values(&scope, catalogue.revision), "exists": !own.is_empty(), "prefix": "scopes[0]."});
    visit.show_again("scope", values, problem.as_ref())
}
