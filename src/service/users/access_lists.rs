//! Lists the users who may open an application, and the applications that a user may open.

use hellojohn_api::operations::access_lists::{AllowedApplication, AllowedUser};
use hellojohn_control::documents::Client;
use hellojohn_control::{ClientId, Slug, TenantEntry, Timestamp};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_store::UnitOfWork;
use uuid::Uuid;

use super::UserService;
use crate::access::{AccountFacts, UserCohort, end_of_full_page, read_all_cohorts};
use crate::accounts::lookup::find_user;
use crate::audit::Administrator;
use crate::{Code, Result};

/// The users that a later page looks through at a time.
const USERS_PER_STEP: usize = 1_000;

/// A user, and the groups and roles that give the access.
type AdmittedUser = (Uuid, Vec<String>);

impl UserService {
    /// The next users who may open the application, by id. Only the first page reads all users, and so has the total.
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
        let client = entry.clients.get(client_id).ok_or(Code::ClientNotFound)?;
        let split = self.0.access.cohort_split(&[&*entry.tenant], &[]);
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let (mut allowed, mut total) = (Vec::new(), None);
        if after.is_none() {
            let cohorts = read_all_cohorts(&mut work, &split).await?;
            allowed = self.allowed_among(&entry, client, cohorts).await;
            total = Some(allowed.len());
        }
        let mut next = after.map(|user| user.0);
        while let Some(last) = next
            && allowed.len() < limit
        {
            let rows = work.users().cohorts(&split, last, USERS_PER_STEP).await?;
            next = end_of_full_page(&rows, USERS_PER_STEP);
            let cohorts = rows.into_iter().map(UserCohort::from).collect();
            allowed.extend(self.allowed_among(&entry, client, cohorts).await);
        }
        allowed.sort_unstable_by_key(|(id, _)| *id);
        allowed.truncate(limit);
        Ok((describe_users(&mut work, client, allowed).await?, total))
    }

    async fn allowed_among(
        &self,
        entry: &TenantEntry,
        client: &Client,
        cohorts: Vec<UserCohort>,
    ) -> Vec<AdmittedUser> {
        let mut allowed = Vec::new();
        for cohort in cohorts {
            if let Some(through) = self.0.access.roles_that_open(entry, client, &cohort.user, &cohort.facts) {
                allowed.extend(cohort.user_ids.into_iter().map(|id| (id, through.clone())));
            }
            tokio::task::coop::consume_budget().await;
        }
        allowed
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
        let names: Vec<&str> = allowed.iter().map(|(client, _)| client.client_id.as_str()).collect();
        let uses = work.users().last_uses(&[id.0], &names).await?;
        let items = allowed.into_iter().map(|(client, through)| AllowedApplication {
            client_id: client.client_id.as_str().to_owned(),
            name: client.name.clone(),
            through,
            last_used_at: last_use(&uses, id.0, client),
        });
        Ok((items.collect(), total))
    }
}

async fn describe_users(
    work: &mut UnitOfWork,
    client: &Client,
    allowed: Vec<AdmittedUser>,
) -> Result<Vec<AllowedUser>> {
    let ids: Vec<Uuid> = allowed.iter().map(|(id, _)| *id).collect();
    let accounts = work.live_logins().accounts(&ids).await?;
    let uses = work.users().last_uses(&ids, &[client.client_id.as_str()]).await?;
    // A user who was deleted just now keeps the place, because a shorter page would end the list.
    let items = allowed.into_iter().map(|(id, through)| {
        let user = accounts.iter().map(|account| &account.user).find(|user| user.id.0 == id);
        AllowedUser {
            id: id.to_string(),
            email: user.map_or("", User::label).to_owned(),
            name: user.and_then(User::name),
            through,
            last_used_at: last_use(&uses, id, client),
        }
    });
    Ok(items.collect())
}

/// A use from before the client was created is that of a former client with its name.
fn last_use(uses: &[(Uuid, String, Timestamp)], user: Uuid, client: &Client) -> Option<Timestamp> {
    let found = uses.iter().find(|(id, name, _)| *id == user && name == client.client_id.as_str());
    found.map(|(.., at)| *at).filter(|at| *at >= client.created_at)
}
