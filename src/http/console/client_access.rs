//! Who may use an application, and which groups it receives.
//!
//! In both fields an empty list means the opposite of no list. The general editor cannot tell the two apart.

use axum::http::Method;
use hellojohn_service::{Error, WriteCondition};
use serde_json::{Value, json};

use super::Shown;
use super::api::{ApiProblem, items, segment};
use super::visit::{Visit, go_to};

pub(super) async fn edit(visit: Visit) -> Shown {
    let name = segment(&visit.id);
    let (path, mut problem) = (visit.tenant_api(&format!("/clients/{name}")), None);
    if visit.is_post() {
        match save(&visit, &path).await {
            Ok(()) => return go_to(&visit.tenant_page(&format!("/applications/{name}?done=saved"))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let (client, known) = (visit.get(&path).await?, visit.suggestions().await?);
    let rule = if visit.is_post() { typed_rule(&visit) } else { stored_rule(&client) };
    let values =
        json!({"form": {"revision": client["revision"]}, "client": client, "known": known, "rule": rule});
    visit.show_again("access", values, problem.as_ref())
}

async fn save(visit: &Visit, path: &str) -> Result<(), ApiProblem> {
    let client = visit.get(path).await?;
    let mut patch = json!({"access": chosen_access(visit, &client["access"])?});
    match visit.value("receives") {
        "all" => patch["visible_groups"] = Value::Null,
        "only" => patch["visible_groups"] = json!(visit.role_names("visible")),
        _ => {}
    }
    let condition = WriteCondition::Revision(visit.value("revision").parse().unwrap_or(0));
    visit.call(Method::PUT, path, &patch, condition).await.map(drop)
}

/// The field `access` of a patch. Only the explicit choice opens an application to everybody.
pub(super) fn chosen_access(visit: &Visit, stored: &Value) -> Result<Value, Error> {
    let (allow, contact) = (visit.role_names("chosen"), visit.value("contact"));
    match visit.value("who") {
        "only" => Ok(json!({"allow": allow, "contact": (!contact.is_empty()).then_some(contact)})),
        // A visitor who adds a group expects a restriction.
        "everybody" if allow.iter().all(|name| items(&stored["allow"]).contains(&json!(name))) => {
            Ok(Value::Null)
        }
        _ => Err(Error::invalid_field(
            "access",
            "invalid_value",
            "choose either everybody, or only the selected groups and roles",
        )),
    }
}

/// The value `rule` of templates, as the visitor has sent it.
pub(super) fn typed_rule(visit: &Visit) -> Value {
    json!({
        "who": visit.value("who"),
        "allow": visit.role_names("chosen"),
        "contact": visit.value("contact"),
        "receives": visit.value("receives"),
        "visible": visit.role_names("visible"),
    })
}

fn stored_rule(client: &Value) -> Value {
    let (access, visible) = (&client["access"], &client["visible_groups"]);
    json!({
        "who": if access.is_null() { "everybody" } else { "only" },
        "allow": items(&access["allow"]),
        "contact": access["contact"],
        "receives": if visible.is_null() { "all" } else { "only" },
        "visible": items(visible),
    })
}
