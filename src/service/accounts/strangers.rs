//! Whether a stranger may hold an account: anybody can register another's email address.
//!
//! These functions only read. `sources/linker/strangers.rs` removes what a stranger has added.

use hellojohn_domain::accounts::user::User;
use hellojohn_store::UnitOfWork;

use super::AccountChanges;
use crate::{Error, Result};

impl AccountChanges {
    /// Whether nothing shows that the account's user reads its mailbox. A link that was opened outside the account's
    /// session confirms the email address, but a stranger may still have chosen the password.
    pub(crate) async fn is_email_unproven(&self, work: &mut UnitOfWork, user: &User) -> Result<bool> {
        Ok(!user.email_verified
            || (work.users().owner_is_doubted(user.id).await? && self.may_be_a_strangers(work, user).await?))
    }

    /// For a right that is meant for the owner of the account's email address.
    ///
    /// # Errors
    /// `validation_failed` at `field` if a stranger may have registered with that address.
    pub(crate) async fn check_owns_email(
        &self,
        work: &mut UnitOfWork,
        user: &User,
        field: &'static str,
    ) -> Result<()> {
        if !self.is_email_unproven(work, user).await? || !self.may_be_a_strangers(work, user).await? {
            return Ok(());
        }
        let why = format!(
            "{} is not confirmed by a logged-in user, so anybody may have registered it; \
             if you know this account, select it in the list of users or add it by its id {}",
            user.label(),
            user.id
        );
        Err(Error::invalid_field(field, "email_unverified", why))
    }

    /// Only evidence rules a stranger out: a `sys:` role, a directory, an import, an administrator who made the account, or an owner
    /// who confirmed the email address while logged in.
    pub(crate) async fn may_be_a_strangers(&self, work: &mut UnitOfWork, user: &User) -> Result<bool> {
        Ok(!(user.directory.is_some()
            || self.access.is_administrator(work, user).await?
            || work.users().owner_is_known(user.id).await?))
    }
}
