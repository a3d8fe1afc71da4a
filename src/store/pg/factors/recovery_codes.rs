//! Recovery codes in PostgreSQL, stored as hashes.

use hellojohn_domain::accounts::user::UserId;

use crate::error::StoreError;
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The recovery codes of the unit of work's tenant.
#[derive(Debug)]
pub struct RecoveryCodes<'a>(pub(crate) &'a mut UnitOfWork);

const INSERT: &str = "INSERT INTO recovery_codes (tenant, user_id, code_hash) \
    SELECT $1, $2, hash FROM unnest($3::bytea[]) AS hash";

const USE: &str = "DELETE FROM recovery_codes WHERE tenant = $1 AND user_id = $2 AND code_hash = $3";

const COUNT: &str = "SELECT count(*) FROM recovery_codes WHERE tenant = $1 AND user_id = $2";

const COUNT_AMONG: &str =
    "SELECT count(*) FROM recovery_codes WHERE tenant = $1 AND user_id = $2 AND code_hash = ANY($3::bytea[])";

const DELETE: &str = "DELETE FROM recovery_codes WHERE tenant = $1 AND user_id = $2";

impl RecoveryCodes<'_> {
    /// Replaces all codes by new ones.
    pub async fn replace(&mut self, user: UserId, hashes: &[[u8; 32]]) -> Result<(), StoreError> {
        self.delete(user).await?;
        let (connection, tenant, call) = self.0.call("recovery_codes.replace")?;
        let hashes: Vec<&[u8]> = hashes.iter().map(<[u8; 32]>::as_slice).collect();
        let query = sqlx::query(INSERT).bind(tenant.as_str()).bind(user.0).bind(hashes);
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// Removes a code. False if the account has no such code. Of several attempts at the same time one gets true.
    pub async fn use_up(&mut self, user: UserId, hash: &[u8; 32]) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("recovery_codes.use_up")?;
        let query = sqlx::query(USE).bind(tenant.as_str()).bind(user.0).bind(hash.as_slice());
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }

    /// How many codes the account has left.
    pub async fn count(&mut self, user: UserId) -> Result<u32, StoreError> {
        let count: i64 =
            statement!(self.0, "recovery_codes.count", sqlx::query_scalar(COUNT), [user.0], fetch_one)?;
        Ok(u32::try_from(count).unwrap_or(u32::MAX))
    }

    /// How many of the account's codes have one of these hashes.
    pub async fn count_among(&mut self, user: UserId, hashes: &[[u8; 32]]) -> Result<usize, StoreError> {
        let (connection, tenant, call) = self.0.call("recovery_codes.count_among")?;
        let hashes: Vec<&[u8]> = hashes.iter().map(<[u8; 32]>::as_slice).collect();
        let query = sqlx::query_scalar::<_, i64>(COUNT_AMONG).bind(tenant.as_str()).bind(user.0).bind(hashes);
        let count = call.run(query.fetch_one(connection)).await?;
        Ok(usize::try_from(count).unwrap_or(usize::MAX))
    }

    /// Removes all codes of an account.
    pub async fn delete(&mut self, user: UserId) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("recovery_codes.delete")?;
        call.run(sqlx::query(DELETE).bind(tenant.as_str()).bind(user.0).execute(connection)).await?;
        Ok(())
    }
}
