//! Posts one message as Standard Webhooks 1.0.0 describes it. Each attempt is signed anew, with the present secrets.

use std::time::Duration;

use hellojohn_cluster::Sealing;
use hellojohn_connectors::outbound::{OutboundCall, OutboundClient, OutboundError};
use hellojohn_control::documents::{SecretField, Webhook, source_name};
use hellojohn_control::{Sealed, Timestamp};
use hellojohn_crypto::webhook_signature::WebhookSigner;
use hellojohn_domain::events::collector::{
    BatchVerdict, CollectorBatch, batch_rows, collector_credential, collector_url, judge_response,
    needs_response_body,
};
use hellojohn_domain::events::webhook_headers::parse_headers;
use hellojohn_store::pg::events::webhook_outbox::{WebhookMessage, WebhookQueue};
use tokio::time::Instant;

/// The limit for all requests of one attempt.
const TIMEOUT: Duration = Duration::from_secs(15);

/// One attempt to deliver a message.
pub(super) struct WebhookPost<'a> {
    pub(super) sealing: &'a Sealing,
    pub(super) outbound: &'a OutboundClient,
    pub(super) queue: &'a WebhookQueue,
    pub(super) webhook: &'a Webhook,
    pub(super) message: &'a WebhookMessage,
    pub(super) now: Timestamp,
}

pub(super) struct WebhookResponse {
    pub(super) status: u16,
    /// The pause that `Retry-After` asks for.
    pub(super) pause: Option<Duration>,
    pub(super) verdict: BatchVerdict,
}

impl WebhookPost<'_> {
    pub(super) async fn send(&self) -> Result<WebhookResponse, OutboundError> {
        if !self.message.is_batch {
            let call = self.build_call("application/json", &self.message.body)?;
            let head = call.send_for_head(TIMEOUT).await?;
            let verdict = match head.status() {
                200..=299 => BatchVerdict::Accepted,
                status => BatchVerdict::Retry(format!("it answered {status}")),
            };
            return Ok(WebhookResponse { status: head.status(), pause: head.retry_after(self.now), verdict });
        }
        let (begun, rows) = (Instant::now(), batch_rows(&self.message.body));
        let batch = CollectorBatch {
            format: self.webhook.format,
            tenant: self.queue.tenant.as_str(),
            webhook: source_name(&self.queue.webhook),
            rows: &rows,
            is_late: false,
        };
        let response = self.send_batch(batch, TIMEOUT).await?;
        if response.verdict != BatchVerdict::Late {
            return Ok(response);
        }
        self.send_batch(CollectorBatch { is_late: true, ..batch }, TIMEOUT.saturating_sub(begun.elapsed()))
            .await
    }

    async fn send_batch(
        &self,
        batch: CollectorBatch<'_>,
        limit: Duration,
    ) -> Result<WebhookResponse, OutboundError> {
        let (media_type, body) = batch.render(self.now);
        let head = self.build_call(media_type, &body)?.send_for_head(limit).await?;
        let (status, pause) = (head.status(), head.retry_after(self.now));
        let body = if needs_response_body(batch.format, status) { head.read_body().await.ok() } else { None };
        let verdict = judge_response(batch.format, batch.rows.len(), status, body.as_deref());
        Ok(WebhookResponse { status, pause, verdict })
    }

    fn build_call(&self, media_type: &'static str, body: &str) -> Result<OutboundCall, OutboundError> {
        let (webhook, name) = (self.webhook, source_name(&self.queue.webhook));
        let unusable =
            || OutboundError::Unusable("its secrets cannot be decrypted; set them again".to_owned());
        let open = |field: SecretField<'_>, sealed: &Sealed| {
            self.sealing.open_setting(&self.queue.tenant, field, sealed).map_err(|_| unusable())
        };
        let (id, timestamp) = (self.message.id.to_string(), self.now.secs().to_string());
        let url = collector_url(webhook.format, &webhook.url);
        let call = self.outbound.post_text(&url, media_type, body.to_owned())?;
        let mut call = call.with_header("webhook-id", &id).with_header("webhook-timestamp", &timestamp);
        let mut signatures = Vec::new();
        for sealed in webhook.secret.iter().chain(&webhook.next_secret) {
            let signer =
                WebhookSigner::new(&open(SecretField::WebhookSecret(name), sealed)?).ok_or_else(unusable)?;
            signatures.push(signer.sign(&id, &timestamp, body));
        }
        if !signatures.is_empty() {
            call = call.with_header("webhook-signature", &signatures.join(" "));
        }
        if let Some(sealed) = &webhook.authorization {
            let secret = open(SecretField::WebhookAuthorization(name), sealed)?;
            let (header, value) = collector_credential(webhook.format, secret.expose());
            call = call.with_header(header, &value);
        }
        if let Some(sealed) = &webhook.headers {
            let secret = open(SecretField::WebhookHeaders(name), sealed)?;
            for (header, value) in parse_headers(secret.expose()).map_err(|_| unusable())? {
                call = call.with_header(&header, value);
            }
        }
        if let Some(correlation_id) = &self.message.correlation_id {
            call = call.with_header("x-correlation-id", correlation_id);
        }
        Ok(call)
    }
}
