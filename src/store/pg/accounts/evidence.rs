//! What is known about who made an account and who disabled it. Lock the account's row first.
//!
//! Nodes of version 0.1 record neither, so their audit events count as well.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use sqlx::{query, query_scalar};

use super::users::Users;
use crate::error::StoreError;
use crate::pg::factors::unproven::no_unproven_factor;
use crate::pg::rows::to_db;
use crate::pg::statement::statement;

const OWNER_IS_KNOWN: &str = "SELECT COALESCE(owner_is_known, import_digest IS NOT NULL) OR EXISTS ( \
       SELECT 1 FROM audit_events e WHERE e.target = u.id::text AND e.at <= u.created_at + interval '1 hour' AND e.tenant = $1 \
       AND e.action = 'user.create' AND e.outcome = 'ok' AND e.actor NOT LIKE '%/scim:%') \
     FROM users u WHERE tenant = $1 AND id = $2";
const NOTE_KNOWN_OWNER: &str = "UPDATE users SET owner_is_known = true WHERE tenant = $1 AND id = $2";
// `owner_is_known` is null without evidence, and false while there is a reason for doubt.
const OWNER_IS_DOUBTED: &str = "SELECT owner_is_known IS FALSE FROM users WHERE tenant = $1 AND id = $2";
const DOUBT_OWNER: &str = "UPDATE users SET owner_is_known = false \
    WHERE tenant = $1 AND id = $2 AND owner_is_known IS NULL AND import_digest IS NULL";
// Without the doubt an import counts as evidence, which would protect a stranger's factor.
const END_DOUBT: &str = concat!(
    "UPDATE users SET owner_is_known = NULL WHERE tenant = $1 AND id = $2 AND NOT owner_is_known \
    AND (import_digest IS NULL OR ",
    no_unproven_factor!(),
    ")"
);
const HAS_ADMIN_BLOCK: &str = "SELECT COALESCE(( \
       SELECT e.action = 'user.disable' FROM audit_events e \
       WHERE e.target = u.id::text AND e.at > COALESCE(u.admin_block_at, '-infinity') AND e.tenant = $1 \
       AND e.action IN ('user.disable', 'user.enable') AND e.outcome = 'ok' AND e.actor NOT LIKE '%/scim:%' \
       ORDER BY e.at DESC, e.action LIMIT 1), admin_block, false) \
     FROM users u WHERE tenant = $1 AND id = $2";
const NOTE_ADMIN_BLOCK: &str =
    "UPDATE users SET admin_block = $3, admin_block_at = $4 WHERE tenant = $1 AND id = $2";

impl Users<'_> {
    /// Whether the account was imported without `self_registered`, made by an administrator, or noted by [`Self::note_known_owner`].
    pub async fn owner_is_known(&mut self, id: UserId) -> Result<bool, StoreError> {
        statement!(self.0, "users.owner_is_known", query_scalar(OWNER_IS_KNOWN), [id.0], fetch_one)
    }

    /// Records that no stranger has made the account.
    pub async fn note_known_owner(&mut self, id: UserId) -> Result<(), StoreError> {
        statement!(self.0, "users.note_known_owner", query(NOTE_KNOWN_OWNER), [id.0], execute).map(drop)
    }

    /// Whether the account was imported with `self_registered`, or noted by [`Self::doubt_owner`].
    pub async fn owner_is_doubted(&mut self, id: UserId) -> Result<bool, StoreError> {
        statement!(self.0, "users.owner_is_doubted", query_scalar(OWNER_IS_DOUBTED), [id.0], fetch_one)
    }

    /// Records that the mailbox and the password may belong to two users. A known owner stays known.
    pub async fn doubt_owner(&mut self, id: UserId) -> Result<(), StoreError> {
        statement!(self.0, "users.doubt_owner", query(DOUBT_OWNER), [id.0], execute).map(drop)
    }

    /// Records that no stranger has the account's password any more.
    pub async fn end_doubt_of_owner(&mut self, id: UserId) -> Result<(), StoreError> {
        statement!(self.0, "users.end_doubt_of_owner", query(END_DOUBT), [id.0], execute).map(drop)
    }

    /// Whether an administrator has disabled the account and none has enabled it since.
    pub async fn has_admin_block(&mut self, id: UserId) -> Result<bool, StoreError> {
        statement!(self.0, "users.has_admin_block", query_scalar(HAS_ADMIN_BLOCK), [id.0], fetch_one)
    }

    /// Records whether an administrator has disabled the account.
    pub async fn note_admin_block(
        &mut self,
        id: UserId,
        is_set: bool,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        statement!(
            self.0,
            "users.note_admin_block",
            query(NOTE_ADMIN_BLOCK),
            [id.0, is_set, to_db(now)],
            execute
        )
        .map(drop)
    }
}
