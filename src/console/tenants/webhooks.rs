//! The webhooks of a tenant, and the state, messages and settings of one.

use hellojohn_api::PageOf;
use hellojohn_api::operations::webhooks::{
    EnableWebhook, ListWebhookMessages, ListWebhooks, ResendWebhookMessages, TestWebhook,
    WebhookMessageQuery, WebhookResend, WebhookStatus, WebhookStatusList, complete_secret,
};
use hellojohn_control::documents::{ShownObject, Tenant};
use hellojohn_control::field;
use hellojohn_domain::events::EventType;
use hellojohn_domain::events::webhook::WebhookDelivery;
use hellojohn_service::{AdminTask, Code, Error};
use hellojohn_texts::{self as texts, Language};
use serde::Serialize;
use serde_json::json;

use crate::Shown;
use crate::forms::editor::{Editor, FormView};
use crate::forms::fields::WEBHOOK;
use crate::frame::api::{ApiProblem, ApiReply, segment};
use crate::frame::visit::{Visit, go_to};

/// Messages on a page.
const PAGE: usize = 20;

#[derive(Serialize)]
struct WebhookPage<'a> {
    webhook: WebhookStatus,
    page: PageOf<WebhookDelivery>,
    only: &'a str,
    query: String,
}

#[derive(Serialize)]
struct WebhookSettingsPage {
    form: FormView,
    name: String,
}

/// The path of a webhook's page below its tenant.
fn webhook_path(name: &str) -> String {
    format!("/webhooks/{}", segment(name))
}

async fn read_all(visit: &Visit) -> Result<WebhookStatusList, ApiProblem> {
    // Only a read of the control plane waits until this node has the visitor's last write.
    visit.read_tenant().await?;
    visit.read(ListWebhooks::call(&visit.slug)).await
}

pub(crate) async fn list(visit: Visit) -> Shown {
    let webhooks = read_all(&visit).await?;
    visit.show("webhooks", webhooks)
}

/// Shows a webhook's messages with their attempts, and takes the buttons that send messages.
pub(crate) async fn messages(visit: Visit) -> Shown {
    let webhook = read_all(&visit).await?.items.into_iter().find(|webhook| webhook.name == visit.id);
    let webhook = webhook.ok_or_else(|| Error::new(Code::RouteNotFound))?;
    let (below, mut problem) = (webhook_path(&visit.id), None);
    if let (true, action @ ("test" | "resend" | "enable")) = (visit.is_post(), visit.value("do")) {
        match send_messages(&visit, action).await {
            Ok(_) => return go_to(&visit.tenant_page(&format!("{below}?done=webhook_{action}"))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let only = visit.value("only");
    let call = ListWebhookMessages::call(&visit.slug, &visit.id)
        .query(&WebhookMessageQuery { only: only.to_owned() });
    let page = visit.read(call.cursor(visit.value("cursor")).limit(PAGE)).await?;
    let query = format!("only={}", segment(only));
    visit.show_again("webhook", WebhookPage { webhook, page, only, query }, problem.as_ref())
}

async fn send_messages(visit: &Visit, action: &str) -> Result<ApiReply, ApiProblem> {
    let (slug, name) = (&visit.slug, &visit.id);
    match action {
        "test" => visit.send(TestWebhook::call(slug, name)).await,
        "enable" => visit.send(EnableWebhook::call(slug, name)).await,
        _ => {
            let id = visit.parse_field("id", &json!(visit.given("message")))?;
            visit.send(ResendWebhookMessages::call(slug, name).body(&WebhookResend { id })).await
        }
    }
}

/// Changes a webhook. Without a name in the path, the form asks for one and adds the webhook.
pub(crate) async fn edit(visit: Visit) -> Shown {
    let (is_new, language) = (visit.id.is_empty(), visit.requester.language);
    let name = if is_new { visit.value("name").to_lowercase() } else { visit.id.clone() };
    let mut editor = Editor::new(&visit, &WEBHOOK)
        .at(&field!(Tenant.settings.webhooks[&name]).dotted())
        .section("", &["url", "kind", "format", "events", "authorization", "headers"])
        .choices("events", EventType::ALL.iter().map(|of| choice(language, "EventType", of.as_str())))
        .only_if(&["events"], "kind", &["events"])
        .only_if(&["format"], "kind", &["audit", "installation_audit"])
        .fold("webhook_signatures", &["secret", "nextSecret"])
        .rest();
    if visit.rights().check_installation().is_err() {
        editor =
            editor.choices("kind", ["events", "audit"].map(|kind| choice(language, "WebhookKind", kind)));
    }
    if is_new {
        visit.rights().check_task(AdminTask::Manage)?;
    }
    let mut problem = None;
    if visit.is_post() {
        match save(&visit, &editor, &name).await {
            Ok(response) => return Ok(response),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let entry = visit.read_tenant().await?;
    let stored = entry.tenant.settings.webhooks.get(&visit.id).map(ShownObject);
    let form = editor.view(&stored, entry.tenant.revision, problem.as_ref());
    visit.show_again("webhook_settings", WebhookSettingsPage { form, name }, problem.as_ref())
}

fn choice(language: Language, of: &str, value: &str) -> (String, String) {
    (value.to_owned(), texts::text(language, &format!("console_choice.{of}.{value}")).to_owned())
}

async fn save(visit: &Visit, editor: &Editor<'_>, name: &str) -> Shown {
    let entry = visit.read_tenant().await?;
    let stored = entry.tenant.settings.webhooks.get(name).map(ShownObject);
    if visit.id.is_empty() && stored.is_some() {
        return Err(ApiProblem::name_taken());
    }
    let (mut patch, here) = (editor.patch(), visit.tenant_page(&webhook_path(name)));
    let secret = complete_secret(&mut patch, &json!(stored), visit.app().rng.as_ref());
    editor.save_tenant(field!(Tenant.settings.webhooks[name]).patch(patch)).await?;
    match secret {
        Some(secret) => visit.show("token", json!({"name": name, "token": secret.expose(), "back": here})),
        None => go_to(&format!("{here}?done=saved")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_type_of_event_has_a_label() {
        let choices = EventType::ALL.iter().map(|of| choice(Language::ENGLISH, "EventType", of.as_str()));
        let missing: Vec<_> = choices.filter(|(_, label)| label.is_empty()).collect();
        assert!(missing.is_empty(), "{missing:?}");
    }
}
