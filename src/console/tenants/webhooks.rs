//! The webhooks of a tenant, and the state, messages and settings of one.

use futures::FutureExt as _;
use hellojohn_api::operations::webhooks::{
    EnableWebhook, ListWebhookMessages, ListWebhooks, ResendWebhookMessages, TestWebhook,
    WebhookMessageQuery, WebhookResend, WebhookStatusList, complete_secret,
};
use hellojohn_api::page::CountedPage;
use hellojohn_control::documents::{ShownObject, Tenant};
use hellojohn_control::field;
use hellojohn_domain::events::EventType;
use hellojohn_http::pages::table::{ListLayout, ListTable, RowSelection};
use hellojohn_service::{AdminTask, Code, Error};
use hellojohn_texts::{self as texts, Language};
use serde::Serialize;
use serde_json::{Value, json};

use crate::Shown;
use crate::forms::editor::{Editor, FormView};
use crate::forms::fields::WEBHOOK;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to};

const WEBHOOKS: ListLayout = ListLayout {
    name: "webhooks",
    searched: &["name", "url"],
    orders: &["name_asc", "kind_asc", "state_desc", "backlog_desc"],
    csv: &["name", "url", "kind", "format", "state", "backlog"],
    ..ListLayout::PLAIN
};

const MESSAGES: ListLayout = ListLayout {
    name: "messages",
    filters: &["only"],
    csv: &[
        "id",
        "type",
        "size",
        "state",
        "created_at",
        "next_attempt_at",
        "last_attempt.status",
        "last_attempt.error",
    ],
    ..ListLayout::PLAIN
};

const MAIN_FIELDS: [&str; 7] = ["url", "kind", "format", "events", "authorization", "headers", "maxBacklog"];
const SIGNATURE_FIELDS: [&str; 2] = ["secret", "nextSecret"];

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
    visit.show_list("webhooks", &WEBHOOKS, webhooks.items.iter().map(|webhook| json!(webhook)), json!({}))
}

/// Shows a webhook's messages with their attempts, and takes the buttons that send messages.
pub(crate) async fn messages(visit: Visit) -> Shown {
    let webhook = read_all(&visit).await?.items.into_iter().find(|webhook| webhook.name == visit.id);
    let webhook = webhook.ok_or_else(|| Error::new(Code::RouteNotFound))?;
    let (mut table, mut problem) = (visit.table(&MESSAGES), None);
    if let (true, action @ ("test" | "resend" | "resend_selected" | "enable")) =
        (visit.is_post(), visit.value("do"))
    {
        match Box::pin(send_messages(&visit, &table, action)).await {
            Ok(next) => return go_to(&next),
            Err(refusal) => problem = Some(refusal),
        }
    } else if table.wants_csv() {
        return table.stream_csv(MESSAGES.name, move |page| read_messages(visit.clone(), page).boxed()).await;
    }
    let page = read_messages(visit.clone(), table.clone()).await?;
    table.set_page(page);
    visit.show_again("webhook", json!({"webhook": webhook, "table": table}), problem.as_ref())
}

async fn read_messages(visit: Visit, table: ListTable) -> Result<CountedPage<Value>, ApiProblem> {
    let call = ListWebhookMessages::call(&visit.slug, &visit.id)
        .query(&WebhookMessageQuery { only: table.value("only").to_owned() });
    let page = visit.read(call.cursor(table.cursor()).limit(table.limit())).await?;
    let rows = page.items.iter().map(|message| {
        let mut row = json!(message);
        row["last_attempt"] = json!(message.attempts.first());
        row
    });
    Ok(CountedPage { items: rows.collect(), next_cursor: page.next_cursor, total: None })
}

/// Returns the URL of the page that confirms it.
async fn send_messages(visit: &Visit, table: &ListTable, action: &str) -> Result<String, ApiProblem> {
    let (slug, name) = (&visit.slug, &visit.id);
    match action {
        "test" => visit.send(TestWebhook::call(slug, name)).await?,
        "enable" => visit.send(EnableWebhook::call(slug, name)).await?,
        "resend" => {
            visit.send(ResendWebhookMessages::call(slug, name).body(&WebhookResend::default())).await?
        }
        _ => {
            resend_selected(visit, table).await?;
            return Ok(table.url_with_parameter("done", "webhook_resend"));
        }
    };
    Ok(visit.tenant_page(&format!("{}?done=webhook_{action}", webhook_path(name))))
}

async fn resend_selected(visit: &Visit, table: &ListTable) -> Result<(), ApiProblem> {
    let ids = match table.selection()? {
        RowSelection::Rows(ids) => ids,
        RowSelection::Matching { total } => {
            // Only a list of one page has a total.
            let page = read_messages(visit.clone(), table.clone()).await?;
            if page.next_cursor.is_some() || page.items.len() as u64 != total {
                return Err(RowSelection::outdated().into());
            }
            page.items.iter().filter_map(|row| row["id"].as_str()).map(str::to_owned).collect()
        }
    };
    for id in ids {
        let body = WebhookResend { id: Some(visit.parse_field("id", &json!(id))?) };
        visit.send(ResendWebhookMessages::call(&visit.slug, &visit.id).body(&body)).await?;
    }
    Ok(())
}

/// Changes a webhook. Without a name in the path, the form asks for one and adds the webhook.
pub(crate) async fn edit(visit: Visit) -> Shown {
    let (is_new, language) = (visit.id.is_empty(), visit.requester.language);
    let name = if is_new { visit.value("name").to_lowercase() } else { visit.id.clone() };
    let mut editor = Editor::new(&visit, &WEBHOOK)
        .at(&field!(Tenant.settings.webhooks[&name]).dotted())
        .section("", &MAIN_FIELDS)
        .choices("events", EventType::ALL.iter().map(|of| choice(language, "EventType", of.as_str())))
        .only_if(&["events"], "kind", &["events"])
        .only_if(&["format"], "kind", &["audit", "installation_audit"])
        .fold("webhook_signatures", &SIGNATURE_FIELDS);
    if visit.rights().check_installation().is_err() {
        editor =
            editor.choices("kind", ["events", "audit"].map(|kind| choice(language, "WebhookKind", kind)));
    }
    if is_new {
        visit.rights().check_task(AdminTask::Manage)?;
    } else if !visit.read_tenant().await?.tenant.settings.webhooks.contains_key(&name) {
        return Err(Error::new(Code::RouteNotFound).into());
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
    fn every_field_has_its_place_in_the_form() {
        crate::built_in_languages().install();
        for field in WEBHOOK.as_slice() {
            let path = field.path.as_str();
            assert!(MAIN_FIELDS.contains(&path) || SIGNATURE_FIELDS.contains(&path), "{path}");
        }
    }

    #[test]
    fn every_type_of_event_has_a_label() {
        crate::built_in_languages().install();
        let choices = EventType::ALL.iter().map(|of| choice(Language::ENGLISH, "EventType", of.as_str()));
        let missing: Vec<_> = choices.filter(|(_, label)| label.is_empty()).collect();
        assert!(missing.is_empty(), "{missing:?}");
    }
}
