//! The applications that a user may open, and the download of all users' access to all applications.

use futures::FutureExt as _;
use hellojohn_api::operations::access_lists::{ListAccessReview, ListAllowedApplications, ReviewedUser};
use hellojohn_api::page::{CountedPage, MAX_LIMIT};
use hellojohn_http::pages::table::{ListLayout, ListTable};
use hellojohn_service::AdminTask;
use serde_json::{Value, json};

use crate::Shown;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::Visit;
use crate::users::list::UserLine;

const REVIEW: ListLayout = ListLayout { csv: &ReviewedUser::COLUMNS, ..ListLayout::PLAIN };

const USERS_APPLICATIONS: ListLayout = ListLayout {
    name: "allowed",
    searched: &["name", "client_id", "through"],
    orders: &["name_asc", "last_used_at_desc"],
    csv: &["client_id", "name", "through", "last_used_at"],
    ..ListLayout::PLAIN
};

pub(crate) async fn download_review(visit: Visit) -> Shown {
    let (table, name) = (ListTable::new(&REVIEW, "", ""), format!("access-review-{}", visit.slug));
    table.stream_csv(&name, move |page| read_review(visit.clone(), page).boxed()).await
}

async fn read_review(visit: Visit, table: ListTable) -> Result<CountedPage<Value>, ApiProblem> {
    let page =
        visit.read(ListAccessReview::call(&visit.slug).limit(MAX_LIMIT).cursor(table.cursor())).await?;
    let mut items = Vec::new();
    for cells in page.items.iter().flat_map(ReviewedUser::to_rows) {
        items.push(ReviewedUser::COLUMNS.into_iter().zip(cells).collect::<Value>());
    }
    Ok(CountedPage { items, next_cursor: page.next_cursor, total: None })
}

pub(crate) async fn applications(visit: Visit) -> Shown {
    let user = UserLine::read(&visit, &visit.id).await?;
    let query = visit.parts.uri.query().unwrap_or_default();
    let table = read_applications(&visit, &visit.id, query).await?;
    if table.wants_csv() {
        return Ok(table.csv(&format!("access-{}", user.account.id)));
    }
    visit.show("person_applications", json!({"user": user, "applications": table}))
}

/// The beginning of the list, for the user's page. `None` if the visitor may not read applications.
pub(crate) async fn read_first_applications(
    visit: &Visit,
    user: &str,
) -> Result<Option<ListTable>, ApiProblem> {
    if !visit.rights().may(AdminTask::Read) {
        return Ok(None);
    }
    read_applications(visit, user, "").await.map(Some)
}

async fn read_applications(visit: &Visit, user: &str, query: &str) -> Result<ListTable, ApiProblem> {
    let (mut all, mut next) = (Vec::<Value>::new(), Some(String::new()));
    while let Some(cursor) = next {
        let call = ListAllowedApplications::call(user).tenant(&visit.slug).limit(MAX_LIMIT).cursor(&cursor);
        let page: CountedPage<Value> = visit.send(call).await?.parse()?;
        all.extend(page.items);
        next = page.next_cursor;
    }
    let page_url = visit.tenant_page(&format!("/people/{}/applications", segment(user)));
    let mut table = ListTable::new(&USERS_APPLICATIONS, &page_url, query);
    table.set_all(all);
    Ok(table)
}
