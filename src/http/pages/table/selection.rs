//! The rows that an action is for, and the question before it.

use hellojohn_api::page::{CountedPage, DEFAULT_LIMIT, MAX_LIMIT};
use hellojohn_service::{Code, Error, Result};
use serde_json::{Value, json};

use super::ListTable;

/// A box has the row's id in its name, because the hosted pages refuse a field that comes twice.
const ROW: &str = "row.";
/// The field that the answer to a question adds.
const ASKED: &str = "asked";
/// The template adds the page's own token.
const TOKENS: [&str; 2] = ["form_token", "csrf_token"];
/// Most names in a question.
const NAMED: usize = 10;

/// What the visitor has selected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RowSelection {
    /// The ids of rows of one page. There is at least one.
    Rows(Vec<String>),
    /// All rows that match the table's search and filters. Refuse the action if their number is no longer `total`.
    Matching { total: u64 },
}

impl RowSelection {
    /// The refusal of [`Self::Matching`] when the number of matching rows has changed.
    pub fn outdated() -> Error {
        let detail = "the list has changed since it was shown; check it and select again";
        Error::bad_input(Code::InvalidParameter, detail)
    }
}

impl ListTable {
    /// Adds the fields of a posted form, never those of the query. If the table is shown again, it keeps their selection.
    #[must_use]
    pub fn with_form<'a>(mut self, fields: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let fields = fields.into_iter().filter(|(name, _)| !TOKENS.contains(name));
        self.posted = fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        self
    }

    /// The selection of the posted form.
    ///
    /// # Errors
    /// `invalid_parameter` for no row, for more rows than a page has, and for `all` without `total`.
    pub fn selection(&self) -> Result<RowSelection> {
        let refuse = |detail: String| Error::bad_input(Code::InvalidParameter, detail);
        if self.posted_value("all") == "1" {
            let total = self.posted_value("total").parse::<u64>();
            let total = total.map_err(|_| refuse("all needs the total that the list showed".to_owned()))?;
            return Ok(RowSelection::Matching { total });
        }
        let ids = self.selected_ids();
        if ids.is_empty() || ids.len() > DEFAULT_LIMIT {
            return Err(refuse(format!("select from 1 to {DEFAULT_LIMIT} rows")));
        }
        Ok(RowSelection::Rows(ids.into_iter().map(str::to_owned).collect()))
    }

    /// Where the rows for [`Self::keep_selected`] begin. Read [`MAX_LIMIT`] of them.
    pub fn selection_cursor(&self) -> &str {
        if self.posted_value("all") == "1" { "" } else { self.cursor() }
    }

    /// The selected rows, for an action that changes them one by one, without a bulk change.
    ///
    /// # Errors
    /// Those of [`Self::selection`]; [`RowSelection::outdated`]; `validation_failed` for more than [`MAX_LIMIT`] rows.
    pub fn keep_selected<T>(&self, found: CountedPage<T>, id_of: impl Fn(&T) -> &str) -> Result<Vec<T>> {
        let mut rows = found.items;
        let is_current = match self.selection()? {
            RowSelection::Matching { total } if total > MAX_LIMIT as u64 => {
                let why = format!("this action takes at most {MAX_LIMIT} rows; narrow the list first");
                return Err(Error::invalid_field("all", "too_many", why));
            }
            RowSelection::Matching { total } => found.next_cursor.is_none() && rows.len() as u64 == total,
            RowSelection::Rows(ids) => {
                rows.retain(|row| ids.iter().any(|id| id == id_of(row)));
                rows.len() == ids.len()
            }
        };
        if is_current { Ok(rows) } else { Err(RowSelection::outdated()) }
    }

    /// Whether the visitor has answered [`Self::question`].
    pub fn is_confirmed(&self) -> bool {
        self.posted_value(ASKED) == "1"
    }

    /// The value for the macro `question`, which posts the form again. `names` are the first of the `count` affected rows.
    pub fn question(&self, names: &[String], count: u64) -> Value {
        let names = &names[..names.len().min(NAMED)];
        let fields: Vec<&(String, String)> = self.posted.iter().filter(|(name, _)| name != ASKED).collect();
        json!({
            "url": self.url(),
            "fields": fields,
            "names": names,
            "count": count,
            "others": count.saturating_sub(names.len() as u64),
        })
    }

    pub(super) fn posted_value(&self, name: &str) -> &str {
        self.posted.iter().find(|(own, _)| own == name).map_or("", |(_, value)| value.as_str())
    }

    pub(super) fn selected_ids(&self) -> Vec<&str> {
        self.posted.iter().filter_map(|(name, _)| name.strip_prefix(ROW)).collect()
    }
}
