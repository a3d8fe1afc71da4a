use axum::body::to_bytes;
use axum::response::Response;
use futures::FutureExt as _;
use futures::future::ready;

use super::*;

const MEMBERS: ListLayout = ListLayout {
    name: "members",
    filters: &["role"],
    searched: &["name", "account.email"],
    orders: &["name_asc", "logins_desc"],
    csv: &["name", "account.email", "groups"],
    ..ListLayout::PLAIN
};

fn table_at(url: &str) -> ListTable {
    ListTable::new(&MEMBERS, "members?of=globex", url.split_once('?').map_or("", |(_, query)| query))
}

/// What the template gets at this URL.
fn show(url: &str, rows: &[Value]) -> Value {
    let mut table = table_at(url);
    table.set_all(rows.iter().cloned());
    json!(table)
}

fn names(shown: &Value) -> Vec<&str> {
    shown["rows"].as_array().unwrap().iter().map(|row| row["name"].as_str().unwrap()).collect()
}

fn numbered(count: usize) -> Vec<Value> {
    (0..count).map(|number| json!({"name": format!("m{number:04}")})).collect()
}

async fn read_body(response: Response) -> Option<String> {
    let bytes = to_bytes(response.into_body(), usize::MAX).await.ok()?;
    Some(String::from_utf8(bytes.to_vec()).unwrap())
}

#[test]
fn rows_in_memory_are_searched_filtered_and_sorted() {
    let rows = [
        json!({"name": "zoe", "logins": 9, "role": "owner", "account": {"email": "z@globex.example"}}),
        json!({"name": "Ana Álvarez", "logins": 10, "role": "member"}),
        json!({"name": "Émile van der Berg", "logins": 0, "role": "member"}),
    ];
    let (ana, emile) = ("Ana Álvarez", "Émile van der Berg");
    for (query, expected) in [
        ("", vec![ana, emile, "zoe"]),
        ("sort=name_desc", vec!["zoe", emile, ana]),
        ("sort=logins_desc", vec![ana, "zoe", emile]),
        ("sort=role_desc", vec![ana, emile, "zoe"]),
        ("q=alvarez", vec![ana]),
        ("q=berg+emi", vec![emile]),
        ("q=globex", vec!["zoe"]),
        ("role=member&sort=logins_asc", vec![emile, ana]),
        ("role=member&q=zoe", vec![]),
    ] {
        let shown = show(&format!("?{query}"), &rows);
        assert_eq!(shown["total"], expected.len(), "{query}");
        assert_eq!(names(&shown), expected, "{query}");
    }
}

#[test]
fn links_keep_the_filters_and_nothing_that_a_stranger_adds() {
    let shown = show("?q=m&role=&done=saved&of=other&cursor=50&page=2", &numbered(60));
    assert_eq!(shown["url"], "members?of=globex&q=m&cursor=50&page=2");
    assert_eq!(shown["csv"], "members?of=globex&q=m&format=csv");
    assert_eq!(shown["unfiltered"], "members?of=globex");
    let orders = json!({
        "name": {"direction": "ascending", "url": "members?of=globex&q=m&sort=name_desc"},
        "logins": {"direction": null, "url": "members?of=globex&q=m&sort=logins_desc"},
    });
    assert_eq!(shown["orders"], orders);
}

#[test]
fn pages_lead_through_all_rows_and_back() {
    let rows = numbered(DEFAULT_LIMIT * (MAX_TRAIL + 3) + 1);
    let mut pages = vec![show("", &rows)];
    while let Some(next) = pages.last().unwrap()["pages"]["next"].as_str().map(str::to_owned) {
        pages.push(show(&next, &rows));
    }
    assert_eq!(pages.iter().map(|page| names(page).len()).sum::<usize>(), rows.len());
    assert_eq!(show(pages[1]["pages"]["previous"].as_str().unwrap(), &rows), pages[0]);

    let mut page = pages.pop().unwrap();
    while let Some(previous) = page["pages"]["previous"].as_str().map(str::to_owned) {
        page = show(&previous, &rows);
        assert_eq!(page["rows"], pages.pop().unwrap()["rows"]);
    }
    assert_eq!(page["pages"]["number"], 4);
    assert_eq!(page["pages"]["first"], "members?of=globex");
    assert!(names(&show("?cursor=99999", &rows)).is_empty());
}

#[test]
fn a_selection_is_ids_or_all_with_the_total_that_was_shown() {
    let select = |fields: &[(&str, &str)]| table_at("?all=1&total=9").with_form(fields.iter().copied());
    let ids = RowSelection::Rows(vec!["a.1".to_owned(), "b".to_owned()]);
    assert_eq!(select(&[("row.a.1", "1"), ("row.b", "1"), ("total", "340")]).selection().unwrap(), ids);
    let all = select(&[("form_token", "secret"), ("row.b", "1"), ("all", "1"), ("total", "340")]);
    assert_eq!(all.selection().unwrap(), RowSelection::Matching { total: 340 });
    assert!(select(&[]).selection().is_err() && select(&[("all", "1")]).selection().is_err());
    let many: Vec<String> = (0..=DEFAULT_LIMIT).map(|id| format!("row.{id}")).collect();
    assert!(table_at("").with_form(many.iter().map(|name| (name.as_str(), "1"))).selection().is_err());

    let question = all.question(&many, 340);
    assert_eq!(question["fields"], json!([["row.b", "1"], ["all", "1"], ["total", "340"]]));
    assert_eq!(question["others"], 330);
    assert!(!all.is_confirmed() && select(&[("asked", "1")]).is_confirmed());
}

#[test]
fn only_rows_that_are_still_there_are_selected() {
    let keep = |fields: &[(&str, &str)], next_cursor: Option<&str>| {
        let items = vec!["a".to_owned(), "b".to_owned()];
        let found = CountedPage { items, next_cursor: next_cursor.map(str::to_owned), total: None };
        table_at("").with_form(fields.iter().copied()).keep_selected(found, String::as_str).ok()
    };
    assert_eq!(keep(&[("row.b", "1")], Some("b")).unwrap(), ["b"]);
    assert_eq!(keep(&[("row.b", "1"), ("row.c", "1")], None), None);
    assert_eq!(keep(&[("all", "1"), ("total", "2")], None).unwrap(), ["a", "b"]);
    assert_eq!(keep(&[("all", "1"), ("total", "2")], Some("b")), None);
    assert_eq!(keep(&[("all", "1"), ("total", "3")], None), None);
}

#[tokio::test]
async fn a_download_has_all_matching_rows_as_text() {
    let mut table = table_at("?format=csv&cursor=50&q=m");
    let planted = json!({"name": "=1+1", "account": {"email": "m@x.example"}, "groups": ["a", "\"b\""]});
    table.set_all(numbered(300).into_iter().chain([planted, json!({"name": "other"})]));
    let file = read_body(table.csv("members")).await.unwrap();
    assert_eq!(file.lines().count(), 302);
    assert!(file.starts_with("\u{feff}\"name\",\"email\",\"groups\"\r\n"), "{file}");
    assert!(file.contains("\"'=1+1\",\"m@x.example\",\"a, \"\"b\"\"\"\r\n"), "{file}");
}

#[tokio::test]
async fn a_streamed_download_is_whole_or_fails() {
    let download = |failing: usize| {
        table_at("?format=csv&cursor=2").stream_csv("members", move |table| {
            let number = table.cursor().parse::<usize>().unwrap_or(0);
            let next_cursor = (number < 2).then(|| (number + 1).to_string());
            let page = CountedPage { items: numbered(table.limit()), next_cursor, total: None };
            ready(if number == failing { Err("the database is down") } else { Ok(page) }).boxed()
        })
    };
    assert_eq!(read_body(download(9).await.unwrap()).await.unwrap().lines().count(), 3 * MAX_LIMIT + 1);
    assert_eq!(read_body(download(2).await.unwrap()).await, None);
    assert!(download(0).await.is_err());
}

#[test]
fn a_list_can_have_shorter_pages_and_an_excerpt_has_no_total() {
    let rows = || (0..20).map(|id| json!({"id": id}));
    let mut table = ListTable::new(&ListLayout::PLAIN, "/list", "").with_page_size(15);
    table.set_all(rows());
    let shown = json!(table);
    assert_eq!(shown["pages"]["next"], "/list?cursor=15&page=2");
    assert_eq!(shown["is_partial"], false);
    let excerpt = json!(ListTable::excerpt(rows()));
    assert!(excerpt["total"].is_null() && excerpt["rows"][19]["id"] == 19, "{excerpt}");
}
