//! The CSV file of all matching rows.

use std::fmt::Debug;
use std::io;

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
use hellojohn_api::page::CountedPage;
use hellojohn_domain::values::spreadsheet::{csv_head, csv_line};
use hellojohn_tasks::TaskContext;
use serde_json::Value;

use super::{ListTable, field_of, text_of};

impl ListTable {
    /// The download of a list that [`Self::set_all`] has filled.
    pub fn csv(&self, file_name: &str) -> Response {
        attachment(file_name, self.csv_with_head(&self.rows).into())
    }

    /// The download of a list that is read page by page, as fast as the browser takes it. `read` gets this table with the cursor
    /// of each page. An error after the first page cuts the response, so that a part never passes for the whole.
    ///
    /// # Errors
    /// Those of `read` for the first page.
    pub async fn stream_csv<E, F>(self, file_name: &str, read: F) -> Result<Response, E>
    where
        E: Debug + 'static,
        F: Fn(Self) -> BoxFuture<'static, Result<CountedPage<Value>, E>> + Send + 'static,
    {
        let reading = read(self.at_cursor(String::new()));
        let first = reading.await?;
        let (head, context) = (self.csv_with_head(&first.items), TaskContext::current().without_request());
        let rest = stream::try_unfold((self, read, first.next_cursor), move |(table, read, cursor)| {
            context.clone().enter(async move {
                let Some(cursor) = cursor else { return io::Result::Ok(None) };
                let reading = read(table.at_cursor(cursor));
                let page = reading.await.map_err(|error| {
                    tracing::warn!(?error, "a page of a list was not read; its download is cut");
                    io::Error::other("a page of the list was not read")
                })?;
                let lines = table.csv_lines(&page.items);
                Ok(Some((lines, (table, read, page.next_cursor))))
            })
        });
        Ok(attachment(file_name, Body::from_stream(stream::iter([Ok(head)]).chain(rest))))
    }

    fn at_cursor(&self, cursor: String) -> Self {
        let mut table = self.clone();
        table.query.insert("cursor".to_owned(), cursor);
        table
    }

    /// A column has the last name of its field's path.
    fn csv_with_head(&self, rows: &[Value]) -> String {
        let columns = self.layout.csv.iter().map(|path| path.rsplit('.').next().unwrap_or_default());
        let mut file = csv_head(columns);
        file.push_str(&self.csv_lines(rows));
        file
    }

    fn csv_lines(&self, rows: &[Value]) -> String {
        rows.iter()
            .map(|row| csv_line(self.layout.csv.iter().map(|path| text_of(field_of(row, path)))))
            .collect()
    }
}

fn attachment(file_name: &str, body: Body) -> Response {
    let name = file_name.replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.csv\"")),
    ];
    (headers, body).into_response()
}
