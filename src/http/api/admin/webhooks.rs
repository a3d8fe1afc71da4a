//! The state and the messages of webhooks. User plane: every node answers. Their settings are part of the tenant.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::webhooks::{
    EnableWebhook, ListWebhookMessages, ListWebhooks, ResendWebhookMessages, TestWebhook,
    WebhookMessageQuery, WebhookQueued, WebhookResend, WebhookStatusList,
};
use hellojohn_control::Slug;
use hellojohn_domain::events::webhook::WebhookDelivery;
use hellojohn_service::audit::Administrator;
use hellojohn_service::events::webhooks::{WebhookAction, WebhookService};
use hellojohn_service::{Code, Error};

use crate::server::extract::{Caller, Extracted, JsonBody, Page, PageOf, PathParam, Query, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListWebhooks, list)
        .serve(ListWebhookMessages, messages)
        .serve(TestWebhook, send_test)
        .serve(ResendWebhookMessages, resend)
        .serve(EnableWebhook, enable)
}

struct WebhookName(String);

impl PathParam for WebhookName {
    const NAME: &'static str = "name";
    const CODE: Code = Code::InvalidParameter;
    fn parse(text: &str) -> Result<Self, String> {
        (text.len() <= 32)
            .then(|| Self(text.to_owned()))
            .ok_or_else(|| "a webhook's name has at most 32 characters".to_owned())
    }
}

async fn list(
    State(webhooks): State<WebhookService>,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<Json<WebhookStatusList>> {
    let items = webhooks.list(&caller.rights, &slug).await?;
    Ok(Json(WebhookStatusList { items }))
}

async fn messages(
    State(webhooks): State<WebhookService>,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
    Segment(WebhookName(name)): Segment<WebhookName>,
    Query(query): Query<WebhookMessageQuery>,
    page: Page,
) -> ApiResult<Json<PageOf<WebhookDelivery>>> {
    let only_failing = match query.only.as_str() {
        "" => false,
        "failing" => true,
        _ => return Err(Error::bad_input(Code::InvalidParameter, "only must be `failing`").into()),
    };
    let before = page.after(str::parse)?;
    let found =
        webhooks.deliveries(&caller.rights, &slug, &name, only_failing, before, page.limit + 1).await?;
    Ok(Json(page.answer(found, |item: &WebhookDelivery| &item.place)))
}

async fn send_test(
    State(webhooks): State<WebhookService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
    Segment(WebhookName(name)): Segment<WebhookName>,
) -> ApiResult<Json<WebhookQueued>> {
    Ok(queued(webhooks.act(&by, &slug, &name, WebhookAction::Test).await?))
}

async fn resend(
    State(webhooks): State<WebhookService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
    Segment(WebhookName(name)): Segment<WebhookName>,
    JsonBody(WebhookResend { id }): JsonBody<WebhookResend>,
) -> ApiResult<Json<WebhookQueued>> {
    Ok(queued(webhooks.act(&by, &slug, &name, WebhookAction::Resend(id)).await?))
}

async fn enable(
    State(webhooks): State<WebhookService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
    Segment(WebhookName(name)): Segment<WebhookName>,
) -> ApiResult<Json<WebhookQueued>> {
    Ok(queued(webhooks.act(&by, &slug, &name, WebhookAction::Enable).await?))
}

fn queued(messages: u64) -> Json<WebhookQueued> {
    Json(WebhookQueued { queued: messages })
}
