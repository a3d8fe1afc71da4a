//! What `pg_dump` and `pg_restore` need to know of a database.

use std::time::Duration;

use sqlx::{Connection as _, Executor as _, Row as _};
use tokio::time::timeout;

use crate::database::{OPERATION, dial};
use crate::dsn_parts::{SSL_ROOT_CERT, SslMode};
use crate::{Dsn, Outage, StoreError};

/// The schema that has our tables, or else the one that would get them.
const SCHEMA: &str = "SELECT nspname::text, EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid AND relkind = 'r') \
    FROM pg_namespace n WHERE n.oid = coalesce( \
        (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('_sqlx_migrations')), \
        (SELECT oid FROM pg_namespace WHERE nspname = current_schema()))";

const CONNECT: Duration = Duration::from_secs(20);
/// libpq knows the system's authorities by itself only from version 16.
const SYSTEM_AUTHORITIES: &str = "/etc/ssl/certs/ca-certificates.crt";

/// The schema of a database that belongs to hellojohn. Other schemas may belong to other programs.
#[derive(Debug)]
pub struct DumpSchema {
    dsn: Dsn,
    pub name: String,
    pub has_tables: bool,
}

impl DumpSchema {
    /// Asks the database.
    pub async fn find(dsn: Dsn) -> Result<Self, StoreError> {
        const NAME: &str = "backups.schema";
        let mut connection = Box::pin(dial(&dsn, CONNECT, NAME)).await?;
        let ask = Box::pin(async move {
            let row = connection.fetch_optional(SCHEMA).await?;
            connection.close().await?;
            let Some(row) = row else { return Ok(None) };
            Ok::<Option<(String, bool)>, sqlx::Error>(Some((row.try_get(0)?, row.try_get(1)?)))
        });
        match timeout(OPERATION, ask).await {
            Ok(Ok(Some((name, has_tables)))) => Ok(Self { dsn, name, has_tables }),
            Ok(Ok(None)) => Err(StoreError::internal(NAME, "no schema of the search_path exists")),
            Ok(Err(error)) => Err(StoreError::from_sqlx(NAME, &error)),
            Err(_) => Err(StoreError::unavailable(Outage::TimedOut, NAME, "no answer within the limit")),
        }
    }

    pub fn is_behind_pooler(&self) -> bool {
        self.dsn.is_behind_pooler()
    }

    /// Whether both have the same tables. Several tenants can share a database, with different roles.
    pub fn is_same(&self, other: &Self) -> bool {
        self.dsn.last_host() == other.dsn.last_host()
            && self.dsn.parts().database == other.dsn.parts().database
            && self.name == other.name
    }

    /// The environment that leads libpq to the host that has answered. It contains the password, which other users
    /// of the machine could read on a command line.
    pub fn libpq_variables(&self) -> Vec<(String, String)> {
        let parts = self.dsn.parts();
        let (host, port) = self.dsn.last_host().cloned().unwrap_or_default();
        let (port, connect) = (port.to_string(), CONNECT.as_secs().to_string());
        let ssl_mode = match parts.ssl_mode {
            SslMode::Disable => "disable",
            SslMode::Prefer => "prefer",
            SslMode::Require => "require",
            SslMode::VerifyCa => "verify-ca",
            SslMode::VerifyFull => "verify-full",
        };
        let escaped = |text: &str| text.replace('\\', "\\\\").replace(' ', "\\ ");
        let options: Vec<String> = parts
            .settings
            .iter()
            .map(|(name, value)| format!("-c {}={}", escaped(name), escaped(value)))
            .collect();
        let options = options.join(" ");
        let mut parameters = vec![
            ("host", host.trim_matches(['[', ']'])),
            ("port", port.as_str()),
            ("user", parts.user.as_str()),
            ("password", parts.password.as_str()),
            // The operator's ~/.pgpass must not reach a tenant's server.
            ("passfile", "/nonexistent"),
            ("database", parts.database.as_str()),
            ("options", options.as_str()),
            ("connect_timeout", connect.as_str()),
            ("sslmode", ssl_mode),
            ("gssencmode", "disable"),
        ];
        // A file of the DSN comes later and replaces it.
        parameters
            .extend((parts.ssl_mode >= SslMode::VerifyCa).then_some((SSL_ROOT_CERT, SYSTEM_AUTHORITIES)));
        parameters.extend(parts.files.iter().map(|(parameter, path)| (*parameter, path.as_str())));
        parameters
            .into_iter()
            .map(|(name, value)| (format!("PG{}", name.to_uppercase()), value.to_owned()))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn variables(text: &str) -> BTreeMap<String, String> {
        let dsn = Dsn::parse(text).unwrap();
        DumpSchema { dsn, name: "public".to_owned(), has_tables: true }
            .libpq_variables()
            .into_iter()
            .collect()
    }

    #[test]
    fn libpq_verifies_the_server_as_strictly_as_a_node() {
        let own = variables("postgres://app:p%2Fw@[::1]:6543/users?sslmode=require&sslrootcert=/ca.pem");
        let names = ["PGHOST", "PGPORT", "PGPASSWORD", "PGSSLMODE", "PGSSLROOTCERT"];
        assert_eq!(names.map(|name| own[name].as_str()), ["::1", "6543", "p/w", "verify-ca", "/ca.pem"]);
        let system = variables("postgres://app@db/users?channel_binding=require");
        assert_eq!(
            names.map(|name| system[name].as_str()),
            ["db", "5432", "", "verify-full", SYSTEM_AUTHORITIES]
        );
    }
}
