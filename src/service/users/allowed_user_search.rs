//! Searches and sorts the users who may open an application. SQL finds the candidates, and the access decision picks among them.
//!
//! A request decides for a bounded number of users, whatever the size of the tenant.

use std::collections::BTreeMap;
use std::str::FromStr;

use hellojohn_api::operations::access_lists::AllowedUser;
use hellojohn_control::documents::{Client, Tenant};
use hellojohn_control::{ClientId, Slug, TenantEntry, Timestamp};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::applications::client_kind::is_service;
use hellojohn_domain::roles::held_roles::roles_that_give_any;
use hellojohn_domain::search_text::SearchWords;
use hellojohn_store::pg::users::criteria::UserCriterion;
use hellojohn_store::pg::users::search::{UserCursor, UserQuery};
use hellojohn_store::pg::users::sorting::UserOrder;
use uuid::Uuid;

use super::UserService;
use super::access_lists::{LastUses, describe_users};
use crate::audit::Administrator;
use crate::organizations::FoundPage;
use crate::{Code, Error, Result};

/// Most candidates of a list that has a total, or the order by last use.
const MAX_CANDIDATES: usize = 10_000;
/// Without a total, a page ends after so many candidates, even if it is not full.
const MAX_WALKED: usize = 2_000;
/// A portion has so many candidates more than a page, because the decision refuses some.
const SPARE_CANDIDATES: usize = 50;
/// The users whose last uses one statement reads.
const USES_AT_ONCE: usize = 2_000;

/// An order of an application's users. A user who has never used it has the earliest last use.
#[derive(Debug, Clone, Copy, Default)]
pub struct AllowedUserOrder {
    is_by_last_use: bool,
    is_descending: bool,
}

impl FromStr for AllowedUserOrder {
    type Err = &'static str;

    fn from_str(text: &str) -> std::result::Result<Self, &'static str> {
        let (is_by_last_use, is_descending) = match text {
            "name_asc" => (false, false),
            "name_desc" => (false, true),
            "last_used_at_asc" => (true, false),
            "last_used_at_desc" => (true, true),
            _ => return Err("must be name_asc, name_desc, last_used_at_asc or last_used_at_desc"),
        };
        Ok(Self { is_by_last_use, is_descending })
    }
}

/// Which of an application's users are listed, and how.
#[derive(Debug)]
pub struct AllowedUserQuery {
    pub words: SearchWords,
    pub order: AllowedUserOrder,
    /// A list with very many candidates gets no total.
    pub has_total: bool,
    /// Where the page before has ended.
    pub after: Option<UserCursor>,
    /// The length of the page.
    pub limit: usize,
}

/// A user who may open the application.
struct PlacedUser {
    /// With the id, it gives the place in the order.
    key: String,
    id: Uuid,
    through: Vec<String>,
}

/// One request for the list.
struct AllowedUserList<'a> {
    service: &'a UserService,
    entry: &'a TenantEntry,
    client: &'a Client,
    query: &'a AllowedUserQuery,
    /// Finds all users who match and may open it, and some whom the decision refuses.
    candidates: UserQuery,
}

impl UserService {
    /// A page of the users who may open the application. It can be short, and still have a next page.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `storage_unavailable`; `invalid_parameter` if the list is too long for the order
    /// by last use.
    pub async fn search_allowed_users(
        &self,
        by: &Administrator,
        tenant: &Slug,
        client_id: &ClientId,
        query: &AllowedUserQuery,
    ) -> Result<FoundPage<AllowedUser, UserCursor>> {
        let entry = self.entry(by, tenant)?;
        let client = &**entry.clients.get(client_id).ok_or(Code::ClientNotFound)?;
        let candidates = select_candidates(&entry.tenant, client, query);
        let list = AllowedUserList { service: self, entry: &entry, client, query, candidates };
        let needs_all = query.has_total || query.order.is_by_last_use;
        let all = if needs_all { Box::pin(list.read_all()).await? } else { None };
        let FoundPage { mut items, mut next, total } = match all {
            Some(all) => sort_after_cursor(all, query),
            None if query.order.is_by_last_use => {
                let detail = format!(
                    "sort: the order by last use is for up to {MAX_CANDIDATES} users; narrow the list with search, or sort by name"
                );
                return Err(Error::bad_input(Code::InvalidParameter, detail));
            }
            None => Box::pin(list.walk_by_name()).await?,
        };
        if items.len() > query.limit {
            items.truncate(query.limit);
            next = items.last().map(|last| UserCursor::Text(last.key.clone(), UserId(last.id)));
        }
        let allowed: Vec<(Uuid, Vec<String>)> =
            items.into_iter().map(|user| (user.id, user.through)).collect();
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let items = Box::pin(describe_users(&mut work, &entry.tenant, client, allowed)).await?;
        Ok(FoundPage { items, next, total })
    }
}

impl AllowedUserList<'_> {
    /// All users of the list, in no order. `None` if it has too many candidates.
    async fn read_all(&self) -> Result<Option<Vec<PlacedUser>>> {
        let (stores, tenant) = (&self.service.0.stores, &*self.entry.tenant);
        let mut work = stores.read(tenant).await?;
        let places = work.user_search().find_name_places(tenant, &self.candidates, MAX_CANDIDATES).await?;
        // The decisions need a connection of their own.
        drop(work);
        let Some(places) = places else { return Ok(None) };
        let mut users = self.keep_allowed(places).await?;
        if self.query.order.is_by_last_use {
            let mut work = stores.read(tenant).await?;
            for portion in users.chunks_mut(USES_AT_ONCE) {
                let ids: Vec<Uuid> = portion.iter().map(|user| user.id).collect();
                let uses = LastUses::read(&mut work, &ids, &[self.client]).await?;
                for user in portion {
                    user.key =
                        format!("{:020}", uses.find(user.id, self.client).map_or(0, Timestamp::millis));
                }
            }
        }
        Ok(Some(users))
    }

    /// Goes through the candidates in the order of SQL, until it has more users than a page.
    async fn walk_by_name(&self) -> Result<FoundPage<PlacedUser, UserCursor>> {
        let (stores, tenant) = (&self.service.0.stores, &*self.entry.tenant);
        let (mut items, mut next) = (Vec::new(), self.query.after.clone());
        let portion = self.query.limit + SPARE_CANDIDATES;
        for _ in 0..MAX_WALKED.div_ceil(portion) {
            let mut work = stores.read(tenant).await?;
            let page =
                Box::pin(work.user_search().page(tenant, &self.candidates, next.as_ref(), portion)).await?;
            drop(work);
            next = page.found.get(portion - 1).map(|last| last.place.clone()).or(page.stopped_at);
            let mut places = Vec::new();
            for found in page.found {
                if let UserCursor::Text(key, id) = found.place {
                    places.push((key, id.0));
                }
            }
            items.extend(self.keep_allowed(places).await?);
            if next.is_none() || items.len() > self.query.limit {
                break;
            }
        }
        Ok(FoundPage { items, next, total: None })
    }

    /// Those of these candidates whom the decision lets in, in the same order.
    async fn keep_allowed(&self, places: Vec<(String, Uuid)>) -> Result<Vec<PlacedUser>> {
        let (parts, states) = (&self.service.0, [&*self.entry.tenant; 2]);
        let mut reader = parts.access.cohort_reader(&parts.stores, states, &[self.client], &[]);
        reader.restrict_to(places.iter().map(|(_, id)| *id).collect());
        let mut allowed: BTreeMap<Uuid, Vec<String>> = BTreeMap::new();
        while let Some(batch) = reader.next_batch().await? {
            for cohort in batch {
                if let Some(through) =
                    parts.access.roles_that_open(self.entry, self.client, &cohort.user, &cohort.facts)
                {
                    allowed.extend(cohort.user_ids.iter().map(|id| (*id, through.clone())));
                }
                tokio::task::coop::consume_budget().await;
            }
        }
        let users = places
            .into_iter()
            .filter_map(|(key, id)| Some(PlacedUser { key, id, through: allowed.remove(&id)? }));
        Ok(users.collect())
    }
}

fn select_candidates(tenant: &Tenant, client: &Client, query: &AllowedUserQuery) -> UserQuery {
    let mut criteria = Vec::new();
    if !query.words.is_empty() {
        criteria.push(UserCriterion::Words(query.words.clone()));
    }
    if is_service(client) {
        criteria.push(UserCriterion::HoldsAny(Vec::new()));
    } else if let Some(access) = &client.access {
        let allowed: Vec<&str> = access.allow.iter().map(String::as_str).collect();
        let stored = roles_that_give_any(tenant, &allowed).into_iter().map(str::to_owned);
        criteria.push(UserCriterion::HoldsAny(stored.collect()));
    }
    let order = if query.order.is_descending { UserOrder::NameDescending } else { UserOrder::NameAscending };
    UserQuery { criteria, order: Some(order), ..UserQuery::default() }
}

/// Sorts by name as SQL does, so a cursor stays valid when a list grows beyond the limit for a total.
fn sort_after_cursor(
    mut items: Vec<PlacedUser>,
    query: &AllowedUserQuery,
) -> FoundPage<PlacedUser, UserCursor> {
    let total = query.has_total.then_some(items.len() as u64);
    let compare = |user: &PlacedUser, key: &str, id: Uuid| {
        let ordering = (user.key.as_str(), user.id).cmp(&(key, id));
        if query.order.is_descending { ordering.reverse() } else { ordering }
    };
    if let Some(UserCursor::Text(key, id)) = &query.after {
        items.retain(|user| compare(user, key, id.0).is_gt());
    }
    items.sort_unstable_by(|one, other| compare(one, &other.key, other.id));
    FoundPage { items, next: None, total }
}
