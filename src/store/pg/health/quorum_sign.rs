//! The leader's sign that its cluster has a quorum, for nodes that reach only PostgreSQL.
//!
//! It is a row of `jobs` with the time of the job's last run. Only the database's clock is used.

use std::time::Duration;

use sqlx::Executor as _;
use uuid::Uuid;

use crate::database::Database;
use crate::error::StoreError;

const WRITE: &str = "INSERT INTO jobs (name, next_at) VALUES ($1, now()) \
    ON CONFLICT (name) DO UPDATE SET next_at = excluded.next_at";

const IS_RECENT: &str = "SELECT EXISTS (SELECT FROM jobs WHERE name = $1 \
    AND next_at BETWEEN clock_timestamp() - make_interval(secs => $2) AND clock_timestamp())";

impl Database {
    /// Records that the cluster has a quorum now.
    pub async fn write_quorum_sign(&self, cluster: Uuid) -> Result<(), StoreError> {
        let query = sqlx::query(WRITE).bind(row_name(cluster));
        self.run_in_transaction("quorum_sign.write", async |connection| {
            connection.execute(query).await.map(drop)
        })
        .await
    }

    /// Whether the cluster had a quorum at most this long ago.
    pub async fn has_quorum_sign(&self, cluster: Uuid, within: Duration) -> Result<bool, StoreError> {
        self.run("quorum_sign.is_recent", async |connection| {
            sqlx::query_scalar(IS_RECENT)
                .bind(row_name(cluster))
                .bind(within.as_secs_f64())
                .fetch_one(connection)
                .await
        })
        .await
    }
}

fn row_name(cluster: Uuid) -> String {
    format!("quorum.{cluster}")
}
