//! Says who gains and who loses access by a change. It runs the decision on the present and on the future state.
//!
//! The decision runs once for each cohort of users with the same facts.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::documents::Client;
use hellojohn_control::{ClientId, TenantEntry};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::control_plane::predicted_access::{PredictedAccess, PredictedClientAccess};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::roles::role::Role;
use tokio::time::{Instant, timeout_at};

use super::{
    AccessPoint, AccessPolicy, AccessRequest, AccountFacts, UserCohort, login_methods_of, read_all_cohorts,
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

    async fn compare_states(
        &self,
        stores: &UserStores,
        before: &TenantEntry,
        after: &TenantEntry,
        author: Option<UserId>,
    ) -> Result<PredictedAccess> {
        let touched = touched_clients(before, after);
        if touched.is_empty() && before.tenant == after.tenant {
            return Ok(PredictedAccess::default());
        }
        let split = self.cohort_split(&[&*before.tenant, &*after.tenant], author.as_slice());
        let cohorts = read_all_cohorts(&mut stores.read(&before.tenant).await?, &split).await?;
        let mut predicted =
            self.find_lockouts(before, &cohorts, author, |cohort| self.manages(after, cohort, &cohort.facts));
        let methods: Vec<Vec<FirstFactor>> = cohorts.iter().map(expected_methods).collect();
        for client_id in touched {
            let (old, new) = (before.clients.get(&client_id), after.clients.get(&client_id));
            let (mut gaining, mut losing) = (0, 0);
            for (cohort, methods) in cohorts.iter().zip(&methods) {
                let users = cohort.user_ids.len() as u64;
                match (self.lets_in(before, old, cohort, methods), self.lets_in(after, new, cohort, methods))
                {
                    (false, true) => gaining += users,
                    (true, false) => losing += users,
                    (true, true) | (false, false) => {}
                }
                tokio::task::coop::consume_budget().await;
            }
            if gaining + losing > 0 {
                predicted.applications.push(PredictedClientAccess { client_id, gaining, losing });
            }
        }
        Ok(predicted)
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
        let split = self.cohort_split(&[&*entry.tenant], &[user, author.unwrap_or(user)]);
        let cohorts = read_all_cohorts(&mut work, &split).await?;
        Ok(self.find_lockouts(entry, &cohorts, author, |cohort| match loss {
            _ if cohort.user.id != user => true,
            AccountLoss::Everything => false,
            AccountLoss::Roles(removed) => {
                let roles = cohort.facts.roles.without(removed);
                self.manages(entry, cohort, &AccountFacts { roles, ..cohort.facts.clone() })
            }
        }))
    }

    /// `stays` says whether an administrator of today is one after the change, too.
    fn find_lockouts(
        &self,
        before: &TenantEntry,
        cohorts: &[UserCohort],
        author: Option<UserId>,
        stays: impl Fn(&UserCohort) -> bool,
    ) -> PredictedAccess {
        let admins: Vec<&UserCohort> =
            cohorts.iter().filter(|cohort| self.manages(before, cohort, &cohort.facts)).collect();
        let own = admins.iter().find(|cohort| Some(cohort.user.id) == author);
        PredictedAccess {
            locks_out_author: own.is_some_and(|own| !stays(own)),
            locks_out_administrators: !admins.is_empty() && !admins.iter().any(|cohort| stays(cohort)),
            ..PredictedAccess::default()
        }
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

/// The clients whose decision can differ. A change of the tenant touches all.
fn touched_clients(before: &TenantEntry, after: &TenantEntry) -> BTreeSet<ClientId> {
    let is_same_tenant = before.tenant == after.tenant;
    let names = before.clients.keys().chain(after.clients.keys());
    names
        .filter(|name| !is_same_tenant || before.clients.get(*name) != after.clients.get(*name))
        .cloned()
        .collect()
}

/// The login methods that the users have set up. An open method does not help a user who lacks it.
fn usable_methods(cohort: &UserCohort) -> Vec<FirstFactor> {
    let mut methods = login_methods_of(&cohort.user, &cohort.facts);
    methods.retain(|first| match first {
        FirstFactor::Password => cohort.user.password_hash.is_some(),
        FirstFactor::Passkey => cohort.has_passkey,
        FirstFactor::MailCode | FirstFactor::Provider(_) | FirstFactor::Directory(_) => true,
    });
    methods
}

/// As [`usable_methods`]. Users who have set up nothing, such as invited ones, can still choose.
fn expected_methods(cohort: &UserCohort) -> Vec<FirstFactor> {
    let usable = usable_methods(cohort);
    if usable == [FirstFactor::MailCode] { login_methods_of(&cohort.user, &cohort.facts) } else { usable }
}
