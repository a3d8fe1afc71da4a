//! Decides when the messages of webhooks are sent, and what follows from each response.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_cluster::Sealing;
use hellojohn_connectors::outbound::{OutboundClient, OutboundError};
use hellojohn_control::documents::{Webhook, source_name};
use hellojohn_control::{Timestamp, View};
use hellojohn_domain::events::collector::{BatchVerdict, RowFate, batch_rows};
use hellojohn_domain::events::webhook::WebhookAttempt;
use hellojohn_store::Database;
use hellojohn_store::pg::delivery::outbox::Taken;
use hellojohn_store::pg::events::webhook_outbox::{WebhookMessage, WebhookQueue};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::posting::{WebhookPost, WebhookResponse};
use super::{count_messages, find_webhook};
use crate::Result;
use crate::delivery::outbox::{Failure, Lane, MessageSender, Pace};
use crate::user_store::{OutboxSignal, UserStores};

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
/// How long a receiver gets no message if it did not answer, or is overloaded.
const REST: Duration = Duration::from_secs(5);
const OVERLOADED: [u16; 4] = [429, 502, 503, 504];
/// How long all attempts must fail before a webhook is switched off.
const PATIENCE: Duration = Duration::from_hours(3 * 24);
/// The lanes that receivers can hold which needed a rest last time. The others stay free for the healthy ones.
const SILENT_LANES: usize = 32;
/// After so many failed rows without a delivery, the fault is taken to be the collector's.
const MAX_FAILED_ROWS: u32 = 10;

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
}

impl WebhookReceiver {
    /// Stores the attempt, and switches the webhook off if it is time.
    async fn note_attempt(
        &self,
        message: &WebhookMessage,
        attempt: &WebhookAttempt,
        has_failed: bool,
        rest: Option<Duration>,
        now: Timestamp,
    ) -> Result<()> {
        let rests_until = rest.map(|rest| now.plus(rest));
        let failing_since = self
            .database
            .note_webhook_attempt(&self.queue, message.id, attempt, has_failed, rests_until)
            .await?;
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

    /// Replaces a batch by parts of these sizes. If that fails, or the collector refuses everything, the whole batch is
    /// sent again.
    async fn divide(
        &self,
        taken: &Taken<WebhookMessage>,
        sizes: &[(RowFate, usize)],
        why: String,
        now: Timestamp,
    ) -> Failure {
        if sizes.iter().all(|(fate, _)| *fate == RowFate::Failed) {
            match self.database.follows_failed_rows(&self.queue, taken.message.id, MAX_FAILED_ROWS).await {
                Ok(false) => {}
                Ok(true) => return Failure::Refused(why),
                Err(error) => {
                    tracing::warn!(?error, "the messages before a refused batch were not read");
                    return Failure::Refused(why);
                }
            }
        }
        let rows = batch_rows(&taken.message.body);
        let (mut parts, mut rest) = (Vec::new(), rows.as_slice());
        for &(fate, size) in sizes {
            let (part, later) = rest.split_at(size.min(rest.len()));
            parts.push((fate, part));
            rest = later;
        }
        match self.database.divide_webhook_batch(taken, &parts, now).await {
            Ok(true) => {}
            Ok(false) => return Failure::Refused(why),
            Err(error) => {
                tracing::warn!(?error, "the parts of a batch were not stored");
                return Failure::Refused(why);
            }
        }
        let (tenant, webhook) = (self.queue.tenant.as_str(), source_name(&self.queue.webhook));
        let mut refused = 0;
        for &(fate, size) in sizes {
            match fate {
                RowFate::Delivered => count_messages("delivered", 1),
                RowFate::Waiting => {}
                RowFate::Failed => refused += size as u64,
            }
        }
        if refused > 0 {
            count_messages("refused", refused);
            tracing::warn!(
                tenant,
                webhook,
                rows = refused,
                problem = why.as_str(),
                "a collector has refused audit rows; repair it, then run `hellojohn admin webhooks resend`"
            );
        }
        Failure::Divided
    }
}

/// How long a receiver gets no message at all after this response.
fn rest_after(response: &WebhookResponse) -> Option<Duration> {
    let least = OVERLOADED.contains(&response.status).then_some(REST);
    response.pause.filter(|_| response.verdict != BatchVerdict::Accepted).max(least)
}

fn describe_failure(error: &OutboundError) -> String {
    match error {
        // A tenant's administrators read this, and must not learn the IP addresses of internal names.
        OutboundError::Forbidden(_) => {
            "its host has no public IP address; the operator can allow it in SERVER_OUTBOUND_NETWORKS"
                .to_owned()
        }
        _ => error.to_string(),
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
                queue: WebhookQueue::of(tenant, source_name(&stored.webhook), webhook),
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
        let (at, message) = (stores.now(), &taken.message);
        let post = WebhookPost {
            sealing: &self.sealing,
            outbound: &self.outbound,
            queue: &to.queue,
            webhook: &to.webhook,
            message,
            now: at,
        };
        let (status, rest, verdict) = match Box::pin(post.send()).await {
            Ok(response) => (Some(response.status), rest_after(&response), response.verdict),
            Err(error) => (None, Some(REST), BatchVerdict::Retry(describe_failure(&error))),
        };
        let (error, parts) = match verdict {
            BatchVerdict::Accepted => (None, Vec::new()),
            BatchVerdict::Retry(why) => (Some(why), Vec::new()),
            BatchVerdict::Divide(parts, why) => (Some(why), parts),
            BatchVerdict::Late => {
                (Some("it refuses the present time; check its clock".to_owned()), Vec::new())
            }
        };
        let has_failed = error.is_some() && parts.iter().all(|(fate, _)| *fate != RowFate::Delivered);
        let attempt = WebhookAttempt { at, status, error };
        if let Err(error) = to.note_attempt(message, &attempt, has_failed, rest, stores.now()).await {
            tracing::warn!(?error, "the attempt of a webhook was not stored");
        }
        match attempt.error {
            None => Ok(()),
            Some(why) if !parts.is_empty() => {
                Err(Box::pin(to.divide(taken, &parts, why, stores.now())).await)
            }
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
