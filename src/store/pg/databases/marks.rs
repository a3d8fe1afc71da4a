//! What a database says of itself: its identity, and the tenants that nodes must not serve from it.

use hellojohn_control::Slug;
use sqlx::postgres::PgConnection;
use sqlx::{Executor as _, Row as _};
use uuid::Uuid;

use crate::identity::identity_column;
use crate::{Database, Outage, StoreError};

const MARKS: &str = concat!(
    "SELECT ",
    identity_column!(),
    ", ARRAY(SELECT tenant FROM tenant_moves WHERE state IN ('closed', 'fenced')), \
     ARRAY(SELECT tenant FROM tenant_moves WHERE state = 'moved')"
);

const STATE: &str = "SELECT state, revision FROM tenant_moves WHERE tenant = $1";
const FORGET: &str = "DELETE FROM tenant_moves WHERE tenant = $1 AND state = 'moved' AND revision < $2";

#[derive(Debug, Default)]
pub(crate) struct DatabaseMarks {
    pub(crate) identity: Option<Uuid>,
    pub(crate) closed: Vec<Slug>,
    pub(crate) moved: Vec<Slug>,
}

impl DatabaseMarks {
    pub(crate) async fn read(connection: &mut PgConnection) -> sqlx::Result<Self> {
        let row = connection.fetch_one(MARKS).await?;
        let slugs = |names: Vec<String>| names.iter().flat_map(|name| Slug::parse(name)).collect();
        Ok(Self { identity: row.try_get(0)?, closed: slugs(row.try_get(1)?), moved: slugs(row.try_get(2)?) })
    }
}

impl Database {
    /// Refuses a tenant that is closed, or that has left this database after this revision of its document.
    pub async fn check_open(&self, tenant: &Slug, revision: u64) -> Result<(), StoreError> {
        const NAME: &str = "tenant_moves.state";
        let revision = i64::try_from(revision).unwrap_or(i64::MAX);
        let query = sqlx::query_as(STATE).bind(tenant.as_str());
        let found: Option<(String, i64)> = match self
            .run_without_ping(NAME, async |connection| query.fetch_optional(connection).await)
            .await
        {
            Err(error) if error.reason() == Some(Outage::NotMigrated) => None,
            found => found?,
        };
        match found.as_ref().map(|(state, since)| (state.as_str(), *since)) {
            None | Some(("copying" | "arrived", _)) => Ok(()),
            Some(("moved", since)) if since < revision && self.owner_check().identity.was_moved(tenant) => {
                Err(StoreError::unavailable(
                    Outage::MoveUndone,
                    NAME,
                    "it has the mark of an earlier departure",
                ))
            }
            // A later write has given the tenant this database again.
            Some(("moved", since)) if since < revision => {
                let query = sqlx::query(FORGET).bind(tenant.as_str()).bind(revision);
                self.run(NAME, async |connection| query.execute(connection).await.map(drop)).await
            }
            Some((state, _)) => {
                let detail = format!(
                    "its state here is `{state}`: docs/operate/databases.md, \"A tenant stays closed\""
                );
                Err(StoreError::unavailable(Outage::TenantClosed, NAME, detail))
            }
        }
    }
}
