//! A code by SMS as the second factor. It works in the pending login that asked for it, and never for administrators,
//! because numbers can be taken over at the carrier.

use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::phone_number::PhoneNumber;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::mfa::AMR_MFA;
use hellojohn_domain::factors::sent_code::CodePurpose;
use hellojohn_domain::login::first_factor::AMR_SMS;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_store::UnitOfWork;
use hellojohn_texts::Language;

use super::{FactorAccount, FactorVerdict, SecondFactor};
use crate::audit::{AccountAction, AccountEvent, Requester};
use crate::delivery::sent_codes::CodeUse;
use crate::factors::{SecondFactorProof, SecondFactors};
use crate::{Code, Error, Result};

pub(crate) struct SmsCodeKind;

impl SecondFactor for SmsCodeKind {
    const NAME: &'static str = "sms";
    const AMR: &'static [&'static str] = &[AMR_SMS, AMR_MFA];

    /// The session that has asked for a code to the new number, and that code.
    type Enrolment<'a> = (FamilyId, &'a str);
    /// The number, if the code was right. A wrong one is counted at the commit.
    type Enrolled = Option<String>;
    /// The end of the number.
    type Challenge = String;

    async fn is_enrolled(account: &mut FactorAccount<'_>) -> Result<bool> {
        Ok(account.number_for_codes().await?.is_some())
    }

    async fn enrol(
        account: &mut FactorAccount<'_>,
        (session, code): Self::Enrolment<'_>,
    ) -> Result<Option<String>> {
        let FactorAccount { parts, work, tenant, user, .. } = account;
        let of =
            CodeUse { tenant, user: user.id, purpose: CodePurpose::NewNumber, within: session.0.as_bytes() };
        parts.codes.use_code(work, of, code).await
    }

    async fn challenge(account: &mut FactorAccount<'_>, _: &SecretString) -> Result<Option<String>> {
        Ok(account.number_for_codes().await?.map(|number| number.hint()))
    }

    async fn verify(
        account: &mut FactorAccount<'_>,
        proof: &SecondFactorProof,
    ) -> Result<Option<FactorVerdict>> {
        let (SecondFactorProof::Digits(code), Some(pending)) = (proof, account.pending) else {
            return Ok(None);
        };
        let Some(number) = account.number_for_codes().await? else { return Ok(None) };
        let FactorAccount { parts, work, tenant, user, .. } = account;
        let of = CodeUse { tenant, user: user.id, purpose: CodePurpose::SmsLogin, within: &pending.0 };
        let sent_to = parts.codes.use_code(work, of, &String::from_utf8_lossy(code.digits())).await?;
        Ok(Some(if sent_to.as_deref() == Some(number.as_str()) { Ok(()) } else { Err("wrong_code") }))
    }

    async fn remove(work: &mut UnitOfWork, user: UserId) -> Result<()> {
        Ok(work.phone_numbers().delete(user).await.map(drop)?)
    }
}

impl FactorAccount<'_> {
    /// The account's number, if the tenant sends messages.
    pub(super) async fn phone_number(&mut self) -> Result<Option<PhoneNumber>> {
        if self.tenant.settings.sms.is_none() {
            return Ok(None);
        }
        Ok(self.work.phone_numbers().find(self.user.id).await?)
    }

    /// The same, unless the account administers anything.
    pub(super) async fn number_for_codes(&mut self) -> Result<Option<PhoneNumber>> {
        let Some(number) = self.phone_number().await? else { return Ok(None) };
        Ok((!self.parts.access.is_administrator(self.work, self.user).await?).then_some(number))
    }
}

impl SecondFactors {
    /// Sends a code for the pending login of this token.
    ///
    /// # Errors
    /// `invalid_mfa_token`; `mfa_not_enabled` without a number; `provider_not_allowed` for its country; `too_many_requests`;
    /// `storage_unavailable`.
    pub async fn send_sms_code(&self, requester: &Requester, token: &SecretString) -> Result<()> {
        let (mut work, entry, hash, user) =
            self.open_pending_login(token).await?.ok_or(Code::InvalidMfaToken)?;
        let tenant = &entry.tenant;
        let number = self.of_account(&mut work, tenant, &user).await?.number_for_codes().await?;
        let number = number
            .ok_or_else(|| Error::new(Code::MfaNotEnabled).detail("the account gets no codes by SMS"))?;
        let of = CodeUse { tenant, user: user.id, purpose: CodePurpose::SmsLogin, within: &hash.0 };
        let language = user.locale.as_deref().and_then(Language::parse).unwrap_or(requester.language);
        self.0.codes.text_code(&mut work, of, &number, language).await?;
        let event =
            AccountEvent::on_own_account(requester, AccountAction::SendCode, (&tenant.slug, user.id), None);
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(())
    }
}
