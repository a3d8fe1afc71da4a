//! What an account loses when its mailbox is shown.
//!
//! Anybody can register another's email address, or name it at a lax provider, and add a second factor or a link. Those are
//! *unproven*, because they were added before the address was confirmed. The owner of the address must be able to get rid of them.
//! But a mailbox must never be enough to remove the second factor of an account's true owner.

use hellojohn_domain::refresh_token::RevocationReason;
use hellojohn_domain::user::{User, UserId};
use hellojohn_store::UnitOfWork;

use super::{AccountLinker, unlink_provider};
use crate::second_factors::remove_second_factors;
use crate::sessions::drop_pending_logins_and_trust;
use crate::{Error, Result};

impl AccountLinker {
    /// Whether nothing shows that the account's user reads its mailbox. A link that was opened outside the account's
    /// session confirms the email address, but a stranger may still have chosen the password.
    pub(crate) async fn is_email_unproven(&self, work: &mut UnitOfWork, user: &User) -> Result<bool> {
        Ok(!user.email_verified
            || (work.users().owner_is_doubted(user.id).await? && self.may_be_a_strangers(work, user).await?))
    }

    /// For a user who has shown the mailbox: ends all logins, and removes what a stranger may have added.
    pub(crate) async fn shut_out_strangers(&self, work: &mut UnitOfWork, user: &User) -> Result<()> {
        work.mail_tokens().drop_all_of_user(user.id).await?;
        work.refresh_tokens()
            .revoke_all_of_user(user.id, self.clock.now(), RevocationReason::PasswordChanged)
            .await?;
        drop_pending_logins_and_trust(work, user.id).await?;
        let has_foreign_totp =
            work.totp().is_unproven(user.id).await? && self.may_be_a_strangers(work, user).await?;
        if has_foreign_totp {
            remove_second_factors(work, user.id).await?;
        }
        if self.remove_unproven_login_methods(work, user).await?
            || has_foreign_totp
            || self.is_email_unproven(work, user).await?
        {
            // Consents may be a stranger's, too.
            work.consents().delete_all_of_user(user.id).await?;
        }
        if work.users().owner_is_doubted(user.id).await? && !has_factor_or_link(work, user.id).await? {
            work.users().end_doubt_of_owner(user.id).await?;
        }
        Ok(())
    }

    /// Removes the last things that a stranger may have left in a reclaimed account.
    pub(super) async fn remove_factors_and_links(&self, work: &mut UnitOfWork, user: UserId) -> Result<()> {
        remove_second_factors(work, user).await?;
        let links = work.identities().links(user).await?;
        for link in &links {
            if !link.is_ended {
                unlink_provider(work, link, self.clock.now()).await?;
            }
        }
        Ok(work.users().end_doubt_of_owner(user).await?)
    }

    /// Gives an account with an unproven email address to the owner of the address, who has shown it without setting a password.
    pub(crate) async fn reclaim(&self, work: &mut UnitOfWork, user: &mut User) -> Result<()> {
        self.shut_out_strangers(work, user).await?;
        work.users().drop_password(user.id).await?;
        (user.email_verified, user.password_hash, user.failed_logins, user.locked_until) =
            (true, None, 0, None);
        user.updated_at = work.users().update(user, self.clock.now()).await?;
        Ok(())
    }

    /// Removes unproven links, and the passkeys and the phone number that a stranger may have added. Whether there were any.
    pub(crate) async fn remove_unproven_login_methods(
        &self,
        work: &mut UnitOfWork,
        user: &User,
    ) -> Result<bool> {
        let links = work.identities().unproven(user.id).await?;
        for link in &links {
            unlink_provider(work, link, self.clock.now()).await?;
        }
        let had_keys = self.may_be_a_strangers(work, user).await?
            && work.passkeys().delete_unproven(user.id).await?
                | work.phone_numbers().delete_unproven(user.id).await?;
        if had_keys && work.totp().find(user.id).await?.is_none() {
            work.recovery_codes().delete(user.id).await?;
        }
        Ok(had_keys || !links.is_empty())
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

pub(super) async fn has_factor_or_link(work: &mut UnitOfWork, user: UserId) -> Result<bool> {
    let links = work.identities().links(user).await?;
    Ok(links.iter().any(|link| !link.is_ended)
        || work.passkeys().has_key_or_number(user).await?
        || work.totp().find(user).await?.is_some())
}
