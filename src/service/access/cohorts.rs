//! Reads a tenant's users in groups that the decision cannot tell apart.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::access::{CohortRow, CohortSplit};
use hellojohn_store::pg::sessions::live_logins::AccountWithLinks;
use uuid::Uuid;

use super::login_methods::deciding_domains;
use super::{AccessPolicy, AccountFacts};
use crate::Result;

/// The users that one statement reads, so that it stays far below its time limit.
const USERS_AT_ONCE: usize = 20_000;

/// Users who get the same decision everywhere.
#[derive(Debug)]
pub(crate) struct UserCohort {
    /// One of them, who stands for all.
    pub(crate) user: User,
    pub(crate) facts: AccountFacts,
    pub(crate) has_passkey: bool,
    pub(crate) user_ids: Vec<Uuid>,
}

impl From<CohortRow> for UserCohort {
    fn from(CohortRow { sample, has_passkey, user_ids, .. }: CohortRow) -> Self {
        let AccountWithLinks { user, roles, providers, memberships } = sample;
        Self { user, facts: AccountFacts { roles, providers, memberships }, has_passkey, user_ids }
    }
}

impl AccessPolicy {
    /// How to group users for decisions in these states of a tenant. Each user of `alone` is a cohort.
    pub(crate) fn cohort_split(&self, tenants: &[&Tenant], alone: &[UserId]) -> CohortSplit {
        let mut users: Vec<Uuid> = self.admins.subs.iter().filter_map(|sub| sub.parse().ok()).collect();
        users.extend(alone.iter().map(|user| user.0));
        CohortSplit { domains: tenants.iter().copied().flat_map(deciding_domains).collect(), users }
    }
}

/// The cohorts of all users.
///
/// # Errors
/// `storage_unavailable`.
pub(crate) async fn read_all_cohorts(work: &mut UnitOfWork, split: &CohortSplit) -> Result<Vec<UserCohort>> {
    let (mut cohorts, mut after) = (HashMap::<String, UserCohort>::new(), Some(Uuid::nil()));
    while let Some(last) = after {
        let rows = work.users().cohorts(split, last, USERS_AT_ONCE).await?;
        after = end_of_full_page(&rows, USERS_AT_ONCE);
        for row in rows {
            match cohorts.entry(row.key.clone()) {
                Entry::Occupied(known) => known.into_mut().user_ids.extend(row.user_ids),
                Entry::Vacant(new) => {
                    new.insert(row.into());
                }
            }
        }
    }
    Ok(cohorts.into_values().collect())
}

/// The id after which the next page begins. `None` if this one has fewer users than its `limit`.
pub(crate) fn end_of_full_page(rows: &[CohortRow], limit: usize) -> Option<Uuid> {
    let ids = || rows.iter().flat_map(|row| &row.user_ids);
    ids().max().copied().filter(|_| ids().count() == limit)
}
