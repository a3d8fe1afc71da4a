//! Security events: filters, a live tail, and downloads.

use axum::http::{HeaderValue, header};
use axum::response::IntoResponse as _;
use hellojohn_service::Error;
use serde_json::{Map, Value, json};

use super::Shown;
use super::addresses::addresses;
use super::api::{ApiProblem, items, text_at};
use super::visit::{Visit, with_query};

const FILTERS: [&str; 7] = ["tenant_id", "action", "outcome", "actor", "target", "from", "to"];
const COLUMNS: [&str; 11] = [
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
];
/// Most pages of 200 events in a download. `hellojohn admin audit` has no limit.
const DOWNLOAD_PAGES: usize = 50;

pub(super) async fn show(visit: Visit) -> Shown {
    let filters: Map<String, Value> =
        FILTERS.iter().map(|name| ((*name).to_owned(), visit.value(name).into())).collect();
    let given = FILTERS.map(|name| (name, visit.value(name)));
    let (page, problem) = match events(&visit, visit.value("cursor"), "50").await {
        Ok(page) => (page, None),
        Err(problem) if problem.status == 400 => (Value::Null, Some(problem)),
        Err(problem) => return Err(problem),
    };
    let mut values = json!({
        "filters": filters,
        "query": with_query("", &given).trim_start_matches('?'),
        "is_first": visit.value("cursor").is_empty(),
        "addresses": addresses(&visit, items(&page["items"])).await,
        "events": page["items"],
        "next": page["next_cursor"],
    });
    if !visit.value("tenant_id").is_empty() && visit.rights().own_tenant().is_none() {
        values["slug"] = json!(visit.value("tenant_id"));
    }
    visit.show_again("audit", values, problem.as_ref())
}

/// The part of the page that its script renews.
pub(super) async fn live(visit: Visit) -> Shown {
    let events = &events(&visit, "", "50").await?["items"];
    let mut values = json!({"addresses": addresses(&visit, items(events)).await, "events": events});
    if !visit.value("tenant_id").is_empty() {
        values["slug"] = json!(visit.value("tenant_id"));
    }
    visit.show("events", values)
}

pub(super) async fn download(visit: Visit) -> Shown {
    let (mut all, mut cursor) = (Vec::new(), String::new());
    for _ in 0..DOWNLOAD_PAGES {
        let page = events(&visit, &cursor, "200").await?;
        all.extend_from_slice(items(&page["items"]));
        text_at(&page, "/next_cursor").clone_into(&mut cursor);
        if cursor.is_empty() {
            break;
        }
    }
    let (kind, name, body) = if visit.value("format") == "csv" {
        ("text/csv; charset=utf-8", "attachment; filename=\"audit.csv\"", csv(&all).map_err(Error::internal)?)
    } else {
        let lines = all.iter().flat_map(|event| format!("{event}\n").into_bytes());
        ("application/jsonl", "attachment; filename=\"audit.jsonl\"", lines.collect())
    };
    let headers = [(header::CONTENT_TYPE, kind), (header::CONTENT_DISPOSITION, name)];
    Ok((headers.map(|(name, value)| (name, HeaderValue::from_static(value))), body).into_response())
}

async fn events(visit: &Visit, cursor: &str, limit: &str) -> Result<Value, ApiProblem> {
    // A browser's field for a time has no zone, and no seconds. The page says that times are UTC.
    let value = |name| match (name, visit.value(name)) {
        ("from" | "to", time) if time.len() == "2026-01-31T08:00".len() => format!("{time}:00Z"),
        (_, value) => value.to_owned(),
    };
    let values = FILTERS.map(value);
    let mut query: Vec<(&str, &str)> = FILTERS.into_iter().zip(values.iter().map(String::as_str)).collect();
    query.extend([("cursor", cursor), ("limit", limit)]);
    visit.get(&with_query("/v1/admin/audit", &query)).await
}

/// RFC 4180, with the mark by which spreadsheets know UTF-8.
fn csv(events: &[Value]) -> Result<Vec<u8>, csv::Error> {
    let mut bytes = "\u{feff}".as_bytes().to_vec();
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::Always)
        .terminator(csv::Terminator::CRLF)
        .from_writer(&mut bytes);
    writer.write_record(COLUMNS)?;
    for event in events {
        writer.write_record(COLUMNS.map(|column| as_text(event[column].as_str().unwrap_or_default())))?;
    }
    writer.flush()?;
    drop(writer);
    Ok(bytes)
}

/// A cell that no spreadsheet takes for a formula. One that splits at semicolons begins a new cell after each of them.
fn as_text(cell: &str) -> String {
    let guarded = |part: &str| {
        let is_formula = part
            .trim_start_matches([' ', '"'])
            .starts_with(['=', '+', '-', '@', '\t', '\r', '＝', '＋', '－', '＠']);
        if is_formula { format!("'{part}") } else { part.to_owned() }
    };
    cell.split(';').map(guarded).collect::<Vec<_>>().join(";")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_stay_text_in_a_spreadsheet() {
        let agents = ["=1+1", " @SUM(A1)", "curl;=cmd()", "Mozilla/5.0 (X11; Linux) \"ñ\""];
        let bytes = csv(&agents.map(|agent| json!({"user_agent": agent}))).unwrap();
        let rows = csv::Reader::from_reader(bytes.as_slice()).into_records();
        let cells: Vec<String> = rows.map(|row| row.unwrap()[9].to_owned()).collect();
        assert_eq!(cells, ["'=1+1", "' @SUM(A1)", "curl;'=cmd()", agents[3]]);
    }
}
