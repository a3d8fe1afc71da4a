//! Checks the code that is mailed after the password.
//!
//! It is not listed in `kinds!`, because the mailbox can also reset the password. So an account that gets it has no
//! second factor, and its session is that of a password alone. It shares only the count of wrong proofs.

use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::factors::sent_code::CodePurpose;

use super::{FactorAccount, SecondFactorProof, VerifiedFactor};
use crate::Result;
use crate::audit::AuditReason;
use crate::delivery::sent_codes::CodeUse;

/// Whether a user with these second factors gets the code.
pub(crate) fn is_offered(tenant: &Tenant, user: &User, methods: &[&str]) -> bool {
    tenant.settings.mails_code_after_password() && methods.is_empty() && !user.email.is_placeholder()
}

/// The code works in every pending login of the user, because a login soon after another one gets no new email.
pub(crate) fn code_of<'a>(tenant: &'a Tenant, user: &User) -> CodeUse<'a> {
    CodeUse { tenant, user: user.id, purpose: CodePurpose::AfterPassword, within: &[] }
}

/// Uses the code up. It adds nothing to `amr`, because applications take `pwd otp` for two factors.
pub(super) async fn verify(
    account: &mut FactorAccount<'_>,
    proof: &SecondFactorProof,
) -> Result<std::result::Result<VerifiedFactor, AuditReason>> {
    let SecondFactorProof::Mailed(code) = proof else { return Ok(Err("wrong_kind")) };
    let FactorAccount { parts, work, tenant, user, .. } = account;
    let sent_to = parts.codes.use_code(work, code_of(tenant, user), code.expose()).await?;
    let is_right = sent_to.as_deref() == Some(user.email.as_str());
    Ok(if is_right { Ok(VerifiedFactor { amr: &[], action: None }) } else { Err("wrong_mail_code") })
}
