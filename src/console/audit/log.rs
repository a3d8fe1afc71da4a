//! Security events: filters, a live tail, and downloads.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::http::{HeaderValue, header};
use axum::response::IntoResponse as _;
use hellojohn_api::operations::audit::{AuditItem, AuditListQuery, ListAuditEvents};
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_domain::values::spreadsheet::{csv_head, csv_line};
use hellojohn_domain::values::typed_time::LocalCalendar;
use hellojohn_http::pages::table::{ListLayout, ListTable};
use hellojohn_service::{AdminTask, Code, Error};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::events::{action_of, read_events};
use super::names::UserNames;
use super::sentences::action_choices;
use crate::Shown;
use crate::frame::visit::{Visit, with_query};

const FILTERS: [&str; 12] = [
    "tenant_id",
    "user",
    "client_id",
    "action",
    "outcome",
    "reason",
    "routine",
    "actor",
    "target",
    "from",
    "to",
    "changed",
];
/// The tenant is no filter of the table, so that clearing the filters stays in it.
const EVENTS: ListLayout = ListLayout {
    name: "audit",
    filters: &["user", "client_id", "action", "outcome"],
    more_filters: &["changed", "actor", "target", "from", "time.from", "to", "time.to", "reason", "routine"],
    csv: &COLUMNS,
    ..ListLayout::PLAIN
};
const COLUMNS: [&str; 17] = [
    "at",
    "tenant_id",
    "action",
    "outcome",
    "reason",
    "actor",
    "target",
    "client_id",
    "ip",
    "user_agent",
    "request_id",
    "actor_email",
    "target_email",
    "added",
    "removed",
    "fields",
    "omitted",
];
/// Most pages of 200 events in a download. `hellojohn admin audit` has no limit.
const DOWNLOAD_PAGES: usize = 50;
/// How long a download waits for the email addresses of its users.
const DOWNLOAD_PATIENCE: Duration = Duration::from_secs(10);

#[derive(Serialize)]
struct AuditView<'a> {
    filters: BTreeMap<&'a str, &'a str>,
    query: &'a str,
    is_first: bool,
    events: ListTable,
    shows_tenants: bool,
    action_choices: Vec<(&'static str, String)>,
}

pub(crate) async fn show(visit: Visit) -> Shown {
    let mut events = open_table(&visit);
    if events.wants_csv() {
        return Box::pin(download(visit)).await;
    }
    let read = match query_of(&visit) {
        Ok(query) => read_events(&visit, query, &mut events).await,
        Err(error) => Err(error.into()),
    };
    let problem = match read {
        Err(problem) if problem.status != 400 => return Err(problem),
        read => read.err(),
    };
    let given = FILTERS.map(|name| (name, visit.value(name)));
    let query = with_query("", &given);
    let page = AuditView {
        filters: given.into(),
        query: query.trim_start_matches('?'),
        is_first: events.cursor().is_empty(),
        events,
        shows_tenants: shows_tenants(&visit),
        action_choices: action_choices(visit.requester.language),
    };
    visit.show_again("audit", page, problem.as_ref())
}

/// The part of the page that its script renews.
pub(crate) async fn live(visit: Visit) -> Shown {
    let (query, mut events) = (query_of(&visit)?, open_table(&visit));
    read_events(&visit, query, &mut events).await?;
    visit.show("events", json!({"events": events, "shows_tenants": shows_tenants(&visit)}))
}

/// Only the file and one page of events are in memory.
pub(crate) async fn download(visit: Visit) -> Shown {
    let (query, is_csv) = (query_of(&visit)?, visit.value("format") == "csv");
    let mut body = if is_csv { csv_head(COLUMNS).into_bytes() } else { Vec::new() };
    let (mut cursor, mut patience) = (String::new(), DOWNLOAD_PATIENCE);
    for _ in 0..DOWNLOAD_PAGES {
        let page = visit.read(ListAuditEvents::call().query(&query).limit(MAX_LIMIT).cursor(&cursor)).await?;
        let (actions, began): (Vec<_>, _) = (page.items.iter().map(action_of).collect(), Instant::now());
        let names = UserNames::read_within(&visit, &actions, patience).await;
        patience = patience.saturating_sub(began.elapsed());
        if is_csv {
            body.extend(page.items.iter().flat_map(|event| line_of(&csv_row(event, &names)).into_bytes()));
        } else {
            for event in &page.items {
                body.extend(format!("{}\n", with_emails(event, &names)).into_bytes());
            }
        }
        let Some(next) = &page.next_cursor else { break };
        cursor.clone_from(next);
    }

    let (kind, name) = if is_csv {
        ("text/csv; charset=utf-8", "attachment; filename=\"audit.csv\"")
    } else {
        ("application/jsonl", "attachment; filename=\"audit.jsonl\"")
    };
    let headers = [(header::CONTENT_TYPE, kind), (header::CONTENT_DISPOSITION, name)];
    Ok((headers.map(|(name, value)| (name, HeaderValue::from_static(value))), body).into_response())
}

/// The event with the present email addresses of its users.
fn with_emails(event: &AuditItem, names: &UserNames<'_>) -> Value {
    let (mut row, [actor, target]) = (json!(event), names.emails_of(&action_of(event)));
    row["actor_email"] = json!(actor);
    row["target_email"] = json!(target);
    row
}

/// The same, with a text for each part of `changes`.
fn csv_row(event: &AuditItem, names: &UserNames<'_>) -> Value {
    let mut row = with_emails(event, names);
    if let Some(changes) = &event.changes {
        row["added"] = json!(changes.added.join(","));
        row["removed"] = json!(changes.removed.join(","));
        row["fields"] = json!(changes.fields.join(","));
        row["omitted"] = json!(changes.omitted.to_string());
    }
    row
}

fn open_table(visit: &Visit) -> ListTable {
    visit.table_at(&EVENTS, &with_query("/audit", &[("tenant_id", visit.value("tenant_id"))]))
}

fn shows_tenants(visit: &Visit) -> bool {
    visit.value("tenant_id").is_empty() && visit.rights().own_tenant().is_none()
}

fn query_of(visit: &Visit) -> Result<AuditListQuery, Error> {
    let [tenant_id, user, client_id, action, outcome, reason, routine, actor, target, _, _, changed] =
        FILTERS.map(|name| visit.given(name));
    let from = visit.read_day_filter("from", LocalCalendar::period_start);
    let to = visit.read_day_filter("to", LocalCalendar::period_end);
    let Ok(routine) = routine.map(|text| text.parse()).transpose() else {
        visit.rights().check_task(AdminTask::Read)?;
        return Err(Error::bad_input(Code::InvalidParameter, "routine must be true or false"));
    };
    Ok(AuditListQuery {
        tenant_id,
        user,
        client_id,
        action,
        outcome,
        reason,
        routine,
        actor,
        target,
        from,
        to,
        changed,
        quick: None,
    })
}

/// The columns are the fields of the JSON download.
fn line_of(event: &Value) -> String {
    csv_line(COLUMNS.map(|column| event[column].as_str().unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_stay_text_in_a_spreadsheet() {
        let agents = ["=1+1", " @SUM(A1)", "curl;=cmd()", "Mozilla/5.0 (X11; Linux) \"ñ\""];
        let mut file = csv_head(COLUMNS);
        file.extend(agents.map(|agent| line_of(&json!({"user_agent": agent}))));
        let rows = csv::Reader::from_reader(file.as_bytes()).into_records();
        let cells: Vec<String> = rows.map(|row| row.unwrap()[9].to_owned()).collect();
        assert_eq!(cells, ["'=1+1", "' @SUM(A1)", "curl;'=cmd()", agents[3]]);
    }
}
