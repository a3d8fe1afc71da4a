//! Brings audit rows into the outboxes of log collectors.
//!
//! A row is committed with a copy for each collector, which takes no lock. A job on every node queues the copies and then
//! deletes them. The outbox takes an id once, so a node can fail at any step.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_api::operations::audit::AuditItem;
use hellojohn_control::documents::{Tenant, WebhookKind};
use hellojohn_control::{Slug, View};
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_store::pg::events::webhook_outbox::WebhookQueue;
use hellojohn_store::pg::events::webhooks::NewWebhookMessage;
use hellojohn_tasks::KeyedTasks;
use serde_json::Value;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{OWN_DATABASES, WebhookService, find_webhook, queue_messages, tenants_with_webhooks};
use crate::Result;
use crate::audit::queues_of_kind;
use crate::user_store::UserStores;
use crate::user_store::visits::visit_database;

/// Rows of one transaction.
const PORTION: u16 = 500;
/// Tasks that use only the global database at once. Logins need the other connections.
const GLOBAL_TURNS: usize = 2;
const PAUSE_AFTER_ERROR: Duration = Duration::from_secs(5);
/// More bytes than any row that hellojohn writes.
const MAX_LINE: usize = 8 * 1024;

/// Where copies are, and for whom.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct AuditRoute {
    /// The tenant whose own database has them; `None` for the global one.
    source: Option<Slug>,
    queue: WebhookQueue,
}

/// Each route has a task of its own, so that a database that hangs delays no other.
#[derive(Debug)]
pub(super) struct CollectingTasks {
    running: KeyedTasks<AuditRoute>,
    stop: CancellationToken,
    global_turns: Arc<Semaphore>,
    own_turns: Arc<Semaphore>,
}

impl Default for CollectingTasks {
    fn default() -> Self {
        let [global_turns, own_turns] = [GLOBAL_TURNS, OWN_DATABASES].map(Semaphore::new).map(Arc::new);
        Self { running: KeyedTasks::default(), stop: CancellationToken::new(), global_turns, own_turns }
    }
}

impl CollectingTasks {
    /// Cancels the tasks, and waits for their end.
    pub(super) async fn shutdown(&self) {
        self.stop.cancel();
        self.running.shutdown().await;
    }
}

impl WebhookService {
    /// Queues the copies of audit rows, in the background. It asks no database while there is no collector.
    ///
    /// # Errors
    /// `storage_unavailable` for the global database.
    pub async fn collect_audit(&self) -> Result<()> {
        let (view, now) = (self.stores.view(), Instant::now());
        let mut audited = Vec::new();
        lock(&self.stores.webhook_signals().audited).retain(|slug, until| {
            audited.push(slug.clone());
            *until > now
        });
        for entry in audited.iter().filter_map(|slug| view.tenant(slug)) {
            self.collect_from_own_database(&view, &entry.tenant);
        }
        let mut collectors = self.stores.collectors_of(&view, None);
        for tenant in tenants_with_webhooks(&view) {
            collectors.extend(queues_of_kind(&tenant, WebhookKind::Audit));
        }
        if let Some(global) = self.stores.pools().global().filter(|_| !collectors.is_empty()) {
            for queue in global.with_pending_audit(collectors).await? {
                self.start_collecting(&view, AuditRoute { source: None, queue });
            }
        }
        Ok(())
    }

    /// The leader's job. Looks into the databases of all tenants for copies that a stopped node has left there.
    pub fn look_everywhere(&self) {
        let view = self.stores.view();
        for entry in view.tenants().values().filter(|entry| entry.tenant.settings.user_store.is_some()) {
            self.collect_from_own_database(&view, &entry.tenant);
        }
    }

    fn collect_from_own_database(&self, view: &View, tenant: &Tenant) {
        for queue in self.stores.collectors_of(view, Some(tenant)) {
            self.start_collecting(view, AuditRoute { source: Some(tenant.slug.clone()), queue });
        }
    }

    fn start_collecting(&self, view: &View, route: AuditRoute) {
        let tasks = &self.collecting;
        let is_global = route.source.is_none()
            && view
                .tenant(&route.queue.tenant)
                .is_some_and(|entry| entry.tenant.settings.user_store.is_none());
        let turns = Arc::clone(if is_global { &tasks.global_turns } else { &tasks.own_turns });
        let Some(claim) = tasks.running.claim(route.clone()) else { return };
        let (stop, stores) = (tasks.stop.clone(), self.stores.clone());
        claim.spawn(async move {
            stop.run_until_cancelled(route.move_all(stores, turns)).await;
        });
    }
}

impl AuditRoute {
    async fn move_all(self, stores: UserStores, turns: Arc<Semaphore>) {
        let mut has_more = Ok(true);
        while matches!(has_more, Ok(true)) {
            has_more = visit_database(Some(turns.as_ref()), Box::pin(self.move_portion(&stores))).await;
        }
        if let Err(error) = has_more {
            let tenant = self.source.as_ref().unwrap_or(&self.queue.tenant);
            tracing::warn!(%tenant, ?error, "audit rows for a collector wait for the database");
            sleep(PAUSE_AFTER_ERROR).await;
        }
    }

    /// Returns whether more copies may wait.
    async fn move_portion(&self, stores: &UserStores) -> Result<bool> {
        let (view, queue) = (stores.view(), &self.queue);
        let source = match &self.source {
            Some(slug) => stores.own_database(slug)?,
            None => stores.pools().global().cloned(),
        };
        let Some((source, (owner, webhook))) =
            source.zip(find_webhook(&view, queue.tenant.as_str(), &queue.webhook))
        else {
            return Ok(false);
        };
        let (positions, items): (Vec<_>, Vec<_>) =
            source.pending_audit(queue, self.source.as_ref(), PORTION).await?.into_iter().unzip();
        if positions.is_empty() {
            return Ok(false);
        }
        let lines: Vec<_> =
            items.into_iter().filter_map(|item| line_of(item, self.source.as_ref())).collect();
        let mut work = stores.begin(owner).await?;
        queue_messages(&mut work, &queue.webhook, webhook, &lines, stores.now()).await?;
        work.commit().await?;
        stores.webhook_signals().outbox.ring(owner);
        source.delete_pending_audit(queue, &positions).await?;
        Ok(positions.len() == usize::from(PORTION))
    }
}

/// A tenant's own database can answer anything. It speaks neither for other tenants nor for the control plane.
fn line_of(item: Value, source: Option<&Slug>) -> Option<NewWebhookMessage> {
    let mut item: AuditItem = serde_json::from_value(item).ok()?;
    if let Some(tenant) = source {
        (item.tenant_id, item.seq, item.hash) = (tenant.to_string(), None, None);
    }
    let line = serde_json::to_string(&item).ok().filter(|line| source.is_none() || line.len() <= MAX_LINE)?;
    Some(NewWebhookMessage {
        id: item.id,
        type_name: "audit".to_owned(),
        body: line + "\n",
        correlation_id: None,
    })
}

#[cfg(test)]
mod tests {
    use hellojohn_control::Timestamp;
    use hellojohn_store::pg::audit::AuditRow;
    use serde_json::json;
    use uuid::Uuid;

    use super::*;
    use crate::audit::audit_item;

    #[test]
    fn a_tenants_database_speaks_only_for_that_tenant() {
        let acme = Slug::parse("acme").unwrap();
        let line = |action: &str| {
            let row = AuditRow::new("other", Timestamp::default(), Uuid::nil(), action, String::new());
            line_of(json!(audit_item(AuditRow { chain_seq: Some(7), ..row })), Some(&acme))
        };
        let body = line("two\nlines").unwrap().body;
        let item: Value = serde_json::from_str(&body).unwrap();
        assert!(body.lines().count() == 1 && item["tenant_id"] == "acme" && item["seq"].is_null(), "{body}");
        assert!(line(&"x".repeat(MAX_LINE)).is_none());
    }
}
