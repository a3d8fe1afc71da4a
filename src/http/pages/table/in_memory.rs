//! The search, order, total and pages of a list whose rows are all at hand.

use hellojohn_api::page::CountedPage;
use hellojohn_domain::search_text::{SearchWords, fold};
use serde_json::Value;

use super::{ListLayout, ListTable, field_of, split_order, text_of};

impl ListTable {
    /// The first rows of a longer list. It shows no total, which would pass for that of the list.
    pub fn excerpt(rows: impl IntoIterator<Item = Value>) -> Self {
        Self { rows: rows.into_iter().collect(), ..Self::new(&ListLayout::PLAIN, "", "") }
    }

    /// Takes all rows of the list, and keeps those of the requested page. For a download it keeps all that match.
    pub fn set_all(&mut self, rows: impl IntoIterator<Item = Value>) {
        let words = SearchWords::parse(self.value("q"));
        let mut rows: Vec<Value> =
            rows.into_iter().filter(|row| self.passes_filters(row) && self.has_words(row, &words)).collect();
        if let Some((column, is_down)) = split_order(self.sort()) {
            rows.sort_by_cached_key(|row| sort_key(field_of(row, column)));
            if is_down {
                rows.reverse();
            }
        }
        let (total, mut next_cursor) = (rows.len(), None);
        if !self.wants_csv() {
            let start = self.cursor().parse::<usize>().unwrap_or(0).min(total);
            let end = total.min(start + self.limit());
            rows = rows.drain(start..end).collect();
            next_cursor = (end < total).then(|| end.to_string());
        }
        self.set_page(CountedPage { items: rows, next_cursor, total: Some(total as u64) });
    }

    fn passes_filters(&self, row: &Value) -> bool {
        self.layout.filters.iter().chain(self.layout.more_filters).all(|name| {
            let wanted = self.value(name);
            wanted.is_empty() || text_of(field_of(row, name)) == wanted
        })
    }

    fn has_words(&self, row: &Value, words: &SearchWords) -> bool {
        if words.is_empty() {
            return true;
        }
        let texts: Vec<String> =
            self.layout.searched.iter().map(|name| text_of(field_of(row, name))).collect();
        words.matches(&texts.iter().map(String::as_str).collect::<Vec<_>>())
    }
}

/// Numbers sort by their value, and texts without regard to accents and case.
fn sort_key(field: &Value) -> (Option<i64>, String) {
    (field.as_i64(), fold(&text_of(field)))
}
