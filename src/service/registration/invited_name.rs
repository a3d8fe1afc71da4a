//! The name that an invited user enters beside the first login method.

use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::accounts::user_origin::UserOrigin;

use super::RegistrationService;
use super::mailed_token::event;
use crate::accounts::fields::FieldErrors;
use crate::audit::{AccountAction, AuditChanges, Requester};
use crate::request::limits::LimitedAction;
use crate::{Code, Result};

/// An organization's invitation has asked for the name when it created the account.
pub(super) fn is_asked_for_name(user: &User) -> bool {
    user.is_newcomer() && user.name().is_none() && user.origin != UserOrigin::Organization
}

impl RegistrationService {
    /// Stores the name of a user who has none and has never logged in. Other accounts stay as they are. The link stays valid.
    ///
    /// # Errors
    /// `invalid_mail_token`, `validation_failed`, `tenant_suspended`, `too_many_requests`, `storage_unavailable`.
    pub async fn name_invited_user(
        &self,
        requester: &Requester,
        token: &SecretString,
        given_name: Option<&str>,
        family_name: Option<&str>,
    ) -> Result<()> {
        let work = Box::pin(self.store_invited_name(requester, token, given_name, family_name));
        self.0.limits.count_guess(LimitedAction::Forgot, requester.ip, None, work).await
    }

    async fn store_invited_name(
        &self,
        requester: &Requester,
        token: &SecretString,
        given_name: Option<&str>,
        family_name: Option<&str>,
    ) -> Result<()> {
        let (presented, now) = (self.parse_mailed_token(token)?, self.0.clock.now());
        let found = self.find_reset_token(&presented).await?;
        let mut work = self.0.stores.begin(&presented.entry.tenant).await?;
        let before = Box::new(work.users().find_for_update(found.user).await?.ok_or(Code::InvalidMailToken)?);
        // The link may have been withdrawn during the wait for the lock.
        if work.mail_tokens().find_reset(&presented.hash, now).await?.is_none() {
            return Err(Code::InvalidMailToken.into());
        }
        let (mut user, mut findings) = (before.clone(), FieldErrors::default());
        user.given_name = findings.name("given_name", given_name);
        user.family_name = findings.name("family_name", family_name);
        if !is_asked_for_name(&before) || user.name().is_none() {
            work.rollback();
            return Ok(());
        }
        findings.into_result()?;
        work.users().update(&user, now).await?;
        work.audit().note_changes(user.id.to_string(), AuditChanges::of_profile(&before, &user))?;
        let edited = event(requester, &presented, AccountAction::EditProfile, Some(user.id));
        self.0.stores.commit_with_audit(work, &[edited]).await
    }
}
