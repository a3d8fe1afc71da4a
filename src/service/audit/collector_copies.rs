//! The copies of audit rows for log collectors. They are committed with their row, and the job of webhooks sends them.

use std::time::Duration;

use hellojohn_control::View;
use hellojohn_control::documents::{Tenant, WebhookKind};
use hellojohn_domain::events::NewEvent;
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_store::pg::audit::AuditRow;
use hellojohn_store::pg::events::webhook_outbox::WebhookQueue;
use serde_json::json;
use tokio::time::Instant;

use super::audit_item;
use crate::user_store::UserStores;

/// A copy is committed within the deadline of its request.
const WATCH: Duration = Duration::from_secs(40);

impl UserStores {
    /// The copies of an audit row of `tenant`, one for each collector. They must be committed with the row.
    pub(super) fn audit_copies(
        &self,
        view: &View,
        tenant: Option<&Tenant>,
        row: impl FnOnce() -> AuditRow,
    ) -> Vec<NewEvent> {
        let collectors = self.collectors_of(view, tenant);
        if collectors.is_empty() {
            return Vec::new();
        }
        if let Some(tenant) = tenant.filter(|tenant| tenant.settings.user_store.is_some()) {
            lock(&self.webhook_signals().audited).insert(tenant.slug.clone(), Instant::now() + WATCH);
        }
        let item = json!(audit_item(row()));
        collectors.into_iter().map(|queue| queue.audit_copy(&item, self.now())).collect()
    }

    pub(crate) fn collectors_of(&self, view: &View, tenant: Option<&Tenant>) -> Vec<WebhookQueue> {
        let admins = self.webhook_signals().admin_tenants.iter().filter_map(|slug| view.tenant(slug));
        let of_all = admins.flat_map(|entry| queues_of_kind(&entry.tenant, WebhookKind::InstallationAudit));
        of_all
            .chain(tenant.into_iter().flat_map(|tenant| queues_of_kind(tenant, WebhookKind::Audit)))
            .collect()
    }
}

pub(crate) fn queues_of_kind(tenant: &Tenant, kind: WebhookKind) -> impl Iterator<Item = WebhookQueue> {
    let found = tenant.settings.webhooks.iter().filter(move |(_, webhook)| webhook.kind == kind);
    found.map(move |(name, webhook)| WebhookQueue::of(tenant, name, webhook))
}
