//! Which versions of the tenant's terms a user has accepted.

use hellojohn_control::Timestamp;
use hellojohn_control::documents::TenantTerms;
use hellojohn_domain::accounts::terms::TermsAcceptance;
use hellojohn_domain::accounts::user::UserId;
use sqlx::{query, query_as, query_scalar};
use time::OffsetDateTime;

use crate::error::StoreError;
use crate::pg::rows::{from_db, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

const HAS: &str =
    "SELECT EXISTS (SELECT 1 FROM terms_acceptances WHERE tenant = $1 AND user_id = $2 AND version = $3)";

const ACCEPT: &str = "INSERT INTO terms_acceptances (tenant, user_id, version, url, accepted_at) \
    VALUES ($1, $2, $3, $4, $5) ON CONFLICT (tenant, user_id, version) DO NOTHING";

const OF_USER: &str = "SELECT version, url, accepted_at FROM terms_acceptances WHERE tenant = $1 AND user_id = $2 \
    ORDER BY accepted_at DESC, version LIMIT 100";

const FORGET: &str = "DELETE FROM terms_acceptances WHERE tenant = $1 AND user_id = $2";

impl UnitOfWork {
    pub async fn has_accepted_terms(&mut self, user: UserId, version: &str) -> Result<bool, StoreError> {
        statement!(self, "terms.has", query_scalar(HAS), [user.0, version], fetch_one)
    }

    /// The first acceptance of a version stays.
    pub async fn accept_terms(
        &mut self,
        user: UserId,
        terms: &TenantTerms,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let (version, url) = (terms.version.as_str(), terms.url.as_str());
        statement!(self, "terms.accept", query(ACCEPT), [user.0, version, url, to_db(now)], execute).map(drop)
    }

    /// The user's newest acceptances, newest first.
    pub async fn list_accepted_terms(&mut self, user: UserId) -> Result<Vec<TermsAcceptance>, StoreError> {
        let rows: Vec<(String, String, OffsetDateTime)> =
            statement!(self, "terms.of_user", query_as(OF_USER), [user.0], fetch_all)?;
        Ok(rows
            .into_iter()
            .map(|(version, url, at)| TermsAcceptance { version, url, accepted_at: from_db(at) })
            .collect())
    }

    pub async fn forget_accepted_terms(&mut self, user: UserId) -> Result<(), StoreError> {
        statement!(self, "terms.forget", query(FORGET), [user.0], execute).map(drop)
    }
}
