//! Says who gains and who loses access by a change. It runs the decision on the present and on the future state.
//!
//! The decision runs once for each cohort of users with the same facts. Only the counts outlast a batch of cohorts.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::documents::{Client, Tenant, TenantApi};
use hellojohn_control::{ClientId, TenantEntry};
use hellojohn_domain::accounts::user::{UserId, UserStatus};
use hellojohn_domain::control_plane::deciding_settings::{client_change_decides, tenant_change_decides};
use hellojohn_domain::control_plane::predicted_access::{PredictedAccess, PredictedClientAccess};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::roles::held_roles::roles_that_give_any;
use hellojohn_domain::roles::role::Role;
use serde::Serialize;
use tokio::time::{Instant, timeout_at};

use super::{
    AccessPoint, AccessPolicy, AccessRequest, AccountFacts, UserCohort, api_allows, login_methods_of,
};
use crate::user_store::UserStores;
use crate::{AdminTask, Result};

/// How long one request counts, for all its tenants together.
pub(crate) const PREDICTION_TIME: Duration = Duration::from_secs(10);

/// What a change does to one account.
#[derive(Debug)]
pub enum AccountLoss {
    /// It is disabled or deleted.
    Everything,
    Roles(Vec<Role>),
}

/// How many users an API begins and ceases to allow.
#[derive(Debug, Serialize)]
pub(crate) struct PredictedApiAccess {
    name: String,
    gaining: u64,
    losing: u64,
}

/// What becomes of the administrators of today.
#[derive(Debug, Default)]
struct LockoutTally {
    has_any: bool,
    any_stays: bool,
    locks_out_author: bool,
}

impl LockoutTally {
    /// `stays` says whether these administrators are such after the change, too.
    fn note(&mut self, admins: &UserCohort, author: Option<UserId>, stays: bool) {
        self.has_any = true;
        self.any_stays |= stays;
        self.locks_out_author |= !stays && Some(admins.user.id) == author;
    }

    fn predicted(&self) -> PredictedAccess {
        PredictedAccess {
            locks_out_author: self.locks_out_author,
            locks_out_administrators: self.has_any && !self.any_stays,
            ..PredictedAccess::default()
        }
    }
}

impl AccessPolicy {
    /// For a change of the tenant or of its clients. `author` is who makes it, if their account is in this tenant.
    pub(crate) async fn predict(
        &self,
        stores: &UserStores,
        before: &TenantEntry,
        after: &TenantEntry,
        author: Option<UserId>,
        deadline: Instant,
    ) -> PredictedAccess {
        let count = self.compare_states(stores, before, after, author);
        within(deadline, Box::pin(count)).await
    }

    /// For a change of one account. Only the lockouts are predicted.
    pub(crate) async fn predict_account_loss(
        &self,
        stores: &UserStores,
        entry: &TenantEntry,
        user: UserId,
        loss: &AccountLoss,
        author: Option<UserId>,
        deadline: Instant,
    ) -> PredictedAccess {
        let count = self.compare_accounts(stores, entry, user, loss, author);
        within(deadline, Box::pin(count)).await
    }

    /// For the APIs that both states have. `None` if the users could not be counted.
    pub(crate) async fn predict_api_access(
        &self,
        stores: &UserStores,
        states: [&Tenant; 2],
        deadline: Instant,
    ) -> Option<Vec<PredictedApiAccess>> {
        timeout_at(deadline, Box::pin(self.compare_apis(stores, states))).await.ok()?.ok()
    }

    async fn compare_apis(
        &self,
        stores: &UserStores,
        states: [&Tenant; 2],
    ) -> Result<Vec<PredictedApiAccess>> {
        let ([before, after], now) = (states, self.clock.now());
        let (mut touched, mut roles) = (Vec::new(), BTreeSet::new());
        for (name, new) in &after.settings.apis {
            let Some(old) = before.settings.apis.get(name) else { continue };
            let (old_roles, new_roles) = (roles_that_open(before, old), roles_that_open(after, new));
            if old.everybody != new.everybody || old_roles != new_roles {
                roles.extend(old_roles);
                roles.extend(new_roles);
                touched.push((PredictedApiAccess { name: name.clone(), gaining: 0, losing: 0 }, old, new));
            }
        }
        if touched.is_empty() {
            return Ok(Vec::new());
        }
        let mut reader = self.cohort_reader(stores, states, &[], &[]);
        reader.split_by(roles);
        while let Some(batch) = reader.next_batch().await? {
            for UserCohort { user, facts, user_ids, .. } in batch {
                if user.status == UserStatus::Disabled || user.is_expired_at(now) {
                    continue;
                }
                let (earlier, later) = (facts.roles.of_account(before), facts.roles.of_account(after));
                for (counted, old, new) in &mut touched {
                    match (api_allows(old, &earlier), api_allows(new, &later)) {
                        (false, true) => counted.gaining += user_ids.len() as u64,
                        (true, false) => counted.losing += user_ids.len() as u64,
                        (true, true) | (false, false) => {}
                    }
                }
                tokio::task::coop::consume_budget().await;
            }
        }
        let counts = touched.into_iter().map(|(counted, ..)| counted);
        Ok(counts.filter(|counted| counted.gaining + counted.losing > 0).collect())
    }

    async fn compare_states(
        &self,
        stores: &UserStores,
        before: &TenantEntry,
        after: &TenantEntry,
        author: Option<UserId>,
    ) -> Result<PredictedAccess> {
        let is_same_tenant = !tenant_change_decides(&before.tenant, &after.tenant);
        let touched = touched_clients(before, after, is_same_tenant);
        if touched.is_empty() && is_same_tenant {
            return Ok(PredictedAccess::default());
        }
        let (states, clients) = ([&*before.tenant, &*after.tenant], versions_of(&touched, [before, after]));
        let mut reader = self.cohort_reader(stores, states, &clients, author.as_slice());
        // The console is no client, so only a change of the tenant can lock an administrator out.
        if is_same_tenant {
            Box::pin(reader.skip_refused(states, &clients)).await?;
        }
        let mut lockouts = LockoutTally::default();
        let mut applications: Vec<PredictedClientAccess> = touched
            .into_iter()
            .map(|client_id| PredictedClientAccess { client_id, gaining: 0, losing: 0 })
            .collect();
        while let Some(batch) = reader.next_batch().await? {
            for cohort in batch {
                if !is_same_tenant && self.manages(before, &cohort, &cohort.facts) {
                    lockouts.note(&cohort, author, self.manages(after, &cohort, &cohort.facts));
                }
                self.count_changes(before, after, &cohort, &mut applications).await;
            }
        }
        applications.retain(|counted| counted.gaining + counted.losing > 0);
        Ok(PredictedAccess { applications, ..lockouts.predicted() })
    }

    async fn count_changes(
        &self,
        before: &TenantEntry,
        after: &TenantEntry,
        cohort: &UserCohort,
        applications: &mut [PredictedClientAccess],
    ) {
        let (methods, users) = (expected_methods(cohort), cohort.user_ids.len() as u64);
        for counted in applications {
            let (old, new) = (before.clients.get(&counted.client_id), after.clients.get(&counted.client_id));
            match (self.lets_in(before, old, cohort, &methods), self.lets_in(after, new, cohort, &methods)) {
                (false, true) => counted.gaining += users,
                (true, false) => counted.losing += users,
                (true, true) | (false, false) => {}
            }
            tokio::task::coop::consume_budget().await;
        }
    }

    async fn compare_accounts(
        &self,
        stores: &UserStores,
        entry: &TenantEntry,
        user: UserId,
        loss: &AccountLoss,
        author: Option<UserId>,
    ) -> Result<PredictedAccess> {
        let mut work = stores.read(&entry.tenant).await?;
        let Some(account) = work.users().find_by_id(user).await? else {
            return Ok(PredictedAccess::default());
        };
        if !self.is_administrator(&mut work, &account).await? {
            return Ok(PredictedAccess::default());
        }
        drop(work);
        let mut reader =
            self.cohort_reader(stores, [&*entry.tenant; 2], &[], &[user, author.unwrap_or(user)]);
        let mut lockouts = LockoutTally::default();
        while let Some(batch) = reader.next_batch().await? {
            for cohort in batch {
                if !self.manages(entry, &cohort, &cohort.facts) {
                    continue;
                }
                let stays = match loss {
                    _ if cohort.user.id != user => true,
                    AccountLoss::Everything => false,
                    AccountLoss::Roles(removed) => {
                        let roles = cohort.facts.roles.without(removed);
                        self.manages(entry, &cohort, &AccountFacts { roles, ..cohort.facts.clone() })
                    }
                };
                lockouts.note(&cohort, author, stays);
            }
        }
        Ok(lockouts.predicted())
    }

    /// Whether these users can log in to the console, and change the tenant there.
    fn manages(&self, entry: &TenantEntry, cohort: &UserCohort, facts: &AccountFacts) -> bool {
        let now = self.clock.now();
        usable_methods(cohort).iter().any(|first| {
            let request =
                AccessRequest::after_login(AccessPoint::Console, entry, None, &cohort.user, first, now);
            self.decide(request, facts, now).is_ok_and(|allowed| allowed.rights.may(AdminTask::Manage))
        })
    }

    fn lets_in(
        &self,
        entry: &TenantEntry,
        client: Option<&Arc<Client>>,
        cohort: &UserCohort,
        methods: &[FirstFactor],
    ) -> bool {
        let (account, now) = ((&cohort.user, &cohort.facts), self.clock.now());
        client.is_some_and(|client| {
            methods.iter().any(|first| self.opens_application(entry, client, account, first, now))
        })
    }
}

/// The numbers only inform, so a change does without them.
async fn within(deadline: Instant, count: impl Future<Output = Result<PredictedAccess>>) -> PredictedAccess {
    let why = match timeout_at(deadline, count).await {
        Ok(Ok(predicted)) => return predicted,
        Ok(Err(error)) => error.public_text().to_owned(),
        Err(_) => format!("counting took more than {} seconds", PREDICTION_TIME.as_secs()),
    };
    PredictedAccess { not_counted: Some(why), ..PredictedAccess::default() }
}

/// The clients whose decision can differ. A deciding change of the tenant touches all.
fn touched_clients(before: &TenantEntry, after: &TenantEntry, is_same_tenant: bool) -> BTreeSet<ClientId> {
    let differs = |name: &ClientId| match (before.clients.get(name), after.clients.get(name)) {
        (Some(old), Some(new)) => !Arc::ptr_eq(old, new) && client_change_decides(old, new),
        _ => true,
    };
    let names = before.clients.keys().chain(after.clients.keys());
    names.filter(|&name| !is_same_tenant || differs(name)).cloned().collect()
}

/// The stored roles that give one which the API allows.
fn roles_that_open(tenant: &Tenant, api: &TenantApi) -> BTreeSet<String> {
    let allowed: Vec<&str> = api.allow.iter().map(String::as_str).collect();
    roles_that_give_any(tenant, &allowed).into_iter().map(str::to_owned).collect()
}

/// These clients in each state that has them.
fn versions_of<'a>(names: &BTreeSet<ClientId>, states: [&'a TenantEntry; 2]) -> Vec<&'a Client> {
    let mut clients = Vec::new();
    for entry in states {
        clients.extend(names.iter().filter_map(|name| entry.clients.get(name)).map(|client| &**client));
    }
    clients
}

/// The login methods that the users have set up. An open method does not help a user who lacks it.
fn usable_methods(cohort: &UserCohort) -> Vec<FirstFactor> {
    let mut methods = login_methods_of(&cohort.user, &cohort.facts);
    methods.retain(|first| match first {
        FirstFactor::Password => cohort.user.password_hash.is_some(),
        FirstFactor::Passkey => cohort.has_passkey,
        FirstFactor::MailCode | FirstFactor::Provider(_) | FirstFactor::Directory(_) => true,
        FirstFactor::Impersonation => false,
    });
    methods
}

/// As [`usable_methods`]. Users who have set up nothing, such as invited ones, can still choose.
fn expected_methods(cohort: &UserCohort) -> Vec<FirstFactor> {
    let usable = usable_methods(cohort);
    if usable == [FirstFactor::MailCode] { login_methods_of(&cohort.user, &cohort.facts) } else { usable }
}
