//! The webhooks of a tenant, and the state, messages and settings of one.

use axum::http::Method;
use hellojohn_service::webhooks::complete_secret;
use serde_json::{Value, json};

use super::Shown;
use super::api::{items, segment};
use super::editor::Editor;
use super::fields::WEBHOOK;
use super::visit::{Visit, VisitParts, go_to, with_query};

/// Messages on a page. The settings follow below them.
const PAGE: &str = "10";

/// The path of a webhook below its tenant, in the API and in the console.
fn webhook_path(name: &str) -> String {
    format!("/webhooks/{}", segment(name))
}

pub(super) async fn list(visit: Visit) -> Shown {
    // Only a read of the control plane waits until this node has the visitor's last write.
    visit.get(&visit.tenant_api("")).await?;
    if visit.is_post() {
        return go_to(&visit.tenant_page(&webhook_path(&visit.value("name").to_lowercase())));
    }
    let page = visit.get(&visit.tenant_api("/webhooks")).await?;
    visit.show("webhooks", json!({"page": page}))
}

/// Shows a webhook, and takes the forms that add it, change it and send messages.
pub(super) async fn edit(visit: Visit) -> Shown {
    let editor =
        Editor { visit: &visit, fields: &WEBHOOK, usual: &["url", "kind", "events", "authorization"] };
    let (name, mut problem) = (&visit.id, None);
    if visit.is_post() {
        match take_form(editor).await {
            Ok(response) => return Ok(response),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let tenant = visit.get(&visit.tenant_api("")).await?;
    let all = visit.get(&visit.tenant_api("/webhooks")).await?;
    let webhook = items(&all["items"]).iter().find(|webhook| webhook["name"] == *name);
    let only = visit.value("only");
    let messages = with_query(
        &format!("{}/messages", webhook_path(name)),
        &[("only", only), ("cursor", visit.value("cursor")), ("limit", PAGE)],
    );
    let page = if webhook.is_some() { visit.get(&visit.tenant_api(&messages)).await? } else { Value::Null };
    let values = json!({
        "webhook": webhook,
        "page": page,
        "only": only,
        "query": format!("only={}", segment(only)),
        "form": editor.values(&tenant["settings"]["webhooks"][name], tenant["revision"].as_u64().unwrap_or(0)),
        "prefix": format!("settings.webhooks.{name}."),
    });
    visit.show_again("webhook", values, problem.as_ref())
}

async fn take_form(editor: Editor<'_>) -> Shown {
    let (visit, name) = (editor.visit, &editor.visit.id);
    let (path, below) = (visit.tenant_api(""), webhook_path(name));
    let (tenant, here) = (visit.get(&path).await?, visit.tenant_page(&below));
    if let action @ ("test" | "resend" | "enable") = visit.value("do") {
        let message = Some(visit.value("message")).filter(|id| !id.is_empty());
        visit.send(Method::POST, &format!("{path}{below}/{action}"), &json!({"id": message})).await?;
        return go_to(&format!("{here}?done=webhook_{action}"));
    }
    let mut patch = editor.patch(&Value::Null);
    let secret = complete_secret(&mut patch, &tenant["settings"]["webhooks"][name], visit.app().rng.as_ref());
    editor.save(&path, &json!({"settings": {"webhooks": {name: patch}}})).await?;
    match secret {
        Some(secret) => visit.show("token", json!({"token": secret.expose(), "back": here})),
        None => go_to(&format!("{here}?done=saved")),
    }
}

/// The settings decide who receives the data of users.
pub(super) fn changes_settings(_: &VisitParts, body: &Value) -> bool {
    body.get("settings").is_some()
}
