//! An impersonation: a member of support uses one application as one user. Knows no storage and no crypto.

use core::net::IpAddr;
use std::time::Duration;

use hellojohn_control::Timestamp;

use super::browser_session::ClientRef;
use super::refresh_token::FamilyId;
use crate::accounts::user::UserId;

/// How long an impersonation lasts. Nothing extends it.
pub const IMPERSONATION_LIFE: Duration = Duration::from_secs(30 * 60);
/// Most characters of its reason.
pub const MAX_REASON: usize = 300;

/// The record of an impersonation. It outlasts its session, so that the user can see it later.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Impersonation {
    /// Also that of its browser session, which belongs to the user.
    pub id: FamilyId,
    pub user_id: UserId,
    pub impersonator_id: UserId,
    /// The `sid` of the impersonator's own browser session. A new login in that browser keeps it.
    pub impersonator_sid: FamilyId,
    /// The IP address from which it was started.
    pub ip: IpAddr,
    pub client: ClientRef,
    pub reason: String,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    /// When its end was recorded.
    pub ended_at: Option<Timestamp>,
}
