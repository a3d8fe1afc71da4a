//! Lists the access of all users to all applications, for a review.

use std::collections::BTreeMap;

use hellojohn_api::operations::access_lists::{ReviewedApplication, ReviewedUser};
use hellojohn_control::documents::Client;
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::applications::client_kind::is_service;
use hellojohn_store::pg::scan::ScanResult;
use uuid::Uuid;

use super::UserService;
use super::access_lists::{LastUses, find_expiry};
use crate::Result;
use crate::audit::{AdminAction, AdminEvent, Administrator};

/// Most pairs of a user and an application that a page examines. That bounds its time and its size.
const MAX_PAIRS: usize = 20_000;

/// Applications, each with the groups and roles that give the access.
type OpenedClients<'a> = Vec<(&'a Client, Vec<String>)>;

impl UserService {
    /// Examines the next users by id, and lists those who may open an application. The first page has an audit event.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn review_access(
        &self,
        by: &Administrator,
        tenant: &Slug,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<ScanResult<ReviewedUser, UserId>> {
        let event = AdminEvent::of_tenant(by, AdminAction::ReviewAccess, tenant);
        let entry = self.0.stores.audit_refusal(&event, self.entry(by, tenant)).await?;
        let clients: Vec<&Client> =
            entry.clients.values().map(|client| &**client).filter(|client| !is_service(client)).collect();
        let limit = limit.min(MAX_PAIRS / clients.len().max(1)).max(1);
        let mut opened = Box::pin(self.decide_for_next_users(&entry, &clients, after, limit)).await?;
        let stopped_at = opened.keys().nth(limit - 1).copied().map(UserId);
        opened.retain(|_, applications| !applications.is_empty());
        let found = Box::pin(self.describe_access(&entry, &clients, opened)).await?;
        if after.is_none() {
            let work = self.0.stores.begin(&entry.tenant).await?;
            self.0.stores.commit_with_audit(work, &[event]).await?;
        }
        Ok(ScanResult { found, stopped_at })
    }

    /// It also has the users who may open nothing.
    async fn decide_for_next_users<'a>(
        &self,
        entry: &TenantEntry,
        clients: &[&'a Client],
        after: Option<UserId>,
        limit: usize,
    ) -> Result<BTreeMap<Uuid, OpenedClients<'a>>> {
        let mut reader = self.0.access.cohort_reader(&self.0.stores, [&*entry.tenant; 2], clients, &[]);
        if let Some(after) = after {
            reader.begin_after(after);
        }
        let mut opened = BTreeMap::new();
        let Some(batch) = reader.next_batch_of(limit).await? else { return Ok(opened) };
        for cohort in batch {
            let mut applications: OpenedClients<'a> = Vec::new();
            for &client in clients {
                let through = self.0.access.roles_that_open(entry, client, &cohort.user, &cohort.facts);
                applications.extend(through.map(|through| (client, through)));
                tokio::task::coop::consume_budget().await;
            }
            for id in &cohort.user_ids {
                opened.insert(*id, applications.clone());
            }
        }
        Ok(opened)
    }

    async fn describe_access(
        &self,
        entry: &TenantEntry,
        clients: &[&Client],
        opened: BTreeMap<Uuid, OpenedClients<'_>>,
    ) -> Result<Vec<ReviewedUser>> {
        let ids: Vec<Uuid> = opened.keys().copied().collect();
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let accounts = work.live_logins().accounts(&ids).await?;
        let uses = LastUses::read(&mut work, &ids, clients).await?;
        let mut users = Vec::new();
        for (id, applications) in opened {
            let Some(account) = accounts.iter().find(|account| account.user.id.0 == id) else { continue };
            let applications = applications.into_iter().map(|(client, through)| ReviewedApplication {
                client_id: client.client_id.as_str().to_owned(),
                name: client.name.clone(),
                expires_at: find_expiry(&entry.tenant, account, &through),
                through,
                last_used_at: uses.find(id, client),
            });
            users.push(ReviewedUser {
                id: id.to_string(),
                email: account.user.label().to_owned(),
                name: account.user.name(),
                applications: applications.collect(),
            });
        }
        Ok(users)
    }
}
