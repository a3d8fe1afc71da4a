//! Passkeys in PostgreSQL. Lock the account's row before changing one.

use hellojohn_control::Timestamp;
use hellojohn_crypto::webauthn::PasskeyCredential;
use hellojohn_domain::accounts::user::{User, UserId};
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _, query, query_as, query_scalar};

use super::unproven::no_unproven_factor;
use crate::error::StoreError;
use crate::pg::rows::{moment, optional_moment, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The passkeys of the unit of work's tenant.
#[derive(Debug)]
pub struct Passkeys<'a>(pub(crate) &'a mut UnitOfWork);

/// A passkey of an account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Passkey {
    pub credential: PasskeyCredential,
    /// What its owner calls it.
    pub name: String,
    pub created_at: Timestamp,
    pub last_used_at: Option<Timestamp>,
}

const OF_USER: &str = "SELECT id, public_key, sign_count, transports, name, created_at, last_used_at FROM passkeys \
    WHERE tenant = $1 AND user_id = $2 ORDER BY created_at, id";
const OWNER: &str = "SELECT user_id FROM passkeys WHERE tenant = $1 AND id = $2";
const INSERT: &str = concat!(
    "INSERT INTO passkeys \
    (tenant, user_id, address_verified, rp_id, id, public_key, sign_count, transports, name, created_at) \
    VALUES ($1, $2, $3 AND ",
    no_unproven_factor!(),
    ", $4, $5, $6, $7, $8, $9, $10) ON CONFLICT DO NOTHING"
);
const NOTE_OPENED: &str =
    "UPDATE passkeys SET opened_alone = true WHERE tenant = $1 AND id = $2 AND NOT opened_alone";
const OPENS_ALONE: &str =
    "SELECT EXISTS (SELECT 1 FROM passkeys WHERE tenant = $1 AND user_id = $2 AND opened_alone)";
const NOTE_USE: &str = "UPDATE passkeys SET sign_count = $3, last_used_at = $4 WHERE tenant = $1 AND id = $2";
const RENAME: &str = "UPDATE passkeys SET name = $4 WHERE tenant = $1 AND user_id = $2 AND id = $3";
const DELETE: &str =
    "DELETE FROM passkeys WHERE tenant = $1 AND user_id = $2 AND ($3::bytea IS NULL OR id = $3)";
const DELETE_UNPROVEN: &str =
    "DELETE FROM passkeys WHERE tenant = $1 AND user_id = $2 AND NOT address_verified";
const OTHER_DOMAIN: &str = "SELECT rp_id FROM passkeys WHERE tenant = $1 AND rp_id <> $2 LIMIT 1";

impl FromRow<'_, PgRow> for Passkey {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let credential = PasskeyCredential {
            id: row.try_get("id")?,
            public_key: row.try_get("public_key")?,
            sign_count: u32::try_from(row.try_get::<i64, _>("sign_count")?).unwrap_or(u32::MAX),
            transports: row.try_get("transports")?,
        };
        Ok(Self {
            credential,
            name: row.try_get("name")?,
            created_at: moment(row, "created_at")?,
            last_used_at: optional_moment(row, "last_used_at")?,
        })
    }
}

impl Passkeys<'_> {
    /// The account's passkeys, oldest first.
    pub async fn of_user(&mut self, user: UserId) -> Result<Vec<Passkey>, StoreError> {
        statement!(self.0, "passkeys.of_user", query_as(OF_USER), [user.0], fetch_all)
    }

    /// The account that has the credential.
    pub async fn owner(&mut self, id: &[u8]) -> Result<Option<UserId>, StoreError> {
        Ok(statement!(self.0, "passkeys.owner", query_scalar(OWNER), [id], fetch_optional)?.map(UserId))
    }

    /// Adds a passkey. False if an account has its id already.
    pub async fn insert(&mut self, user: &User, rp_id: &str, new: &Passkey) -> Result<bool, StoreError> {
        let PasskeyCredential { id, public_key, sign_count, transports } = &new.credential;
        let (count, at) = (i64::from(*sign_count), to_db(new.created_at));
        let done = statement!(
            self.0,
            "passkeys.insert",
            query(INSERT),
            [user.id.0, user.email_verified, rp_id, id, public_key, count, transports, &new.name, at],
            execute
        );
        Ok(done?.rows_affected() == 1)
    }

    /// Stores the counter and the time of a use.
    pub async fn note_use(&mut self, id: &[u8], sign_count: u32, now: Timestamp) -> Result<(), StoreError> {
        let count = i64::from(sign_count);
        statement!(self.0, "passkeys.note_use", query(NOTE_USE), [id, count, to_db(now)], execute).map(drop)
    }

    /// Notes that a passkey was the first factor.
    pub async fn note_opened(&mut self, id: &[u8]) -> Result<(), StoreError> {
        statement!(self.0, "passkeys.note_opened", query(NOTE_OPENED), [id], execute).map(drop)
    }

    /// Whether one of the account's passkeys has been the first factor.
    pub async fn opens_alone(&mut self, user: UserId) -> Result<bool, StoreError> {
        statement!(self.0, "passkeys.opens_alone", query_scalar(OPENS_ALONE), [user.0], fetch_one)
    }

    /// Gives one of the account's passkeys another name.
    pub async fn rename(&mut self, user: UserId, id: &[u8], name: &str) -> Result<(), StoreError> {
        statement!(self.0, "passkeys.rename", query(RENAME), [user.0, id, name], execute).map(drop)
    }

    /// Removes one of the account's passkeys, or all. Whether there was one.
    pub async fn delete(&mut self, user: UserId, id: Option<&[u8]>) -> Result<bool, StoreError> {
        Ok(statement!(self.0, "passkeys.delete", query(DELETE), [user.0, id], execute)?.rows_affected() > 0)
    }

    /// Removes those that were added before the account's address was verified. Whether there were any.
    pub async fn delete_unproven(&mut self, user: UserId) -> Result<bool, StoreError> {
        let done = statement!(self.0, "passkeys.delete_unproven", query(DELETE_UNPROVEN), [user.0], execute);
        Ok(done?.rows_affected() > 0)
    }

    /// A domain other than `rp_id` for which the tenant has passkeys.
    pub async fn other_domain(&mut self, rp_id: &str) -> Result<Option<String>, StoreError> {
        statement!(self.0, "passkeys.other_domain", query_scalar(OTHER_DOMAIN), [rp_id], fetch_optional)
    }
}
