//! TOTP secrets in PostgreSQL: active ones, and new ones that wait for their first code.
//!
//! Order of locks for everything about second factors: the account's row ([`Users::find_for_update`]), then these.
//!
//! [`Users::find_for_update`]: crate::pg::accounts::users::Users::find_for_update

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::mfa::{
    FactorId, MAX_WRONG_CODES, SealedTotpSecret, TotpEnrolment, TotpFactor,
};
use hellojohn_domain::login::provenance::Provenance;
use sqlx::Row as _;
use sqlx::postgres::PgRow;

use super::tables::other_factors;
use super::unproven::no_unproven_factor;
use crate::error::{Outage, StoreError};
use crate::pg::databases::master_keys::is_sealed_with_another_key;
use crate::pg::login::known_devices::DeviceHashes;
use crate::pg::rows::{DomainRow, moment, read_row, stored_provenance, to_db};
use crate::unit_of_work::UnitOfWork;

/// The TOTP secrets of the unit of work's tenant.
#[derive(Debug)]
pub struct Totp<'a>(pub(crate) &'a mut UnitOfWork);

const FIND: &str = "SELECT id, secret, last_step, created_at, \
    (SELECT count(*) FROM recovery_codes r WHERE r.tenant = $1 AND r.user_id = $2) AS recovery_codes \
    FROM totp_factors WHERE tenant = $1 AND user_id = $2";

macro_rules! find_with_others {
    ($more:literal) => {
        concat!(
            "SELECT f.*, f.id IS NOT NULL AS has_totp, EXISTS (",
            other_factors!("1", "WHERE tenant = $1 AND user_id = $2"),
            ") AS has_others",
            $more,
            " FROM (SELECT) AS one LEFT JOIN (SELECT id, secret, last_step, created_at, \
                (SELECT count(*) FROM recovery_codes r WHERE r.tenant = $1 AND r.user_id = $2) AS recovery_codes \
                FROM totp_factors WHERE tenant = $1 AND user_id = $2) AS f ON true"
        )
    };
}

/// An account's second factors. Public so that a test can look for every kind in it.
pub const FIND_WITH_OTHERS: &str = find_with_others!("");

const FIND_AT_LOGIN: &str = find_with_others!(
    ", ARRAY(SELECT device FROM known_devices WHERE tenant = $1 AND user_id = $2 AND expires_at > $3) AS devices"
);

// A factor that replaces another keeps its `address_verified`, because the user has shown the old factor.
const ACTIVATE: &str = concat!(
    "INSERT INTO totp_factors AS f (tenant, user_id, id, secret, last_step, created_at, provenance, address_verified) \
    SELECT $1, $2, $3, $4, $5, $6, $7, email_verified AND ",
    no_unproven_factor!(),
    " FROM users WHERE tenant = $1 AND id = $2 \
    ON CONFLICT (tenant, user_id) DO UPDATE SET id = $3, secret = $4, last_step = $5, created_at = $6, \
        provenance = $7, address_verified = f.address_verified"
);

// This condition prevents replay: of all requests that use a step, on any node, only one changes the row.
const USE_STEP: &str = "UPDATE totp_factors SET last_step = $4, wrong_proofs = 0, held_until = NULL \
    WHERE tenant = $1 AND user_id = $2 AND id = $3 AND last_step < $4";

const DELETE: &str = "DELETE FROM totp_factors WHERE tenant = $1 AND user_id = $2";

const IS_UNPROVEN: &str =
    "SELECT EXISTS (SELECT 1 FROM totp_factors WHERE tenant = $1 AND user_id = $2 AND NOT address_verified)";

const ENROL: &str = "INSERT INTO totp_enrolments (tenant, user_id, id, secret, replaces, expires_at) \
    VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (tenant, user_id) DO UPDATE \
    SET id = $3, secret = $4, replaces = $5, expires_at = $6, wrong_codes = 0";

const FIND_ENROLMENT: &str = "SELECT id, secret, replaces, expires_at FROM totp_enrolments \
    WHERE tenant = $1 AND user_id = $2 AND expires_at > $3 AND wrong_codes < $4";

const COUNT_WRONG: &str = "UPDATE totp_enrolments SET wrong_codes = wrong_codes + 1 \
    WHERE tenant = $1 AND user_id = $2 AND id = $3";

const DELETE_ENROLMENT: &str = "DELETE FROM totp_enrolments WHERE tenant = $1 AND user_id = $2";

impl DomainRow for TotpFactor {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        let recovery_codes: i64 = row.try_get("recovery_codes")?;
        Ok(Self {
            id: FactorId(row.try_get("id")?),
            secret: SealedTotpSecret::new(row.try_get("secret")?),
            last_step: row.try_get("last_step")?,

            created_at: moment(row, "created_at")?,
            recovery_codes: u32::try_from(recovery_codes).unwrap_or(u32::MAX),
        })
    }
}

/// An account's TOTP secret, and whether it has a second factor of any kind.
#[derive(Debug)]
pub struct StoredFactors {
    pub totp: Option<TotpFactor>,
    pub has_any: bool,
}

impl DomainRow for StoredFactors {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        let has_totp: bool = row.try_get("has_totp")?;
        let totp = has_totp.then(|| TotpFactor::read(row)).transpose()?;
        Ok(Self { totp, has_any: has_totp || row.try_get("has_others")? })
    }
}

impl DomainRow for TotpEnrolment {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            id: FactorId(row.try_get("id")?),
            secret: SealedTotpSecret::new(row.try_get("secret")?),
            replaces: row.try_get::<Option<_>, _>("replaces")?.map(FactorId),
            expires_at: moment(row, "expires_at")?,
        })
    }
}

impl Totp<'_> {
    /// The active secret of an account.
    pub async fn find(&mut self, user: UserId) -> Result<Option<TotpFactor>, StoreError> {
        let (connection, tenant, call) = self.0.call("totp.find")?;
        let query = sqlx::query(FIND).bind(tenant.as_str()).bind(user.0);
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// As [`Self::find`], and whether the account has a second factor of any kind.
    pub async fn find_with_others(&mut self, user: UserId) -> Result<StoredFactors, StoreError> {
        let query = sqlx::query(FIND_WITH_OTHERS);
        let (connection, tenant, call) = self.0.call("totp.find_with_others")?;
        call.run(query.bind(tenant.as_str()).bind(user.0).try_map(read_row).fetch_one(connection)).await
    }

    /// As [`Self::find_with_others`], with the devices that are known at `now`. Lock the account by an earlier statement,
    /// because a statement that waits for a lock does not see what was committed meanwhile.
    pub async fn find_at_login(
        &mut self,
        user: UserId,
        now: Timestamp,
    ) -> Result<(StoredFactors, DeviceHashes), StoreError> {
        let read = |row: PgRow| Ok((StoredFactors::read(&row)?, DeviceHashes(row.try_get("devices")?)));
        let (connection, tenant, call) = self.0.call("totp.find_at_login")?;
        let query = sqlx::query(FIND_AT_LOGIN).bind(tenant.as_str()).bind(user.0).bind(to_db(now));
        call.run(query.try_map(read).fetch_one(connection)).await
    }

    /// Makes a secret the active one. `step` is the time step of its first code.
    pub async fn activate(
        &mut self,
        user: UserId,
        id: FactorId,
        secret: &SealedTotpSecret,
        step: i64,
        provenance: Provenance,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("totp.activate")?;
        let query = sqlx::query(ACTIVATE)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(id.0)
            .bind(secret.as_str())
            .bind(step)
            .bind(to_db(now))
            .bind(stored_provenance(provenance));
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// Marks a time step and all earlier ones as used. False if it, or a later one, was used before.
    pub async fn use_step(&mut self, user: UserId, id: FactorId, step: i64) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("totp.use_step")?;
        let query = sqlx::query(USE_STEP).bind(tenant.as_str()).bind(user.0).bind(id.0).bind(step);
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }

    /// Whether the active secret was enrolled before the account's address was verified.
    pub async fn is_unproven(&mut self, user: UserId) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("totp.is_unproven")?;
        call.run(sqlx::query_scalar(IS_UNPROVEN).bind(tenant.as_str()).bind(user.0).fetch_one(connection))
            .await
    }

    /// Removes the active secret.
    pub async fn delete(&mut self, user: UserId) -> Result<(), StoreError> {
        self.of_user("totp.delete", DELETE, user).await
    }

    /// Stores a new secret until its first code. Replaces one that waits. `key_ids` are this node's master keys.
    ///
    /// # Errors
    /// `Unavailable` (`OtherMasterKey`) if the secrets in this database were sealed with another master key, because
    /// other nodes could not open this one.
    pub async fn enrol(
        &mut self,
        user: UserId,
        enrolment: &TotpEnrolment,
        key_ids: &[String],
    ) -> Result<(), StoreError> {
        const NAME: &str = "totp.enrol";
        let (connection, _, call) = self.0.call(NAME)?;
        if call.run(is_sealed_with_another_key(connection, key_ids)).await? {
            return Err(StoreError::unavailable(Outage::OtherMasterKey, NAME, "the secret is not kept"));
        }
        let (connection, tenant, call) = self.0.call(NAME)?;
        let query = sqlx::query(ENROL)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(enrolment.id.0)
            .bind(enrolment.secret.as_str())
            .bind(enrolment.replaces.map(|id| id.0))
            .bind(to_db(enrolment.expires_at));
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// The secret that waits at `now`, unless it has had too many wrong codes.
    pub async fn find_enrolment(
        &mut self,
        user: UserId,
        now: Timestamp,
    ) -> Result<Option<TotpEnrolment>, StoreError> {
        let (connection, tenant, call) = self.0.call("totp.find_enrolment")?;
        let query = sqlx::query(FIND_ENROLMENT)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(to_db(now))
            .bind(i32::try_from(MAX_WRONG_CODES).unwrap_or(i32::MAX));
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// Counts a wrong code for the secret that waits.
    pub async fn count_wrong(&mut self, user: UserId, id: FactorId) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("totp.count_wrong")?;
        let query = sqlx::query(COUNT_WRONG).bind(tenant.as_str()).bind(user.0).bind(id.0);
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// Removes the secret that waits.
    pub async fn delete_enrolment(&mut self, user: UserId) -> Result<(), StoreError> {
        self.of_user("totp.delete_enrolment", DELETE_ENROLMENT, user).await
    }

    async fn of_user(
        &mut self,
        name: &'static str,
        statement: &'static str,
        user: UserId,
    ) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call(name)?;
        call.run(sqlx::query(statement).bind(tenant.as_str()).bind(user.0).execute(connection)).await?;
        Ok(())
    }
}
