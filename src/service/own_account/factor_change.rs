//! What adding and removing any factor has in common: a fresh login before, recovery codes and a notice after.

use std::sync::Arc;

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::recovery_code::RecoveryCodeForm;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::api_key::ApiKeyFate;
use hellojohn_domain::mail::MailKind;
use hellojohn_domain::mfa::RECENT_LOGIN;
use hellojohn_domain::refresh_token::RevocationReason;
use hellojohn_domain::user::User;
use hellojohn_store::UnitOfWork;

use super::{OwnAccountService, event};
use crate::access::is_closed_to_an_organization;
use crate::audit::{AccountAction, AccountEvent, Requester};
use crate::authenticator::TokenUser;
use crate::second_factors::both_factors::has_both_factors;
use crate::second_factors::recovery_code::RecoveryCodeKind;
use crate::second_factors::{SecondFactor, has_own_factor};
use crate::sessions::drop_pending_logins_and_trust;
use crate::{Code, Error, Principal, Result};

/// The codes that come with an account's first second factor; empty with a later one.
pub type NewRecoveryCodes = Vec<SecretString>;

/// A locked account whose owner has just logged in with every factor that it has.
pub(super) struct FreshAccount {
    pub(super) work: UnitOfWork,
    pub(super) entry: Arc<TenantEntry>,
    pub(super) token_user: TokenUser,
    pub(super) user: User,
    pub(super) had_factor: bool,
}

impl OwnAccountService {
    /// # Errors
    /// `reauthentication_required`, `invalid_token`, `storage_unavailable`.
    pub(super) async fn begin_fresh(&self, principal: &Principal) -> Result<FreshAccount> {
        let (token_user, mut work) = self.begin(principal).await?;
        let entry = self.0.plane.view().tenant(&token_user.tenant).cloned().ok_or(Code::InvalidToken)?;
        let user = work.users().find_for_update(token_user.user).await?.ok_or(Code::InvalidToken)?;
        let had_factor = has_own_factor(&mut work, user.id).await?;
        self.require_fresh_login(&mut work, &token_user, had_factor).await?;
        Ok(FreshAccount { work, entry, token_user, user, had_factor })
    }

    /// # Errors
    /// `forbidden`, `invalid_token`, `storage_unavailable`.
    pub(super) async fn check_may_add_method(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        token_user: &TokenUser,
    ) -> Result<()> {
        let login = self.0.factors.session_authentication(work, token_user, self.0.clock.now()).await?;
        // The new method would open the user's other organizations.
        if Box::pin(is_closed_to_an_organization(work, entry, token_user.user, &login.amr)).await? {
            return Err(Error::new(Code::Forbidden)
                .detail("this login opens only one of your organizations: log in another way, or ask an administrator"));
        }
        if self.0.access.may_add_login_method(entry, &login.amr) {
            return Ok(());
        }
        Err(Error::new(Code::Forbidden)
            .detail("this login opens only some applications: log in another way, or ask an administrator"))
    }

    /// Requires a recent login, with two factors if the account has them, so that a stolen session adds no factor.
    pub(super) async fn require_fresh_login(
        &self,
        work: &mut UnitOfWork,
        token_user: &TokenUser,
        has_factor: bool,
    ) -> Result<()> {
        let now = self.0.clock.now();
        let login = self.0.factors.session_authentication(work, token_user, now).await?;
        if now.since(login.auth_time) <= RECENT_LOGIN && (!has_factor || has_both_factors(&login.amr)) {
            return Ok(());
        }
        Err(Error::new(Code::ReauthenticationRequired)
            .detail("log in again, with every factor that the account has"))
    }

    /// Whether the session may change how the account is opened.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`.
    pub async fn is_fresh(&self, principal: &Principal) -> Result<bool> {
        match self.begin_fresh(principal).await {
            Err(error) if error.code() == Code::ReauthenticationRequired => Ok(false),
            other => other.map(|_| true),
        }
    }

    /// Replaces all recovery codes after a fresh login.
    ///
    /// # Errors
    /// `mfa_not_enabled`, `reauthentication_required`, `invalid_token`, `storage_unavailable`.
    pub async fn renew_recovery_codes(
        &self,
        requester: &Requester,
        principal: &Principal,
    ) -> Result<NewRecoveryCodes> {
        let FreshAccount { mut work, entry, token_user, user, had_factor } =
            self.begin_fresh(principal).await?;
        if !had_factor {
            return Err(Code::MfaNotEnabled.into());
        }
        let codes = self.new_recovery_codes(&mut work, &entry.tenant, &user).await?;
        let event = event(requester, AccountAction::RotateRecoveryCodes, &token_user, principal);
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(codes)
    }

    /// Commits a new factor. The first one ends the other sessions, which began without it.
    pub(super) async fn commit_added(
        &self,
        mut account: FreshAccount,
        event: &AccountEvent<'_>,
    ) -> Result<NewRecoveryCodes> {
        let mut codes = Vec::new();
        if !account.had_factor {
            self.end_other_logins(&mut account.work, &account.token_user, ApiKeyFate::Kept).await?;
            codes = self.new_recovery_codes(&mut account.work, &account.entry.tenant, &account.user).await?;
        }
        self.commit_with_notice(
            account.work,
            (&account.entry.tenant, &account.user),
            MailKind::FactorAdded,
            &[*event],
        )
        .await?;
        Ok(codes)
    }

    /// Commits the removal of a factor. Whoever has it now may have logged in with it, so the other sessions end.
    pub(super) async fn commit_removed(
        &self,
        mut work: UnitOfWork,
        (tenant, user): (&Tenant, &User),
        token_user: &TokenUser,
        events: &[AccountEvent<'_>],
    ) -> Result<()> {
        self.end_other_logins(&mut work, token_user, ApiKeyFate::Revoked).await?;
        let has_another = has_own_factor(&mut work, user.id).await?;
        if !has_another {
            // The first factor alone could then set up the next one.
            if tenant.settings.requires_mfa() {
                return Err(Error::new(Code::UnmetAuthenticationRequirements)
                    .detail("the tenant requires MFA: add another second factor first"));
            }
            work.recovery_codes().delete(user.id).await?;
        }
        let kind = if has_another { MailKind::FactorRemoved } else { MailKind::MfaOff };
        self.commit_with_notice(work, (tenant, user), kind, events).await
    }

    pub(super) async fn commit_with_notice(
        &self,
        mut work: UnitOfWork,
        (tenant, user): (&Tenant, &User),
        kind: MailKind,
        events: &[AccountEvent<'_>],
    ) -> Result<()> {
        let by = events.first().map(|event| event.requester);
        self.0.login.queue_change_notice(&mut work, tenant, user, kind, by).await?;
        self.0.stores.commit_with_audit(work, events).await?;
        Ok(())
    }

    pub(super) async fn end_other_logins(
        &self,
        work: &mut UnitOfWork,
        token_user: &TokenUser,
        keys: ApiKeyFate,
    ) -> Result<()> {
        let (now, reason) = (self.0.clock.now(), RevocationReason::MfaChanged);
        work.refresh_tokens()
            .revoke_others_of_user(token_user.user, token_user.session, now, reason, keys)
            .await?;
        drop_pending_logins_and_trust(work, token_user.user).await
    }

    async fn new_recovery_codes(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
    ) -> Result<NewRecoveryCodes> {
        let mut account = self.0.factors.of_account(work, tenant, user).await?;
        RecoveryCodeKind::enrol(&mut account, RecoveryCodeForm::Digits).await
    }

    /// Refuses a change after which nothing opens the account.
    ///
    /// # Errors
    /// `invalid_parameter`.
    pub(super) async fn check_way_in_is_left(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        user: &User,
    ) -> Result<()> {
        use hellojohn_domain::first_factor::FirstFactor::{MailCode, Passkey, Password};
        let has_passkey = work.passkeys().opens_alone(user.id).await?;
        let mut is_left = user.directory.is_some()
            || work.identities().links(user.id).await?.iter().any(|link| !link.is_ended);
        for (first, has_it) in [
            (Password, user.password_hash.is_some()),
            (MailCode, user.email_verified),
            (Passkey, has_passkey),
        ] {
            is_left |= has_it
                && self.0.access.allows_method(entry, None, &first)
                && self.0.access.check_account_method(work, &entry.tenant, user, &first).await?.is_ok();
        }
        if is_left {
            Ok(())
        } else {
            Err(Error::bad_input(Code::InvalidParameter, "this is the only way into the account"))
        }
    }
}
