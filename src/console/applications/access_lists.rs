//! The users who may open an application, and the applications that a user may open, as pages and as CSV.

use axum::http::{HeaderValue, header};
use axum::response::IntoResponse as _;
use hellojohn_api::operations::access_lists::{AllowedUser, ListAllowedApplications, ListAllowedUsers};
use hellojohn_api::page::{CountedPage, MAX_LIMIT};
use hellojohn_api::{ApiCall, Operation};
use hellojohn_http::pages::table::{ListLayout, ListTable};
use hellojohn_service::{AdminTask, Code, Error};
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::time::timeout;

use super::pages::OpenApplication;
use crate::Shown;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to, with_query};
use crate::users::list::UserLine;

/// Most rows of a download, which must be ready within the time limit of a request.
const MAX_DOWNLOAD_ROWS: usize = 20_000;

const USERS_APPLICATIONS: ListLayout = ListLayout {
    name: "allowed",
    searched: &["name", "client_id", "through"],
    orders: &["name_asc", "last_used_at_desc"],
    csv: &["client_id", "name", "through", "last_used_at"],
    ..ListLayout::PLAIN
};

/// The list had a tab of its own.
pub(crate) async fn go_to_access(visit: Visit) -> Shown {
    OpenApplication::read(&visit).await?;
    let tab = visit.tenant_page(&format!("/applications/{}/access", segment(&visit.id)));
    go_to(&with_query(&tab, &["format", "cursor"].map(|name| (name, visit.value(name)))))
}

pub(super) async fn download_users(visit: &Visit) -> Shown {
    let users = read_all(visit, ListAllowedUsers::call(&visit.slug, &visit.id)).await?;
    download(&visit.id, AllowedUser::to_csv(&users))
}

/// `None` if the users cannot be read in time. The rule above the list must stay editable while their database is down.
pub(super) async fn read_users(visit: &Visit) -> Option<CountedPage<AllowedUser>> {
    let call = ListAllowedUsers::call(&visit.slug, &visit.id).cursor(visit.value("cursor"));
    timeout(visit.app().settings.http.request_timeout / 2, visit.read(call)).await.ok()?.ok()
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
    let all = Box::pin(read_all(visit, ListAllowedApplications::call(user).tenant(&visit.slug))).await?;
    let page_url = visit.tenant_page(&format!("/people/{}/applications", segment(user)));
    let mut table = ListTable::new(&USERS_APPLICATIONS, &page_url, query);
    table.set_all(all.iter().map(|application| json!(application)));
    Ok(table)
}

/// A file with only a part of the list would pass for the whole, so a longer list is refused.
async fn read_all<T, O>(visit: &Visit, call: ApiCall<O>) -> Result<Vec<T>, ApiProblem>
where
    T: DeserializeOwned,
    O: Operation<Response = CountedPage<T>> + Clone,
{
    let (mut items, mut cursor) = (Vec::new(), String::new());
    while items.len() < MAX_DOWNLOAD_ROWS {
        let page: CountedPage<T> =
            visit.send(call.clone().limit(MAX_LIMIT).cursor(&cursor)).await?.parse()?;
        if page.total > Some(MAX_DOWNLOAD_ROWS as u64) {
            break;
        }
        items.extend(page.items);
        let Some(next) = page.next_cursor else { return Ok(items) };
        cursor = next;
    }
    let detail = format!(
        "a download has at most {MAX_DOWNLOAD_ROWS} rows; use 'hellojohn admin clients users' with --csv"
    );
    Err(Error::bad_input(Code::InvalidParameter, detail).into())
}

fn download(of: &str, csv: String) -> Shown {
    let name = of.replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
    let disposition = format!("attachment; filename=\"access-{name}.csv\"");
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static("text/csv; charset=utf-8")),
        (header::CONTENT_DISPOSITION, HeaderValue::try_from(disposition).map_err(Error::internal)?),
    ];
    Ok((headers, csv).into_response())
}
