//! Codes of an authenticator (RFC 6238).

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::totp::{TimeStep, TotpSecret};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::factors::mfa::{
    AMR_MFA, AMR_OTP, ENROLMENT_TTL, FactorId, SealedTotpSecret, TotpCode, TotpEnrolment,
};
use hellojohn_domain::runtime::rng;
use hellojohn_store::UnitOfWork;

use super::{FactorAccount, FactorVerdict, SecondFactor, SecondFactors};
use crate::audit::{AuditReason, AuditedError, AuditedResult};
use crate::factors::SecondFactorProof;
use crate::{Code, Error, Result};

pub(crate) struct TotpKind;

/// A TOTP secret that waits for its first code.
#[derive(Debug)]
pub struct NewTotpSecret {
    /// Names the enrolment.
    pub id: FactorId,
    /// The secret for typing.
    pub secret_base32: SecretString,
    /// The URL for the QR code.
    pub otpauth_url: SecretString,
}

impl NewTotpSecret {
    fn new(id: FactorId, secret: &TotpSecret, tenant: &Tenant, user: &User) -> Self {
        Self {
            id,
            secret_base32: secret.base32(),
            otpauth_url: secret.otpauth_url(&tenant.name, user.label()),
        }
    }
}

impl SecondFactor for TotpKind {
    const NAME: &'static str = "totp";
    const AMR: &'static [&'static str] = &[AMR_OTP, AMR_MFA];

    type Enrolment<'a> = ();
    type Enrolled = NewTotpSecret;
    type Challenge = ();

    async fn is_enrolled(account: &mut FactorAccount<'_>) -> Result<bool> {
        Ok(account.totp.is_some())
    }

    /// Creates a secret that waits for its first code. It then replaces the active one, if there is one.
    async fn enrol(account: &mut FactorAccount<'_>, (): Self::Enrolment<'_>) -> Result<NewTotpSecret> {
        let FactorAccount { parts, tenant, user, .. } = account;
        let rng = parts.rng.as_ref();
        let secret = TotpSecret::generate(rng);
        let sealed = parts.sealer.seal_totp(rng, &tenant.slug, user.id, &secret).map_err(Error::internal)?;
        let enrolment = TotpEnrolment {
            id: FactorId(rng::uuid(rng)),
            secret: sealed,
            replaces: account.totp.as_ref().map(|active| active.id),
            expires_at: parts.clock.now().plus(ENROLMENT_TTL),
        };
        let key_ids = parts.sealer.key_ids();
        account.work.totp().enrol(user.id, &enrolment, &key_ids).await?;
        Ok(NewTotpSecret::new(enrolment.id, &secret, tenant, user))
    }

    async fn challenge(account: &mut FactorAccount<'_>, _: &SecretString) -> Result<Option<()>> {
        Ok(account.totp.as_ref().map(drop))
    }

    async fn verify(
        account: &mut FactorAccount<'_>,
        proof: &SecondFactorProof,
    ) -> Result<Option<FactorVerdict>> {
        let FactorAccount { parts, work, tenant, user, totp, .. } = account;
        let (SecondFactorProof::Digits(code), Some(factor)) = (proof, totp) else { return Ok(None) };
        let secret =
            parts.sealer.open_totp(&tenant.slug, user.id, &factor.secret).map_err(Error::internal)?;
        let Some(step) = secret.matching_step(code, parts.clock.now()) else {
            return Ok(Some(Err("wrong_code")));
        };
        // The update decides, because another request may have used the code meanwhile.
        let is_new = work.totp().use_step(user.id, factor.id, step).await?;
        Ok(Some(if is_new { Ok(()) } else { Err("replayed_code") }))
    }

    async fn remove(work: &mut UnitOfWork, user: UserId) -> Result<()> {
        Ok(work.totp().delete(user).await?)
    }
}

impl SecondFactors {
    /// Encrypts a secret that another system has issued.
    pub(crate) fn seal_totp(
        &self,
        tenant: &Slug,
        user: UserId,
        secret: &TotpSecret,
    ) -> Result<SealedTotpSecret> {
        self.0.sealer.seal_totp(self.0.rng.as_ref(), tenant, user, secret).map_err(Error::internal)
    }
}

impl TotpKind {
    /// The secret of the enrolment `id`, as long as its first code would activate it.
    pub(crate) async fn find_waiting(
        account: &mut FactorAccount<'_>,
        id: FactorId,
    ) -> Result<Option<NewTotpSecret>> {
        let FactorAccount { parts, work, tenant, user, totp, .. } = account;
        let active = totp.as_ref().map(|active| active.id);
        let found = work.totp().find_enrolment(user.id, parts.clock.now()).await?;
        let Some(enrolment) = found.filter(|found| found.id == id && found.replaces == active) else {
            return Ok(None);
        };
        let secret =
            parts.sealer.open_totp(&tenant.slug, user.id, &enrolment.secret).map_err(Error::internal)?;
        Ok(Some(NewTotpSecret::new(id, &secret, tenant, user)))
    }

    /// Checks the first code of a waiting secret. Counts a wrong one for the enrolment only: the user knows the secret, so this is
    /// no guess.
    ///
    /// # Errors
    /// `mfa_enrolment_not_found`, `storage_unavailable`.
    pub(crate) async fn check_first_code(
        account: &mut FactorAccount<'_>,
        code: &TotpCode,
    ) -> AuditedResult<std::result::Result<(TotpEnrolment, TimeStep), AuditReason>> {
        let FactorAccount { parts, work, tenant, user, totp, .. } = account;
        let now = parts.clock.now();
        let enrolment = work.totp().find_enrolment(user.id, now).await?.ok_or(Code::MfaEnrolmentNotFound)?;
        if totp.as_ref().map(|active| active.id) != enrolment.replaces {
            return Err(AuditedError::new(Code::MfaEnrolmentNotFound, "another_factor_meanwhile"));
        }
        let secret =
            parts.sealer.open_totp(&tenant.slug, user.id, &enrolment.secret).map_err(Error::internal)?;
        let Some(step) = secret.matching_step(code, now) else {
            work.totp().count_wrong(user.id, enrolment.id).await?;
            return Ok(Err("wrong_code"));
        };
        // A copy could bring a former master key into a row that a running reseal has passed.
        let secret = parts
            .sealer
            .seal_totp(parts.rng.as_ref(), &tenant.slug, user.id, &secret)
            .map_err(Error::internal)?;
        Ok(Ok((TotpEnrolment { secret, ..enrolment }, step)))
    }
}
