//! Access tokens that were revoked before their end, by their `jti`.

use hellojohn_control::Timestamp;

use crate::error::StoreError;
use crate::pg::rows::to_db;
use crate::unit_of_work::UnitOfWork;

/// The denied access tokens of the unit of work's tenant.
#[derive(Debug)]
pub struct DeniedJtis<'a>(pub(crate) &'a mut UnitOfWork);

const INSERT: &str = "INSERT INTO denied_jti (tenant, jti, expires_at) VALUES ($1, $2, $3) \
    ON CONFLICT (tenant, jti) DO NOTHING";

impl DeniedJtis<'_> {
    /// Revokes the access token `jti` until `expires_at`, its own end. Repeating it changes nothing.
    pub async fn insert(&mut self, jti: &str, expires_at: Timestamp) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("denied_jtis.insert")?;
        let query = sqlx::query(INSERT).bind(tenant.as_str()).bind(jti).bind(to_db(expires_at));
        call.run(query.execute(connection)).await?;
        Ok(())
    }
}
