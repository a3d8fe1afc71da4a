//! Disables an account, for an administrator, a SCIM source, an expiry or an import.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::{UserId, UserStatus};
use hellojohn_store::UnitOfWork;

use super::{LogoutCause, end_logins};
use crate::Result;

/// Disables an account whose row is locked, and ends its logins.
pub(crate) async fn disable_locked(work: &mut UnitOfWork, id: UserId, now: Timestamp) -> Result<()> {
    let from = [UserStatus::Active, UserStatus::Locked];
    work.users().set_status(id, &from, UserStatus::Disabled, now).await?;
    end_logins(work, id, LogoutCause::Disabled, now).await.map(drop)
}

/// Gives an active account the status `locked`, and ends its logins. Its row must be locked.
pub(crate) async fn set_status_locked(work: &mut UnitOfWork, id: UserId, now: Timestamp) -> Result<()> {
    work.users().set_status(id, &[UserStatus::Active], UserStatus::Locked, now).await?;
    end_logins(work, id, LogoutCause::Disabled, now).await.map(drop)
}
