//! Second factors. A kind is a module that implements [`SecondFactor`] and is listed in `kinds!`.
//!
//! Every check holds the lock of the account's row. So if many requests present one code at the same time, at any node, one is
//! accepted. A wrong code counts as a failed login in the same transaction. The audit has the reason for a refusal, the answer
//! does not.
//!
//! All kinds share one count of wrong proofs.
//!
//! It may use `delivery`, `audit`, `access` and `user_store`. Must never read the clock before it holds the lock.

pub(crate) mod both_factors;
pub(crate) mod mailed_code;
mod offered;
pub(crate) mod passkey;
pub mod passkey_ceremonies;
pub(crate) mod recovery_code;
mod recovery_link;
pub(crate) mod sms;
pub(crate) mod totp;
pub(crate) mod trusted_device;

use std::sync::Arc;

use hellojohn_control::documents::Tenant;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_crypto::recovery_code::RecoveryCode;
use hellojohn_crypto::sealed::Sealer;
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::subject_key::SubjectHasher;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::factors::mfa::{TotpCode, TotpFactor};
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_domain::sessions::refresh_token::TokenHash;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::factors::totp::StoredFactors;
use hellojohn_store::pg::login::known_devices::DeviceHashes;

pub use self::offered::OfferedFactors;
use self::passkey::PasskeyKind;
use self::recovery_code::RecoveryCodeKind;
pub use self::recovery_link::is_by_recovery_link;
use self::sms::SmsCodeKind;
use self::totp::TotpKind;
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, AuditReason, AuditedError, AuditedResult};
use crate::base::{ServiceBase, deref_to_base};
use crate::delivery::sent_codes::SentCodes;
use crate::factors::passkey_ceremonies::{PasskeyCeremonies, PasskeyProof};
use crate::settings::AccountSettings;
use crate::{Code, Error, Result};

/// The parts of [`SecondFactors`].
#[derive(Debug)]
pub struct FactorParts {
    pub base: ServiceBase,
    /// Encrypts TOTP secrets.
    pub sealer: Arc<Sealer>,
    /// Hashes recovery codes with the master key.
    pub hasher: SubjectHasher,
    /// Sends and checks codes by SMS.
    pub codes: SentCodes,
    /// Checks passkeys.
    pub passkeys: PasskeyCeremonies,
    /// The limit on wrong proofs.
    pub settings: Arc<AccountSettings>,
}

deref_to_base!(FactorParts);

/// The second factors of all accounts. Cheap to clone.
#[derive(Debug, Clone)]
pub struct SecondFactors(OpaqueArc<FactorParts>);

/// A presented second factor.
#[derive(Debug, Clone)]
pub enum SecondFactorProof {
    /// A code of six digits, from an authenticator or an SMS.
    Digits(TotpCode),
    /// A recovery code.
    Recovery(RecoveryCode),
    /// The answer of a passkey.
    Passkey(Box<PasskeyProof>),
    /// The code that was mailed after the password. No kind of second factor accepts it.
    Mailed(SecretString),
    /// The token of a recovery link. Only the page of a pending login takes it.
    RecoveryLink(OpaqueToken),
}

/// A second factor that was verified and used.
#[derive(Debug, Clone, Copy)]
pub(crate) struct VerifiedFactor {
    /// Its names in `amr`.
    pub(crate) amr: &'static [&'static str],
    /// The audit event of its use, if it has one of its own.
    pub(crate) action: Option<AccountAction>,
}

/// The answer to a presented second factor: why it was refused, if it was.
pub(super) type FactorVerdict = std::result::Result<(), AuditReason>;

/// A kind of second factor.
pub(crate) trait SecondFactor {
    /// Its name in the list of accepted factors.
    const NAME: &'static str;
    /// Its names in `amr` (RFC 8176).
    const AMR: &'static [&'static str];
    /// The audit event of its use, in addition to that of the login.
    const ACTION: Option<AccountAction> = None;

    /// What the owner gives to add one.
    type Enrolment<'a>;
    /// What the owner is shown after that, or what `change_factor` stores.
    type Enrolled;
    /// What the page of the second step needs to ask for it.
    type Challenge;

    /// Whether the account has it.
    async fn is_enrolled(account: &mut FactorAccount<'_>) -> Result<bool>;

    /// Prepares it for an account whose owner has just shown every factor that the account has.
    async fn enrol(account: &mut FactorAccount<'_>, given: Self::Enrolment<'_>) -> Result<Self::Enrolled>;

    /// How to ask the browser with this form cookie for it; `None` if the account does not have it.
    async fn challenge(
        account: &mut FactorAccount<'_>,
        browser: &SecretString,
    ) -> Result<Option<Self::Challenge>>;

    /// Verifies a proof and marks it as used; `None` for a proof of another kind.
    async fn verify(
        account: &mut FactorAccount<'_>,
        proof: &SecondFactorProof,
    ) -> Result<Option<FactorVerdict>>;

    /// Removes it from an account.
    async fn remove(work: &mut UnitOfWork, user: UserId) -> Result<()>;
}

/// An account while its second factors are used or changed. Its row must be locked.
pub(crate) struct FactorAccount<'a> {
    parts: &'a FactorParts,
    work: &'a mut UnitOfWork,
    tenant: &'a Tenant,
    user: &'a User,
    /// Also has the number of recovery codes.
    totp: Option<TotpFactor>,
    /// The pending login that a proof is for.
    pub(crate) pending: Option<&'a TokenHash>,
    /// Whether that login takes the mailed code, and no other proof.
    pub(crate) awaits_mailed_code: bool,
}

macro_rules! kinds {
    ($($kind:ty => $table:expr),+) => {
        #[cfg(test)]
        const TABLES: &[Option<&str>] = &[$($table),+];

        impl FactorAccount<'_> {
            /// The names of the account's second factors; empty if it has none.
            pub(crate) async fn methods(&mut self) -> Result<Vec<&'static str>> {
                let mut methods = Vec::new();
                $(if <$kind>::is_enrolled(self).await? {
                    methods.push(<$kind>::NAME);
                })+
                Ok(methods)
            }

            async fn verify_kind(
                &mut self,
                proof: &SecondFactorProof,
            ) -> Result<std::result::Result<VerifiedFactor, AuditReason>> {
                // Several kinds may accept codes of the same form. The first reason stands.
                let mut reason = None;
                $(match <$kind>::verify(self, proof).await? {
                    Some(Ok(())) => return Ok(Ok(VerifiedFactor { amr: <$kind>::AMR, action: <$kind>::ACTION })),
                    Some(Err(why)) => reason = reason.or(Some(why)),
                    None => {}
                })+
                Ok(Err(reason.unwrap_or("wrong_kind")))
            }
        }

        /// The factor with these names in `amr`, which an earlier step of the login has verified and audited.
        pub(crate) fn earlier_factor(names: &[String]) -> Option<VerifiedFactor> {
            let amr = [$(<$kind>::AMR,)+ recovery_link::AMR].into_iter().find(|amr| amr.iter().copied().eq(names.iter().map(String::as_str)))?;
            Some(VerifiedFactor { amr, action: None })
        }

        /// Removes all second factors of an account. Its row must be locked.
        pub(crate) async fn remove_second_factors(work: &mut UnitOfWork, user: UserId) -> Result<()> {
            $(<$kind>::remove(work, user).await?;)+
            Ok(work.wrong_proofs().release(user).await?)
        }
    };
}
// Each kind with the table whose rows make a login ask for a second factor.
kinds!(
    PasskeyKind => Some("passkeys"),
    TotpKind => Some("totp_factors"),
    SmsCodeKind => Some("phone_numbers"),
    RecoveryCodeKind => None
);

/// Whether the account has a factor that recovery codes stand in for. An administrator's number is one, and so is a
/// kind that the tenant has switched off: the password alone must not become enough.
pub(crate) async fn has_own_factor(work: &mut UnitOfWork, user: UserId) -> Result<bool> {
    Ok(work.totp().find_with_others(user).await?.has_any)
}

impl FactorAccount<'_> {
    /// Verifies a second factor and marks it as used. Returns the reason if it is wrong.
    ///
    /// # Errors
    /// `account_locked` after too many wrong ones; `storage_unavailable`.
    pub(crate) async fn verify(
        &mut self,
        proof: &SecondFactorProof,
    ) -> Result<std::result::Result<VerifiedFactor, AuditReason>> {
        let now = self.parts.clock.now();
        if self.work.wrong_proofs().is_locked(self.user.id, now).await? {
            return Err(Error::new(Code::AccountLocked).context("too many wrong second factors"));
        }
        let verdict = if self.awaits_mailed_code {
            mailed_code::verify(self, proof).await?
        } else if let SecondFactorProof::RecoveryLink(token) = proof {
            Box::pin(recovery_link::verify(self, token)).await?
        } else {
            self.verify_kind(proof).await?
        };
        if verdict.is_ok() {
            self.work.wrong_proofs().release(self.user.id).await?;
        }
        Ok(verdict)
    }
}

impl SecondFactors {
    /// The service over `parts`.
    pub fn new(parts: FactorParts) -> Self {
        Self(OpaqueArc::new(parts))
    }

    /// The factors of a locked account.
    pub(crate) async fn of_account<'a>(
        &'a self,
        work: &'a mut UnitOfWork,
        tenant: &'a Tenant,
        user: &'a User,
    ) -> Result<FactorAccount<'a>> {
        let totp = work.totp().find(user.id).await?;
        Ok(FactorAccount {
            parts: &self.0,
            work,
            tenant,
            user,
            totp,
            pending: None,
            awaits_mailed_code: false,
        })
    }

    /// As [`Self::of_account`], and whether the account has any factor. If not, no kind need be asked. The same statement
    /// reads the known devices.
    pub(crate) async fn at_login<'a>(
        &'a self,
        work: &'a mut UnitOfWork,
        tenant: &'a Tenant,
        user: &'a User,
    ) -> Result<(FactorAccount<'a>, bool, DeviceHashes)> {
        let (StoredFactors { totp, has_any }, devices) =
            work.totp().find_at_login(user.id, self.0.clock.now()).await?;
        let account = FactorAccount {
            parts: &self.0,
            work,
            tenant,
            user,
            totp,
            pending: None,
            awaits_mailed_code: false,
        };
        Ok((account, has_any, devices))
    }

    /// Verifies a second factor for an action of an account that has one. Counts a wrong one.
    ///
    /// # Errors
    /// `mfa_not_enabled`, `invalid_mfa_code`, `account_locked`, `storage_unavailable`.
    pub(crate) async fn require_second_factor(
        &self,
        mut work: UnitOfWork,
        tenant: &Tenant,
        user: &User,
        proof: &SecondFactorProof,
        event: &AccountEvent<'_>,
    ) -> AuditedResult<(UnitOfWork, VerifiedFactor)> {
        let mut account = self.of_account(&mut work, tenant, user).await?;
        if account.methods().await?.is_empty() {
            return Err(Code::MfaNotEnabled.into());
        }
        match account.verify(proof).await? {
            Ok(verified) => Ok((work, verified)),
            Err(why) => Err(self.count_wrong_factor(work, user.id, event, why).await),
        }
    }

    /// Counts a wrong second factor, both as a failed login and for the factor itself, and commits `work` with the audit event.
    pub(crate) async fn count_wrong_factor(
        &self,
        mut work: UnitOfWork,
        user: UserId,
        event: &AccountEvent<'_>,
        why: AuditReason,
    ) -> AuditedError {
        let (now, settings) = (self.0.clock.now(), &self.0.settings);
        let (max, lockout) = (settings.max_failed_logins, settings.lock_duration);
        let event = AccountEvent { outcome: AuditOutcome::Refused(why), ..*event };
        let counted = async {
            work.users().record_failed_login(user, now, max, lockout).await?;
            work.wrong_proofs().count(user, now, max, lockout).await?;
            self.0.stores.commit_with_audit(work, &[event]).await
        };
        match counted.await {
            Ok(()) => AuditedError::after_audit(Error::new(Code::InvalidMfaCode).context(why), why),
            // A guess that could not be counted must not get an answer.
            Err(error) => error.into(),
        }
    }
}

/// The audit events of an action that needed a second factor: the action, and the use of the factor if it has its own event.
pub(crate) fn events_with_factor<'a>(
    event: &AccountEvent<'a>,
    used: Option<VerifiedFactor>,
) -> Vec<AccountEvent<'a>> {
    let used = used.and_then(|used| used.action).map(|action| AccountEvent { action, ..*event });
    std::iter::once(*event).chain(used).collect()
}

#[cfg(test)]
mod tests {
    use hellojohn_store::pg::factors::totp::FIND_WITH_OTHERS;

    use super::TABLES;

    #[test]
    fn a_login_looks_for_every_kind_of_second_factor() {
        for table in TABLES.iter().flatten() {
            let is_read = FIND_WITH_OTHERS.contains(&format!("FROM {table} "));
            assert!(is_read, "add {table} to src/store/pg/factors/tables.rs");
        }
    }
}
