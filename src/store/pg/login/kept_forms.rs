//! The encrypted forms of the console that wait for their author's login or confirmation.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::to_db;
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The kept forms of the unit of work's tenant.
#[derive(Debug)]
pub struct KeptForms<'a>(pub(crate) &'a mut UnitOfWork);

// A form can have a megabyte, so an author keeps only seven beside the new one.
const INSERT: &str = "WITH dropped AS (DELETE FROM kept_forms WHERE tenant = $1 AND author = $2 AND id IN \
        (SELECT id FROM kept_forms WHERE tenant = $1 AND author = $2 ORDER BY expires_at DESC OFFSET 7)) \
    INSERT INTO kept_forms (tenant, author, id, sealed, expires_at) VALUES ($1, $2, $3, $4, $5)";

const FIND: &str = "SELECT sealed FROM kept_forms WHERE tenant = $1 AND author = $2 AND id = $3";

const REMOVE: &str = "DELETE FROM kept_forms WHERE tenant = $1 AND author = $2 AND id = $3";

impl KeptForms<'_> {
    /// Also drops the author's oldest forms.
    pub async fn insert(
        &mut self,
        author: UserId,
        id: Uuid,
        sealed: &str,
        expires_at: Timestamp,
    ) -> Result<(), StoreError> {
        statement!(
            self.0,
            "kept_forms.insert",
            sqlx::query(INSERT),
            [author.0, id, sealed, to_db(expires_at)],
            execute
        )?;
        Ok(())
    }

    /// The encrypted form, which says itself when it expires.
    pub async fn find(&mut self, author: UserId, id: Uuid) -> Result<Option<String>, StoreError> {
        statement!(self.0, "kept_forms.find", sqlx::query_scalar(FIND), [author.0, id], fetch_optional)
    }

    pub async fn remove(&mut self, author: UserId, id: Uuid) -> Result<(), StoreError> {
        statement!(self.0, "kept_forms.remove", sqlx::query(REMOVE), [author.0, id], execute)?;
        Ok(())
    }
}
