//! The one table on a page of the console.

use hellojohn_http::pages::table::{ListLayout, ListTable};
use serde_json::{Value, json};
use url::form_urlencoded;

use super::visit::VisitParts;
use crate::Shown;
use crate::forms::day_picker::join_days_and_times;

impl VisitParts {
    /// The table of this page, without rows.
    pub(crate) fn table(&self, layout: &'static ListLayout) -> ListTable {
        self.table_at(layout, self.parts.uri.path())
    }

    /// The same for a page whose URL has parameters of its own.
    pub(crate) fn table_at(&self, layout: &'static ListLayout, page_url: &str) -> ListTable {
        let posted = self.posted().iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let query = self.parts.uri.query().unwrap_or_default();
        let mut parameters: Vec<(String, String)> =
            form_urlencoded::parse(query.as_bytes()).into_owned().collect();
        join_days_and_times(&mut parameters);
        let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(&parameters).finish();
        ListTable::new(layout, page_url, &query).with_form(posted)
    }

    /// Shows a list whose rows are all at hand, or sends its download. `values` is an object, and gets the field `table`.
    pub(crate) fn show_list(
        &self,
        template: &str,
        layout: &'static ListLayout,
        rows: impl IntoIterator<Item = Value>,
        mut values: Value,
    ) -> Shown {
        let mut table = self.table(layout);
        table.set_all(rows);
        if table.wants_csv() {
            return Ok(table.csv(layout.name));
        }
        values["table"] = json!(table);
        self.show(template, values)
    }
}
