//! Used client assertions and DPoP proofs, by the hash of their `jti`: each is accepted once (RFC 7523 §3, RFC 9449 §11.1).

use hellojohn_control::Timestamp;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::to_db;
use crate::unit_of_work::UnitOfWork;

/// The used assertions of the unit of work's tenant.
#[derive(Debug)]
pub struct ClientAssertions<'a>(pub(crate) &'a mut UnitOfWork);

const USE: &str = "INSERT INTO client_assertions (tenant, client_uuid, jti_hash, expires_at) VALUES ($1, $2, $3, $4) \
    ON CONFLICT DO NOTHING";

impl ClientAssertions<'_> {
    /// Marks an assertion as used until it expires. False if it was used before.
    pub async fn use_up(
        &mut self,
        client: Uuid,
        jti_hash: &[u8; 32],
        expires_at: Timestamp,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("client_assertions.use_up")?;
        let query = sqlx::query(USE)
            .bind(tenant.as_str())
            .bind(client)
            .bind(jti_hash.as_slice())
            .bind(to_db(expires_at));
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }
}

/// The used DPoP proofs of the unit of work's tenant. They are rows of the table of assertions.
#[derive(Debug)]
pub struct DpopProofs<'a>(pub(crate) &'a mut UnitOfWork);

impl DpopProofs<'_> {
    /// Marks a proof as used until it expires. False if it was used before.
    pub async fn use_up(&mut self, jti_hash: &[u8; 32], expires_at: Timestamp) -> Result<bool, StoreError> {
        // No client has the nil id. A proof is good once, whichever client sends it.
        self.0.client_assertions().use_up(Uuid::nil(), jti_hash, expires_at).await
    }
}
