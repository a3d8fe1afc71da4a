//! Webhooks: a tenant's events, or its audit, posted to a URL.
//!
//! Events are queued in the transaction that numbers them. Audit rows reach the same outbox through `collecting`. The
//! state of a webhook is in its tenant's database, so it is switched off and on without a quorum.

mod administration;
mod collecting;
mod posting;
mod sender;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use hellojohn_cluster::Sealing;
use hellojohn_connectors::outbound::OutboundClient;
use hellojohn_control::documents::{Tenant, Webhook, WebhookKind, source_name};
use hellojohn_control::{Slug, Timestamp, View};
use hellojohn_domain::events::TenantEvent;
use hellojohn_store::pg::events::webhooks::NewWebhookMessage;
use hellojohn_store::{Database, UnitOfWork};
use tokio::sync::Notify;

pub use self::administration::WebhookAction;
use self::collecting::CollectingTasks;
use self::sender::WebhookSender;
use crate::delivery::outbox::{MessageSender as _, Outbox};
use crate::user_store::visits::run_on_each;
use crate::user_store::{UserStores, may_delete_rows};
use crate::{Error, Result};

/// How long the leader waits until it knows every webhook that other nodes know.
const CATCH_UP: Duration = Duration::from_secs(2);
/// Databases of tenants that a job uses at once.
const OWN_DATABASES: usize = 16;

/// The webhooks of all tenants. Cheap to clone.
#[derive(Debug, Clone)]
pub struct WebhookService {
    stores: UserStores,
    outbox: Outbox<WebhookSender>,
    collecting: Arc<CollectingTasks>,
}

impl WebhookService {
    /// `sealing` opens the secrets of webhooks.
    pub fn new(stores: UserStores, sealing: Sealing, outbound: OutboundClient) -> Self {
        let outbox = Outbox::new(stores.clone(), WebhookSender::new(sealing, outbound));
        Self { stores, outbox, collecting: Arc::default() }
    }

    /// Wakes the job after a message was queued.
    pub fn wake(&self) -> Arc<Notify> {
        self.outbox.wake()
    }

    /// Sends what is due, in the background. It asks no database while no tenant has a webhook.
    ///
    /// # Errors
    /// The error of the global database.
    pub async fn send_due(&self) -> Result<()> {
        if tenants_with_webhooks(&self.stores.view()).is_empty() {
            for name in WebhookSender::FIGURES {
                metrics::gauge!(name).set(0.0);
            }
            return Ok(());
        }
        self.outbox.tend().await
    }

    /// Waits a while for messages that are being sent.
    pub async fn shutdown(&self) {
        self.collecting.shutdown().await;
        self.outbox.shutdown().await;
    }

    /// Deletes the messages of removed webhooks, counts those that are switched off, and looks for messages that another
    /// node has left. The leader's duty.
    ///
    /// # Errors
    /// The first error of a database, after all were asked.
    pub async fn inspect(&self) -> Result<()> {
        let mut tenants = tenants_with_webhooks(&self.stores.view());
        let disabled = AtomicU32::new(0);
        let mut result = Ok(());
        if !tenants.is_empty() && self.stores.plane().node().check_writable().is_ok() {
            tenants.retain(|tenant| tenant.settings.user_store.is_some());
            let owners: Vec<_> = std::iter::once(None).chain(tenants.into_iter().map(Some)).collect();
            let disabled = &disabled;
            result = run_on_each(owners, |owner| async move {
                let count = self.inspect_database_of(owner.as_deref()).await?;
                disabled.fetch_add(count, Ordering::Relaxed);
                Ok(())
            })
            .await;
        }
        metrics::gauge!("hellojohn_webhooks_disabled").set(disabled.into_inner());
        result
    }

    /// `owner` is `None` for the global database.
    async fn inspect_database_of(&self, owner: Option<&Tenant>) -> Result<u32> {
        let Some(tenant) = owner else {
            let Some(global) = self.stores.pools().global() else { return Ok(0) };
            return self.inspect_database(global).await;
        };
        let database = self.stores.database(tenant)?;
        let disabled = self.inspect_database(&database).await?;
        self.stores.webhook_signals().outbox.ring(tenant);
        Ok(disabled)
    }

    async fn inspect_database(&self, database: &Database) -> Result<u32> {
        // Read before the view, so that a new webhook does not look like a removed one.
        let all = database.stored_webhooks().await?;
        let Some(view) = self.stores.plane().leading_view(CATCH_UP).await else { return Ok(0) };
        let mut disabled = 0;
        for stored in all {
            match find_webhook(&view, &stored.tenant, &stored.webhook) {
                Some((tenant, _)) => {
                    disabled += u32::from(stored.is_disabled && self.stores.is_home(database, tenant));
                }
                None if may_delete_rows(&view, database, &stored.tenant).await? => {
                    database.forget_webhook(&stored).await?;
                }
                None => {}
            }
        }
        Ok(disabled)
    }
}

impl UserStores {
    /// Queues events for the webhooks that want them. Returns whether any does.
    pub(crate) async fn queue_webhook_events(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        events: &[TenantEvent],
    ) -> Result<bool> {
        // The caller may have read the tenant before a webhook was added, and the events after that.
        let view = self.view();
        let newest = view.tenant(&tenant.slug).filter(|entry| entry.tenant.created_at == tenant.created_at);
        let Some(entry) = newest else { return Ok(false) };
        let mut is_queued = false;
        for (name, webhook) in &entry.tenant.settings.webhooks {
            let messages: Vec<_> = events
                .iter()
                .filter(|event| webhook.wants(&event.type_name))
                .map(message_of)
                .collect::<Result<_>>()?;
            if !messages.is_empty() {
                queue_messages(work, &entry.tenant.webhook_id(name), webhook, &messages, self.now()).await?;
                is_queued = true;
            }
        }
        Ok(is_queued)
    }

    /// A collector for all tenants stops when its tenant leaves `ADMIN_TENANTS`.
    fn may_receive(&self, tenant: &Tenant, webhook: &Webhook) -> bool {
        webhook.kind != WebhookKind::InstallationAudit
            || self.webhook_signals().admin_tenants.contains(&tenant.slug)
    }
}

fn tenants_with_webhooks(view: &View) -> Vec<Arc<Tenant>> {
    let tenants = view.tenants().values().map(|entry| &entry.tenant);
    tenants.filter(|tenant| !tenant.settings.webhooks.is_empty()).cloned().collect()
}

fn find_webhook<'a>(view: &'a View, slug: &str, id: &str) -> Option<(&'a Tenant, &'a Webhook)> {
    let tenant: &Tenant = &view.tenant(&Slug::parse(slug).ok()?)?.tenant;
    let name = source_name(id);
    Some((tenant, tenant.settings.webhooks.get(name).filter(|_| tenant.webhook_id(name) == id)?))
}

fn message_of(event: &TenantEvent) -> Result<NewWebhookMessage> {
    Ok(NewWebhookMessage {
        id: event.id,
        type_name: event.type_name.clone(),
        body: serde_json::to_string(event).map_err(Error::internal)?,
        correlation_id: event.correlation_id.clone(),
    })
}

async fn queue_messages(
    work: &mut UnitOfWork,
    id: &str,
    webhook: &Webhook,
    messages: &[NewWebhookMessage],
    now: Timestamp,
) -> Result<()> {
    // An alert sees the first refusal only as a rise from zero.
    count_messages("refused", 0);
    count_messages("dropped", work.webhooks().queue(id, messages, webhook.max_backlog, now).await?);
    Ok(())
}

fn count_messages(outcome: &'static str, messages: u64) {
    metrics::counter!("hellojohn_webhook_messages_total", "outcome" => outcome).increment(messages);
}
