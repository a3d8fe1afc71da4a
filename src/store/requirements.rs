//! What hellojohn needs of a PostgreSQL server and its database.

use std::time::Duration;

use sqlx::postgres::PgConnection;
use sqlx::{Executor as _, Row as _};

/// The oldest major version that the tests have passed on.
const OLDEST_VERSION: i32 = 12;

/// Limit for each step of a connection test.
pub(super) const TEST: Duration = Duration::from_secs(5);

const ASK: &str =
    "SELECT current_setting('server_version_num')::int / 10000, current_setting('server_encoding')";

/// Why hellojohn cannot keep users in a database.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UnsuitableDatabase {
    /// The server's major version.
    #[error("the server is PostgreSQL {0}; hellojohn needs {OLDEST_VERSION} or newer")]
    TooOld(i32),
    /// The database's encoding, in which some names cannot be written.
    #[error(
        "the database has the encoding {0}, in which not every name can be stored; make one with \
         CREATE DATABASE name ENCODING 'UTF8' TEMPLATE template0"
    )]
    NotUtf8(String),
}

/// What speaks against the database, if anything.
pub(super) async fn unsuitable(connection: &mut PgConnection) -> sqlx::Result<Option<UnsuitableDatabase>> {
    let row = connection.fetch_one(ASK).await?;
    Ok(judge(row.try_get(0)?, row.try_get(1)?))
}

fn judge(version: i32, encoding: &str) -> Option<UnsuitableDatabase> {
    if version < OLDEST_VERSION {
        return Some(UnsuitableDatabase::TooOld(version));
    }
    (encoding != "UTF8").then(|| UnsuitableDatabase::NotUtf8(encoding.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_server_is_told_the_oldest_version_that_works() {
        assert_eq!(judge(12, "UTF8"), None);
        assert_eq!(
            judge(11, "UTF8").unwrap().to_string(),
            "the server is PostgreSQL 11; hellojohn needs 12 or newer"
        );
    }
}
