//! Tests whether a database can be used, without changing it.

use hellojohn_domain::databases::servers::DatabaseServers;
use sqlx::postgres::PgConnection;
use sqlx::{Executor as _, Row as _};
use tokio::time::timeout;
use uuid::Uuid;

use super::{MigrationState, Migrations};
use crate::database::dial;
use crate::dsn::Dsn;
use crate::error::{Outage, StoreError};
use crate::ownership::read_owner;
use crate::pg::databases::replication::read_servers;
use crate::requirements::{TEST, UnsuitableDatabase, unsuitable};

/// Shows whether tables can be made, and leaves none.
const TRY_A_TABLE: &str = "BEGIN; CREATE TABLE hellojohn_connection_test (); ROLLBACK";

/// The lowest of the limits of the server, the database and the role. -1 means that there is none.
const ALLOWED_CONNECTIONS: &str = "SELECT LEAST(
    current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
        - COALESCE(current_setting('reserved_connections', true)::int, 0),
    (SELECT NULLIF(datconnlimit, -1) FROM pg_database WHERE datname = current_database()),
    (SELECT NULLIF(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user))";

/// The result of a connection test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestedConnection {
    /// PostgreSQL's version, such as `15.14`.
    pub server_version: String,
    /// How its schema stands.
    pub migrations: MigrationState,
    /// What speaks against the database.
    pub unsuitable: Option<UnsuitableDatabase>,
    /// Whether it has none of our tables yet. Only then an unsuitable database is refused.
    pub is_new: bool,
    /// PostgreSQL's reason, if migrations are missing and this user may not make tables.
    pub cannot_migrate: Option<String>,
    /// `None` if this user may not read `pg_stat_replication`.
    pub servers: Option<DatabaseServers>,
    /// How many connections this user may open. `None` behind a pooler, which has limits of its own.
    pub allowed_connections: Option<u32>,
    /// The cluster that it records as its owner.
    pub owner: Option<Uuid>,
}

/// Connects, reads version and schema, and disconnects. Takes at most ten seconds.
pub async fn test_connection(dsn: &Dsn) -> Result<TestedConnection, StoreError> {
    const NAME: &str = "test_connection";
    let mut connection = dial(dsn, TEST, NAME).await?;
    match timeout(TEST, look_at(dsn, &mut connection)).await {
        Ok(tested) => tested.map_err(|error| StoreError::from_sqlx(NAME, &error)),
        Err(_) => Err(StoreError::unavailable(Outage::TimedOut, NAME, "no answer in time")),
    }
}

async fn look_at(dsn: &Dsn, connection: &mut PgConnection) -> sqlx::Result<TestedConnection> {
    let embedded = Migrations::embedded();
    let server_version = connection.fetch_one("SHOW server_version").await?.try_get(0)?;
    let migrations = embedded.state(connection).await?;
    let (unsuitable, is_new) = (unsuitable(connection).await?, embedded.is_new(connection).await?);
    let servers = read_servers(dsn, connection).await.ok();
    let allowed: i32 = connection.fetch_one(ALLOWED_CONNECTIONS).await?.try_get(0)?;
    let allowed_connections = u32::try_from(allowed).ok().filter(|_| !dsn.is_behind_pooler());
    let cannot_migrate = match migrations {
        MigrationState::Pending(_) => match connection.execute(TRY_A_TABLE).await {
            Err(sqlx::Error::Database(refusal)) => Some(refusal.message().to_owned()),
            tried => tried.map(|_| None)?,
        },
        _ => None,
    };
    Ok(TestedConnection {
        server_version,
        migrations,
        unsuitable,
        is_new,
        cannot_migrate,
        servers,
        allowed_connections,
        owner: read_owner(connection).await.ok().flatten(),
    })
}
