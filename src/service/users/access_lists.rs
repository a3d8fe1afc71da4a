//! Lists the users who may open an application, and the applications that a user may open.

use std::collections::BTreeMap;

use hellojohn_api::operations::access_lists::{AllowedApplication, AllowedUser};
use hellojohn_control::documents::{Client, Tenant};
use hellojohn_control::{ClientId, Slug, Timestamp};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::sessions::live_logins::AccountWithLinks;
use uuid::Uuid;

use super::UserService;
use crate::access::AccountFacts;
use crate::accounts::lookup::find_user;
use crate::audit::Administrator;
use crate::{Code, Result};

/// Users, each with the groups and roles that give the access.
type AdmittedUsers = BTreeMap<Uuid, Vec<String>>;

impl UserService {
    /// The next users who may open the application, by id. Only the first page reads all of them, and so has the total.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `storage_unavailable`.
    pub async fn list_allowed_users(
        &self,
        by: &Administrator,
        tenant: &Slug,
        client_id: &ClientId,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<(Vec<AllowedUser>, Option<usize>)> {
        let entry = self.entry(by, tenant)?;
        let client = &**entry.clients.get(client_id).ok_or(Code::ClientNotFound)?;
        let (states, clients) = ([&*entry.tenant; 2], [client]);
        let mut reader = self.0.access.cohort_reader(&self.0.stores, states, &clients, &[]);
        if let Some(after) = after {
            reader.begin_after(after);
        }
        Box::pin(reader.skip_refused(states, &clients)).await?;
        let (mut allowed, mut total, is_first) = (AdmittedUsers::new(), 0, after.is_none());
        // A later page reads twice as many users each time, until it is full.
        let mut users = if is_first { usize::MAX } else { limit };
        while is_first || allowed.len() < limit {
            let Some(batch) = reader.next_batch_of(users).await? else { break };
            users = users.saturating_mul(2);
            for cohort in batch {
                if let Some(through) =
                    self.0.access.roles_that_open(&entry, client, &cohort.user, &cohort.facts)
                {
                    total += cohort.user_ids.len();
                    keep_first(&mut allowed, limit, &cohort.user_ids, &through);
                }
                tokio::task::coop::consume_budget().await;
            }
        }
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let allowed: Vec<(Uuid, Vec<String>)> = allowed.into_iter().collect();
        Ok((describe_users(&mut work, &entry.tenant, client, allowed).await?, is_first.then_some(total)))
    }

    /// The next applications that the user may open, by client id, and their total.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn list_allowed_applications(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        after: Option<&ClientId>,
        limit: usize,
    ) -> Result<(Vec<AllowedApplication>, usize)> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let user = find_user(&mut work, id).await?;
        let facts = AccountFacts::read_with_links(&mut work, &entry.tenant, id).await?;
        let mut allowed: Vec<(&Client, Vec<String>)> = entry
            .clients
            .values()
            .filter_map(|client| {
                Some((&**client, self.0.access.roles_that_open(&entry, client, &user, &facts)?))
            })
            .collect();
        let total = allowed.len();
        allowed.retain(|(client, _)| after.is_none_or(|after| client.client_id > *after));
        allowed.truncate(limit);
        let clients: Vec<&Client> = allowed.iter().map(|(client, _)| *client).collect();
        let uses = LastUses::read(&mut work, &[id.0], &clients).await?;
        let items = allowed.into_iter().map(|(client, through)| AllowedApplication {
            client_id: client.client_id.as_str().to_owned(),
            name: client.name.clone(),
            through,
            last_used_at: uses.find(id.0, client),
        });
        Ok((items.collect(), total))
    }
}

/// Adds these users, and keeps the first `limit` by id.
fn keep_first(allowed: &mut AdmittedUsers, limit: usize, users: &[Uuid], through: &[String]) {
    for id in users {
        if allowed.len() < limit || allowed.last_key_value().is_some_and(|(last, _)| id < last) {
            allowed.insert(*id, through.to_vec());
        }
        if allowed.len() > limit {
            allowed.pop_last();
        }
    }
}

/// `allowed` has the users in the order of the list, each with the groups and roles that give the access.
pub(super) async fn describe_users(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    client: &Client,
    allowed: Vec<(Uuid, Vec<String>)>,
) -> Result<Vec<AllowedUser>> {
    let ids: Vec<Uuid> = allowed.iter().map(|(id, _)| *id).collect();
    let accounts = work.live_logins().accounts(&ids).await?;
    let uses = LastUses::read(work, &ids, &[client]).await?;
    // A user who was deleted just now keeps the place, because a shorter page would end the list.
    let items = allowed.into_iter().map(|(id, through)| {
        let account = accounts.iter().find(|account| account.user.id.0 == id);
        AllowedUser {
            id: id.to_string(),
            email: account.map_or("", |account| account.user.label()).to_owned(),
            name: account.and_then(|account| account.user.name()),
            expires_at: account.and_then(|account| find_expiry(tenant, account, &through)),
            through,
            last_used_at: uses.find(id, client),
        }
    });
    Ok(items.collect())
}

/// When the account expires, or the last of the groups and roles that give the access.
pub(super) fn find_expiry(
    tenant: &Tenant,
    account: &AccountWithLinks,
    through: &[String],
) -> Option<Timestamp> {
    let expiries = account.roles.expiries(tenant);
    let ends: Option<Vec<Timestamp>> = through.iter().map(|name| expiries.get(name).copied()).collect();
    let last_end = ends.and_then(|ends| ends.into_iter().max());
    last_end.into_iter().chain(account.user.expires_at).min()
}

/// When users last used applications, by user and client id.
pub(super) struct LastUses(BTreeMap<Uuid, BTreeMap<String, Timestamp>>);

impl LastUses {
    pub(super) async fn read(work: &mut UnitOfWork, users: &[Uuid], clients: &[&Client]) -> Result<Self> {
        let names: Vec<&str> = clients.iter().map(|client| client.client_id.as_str()).collect();
        let rows = work.users().last_uses(users, &names).await?;
        let mut uses: BTreeMap<Uuid, BTreeMap<String, Timestamp>> = BTreeMap::new();
        for (user, client_id, at) in rows {
            uses.entry(user).or_default().insert(client_id, at);
        }
        Ok(Self(uses))
    }

    /// A use from before the client was created is that of a former client with its name.
    pub(super) fn find(&self, user: Uuid, client: &Client) -> Option<Timestamp> {
        let at = self.0.get(&user)?.get(client.client_id.as_str());
        at.copied().filter(|at| *at >= client.created_at)
    }
}
