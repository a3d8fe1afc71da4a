//! The count of an account's wrong second factors. Lock the account's row first.
//!
//! Version 0.1 knows only the count in `totp_factors`. An account with TOTP keeps it there, so that all nodes of an upgrade count
//! together. Every other account has it in `wrong_proofs`.

use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use sqlx::{query, query_scalar};

use crate::error::StoreError;
use crate::pg::rows::to_db;
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The counts of the unit of work's tenant.
#[derive(Debug)]
pub struct WrongProofs<'a>(pub(crate) &'a mut UnitOfWork);

// Counts as `Users::record_failed_login` does.
macro_rules! count_in {
    ($table:literal) => {
        concat!(
            "UPDATE ", $table,
            " SET wrong_proofs = CASE WHEN held_until <= $3 THEN 1 ELSE LEAST(wrong_proofs, 2147483646) + 1 END, \
             held_until = CASE WHEN held_until > $3 THEN held_until \
             WHEN (CASE WHEN held_until <= $3 THEN 1 ELSE LEAST(wrong_proofs, 2147483646) + 1 END) >= $4 THEN $5 END \
             WHERE tenant = $1 AND user_id = $2"
        )
    };
}
const BEGIN: &str = "INSERT INTO wrong_proofs (tenant, user_id, wrong_proofs) SELECT $1, $2, 0 \
     WHERE NOT EXISTS (SELECT 1 FROM totp_factors WHERE tenant = $1 AND user_id = $2) ON CONFLICT DO NOTHING";
const COUNT: &str = concat!("WITH counted AS (", count_in!("totp_factors"), ") ", count_in!("wrong_proofs"));
const IS_LOCKED: &str = "SELECT EXISTS (SELECT 1 FROM wrong_proofs WHERE tenant = $1 AND user_id = $2 AND held_until > $3 \
     UNION ALL SELECT 1 FROM totp_factors WHERE tenant = $1 AND user_id = $2 AND held_until > $3)";
const RELEASE: &str = "WITH released AS (DELETE FROM wrong_proofs WHERE tenant = $1 AND user_id = $2) \
     UPDATE totp_factors SET wrong_proofs = 0, held_until = NULL WHERE tenant = $1 AND user_id = $2";

impl WrongProofs<'_> {
    /// Counts a wrong proof. The one that makes `max` locks all second factors for `hold`.
    pub async fn count(
        &mut self,
        user: UserId,
        now: Timestamp,
        max: u32,
        hold: Duration,
    ) -> Result<(), StoreError> {
        statement!(self.0, "wrong_proofs.begin", query(BEGIN), [user.0], execute)?;
        let (max, until) = (i32::try_from(max).unwrap_or(i32::MAX), to_db(now.plus(hold)));
        statement!(self.0, "wrong_proofs.count", query(COUNT), [user.0, to_db(now), max, until], execute)
            .map(drop)
    }

    /// Whether wrong proofs lock the account's second factors at `now`.
    pub async fn is_locked(&mut self, user: UserId, now: Timestamp) -> Result<bool, StoreError> {
        statement!(self.0, "wrong_proofs.is_locked", query_scalar(IS_LOCKED), [user.0, to_db(now)], fetch_one)
    }

    /// Resets the count and the lockout.
    pub async fn release(&mut self, user: UserId) -> Result<(), StoreError> {
        statement!(self.0, "wrong_proofs.release", query(RELEASE), [user.0], execute).map(drop)
    }
}
