//! What administrators see of a webhook. The OpenAPI description publishes these doc comments.

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::accounts::user::UserId;

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct WebhookHealth {
    /// The events or audit rows that wait.
    pub backlog: i64,
    #[schemars(with = "Option<String>", extend("format" = "date-time"))]
    pub oldest_waiting_at: Option<Timestamp>,
    /// The events or audit rows that were lost because of `maxBacklog`.
    pub dropped: i64,
    #[schemars(with = "Option<String>", extend("format" = "date-time"))]
    pub failing_since: Option<Timestamp>,
    /// `gone` after the status 410, or `failing` after three days of failures.
    pub disabled_reason: Option<String>,
}

// A message and its attempts. The body is left out, because a collector's can have rows of other tenants.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WebhookDelivery {
    #[schemars(with = "UserId")]
    pub id: Uuid,
    /// The event's type, or `audit`.
    #[serde(rename = "type")]
    pub type_name: String,
    /// The events or audit rows in the message.
    pub size: i32,
    #[schemars(extend("enum" = ["waiting", "delivered", "failed"]))]
    pub state: String,
    pub created_at: Timestamp,
    #[schemars(with = "Option<String>", extend("format" = "date-time"))]
    pub next_attempt_at: Option<Timestamp>,
    /// The newest comes first.
    #[schemars(length(max = 20))]
    pub attempts: Vec<WebhookAttempt>,
    // Its cursor in a list.
    #[serde(skip)]
    pub place: String,
}

// One request to a receiver. The outbox stores this JSON.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WebhookAttempt {
    pub at: Timestamp,
    /// The HTTP status of the answer.
    pub status: Option<u16>,
    pub error: Option<String>,
}
