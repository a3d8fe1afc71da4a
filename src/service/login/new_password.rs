//! Checks and stores the password with which users replace one that they know.

use hellojohn_control::Timestamp;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::password::Password;
use hellojohn_domain::refresh_token::RevocationReason;
use hellojohn_domain::user::{PasswordHash, User};
use hellojohn_store::UnitOfWork;

use super::LoginService;
use crate::account_fields::{FieldErrors, password_policy_of};
use crate::sessions::drop_pending_logins_and_trust;
use crate::{Error, Result};

/// The request field with the new password.
const NEW: &str = "new_password";

impl LoginService {
    /// The caller must not hold a database connection meanwhile.
    ///
    /// # Errors
    /// `validation_failed` with every rule that the password breaks; `busy`.
    pub(crate) async fn hash_new_password(
        &self,
        tenant: &Tenant,
        user: &User,
        new: Password,
        is_unchanged: bool,
    ) -> Result<PasswordHash> {
        let policy =
            password_policy_of(&self.0.settings.password_policy, tenant.settings.password_policy.as_ref());
        let mut findings = FieldErrors::default();
        if is_unchanged {
            findings.unchanged_password(NEW);
        }
        findings.new_password(NEW, &new, user.email.as_str(), tenant, &policy, &self.0.settings);
        findings.into_result()?;
        Ok(PasswordHash::new(self.0.hashes.hash(tenant.slug.as_str(), new).await?))
    }

    /// Gives a locked account its new password. That ends its sessions, pending logins, mailed links and trusted devices,
    /// and a demand for a new password.
    pub(crate) async fn store_new_password(
        work: &mut UnitOfWork,
        user: &mut User,
        new: PasswordHash,
        now: Timestamp,
    ) -> Result<()> {
        work.mail_tokens().drop_all_of_user(user.id).await?;
        if !work.users().replace_password_hash(user.id, user.password_hash.as_ref(), &new).await? {
            return Err(Error::internal("an account changed while it was locked"));
        }
        if user.must_change_password {
            work.users().set_must_change_password(user.id, false).await?;
        }
        (user.password_hash, user.must_change_password) = (Some(new), false);
        work.refresh_tokens().revoke_all_of_user(user.id, now, RevocationReason::PasswordChanged).await?;
        drop_pending_logins_and_trust(work, user.id).await
    }
}
