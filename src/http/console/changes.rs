//! Writes to the control plane: the list, and one change with its revert.

use axum::http::Method;
use serde_json::{Value, json};

use super::Shown;
use super::addresses::addresses;
use super::api::{items, segment};
use super::visit::{Visit, go_to, with_query};

pub(super) async fn list(visit: Visit) -> Shown {
    let filters = ["tenant_id", "target"].map(|name| (name, visit.value(name)));
    let asked = [filters.as_slice(), &[("cursor", visit.value("cursor"))]].concat();
    let page = visit.get(&with_query("/v1/admin/changes", &asked)).await?;
    let mut values = json!({
        "addresses": addresses(&visit, items(&page["items"])).await,
        "query": with_query("", &filters).trim_start_matches('?'),
        "target": visit.value("target"),
        "page": page,
    });
    if !visit.value("tenant_id").is_empty() {
        values["slug"] = json!(visit.value("tenant_id"));
    }
    visit.show("changes", values)
}

/// Shows a change, and takes the form that reverts it.
pub(super) async fn one(visit: Visit) -> Shown {
    let path = format!("/v1/admin/changes/{}", segment(&visit.id));
    let (change, mut problem) = (visit.get(&path).await?, None);
    if visit.is_post() {
        match visit.send(Method::POST, &format!("{path}/revert"), &Value::Null).await {
            Ok(_) => {
                let tenant = change["tenant_id"].as_str().unwrap_or_default();
                return go_to(&with_query("/changes", &[("tenant_id", tenant), ("done", "reverted")]));
            }
            Err(refusal) => problem = Some(refusal),
        }
    }
    let values = json!({
        "addresses": addresses(&visit, std::slice::from_ref(&change)).await,
        "members": items(&change["members"]).iter().map(lines_of).collect::<Vec<_>>(),
        "slug": change["tenant_id"],
        "item": change,
    });
    visit.show_again("change", values, problem.as_ref())
}

/// A member with its values as lines, each marked if the other side lacks it.
fn lines_of(member: &Value) -> Value {
    let lines = |value: &Value| -> Vec<String> {
        let line = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        match value {
            Value::Null => Vec::new(),
            Value::Array(all) => all.iter().map(line).collect(),
            Value::Object(all) => {
                all.iter().map(|(name, value)| format!("{name}: {}", line(value))).collect()
            }
            other => vec![line(other)],
        }
    };
    let (before, after) = (lines(&member["before"]), lines(&member["after"]));
    let marked = |own: &[String], other: &[String]| -> Vec<Value> {
        own.iter().map(|line| json!({"text": line, "differs": !other.contains(line)})).collect()
    };
    json!({"name": member["member"], "before": marked(&before, &after), "after": marked(&after, &before)})
}
