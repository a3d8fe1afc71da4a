//! The users and audit rows of a large installation, made in PostgreSQL itself.

use clap::Args;
use sqlx::{Connection as _, Executor as _, PgConnection};

use super::TENANT;

const USERS: &str = "
    INSERT INTO users (tenant, id, email, email_key, given_name, family_name, given_key, family_key, status,
        email_verified, created_at, updated_at)
    SELECT $1, lpad(to_hex(n), 32, '0')::uuid, 'user' || n || '@example.test', 'user' || n || '@example.test',
        'Given' || n % 1000, 'Family' || n % 5000, 'given' || n % 1000, 'family' || n % 5000, 'active', true, now(), now()
    FROM generate_series(1, $2) AS n";
const AUDIT_ROWS: &str = "
    INSERT INTO audit_events (tenant, at, id, action, outcome, actor, target, request_id)
    SELECT $1, now() - interval '30 days' * (($2 - n)::float / $2), md5(n::text)::uuid, 'auth.login', 'ok', who, who,
        md5(n::text)
    FROM generate_series(1, $2) AS n, concat($1, '/', lpad(to_hex(n / 5), 32, '0')::uuid) AS who";
const COUNTS: &str = "
    SELECT (SELECT count(*) FROM users WHERE tenant = $1), (SELECT count(*) FROM audit_events WHERE tenant = $1)";

/// How large the visitors' tenant is.
#[derive(Debug, Clone, Copy, Args)]
pub struct DrillCrowd {
    /// Users in the database
    #[arg(long, default_value_t = 1_000_000)]
    users: i64,
    /// Audit rows in the database
    #[arg(long, default_value_t = 5_000_000)]
    audit_rows: i64,
}

impl DrillCrowd {
    /// Writes the rows into a migrated database.
    pub async fn fill(self, dsn: &str) -> sqlx::Result<()> {
        let mut connection = PgConnection::connect(dsn).await?;
        for (statement, rows, what) in
            [(USERS, self.users, "users"), (AUDIT_ROWS, self.audit_rows, "audit rows")]
        {
            eprintln!("    making {rows} {what}");
            sqlx::query(statement).bind(TENANT).bind(rows).execute(&mut connection).await?;
        }
        connection.execute("VACUUM ANALYZE").await?;
        connection.execute("CHECKPOINT").await.map(drop)
    }

    /// Says how many rows there are. Fewer than were made is an error.
    pub async fn count(self, dsn: &str) -> Result<String, String> {
        let counted = async {
            sqlx::query_as(COUNTS).bind(TENANT).fetch_one(&mut PgConnection::connect(dsn).await?).await
        };
        let (users, audit_rows): (i64, i64) = counted.await.map_err(|error| error.to_string())?;
        let found = format!("{users} users and {audit_rows} audit rows");
        if users < self.users || audit_rows < self.audit_rows {
            Err(format!("only {found} are left"))
        } else {
            Ok(found)
        }
    }
}
