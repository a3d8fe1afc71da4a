//! Posts messages as Standard Webhooks 1.0.0 describes it. Each attempt is signed anew, with the present secrets.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_cluster::Sealing;
use hellojohn_connectors::outbound::{OutboundCall, OutboundClient, OutboundError};
use hellojohn_control::documents::{SecretField, Webhook, source_name};
use hellojohn_control::{Sealed, Timestamp, View};
use hellojohn_crypto::webhook_signature::WebhookSigner;
use hellojohn_domain::webhook::WebhookAttempt;
use hellojohn_store::Database;
use hellojohn_store::pg::outbox::Taken;
use hellojohn_store::pg::webhook_outbox::{WebhookMessage, WebhookQueue};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{count_messages, find_webhook, queue_of};
use crate::Result;
use crate::delivery::outbox::{Failure, Lane, MessageSender, OutboxSignal, Pace};
use crate::user_store::UserStores;

/// The pauses between the attempts of an event. A collector's are shorter, because all its rows wait behind one batch.
const SCHEDULE: [Duration; 9] = [
    Duration::from_secs(5),
    Duration::from_mins(5),
    Duration::from_mins(30),
    Duration::from_hours(2),
    Duration::from_hours(5),
    Duration::from_hours(10),
    Duration::from_hours(14),
    Duration::from_hours(20),
    Duration::from_hours(24),
];
const TIMEOUT: Duration = Duration::from_secs(15);
/// How long a receiver that did not answer gets no message.
const REST: Duration = Duration::from_secs(5);
/// How long all attempts must fail before a webhook is switched off.
const PATIENCE: Duration = Duration::from_hours(3 * 24);
/// The lanes that receivers can hold which did not answer last time. The others stay free for those that did.
const SILENT_LANES: usize = 32;

#[derive(Debug)]
pub(super) struct WebhookSender {
    sealing: Sealing,
    outbound: OutboundClient,
    silent_lanes: Arc<Semaphore>,
}

#[derive(Debug)]
pub(super) struct WebhookReceiver {
    queue: WebhookQueue,
    webhook: Webhook,
    database: Database,
    _silent_lane: Option<OwnedSemaphorePermit>,
}

impl WebhookSender {
    pub(super) fn new(sealing: Sealing, outbound: OutboundClient) -> Self {
        Self { sealing, outbound, silent_lanes: Arc::new(Semaphore::new(SILENT_LANES)) }
    }

    fn build_call(
        &self,
        to: &WebhookReceiver,
        message: &WebhookMessage,
        now: Timestamp,
    ) -> std::result::Result<OutboundCall, OutboundError> {
        let (webhook, name) = (&to.webhook, source_name(&to.queue.webhook));
        let unusable =
            || OutboundError::Unusable("its secrets cannot be decrypted; set them again".to_owned());
        let open = |field: SecretField<'_>, sealed: &Sealed| {
            self.sealing.open_setting(&to.queue.tenant, field, sealed).map_err(|_| unusable())
        };
        let (id, timestamp) = (message.id.to_string(), now.secs().to_string());
        let media_type = if message.is_batch { "application/x-ndjson" } else { "application/json" };
        let call = self.outbound.post_text(&webhook.url, media_type, message.body.clone())?;
        let mut call = call.with_header("webhook-id", &id).with_header("webhook-timestamp", &timestamp);
        let mut signatures = Vec::new();
        for sealed in webhook.secret.iter().chain(&webhook.next_secret) {
            let signer =
                WebhookSigner::new(&open(SecretField::WebhookSecret(name), sealed)?).ok_or_else(unusable)?;
            signatures.push(signer.sign(&id, &timestamp, &message.body));
        }
        if !signatures.is_empty() {
            call = call.with_header("webhook-signature", &signatures.join(" "));
        }
        if let Some(sealed) = &webhook.authorization {
            call = call.with_header(
                "authorization",
                open(SecretField::WebhookAuthorization(name), sealed)?.expose(),
            );
        }
        if let Some(correlation_id) = &message.correlation_id {
            call = call.with_header("x-correlation-id", correlation_id);
        }
        Ok(call)
    }
}

impl WebhookReceiver {
    /// Stores the attempt, and switches the webhook off if it is time.
    async fn note_attempt(
        &self,
        message: &WebhookMessage,
        attempt: &WebhookAttempt,
        now: Timestamp,
    ) -> Result<()> {
        let rests_until = attempt.status.is_none().then(|| now.plus(REST));
        let failing_since =
            self.database.note_webhook_attempt(&self.queue, message.id, attempt, rests_until).await?;
        let reason = match failing_since {
            _ if attempt.status == Some(410) => "gone",
            Some(since) if now.since(since) >= PATIENCE => "failing",
            _ => return Ok(()),
        };
        if self.database.disable_webhook(&self.queue, reason).await? {
            tracing::warn!(
                target: "audit",
                action = "webhook.disabled",
                outcome = "refused",
                reason,
                tenant = self.queue.tenant.as_str(),
                object = source_name(&self.queue.webhook),
                "a webhook was switched off; repair its receiver, then run `hellojohn admin webhooks enable`"
            );
        }
        Ok(())
    }
}

impl MessageSender for WebhookSender {
    type Message = WebhookMessage;
    type Receiver = WebhookReceiver;

    const LANES: usize = 128;
    const PACE: Pace = Pace {
        batch: 8,
        at_once: 8,
        // One round of at most 15 s.
        lease: Duration::from_secs(25),
        first_pause: Duration::from_secs(5),
        longest_pause: Duration::from_mins(5),
        // An event ends with its schedule, and a batch when it expires.
        max_refusals: u32::MAX,
        outcomes: ["delivered", "failed"],
    };
    const FIGURES: [&'static str; 2] =
        ["hellojohn_webhook_messages_waiting", "hellojohn_webhook_oldest_waiting_seconds"];

    fn signal<'a>(&'a self, stores: &'a UserStores) -> &'a Arc<OutboxSignal> {
        &stores.webhook_signals().outbox
    }

    async fn lanes(&self, stores: &UserStores, view: &View, database: &Database) -> Result<Vec<Lane<Self>>> {
        let due = database.due_webhooks(stores.now()).await?;
        let lanes = due.iter().filter_map(|stored| {
            let (tenant, webhook) = find_webhook(view, &stored.tenant, &stored.webhook)?;
            if !stores.is_home(database, tenant) || !stores.may_receive(tenant, webhook) {
                return None;
            }
            let permit = stored.is_silent.then(|| Arc::clone(&self.silent_lanes).try_acquire_owned());
            let receiver = WebhookReceiver {
                queue: queue_of(tenant, source_name(&stored.webhook), webhook),
                webhook: webhook.clone(),
                database: database.clone(),
                _silent_lane: permit.transpose().ok()?,
            };
            Some(Lane {
                name: format!("{}/{}", stored.tenant, stored.webhook),
                tenant: Some(tenant.slug.clone()),
                recipients: receiver.queue.clone(),
                receiver,
            })
        });
        Ok(lanes.collect())
    }

    async fn send(
        &self,
        stores: &UserStores,
        _view: &View,
        to: &WebhookReceiver,
        taken: &Taken<WebhookMessage>,
    ) -> std::result::Result<(), Failure> {
        let at = stores.now();
        let answer = match self.build_call(to, &taken.message, at) {
            Ok(call) => call.send_for_status(TIMEOUT).await,
            Err(error) => Err(error),
        };
        let error = match &answer {
            Ok(200..=299) => None,
            Ok(status) => Some(format!("it answered {status}")),
            // A tenant's administrators read this, and must not learn the IP addresses of internal names.
            Err(OutboundError::Forbidden(_)) => Some(
                "its host has no public IP address; the operator can allow it in SERVER_OUTBOUND_NETWORKS"
                    .to_owned(),
            ),
            Err(error) => Some(error.to_string()),
        };
        let attempt = WebhookAttempt { at, status: answer.ok(), error };
        if let Err(error) = to.note_attempt(&taken.message, &attempt, stores.now()).await {
            tracing::warn!(?error, "the attempt of a webhook was not stored");
        }
        match attempt.error {
            None => Ok(()),
            Some(why) if !taken.message.is_batch && Self::scheduled_pause(taken).is_none() => {
                Err(Failure::Rejected("failed", why))
            }
            Some(why) if attempt.status.is_some() => Err(Failure::Refused(why)),
            Some(why) => Err(Failure::Unreachable(why)),
        }
    }

    fn scheduled_pause(taken: &Taken<WebhookMessage>) -> Option<Duration> {
        let index = usize::try_from(taken.attempts.saturating_sub(1)).ok()?;
        SCHEDULE.get(index).copied().filter(|_| !taken.message.is_batch)
    }

    fn expires_at(taken: &Taken<WebhookMessage>) -> Timestamp {
        taken.message.expires_at
    }

    async fn give_up(
        database: &Database,
        taken: &Taken<WebhookMessage>,
        _reason: &'static str,
        _now: Timestamp,
    ) -> Result<bool> {
        Ok(database.give_up_webhook_message(taken).await?)
    }

    fn record(_taken: &Taken<WebhookMessage>, outcome: &'static str) {
        count_messages(outcome, 1);
    }

    fn log_problem(lane: &Lane<Self>, problem: Option<&str>) {
        let (tenant, webhook) = (lane.recipients.tenant.as_str(), source_name(&lane.recipients.webhook));
        match problem {
            Some(_) => tracing::warn!(tenant, webhook, problem, "a webhook has failed"),
            None => tracing::info!(tenant, webhook, "a webhook works again"),
        }
    }
}
