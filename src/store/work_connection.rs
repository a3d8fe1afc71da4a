//! The connection of a unit of work. One for reading refuses writes, because only a pooler would show their missing commit.

use futures::future::{BoxFuture, FutureExt as _, ready};
use futures::stream::{BoxStream, StreamExt as _, once};
use sqlx::error::BoxDynError;
use sqlx::postgres::{PgArguments, PgConnection, PgQueryResult, PgRow, PgStatement, PgTypeInfo};
use sqlx::{Either, Execute, Executor, Postgres, SqlStr};

#[derive(Debug)]
pub(crate) struct WorkConnection<'a> {
    pub(crate) connection: &'a mut PgConnection,
    pub(crate) may_write: bool,
}

/// sqlx hands out the text of a query only by consuming the query.
struct UnpackedQuery {
    sql: SqlStr,
    arguments: Result<Option<PgArguments>, BoxDynError>,
    persistent: bool,
}

impl Execute<'_, Postgres> for UnpackedQuery {
    fn sql(self) -> SqlStr {
        self.sql
    }

    fn statement(&self) -> Option<&PgStatement> {
        None
    }

    fn take_arguments(&mut self) -> Result<Option<PgArguments>, BoxDynError> {
        std::mem::replace(&mut self.arguments, Ok(None))
    }

    fn persistent(&self) -> bool {
        self.persistent
    }
}

impl WorkConnection<'_> {
    fn admit<'q>(&self, mut query: impl Execute<'q, Postgres>) -> sqlx::Result<UnpackedQuery> {
        let (arguments, persistent) = (query.take_arguments(), query.persistent());
        let sql = query.sql();
        if !self.may_write && is_write(sql.as_str()) {
            return Err(sqlx::Error::InvalidArgument("a unit of work for reading cannot write".to_owned()));
        }
        Ok(UnpackedQuery { sql, arguments, persistent })
    }
}

/// Our statements have their keywords in capitals, and no values in their text.
fn is_write(sql: &str) -> bool {
    ["INSERT INTO ", "UPDATE ", "DELETE FROM "].into_iter().any(|keyword| sql.contains(keyword))
}

impl<'c> Executor<'c> for WorkConnection<'c> {
    type Database = Postgres;

    fn fetch_many<'e, 'q: 'e, E>(self, query: E) -> BoxStream<'e, sqlx::Result<Either<PgQueryResult, PgRow>>>
    where
        'c: 'e,
        E: 'q + Execute<'q, Postgres>,
    {
        match self.admit(query) {
            Ok(query) => self.connection.fetch_many(query),
            Err(error) => once(ready(Err(error))).boxed(),
        }
    }

    fn fetch_optional<'e, 'q: 'e, E>(self, query: E) -> BoxFuture<'e, sqlx::Result<Option<PgRow>>>
    where
        'c: 'e,
        E: 'q + Execute<'q, Postgres>,
    {
        match self.admit(query) {
            Ok(query) => self.connection.fetch_optional(query),
            Err(error) => ready(Err(error)).boxed(),
        }
    }

    fn prepare_with<'e>(
        self,
        sql: SqlStr,
        parameters: &'e [PgTypeInfo],
    ) -> BoxFuture<'e, sqlx::Result<PgStatement>>
    where
        'c: 'e,
    {
        self.connection.prepare_with(sql, parameters)
    }
}
