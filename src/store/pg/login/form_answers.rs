//! The sealed answers to forms of pages, by the hash of the form.
//!
//! Each write is a transaction of its own that does not wait for the disk, because a lost row only makes a form run again.

use hellojohn_control::Timestamp;

use crate::error::StoreError;
use crate::pg::rows::to_db;
use crate::unit_of_work::UnitOfWork;

/// The forms of the unit of work's tenant.
#[derive(Debug)]
pub struct FormAnswers<'a>(pub(crate) &'a mut UnitOfWork);

macro_rules! without_waiting_for_disk {
    ($write:literal) => {
        concat!($write, " RETURNING set_config('synchronous_commit', 'off', true)")
    };
}

const CLAIM: &str = without_waiting_for_disk!(
    "INSERT INTO form_answers AS f (tenant, hash, expires_at) VALUES ($1, $2, $4) \
     ON CONFLICT (tenant, hash) DO UPDATE SET sealed = NULL, expires_at = $4 WHERE f.expires_at <= $3"
);

const FIND: &str = "SELECT sealed FROM form_answers WHERE tenant = $1 AND hash = $2 AND expires_at > $3";

const KEEP: &str = without_waiting_for_disk!(
    "UPDATE form_answers SET sealed = $3, expires_at = $4 WHERE tenant = $1 AND hash = $2"
);

const RELEASE: &str =
    without_waiting_for_disk!("DELETE FROM form_answers WHERE tenant = $1 AND hash = $2 AND sealed IS NULL");

impl FormAnswers<'_> {
    /// Takes the form until `end`. False if another request has it, or has answered it.
    pub async fn claim(
        &mut self,
        hash: &[u8; 32],
        now: Timestamp,
        end: Timestamp,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("form_answers.claim")?;
        let query =
            sqlx::query(CLAIM).bind(tenant.as_str()).bind(hash.as_slice()).bind(to_db(now)).bind(to_db(end));
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }

    /// The answer, if there is one at `now`.
    pub async fn find(&mut self, hash: &[u8; 32], now: Timestamp) -> Result<Option<Vec<u8>>, StoreError> {
        let (connection, tenant, call) = self.0.call("form_answers.find")?;
        let query = sqlx::query_scalar(FIND).bind(tenant.as_str()).bind(hash.as_slice()).bind(to_db(now));
        let sealed: Option<Option<Vec<u8>>> = call.run(query.fetch_optional(connection)).await?;
        Ok(sealed.flatten())
    }

    /// Keeps the answer to a claimed form until `end`.
    pub async fn keep(&mut self, hash: &[u8; 32], sealed: &[u8], end: Timestamp) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("form_answers.keep")?;
        let query =
            sqlx::query(KEEP).bind(tenant.as_str()).bind(hash.as_slice()).bind(sealed).bind(to_db(end));
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// Gives a claimed form back without an answer.
    pub async fn release(&mut self, hash: &[u8; 32]) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("form_answers.release")?;
        call.run(sqlx::query(RELEASE).bind(tenant.as_str()).bind(hash.as_slice()).execute(connection))
            .await?;
        Ok(())
    }
}
