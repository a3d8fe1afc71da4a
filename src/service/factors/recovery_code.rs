//! Recovery codes, which stand in for every other second factor. Each works once.

use hellojohn_control::format::APPLICATIONS_FORMAT;
use hellojohn_crypto::recovery_code::{RecoveryCode, RecoveryCodeForm};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::mfa::{AMR_MFA, RECOVERY_CODES};
use hellojohn_store::UnitOfWork;

use super::{FactorAccount, FactorVerdict, SecondFactor, has_own_factor};
use crate::Result;
use crate::audit::AccountAction;
use crate::factors::SecondFactorProof;

pub(crate) struct RecoveryCodeKind;

impl RecoveryCodeKind {
    /// Whether each of these codes, which were made a short time ago, still works. It uses none of them up.
    pub(crate) async fn are_unused(account: &mut FactorAccount<'_>, texts: &[&str]) -> Result<bool> {
        let FactorAccount { parts, work, tenant, user, .. } = account;
        let codes = texts.iter().filter_map(|text| text.parse::<RecoveryCode>().ok());
        let hashes: Vec<_> =
            codes.flat_map(|code| code.hashes(&parts.hasher, &tenant.slug, user.id)).collect();
        Ok(work.recovery_codes().count_among(user.id, &hashes).await? == texts.len())
    }
}

impl SecondFactor for RecoveryCodeKind {
    const NAME: &'static str = "recovery_code";
    // RFC 8176 has no name for a recovery code.
    const AMR: &'static [&'static str] = &[AMR_MFA];
    // An event of its own, because the list may have been stolen.
    const ACTION: Option<AccountAction> = Some(AccountAction::UseRecoveryCode);

    type Enrolment<'a> = RecoveryCodeForm;
    type Enrolled = Vec<SecretString>;
    type Challenge = ();

    /// Without an authenticator they are not counted: an administrator with only a number must not get in without a second step.
    async fn is_enrolled(account: &mut FactorAccount<'_>) -> Result<bool> {
        match &account.totp {
            Some(factor) => Ok(factor.recovery_codes > 0),
            None => has_own_factor(account.work, account.user.id).await,
        }
    }

    /// Creates new codes of this form in place of all others. They have letters while an older node may get them.
    async fn enrol(account: &mut FactorAccount<'_>, form: Self::Enrolment<'_>) -> Result<Vec<SecretString>> {
        let FactorAccount { parts, work, tenant, user, .. } = account;
        let form =
            if parts.plane.view().format() >= APPLICATIONS_FORMAT { form } else { RecoveryCodeForm::Letters };
        let codes: Vec<_> =
            (0..RECOVERY_CODES).map(|_| RecoveryCode::generate(parts.rng.as_ref(), form)).collect();
        let hashes: Vec<_> =
            codes.iter().map(|code| code.hash(&parts.hasher, &tenant.slug, user.id)).collect();
        work.recovery_codes().replace(user.id, &hashes).await?;
        Ok(codes.iter().map(RecoveryCode::text).collect())
    }

    async fn challenge(account: &mut FactorAccount<'_>, _: &SecretString) -> Result<Option<()>> {
        Ok(Self::is_enrolled(account).await?.then_some(()))
    }

    async fn verify(
        account: &mut FactorAccount<'_>,
        proof: &SecondFactorProof,
    ) -> Result<Option<FactorVerdict>> {
        let FactorAccount { parts, work, tenant, user, .. } = account;
        let SecondFactorProof::Recovery(code) = proof else { return Ok(None) };
        let mut hashes = code.hashes(&parts.hasher, &tenant.slug, user.id);
        if let Some(reseal) = parts.plane.view().finished_reseal() {
            let former = parts.sealer.open_recovery_keys(&reseal.recovery_keys);
            hashes.extend(former.iter().map(|hasher| code.hash(hasher, &tenant.slug, user.id)));
            hashes.dedup();
        }
        for hash in hashes {
            if work.recovery_codes().use_up(user.id, &hash).await? {
                return Ok(Some(Ok(())));
            }
        }
        Ok(Some(Err("wrong_recovery_code")))
    }

    async fn remove(work: &mut UnitOfWork, user: UserId) -> Result<()> {
        Ok(work.recovery_codes().delete(user).await?)
    }
}
