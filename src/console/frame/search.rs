//! The page of the search field. It finds users, applications and tenants, and explains any other text.
//!
//! The text can be a live token, so the page repeats it only if it is a name that was found.

use axum::http::StatusCode;
use hellojohn_api::PageOf;
use hellojohn_api::operations::clients::ListClients;
use hellojohn_api::operations::explain::Explanation;
use hellojohn_api::operations::users::{GetUser, SearchUsers, UserFilter};
use hellojohn_service::{AdminRights, AdminTask};
use serde::Serialize;
use uuid::Uuid;

use super::api::ApiProblem;
use super::visit::Visit;
use crate::Shown;
use crate::applications::pages::{AnsweredClient, find_clients};
use crate::audit::explain::read_explanation;
use crate::tenants::tenant_list::{TenantRow, find_tenants};
use crate::users::list::UserLine;

/// Most results of each kind.
const LISTED: usize = 8;
/// Every token has more characters.
const MAX_NAME: usize = 42;
/// The longest text that the API's lists search for.
const MAX_EMAIL: usize = 200;

#[derive(Default, Serialize)]
struct SearchPage<'a> {
    tenant: &'a str,
    q: Option<&'a str>,
    users: Option<PageOf<UserLine>>,
    applications: Option<PageOf<AnsweredClient>>,
    tenants: Option<PageOf<TenantRow>>,
    told: Option<Explanation>,
    has_searched: bool,
}

pub(crate) async fn search(visit: Visit) -> Shown {
    let (tenant, q) = (visit.value("tenant_id"), visit.value("q"));
    let mut page =
        SearchPage { tenant, has_searched: visit.is_post() && !q.is_empty(), ..SearchPage::default() };
    if !page.has_searched {
        return visit.show("search", page);
    }
    let is_email = q.contains('@') && !q.contains(['?', '"']) && q.len() <= MAX_EMAIL;
    if is_email || q.chars().count() <= MAX_NAME {
        Box::pin(find_names(&visit, q, &mut page)).await?;
    }
    if page.users.is_some() || page.applications.is_some() || page.tenants.is_some() {
        page.q = Some(q);
    } else if !is_email {
        page.told = none_at(StatusCode::UNPROCESSABLE_ENTITY, read_explanation(&visit, q).await)?;
    }
    visit.show("search", page)
}

async fn find_names(visit: &Visit, q: &str, page: &mut SearchPage<'_>) -> Result<(), ApiProblem> {
    page.users = if let Ok(id) = Uuid::parse_str(q) {
        let found = visit.read(GetUser::call(&id).tenant(page.tenant)).await;
        none_at(StatusCode::NOT_FOUND, found)?
            .map(|found| PageOf { items: vec![UserLine::of(visit, found.user)], next_cursor: None })
    } else {
        let filter = UserFilter { q: Some(q.to_owned()), ..UserFilter::default() };
        let found = visit.read(SearchUsers::call().tenant(page.tenant).query(&filter).limit(LISTED)).await?;
        let items = found.items.into_iter().map(|user| UserLine::of(visit, user)).collect();
        unless_empty(PageOf { items, next_cursor: found.next_cursor })
    };
    if visit.rights().may(AdminTask::Read) {
        page.applications =
            unless_empty(find_clients(visit, ListClients::call(page.tenant).limit(LISTED)).await?);
    }
    if *visit.rights() == AdminRights::Installation {
        page.tenants = unless_empty(find_tenants(visit, LISTED).await?);
    }
    Ok(())
}

fn unless_empty<T>(page: PageOf<T>) -> Option<PageOf<T>> {
    (!page.items.is_empty()).then_some(page)
}

/// Takes a refusal with this status as "nothing found".
fn none_at<T>(status: StatusCode, answer: Result<T, ApiProblem>) -> Result<Option<T>, ApiProblem> {
    match answer {
        Err(problem) if problem.status == status => Ok(None),
        answer => answer.map(Some),
    }
}
