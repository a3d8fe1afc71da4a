//! A passkey as the second factor. Its authenticator need not verify the person then.

use hellojohn_domain::first_factor::AMR_PASSKEY;
use hellojohn_domain::mfa::AMR_MFA;
use hellojohn_domain::user::UserId;
use hellojohn_store::UnitOfWork;

use super::{FactorAccount, FactorVerdict, SecondFactor, SecondFactorProof};
use crate::Result;

pub(super) struct PasskeyKind;

impl SecondFactor for PasskeyKind {
    const NAME: &'static str = "passkey";
    const AMR: &'static [&'static str] = &[AMR_PASSKEY, AMR_MFA];

    async fn is_enrolled(account: &mut FactorAccount<'_>) -> Result<bool> {
        let FactorAccount { work, tenant, user, .. } = account;
        Ok(tenant.settings.passkey_domain().is_some() && !work.passkeys().of_user(user.id).await?.is_empty())
    }

    async fn verify(
        account: &mut FactorAccount<'_>,
        proof: &SecondFactorProof,
    ) -> Result<Option<FactorVerdict>> {
        let FactorAccount { parts, work, tenant, user, .. } = account;
        let SecondFactorProof::Passkey(proof) = proof else { return Ok(None) };
        Ok(Some(parts.use_passkey(work, (tenant, user.id), proof).await?.map(drop)))
    }

    async fn remove(work: &mut UnitOfWork, user: UserId) -> Result<()> {
        Ok(work.passkeys().delete(user, None).await.map(drop)?)
    }
}
