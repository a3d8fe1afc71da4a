//! The state and the messages of webhooks. Their settings are part of the tenant.

use hellojohn_control::documents::{CollectorFormat, WebhookKind};
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::webhook_signature::new_webhook_secret;
use hellojohn_domain::events::webhook::{WebhookDelivery, WebhookHealth};
use hellojohn_domain::runtime::rng::Rng;
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::Auth;
use crate::operation::operations;
use crate::page::{PageItem, PageOf};
use crate::parameter::{CURSOR, LIMIT, Parameter, SLUG};
use crate::request::RequiredJson;
use crate::response::body;

const NAME: Parameter =
    Parameter::path("name", |_| json_schema!({"type": "string", "maxLength": 32})).example("siem");

operations! {
    /// List the webhooks with their state and backlog
    ListWebhooks(slug: SLUG) = Get "/v1/admin/tenants/{slug}/webhooks" {
        tag: "webhooks", plane: User, guard: Auth::READ,
        response: WebhookStatusList,
        statuses: [200: body("All webhooks, by name.")],
        codes: [TenantNotFound, TenantDbError],
    }

    /// List a webhook's messages with their attempts
    ListWebhookMessages(slug: SLUG, name: NAME) = Get "/v1/admin/tenants/{slug}/webhooks/{name}/messages" {
        tag: "webhooks", plane: User, guard: Auth::READ,
        parameters: [LIMIT, CURSOR],
        query: WebhookMessageQuery,
        response: PageOf<WebhookDelivery>,
        statuses: [200: body("A page of messages, newest first.")],
        codes: [TenantNotFound, WebhookNotFound, TenantDbError],
    }

    /// Send a test event
    ///
    /// The event has the type `webhook.test`. A log collector receives the audit row of this request instead.
    TestWebhook(slug: SLUG, name: NAME) = Post "/v1/admin/tenants/{slug}/webhooks/{name}/test" {
        tag: "webhooks", plane: User, guard: Auth::MANAGE,
        response: WebhookQueued,
        statuses: [200: body("The messages are sent in the background.")],
        codes: [TenantNotFound, WebhookNotFound, TenantDbError],
    }

    /// Send messages again
    ///
    /// Without `id`, it queues up to 10,000 messages that have failed or wait for a retry. An unknown `id` queues none.
    ResendWebhookMessages(slug: SLUG, name: NAME) = Post "/v1/admin/tenants/{slug}/webhooks/{name}/resend" {
        tag: "webhooks", plane: User, guard: Auth::MANAGE,
        request: RequiredJson<WebhookResend>,
        example: "{}",
        response: WebhookQueued,
        statuses: [200: body("The messages are sent in the background.")],
        codes: [TenantNotFound, WebhookNotFound, TenantDbError],
    }

    /// Switch a webhook on again
    ///
    /// The webhook receives its backlog, and the messages that have failed.
    EnableWebhook(slug: SLUG, name: NAME) = Post "/v1/admin/tenants/{slug}/webhooks/{name}/enable" {
        tag: "webhooks", plane: User, guard: Auth::MANAGE,
        response: WebhookQueued,
        statuses: [200: body("The messages are sent in the background.")],
        codes: [TenantNotFound, WebhookNotFound, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WebhookStatusList {
    pub items: Vec<WebhookStatus>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WebhookStatus {
    pub name: String,
    pub url: String,
    pub kind: WebhookKind,
    /// The protocol of a log collector. It is null for the kind `events`.
    #[serde(default)]
    pub format: Option<CollectorFormat>,
    #[schemars(extend("enum" = ["active", "failing", "disabled"]))]
    pub state: String,
    #[serde(flatten)]
    pub health: WebhookHealth,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WebhookMessageQuery {
    /// Lists only the messages that were tried and are not delivered.
    #[schemars(extend("enum" = ["failing"], "example" = "failing"))]
    #[serde(skip_serializing_if = "String::is_empty")]
    pub only: String,
}

impl PageItem for WebhookDelivery {
    const PAGE: &'static str = "WebhookDeliveryPage";
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WebhookResend {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("example" = "6f1c2a54-0000-4000-8000-000000000001"))]
    pub id: Option<Uuid>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WebhookQueued {
    /// How many messages were queued.
    pub queued: u64,
}

/// Adds a new secret to the patch of a webhook that would need one, and returns it. `stored` is what the API shows.
pub fn complete_secret(patch: &mut Value, stored: &Value, rng: &dyn Rng) -> Option<SecretString> {
    let is_for_events =
        patch.get("kind").unwrap_or(&stored["kind"]).as_str().is_none_or(|kind| kind == "events");
    let lacks_secret = patch.get("secret").map_or(stored["secretSet"] != true, Value::is_null);
    let secret = (is_for_events && lacks_secret).then(|| new_webhook_secret(rng))?;
    patch["secret"] = json!(secret.expose());
    Some(secret)
}
