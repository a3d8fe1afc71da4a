//! Writes that wait for the audit rows or the commit, and are then sent as one statement with the events so far.
//!
//! No statement before that one sees them, and they do not see each other. So two of them must not change the same
//! row, and the caller must hold the locks that they rely on. Each must change a row, or the unit of work fails.

use std::fmt::{self, Write as _};
use std::mem;

use hellojohn_control::Slug;
use sqlx::postgres::PgArguments;
use sqlx::query::Query;
use sqlx::types::Json;
use sqlx::{Arguments as _, AssertSqlSafe, Execute as _, Postgres, query_with};

use super::events::pending::write_given;
use crate::error::StoreError;
use crate::unit_of_work::UnitOfWork;

/// A statement that takes further values.
pub(super) type BoundQuery<'q> = Query<'q, Postgres, PgArguments>;

/// The writes that were not sent yet.
#[derive(Default)]
pub(crate) struct DeferredWrites {
    /// Each with the number of values before its own.
    statements: Vec<(&'static str, usize)>,
    values: PgArguments,
}

/// Leaves out the values, among which is a password hash.
impl fmt::Debug for DeferredWrites {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DeferredWrites").field("statements", &self.statements).finish_non_exhaustive()
    }
}

/// One statement that runs all of them, and returns no row if one of them changes none. `events` is the number of the
/// parameter that has the events.
fn joined(statements: &[(&str, usize)], events: Option<usize>) -> Result<String, fmt::Error> {
    let mut sql = String::with_capacity(2048);
    for (index, (statement, before)) in statements.iter().enumerate() {
        let mut pieces = statement.split('$');
        let lead = if index == 0 { "WITH" } else { "," };
        write!(sql, "{lead} w{index} AS ({}", pieces.next().unwrap_or_default())?;
        for piece in pieces {
            let (number, rest) = piece.split_at(piece.bytes().take_while(u8::is_ascii_digit).count());
            write!(sql, "${}{rest}", before + number.parse::<usize>().map_err(|_| fmt::Error)?)?;
        }
        sql.push_str(" RETURNING 1)");
    }
    if let Some(number) = events {
        write!(
            sql,
            ", given AS (SELECT * FROM jsonb_populate_recordset(NULL::pending_events, ${number})), "
        )?;
        sql.push_str(concat!(write_given!(), " SELECT (SELECT count(*) FROM written) FROM w0"));
    } else {
        sql.push_str(" SELECT 1 FROM w0");
    }
    for index in 1..statements.len() {
        write!(sql, ", w{index}")?;
    }
    Ok(sql)
}

impl UnitOfWork {
    /// Defers a plain `INSERT` or `UPDATE`. `bind` gets the tenant, and adds the values from `$1` on.
    pub(super) fn defer(
        &mut self,
        operation: &'static str,
        statement: &'static str,
        bind: impl FnOnce(BoundQuery<'static>, &Slug) -> BoundQuery<'static>,
    ) -> Result<(), StoreError> {
        let transaction = self.transaction(operation)?;
        let writes = transaction.deferred.get_or_insert_default();
        writes.statements.push((statement, writes.values.len()));
        let mut query = bind(query_with(statement, mem::take(&mut writes.values)), &transaction.tenant);
        let values =
            query.take_arguments().map_err(|error| StoreError::internal(operation, error.to_string()))?;
        writes.values = values.unwrap_or_default();
        Ok(())
    }

    /// Sends the deferred writes.
    pub(crate) async fn write_deferred(&mut self, operation: &'static str) -> Result<(), StoreError> {
        let transaction = self.transaction(operation)?;
        let Some(writes) = transaction.deferred.take() else { return Ok(()) };
        let DeferredWrites { statements, values } = *writes;
        let events = mem::take(&mut transaction.events.unwritten);
        let sql = joined(&statements, (!events.is_empty()).then_some(values.len() + 1))
            .map_err(|_| StoreError::internal(operation, "a `$` without a number"))?;
        let mut query: BoundQuery<'_> = query_with(AssertSqlSafe(sql), values);
        if !events.is_empty() {
            query = query.bind(Json(events));
        }
        let (connection, _, call) = self.call(operation)?;
        call.run(query.fetch_one(connection)).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::joined;

    #[test]
    fn parameters_follow_those_of_earlier_statements() {
        assert_eq!(
            joined(&[("A $1, $2", 0), ("B $10::text, $1, $1", 2)], None).unwrap(),
            "WITH w0 AS (A $1, $2 RETURNING 1), w1 AS (B $12::text, $3, $3 RETURNING 1) SELECT 1 FROM w0, w1"
        );
    }
}
