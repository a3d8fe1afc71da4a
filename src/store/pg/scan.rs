//! The result of a search that may stop before its page is full.

use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _};

/// What a search has found.
#[derive(Debug)]
pub struct ScanResult<T, Cursor> {
    pub found: Vec<T>,
    /// The last row that the search has read, if it stopped at a limit. Later rows may match.
    pub stopped_at: Option<Cursor>,
}

/// A row that matches, or the last one that a quick search may read.
pub(super) struct ScannedRow<T> {
    pub(super) row: T,
    pub(super) is_match: bool,
    pub(super) is_last: bool,
}

impl<'r, T: FromRow<'r, PgRow>> FromRow<'r, PgRow> for ScannedRow<T> {
    fn from_row(row: &'r PgRow) -> sqlx::Result<Self> {
        // The statement of a complete search has neither column.
        let (is_match, is_last) =
            (row.try_get("is_match").unwrap_or(true), row.try_get("is_last").unwrap_or(false));
        Ok(Self { row: T::from_row(row)?, is_match, is_last })
    }
}

impl<T, Cursor> ScanResult<T, Cursor> {
    /// Makes a page from up to `limit + 1` rows. The additional row shows that there is a next page.
    pub(super) fn cut(mut found: Vec<T>, limit: usize, cursor: impl Fn(&T) -> Cursor) -> Self {
        let has_more = found.len() > limit;
        found.truncate(limit);
        Self { stopped_at: found.last().filter(|_| has_more).map(cursor), found }
    }

    pub(super) fn of_rows(rows: Vec<ScannedRow<T>>, cursor: impl Fn(&T) -> Cursor) -> Self {
        let stopped_at = rows.last().filter(|last| last.is_last).map(|last| cursor(&last.row));
        Self { found: rows.into_iter().filter(|one| one.is_match).map(|one| one.row).collect(), stopped_at }
    }
}
