//! The one table of every list, in the console and on the hosted pages. `templates/table.html` draws it.
//!
//! A row is a JSON object. The URL holds the search, the filters, the order and the place, so each view of a list has a link.

mod download;
mod in_memory;
mod selection;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use hellojohn_api::page::{CountedPage, DEFAULT_LIMIT, MAX_LIMIT};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use url::form_urlencoded;

pub use self::selection::RowSelection;

/// The macros that draw a table and its question.
pub const TABLE_TEMPLATE: &str = include_str!("../templates/table.html");

/// The API's cursors only lead forward, so a URL carries those of this many earlier pages.
const MAX_TRAIL: usize = 10;

/// What a list offers. A field is a key of a row, or a path such as `account.email`.
#[derive(Debug)]
pub struct ListLayout {
    /// The beginning of the ids of its controls.
    pub name: &'static str,
    /// The parameters that narrow the list, beside `q`. In memory, a row matches if its field of that name has the value.
    pub filters: &'static [&'static str],
    /// The same for the controls under "More filters".
    pub more_filters: &'static [&'static str],
    /// The fields in which a list in memory searches.
    pub searched: &'static [&'static str],
    /// The first order of each sortable column, such as `name_asc` or `created_at_desc`. The first entry is the default.
    pub orders: &'static [&'static str],
    /// The fields of the download. A list without any has no download.
    pub csv: &'static [&'static str],
}

impl ListLayout {
    /// The defaults: no search, filter, order or download.
    pub const PLAIN: Self =
        Self { name: "list", filters: &[], more_filters: &[], searched: &[], orders: &[], csv: &[] };

    /// The parameters that decide which rows match.
    fn criteria(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once("q").chain(self.filters.iter().chain(self.more_filters).copied())
    }
}

/// One request for a list, and the rows that it shows.
#[derive(Debug, Clone)]
pub struct ListTable {
    layout: &'static ListLayout,
    path: String,
    /// The parameters that name the page itself.
    fixed: Vec<(String, String)>,
    /// The first value of each parameter of the request.
    query: BTreeMap<String, String>,
    posted: Vec<(String, String)>,
    rows: Vec<Value>,
    next_cursor: Option<String>,
    total: Option<u64>,
    page_size: usize,
}

impl ListTable {
    /// `page_url` shows the whole list, and each link keeps its parameters. `query` is that of the request.
    pub fn new(layout: &'static ListLayout, page_url: &str, query: &str) -> Self {
        let (path, fixed) = page_url.split_once('?').unwrap_or((page_url, ""));
        let mut first_values = BTreeMap::new();
        for (name, value) in form_urlencoded::parse(query.as_bytes()) {
            first_values.entry(name.into_owned()).or_insert_with(|| value.trim().to_owned());
        }
        Self {
            layout,
            path: path.to_owned(),
            fixed: form_urlencoded::parse(fixed.as_bytes()).into_owned().collect(),
            query: first_values,
            posted: Vec::new(),
            rows: Vec::new(),
            next_cursor: None,
            total: None,
            page_size: DEFAULT_LIMIT,
        }
    }

    /// Shorter pages, for a list that shares its page with other things.
    #[must_use]
    pub fn with_page_size(self, page_size: usize) -> Self {
        Self { page_size, ..self }
    }

    /// `q` or a filter; empty if it is not set.
    pub fn value(&self, name: &str) -> &str {
        self.query.get(name).map_or("", String::as_str)
    }

    /// The same for an optional field of a call.
    pub fn given(&self, name: &str) -> Option<String> {
        Some(self.value(name)).filter(|value| !value.is_empty()).map(str::to_owned)
    }

    /// The chosen order if the list offers it, or else the default.
    pub fn sort(&self) -> &str {
        let (chosen, orders) = (self.value("sort"), self.layout.orders);
        let is_offered = split_order(chosen).is_some_and(|(column, _)| {
            orders.iter().copied().filter_map(split_order).any(|(own, _)| own == column)
        });
        if is_offered { chosen } else { orders.first().copied().unwrap_or_default() }
    }

    /// Where the rows to read begin; empty on the first page.
    pub fn cursor(&self) -> &str {
        self.value("cursor")
    }

    /// How many rows to read.
    pub fn limit(&self) -> usize {
        if self.wants_csv() { MAX_LIMIT } else { self.page_size }
    }

    /// Whether the request is for the download.
    pub fn wants_csv(&self) -> bool {
        self.value("format") == "csv" && !self.layout.csv.is_empty()
    }

    /// Takes a page that its source has searched and sorted.
    pub fn set_page(&mut self, page: CountedPage<Value>) {
        let is_whole = self.cursor().is_empty() && page.next_cursor.is_none();
        self.total = if is_whole { Some(page.items.len() as u64) } else { page.total };
        self.rows = page.items;
        self.next_cursor = page.next_cursor;
    }

    /// The rows of this page, for what is too costly to find for all.
    pub fn rows_mut(&mut self) -> &mut [Value] {
        &mut self.rows
    }

    /// The URL with the same filters, order and place. An action returns to it.
    pub fn url(&self) -> String {
        self.url_of_page(self.page_number(), self.cursor(), &self.trail())
    }

    /// The same with one more parameter, such as the name of a notice.
    pub fn url_with_parameter(&self, name: &str, value: &str) -> String {
        let url = self.url();
        let pair = form_urlencoded::Serializer::new(String::new()).append_pair(name, value).finish();
        format!("{url}{}{pair}", if url.contains('?') { '&' } else { '?' })
    }

    /// Whether a search or a filter is set.
    fn is_filtered(&self) -> bool {
        self.layout.criteria().any(|name| !self.value(name).is_empty())
    }

    fn page_number(&self) -> u32 {
        if self.cursor().is_empty() { 1 } else { self.value("page").parse::<u32>().unwrap_or(2).max(2) }
    }

    /// The cursors of the pages between the first and this one, as far as they are known.
    fn trail(&self) -> Vec<&str> {
        self.value("trail").split_whitespace().filter(|_| !self.cursor().is_empty()).collect()
    }

    /// The order as a URL has it, which leaves out the default.
    fn sort_parameter<'a>(&self, sort: &'a str) -> &'a str {
        if self.layout.orders.first().is_some_and(|default| *default == sort) { "" } else { sort }
    }

    /// The URL of the matching rows in this order.
    fn url_with(&self, sort: &str, more: &[(&str, &str)]) -> String {
        let mut pairs: Vec<(&str, &str)> = Vec::new();
        for name in self.layout.criteria() {
            pairs.push((name, self.value(name)));
        }
        pairs.push(("sort", self.sort_parameter(sort)));
        pairs.extend_from_slice(more);
        self.link(&pairs)
    }

    fn url_of_page(&self, number: u32, cursor: &str, trail: &[&str]) -> String {
        let number = if cursor.is_empty() { String::new() } else { number.to_string() };
        let trail = trail[trail.len().saturating_sub(MAX_TRAIL)..].join(" ");
        self.url_with(
            self.sort(),
            &[("cursor", cursor), ("page", number.as_str()), ("trail", trail.as_str())],
        )
    }

    /// The page's URL with those parameters that have a value.
    fn link(&self, pairs: &[(&str, &str)]) -> String {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(&self.fixed).extend_pairs(pairs.iter().filter(|(_, value)| !value.is_empty()));
        let query = query.finish();
        if query.is_empty() { self.path.clone() } else { format!("{}?{query}", self.path) }
    }

    /// For each sortable column, its `aria-sort` and the link of its heading.
    fn describe_orders(&self) -> BTreeMap<&'static str, Value> {
        let mut orders = BTreeMap::new();
        for (column, begins_down) in self.layout.orders.iter().copied().filter_map(split_order) {
            let is_down = split_order(self.sort()).filter(|(own, _)| *own == column).map(|(_, down)| down);
            let next = if is_down.map_or(begins_down, |down| !down) { "desc" } else { "asc" };
            let direction = is_down.map(|down| if down { "descending" } else { "ascending" });
            let url = self.url_with(&format!("{column}_{next}"), &[]);
            orders.insert(column, json!({"direction": direction, "url": url}));
        }
        orders
    }

    fn describe_pages(&self) -> Value {
        let (number, trail) = (self.page_number(), self.trail());
        let first = self.url_of_page(1, "", &[]);
        let previous = match trail.split_last() {
            Some((cursor, earlier)) => Some(self.url_of_page(number - 1, cursor, earlier)),
            None => (number == 2).then(|| first.clone()),
        };
        let mut onward = trail;
        onward.extend(Some(self.cursor()).filter(|cursor| !cursor.is_empty()));
        let next =
            self.next_cursor.as_ref().map(|next| self.url_of_page(number.saturating_add(1), next, &onward));
        json!({"number": number, "first": (number > 2).then_some(first), "previous": previous, "next": next})
    }
}

/// The value `table` of the template.
impl Serialize for ListTable {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let values: BTreeMap<&str, &str> =
            self.layout.criteria().map(|name| (name, self.value(name))).collect();
        let sort = self.sort_parameter(self.sort());
        let csv = (!self.layout.csv.is_empty()).then(|| self.url_with(self.sort(), &[("format", "csv")]));
        let table = json!({
            "name": self.layout.name,
            "rows": self.rows,
            "total": self.total,
            "chosen": values,
            "is_filtered": self.is_filtered(),
            "has_more_filters": self.layout.more_filters.iter().any(|name| !self.value(name).is_empty()),
            "is_partial": self.next_cursor.is_some() && self.rows.len() < self.limit(),
            "path": self.path,
            "fixed": self.fixed,
            "sort": sort,
            "url": self.url(),
            "unfiltered": self.link(&[("sort", sort)]),
            "csv": csv,
            "orders": self.describe_orders(),
            "pages": self.describe_pages(),
            "selected": self.selected_ids(),
            "has_all_selected": self.posted_value("all") == "1",
        });
        table.serialize(serializer)
    }
}

/// The column of an order, and whether it descends.
fn split_order(order: &str) -> Option<(&str, bool)> {
    match order.rsplit_once('_')? {
        (column, "asc") => Some((column, false)),
        (column, "desc") => Some((column, true)),
        _ => None,
    }
}

fn field_of<'a>(row: &'a Value, path: &str) -> &'a Value {
    path.split('.').fold(row, |value, name| &value[name])
}

/// A field as the search, the filters and the download read it.
fn text_of(field: &Value) -> String {
    match field {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(all) => all.iter().map(text_of).collect::<Vec<_>>().join(", "),
        Value::Bool(_) | Value::Number(_) | Value::Object(_) => field.to_string(),
    }
}
