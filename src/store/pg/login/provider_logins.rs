//! The sealed state of logins that have gone to a provider, by the hash of their short `state`.

use std::net::IpAddr;

use hellojohn_control::Timestamp;

use crate::error::StoreError;
use crate::pg::rows::to_db;
use crate::unit_of_work::UnitOfWork;

/// The open logins of the unit of work's tenant.
#[derive(Debug)]
pub struct ProviderLogins<'a>(pub(crate) &'a mut UnitOfWork);

// Strangers can start logins, so one address has at most 300 rows, in all tenants together.
const KEEP: &str = "INSERT INTO provider_logins (tenant, hash, source, sealed, expires_at) SELECT $1, $2, $3, $4, $5 \
    WHERE (SELECT count(*) FROM provider_logins WHERE source = $3 AND expires_at > $6) < 300";

const FIND: &str = "SELECT sealed FROM provider_logins WHERE tenant = $1 AND hash = $2";

impl ProviderLogins<'_> {
    /// Keeps the state until `expires_at`. False if `from` has too many open logins.
    pub async fn keep(
        &mut self,
        (hash, sealed): (&[u8; 32], &str),
        from: IpAddr,
        now: Timestamp,
        expires_at: Timestamp,
    ) -> Result<bool, StoreError> {
        let source: Vec<u8> = match from.to_canonical() {
            IpAddr::V4(address) => address.octets().into(),
            IpAddr::V6(address) => address.octets().into_iter().take(8).collect(),
        };
        let (connection, tenant, call) = self.0.call("provider_logins.keep")?;
        let query = sqlx::query(KEEP).bind(tenant.as_str()).bind(hash.as_slice()).bind(source).bind(sealed);
        Ok(call
            .run(query.bind(to_db(expires_at)).bind(to_db(now)).execute(connection))
            .await?
            .rows_affected()
            == 1)
    }

    /// The sealed state, which says itself when it ends.
    pub async fn find(&mut self, hash: &[u8; 32]) -> Result<Option<String>, StoreError> {
        let (connection, tenant, call) = self.0.call("provider_logins.find")?;
        call.run(
            sqlx::query_scalar(FIND).bind(tenant.as_str()).bind(hash.as_slice()).fetch_optional(connection),
        )
        .await
    }
}
