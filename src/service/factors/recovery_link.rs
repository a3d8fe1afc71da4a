//! The link from support that stands in for a lost second factor, in one login.
//!
//! It is not listed in `kinds!`, because no account has it as a factor. The account keeps its factors until the user replaces
//! them, so the first factor alone never becomes enough. The link is stored with the sent codes, and ends with them.

use hellojohn_control::Timestamp;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::factors::mfa::{AMR_MFA, AMR_RECOVERY_LINK};
use hellojohn_domain::factors::sent_code::CodePurpose;
use hellojohn_store::UnitOfWork;

use super::{FactorAccount, SecondFactors, VerifiedFactor, has_own_factor};
use crate::audit::{AccountAction, AuditReason};
use crate::delivery::sent_codes::CodeUse;
use crate::{Code, Error, Result};

pub(super) const AMR: &[&str] = &[AMR_RECOVERY_LINK, AMR_MFA];

/// Whether a login with this `amr` used a recovery link.
pub fn is_by_recovery_link(amr: &[String]) -> bool {
    amr.iter().any(|name| name == AMR_RECOVERY_LINK)
}

fn link_of<'a>(tenant: &'a Tenant, user: &User) -> CodeUse<'a> {
    CodeUse { tenant, user: user.id, purpose: CodePurpose::RecoveryLink, within: &[] }
}

impl SecondFactors {
    /// Makes the token of the account's only recovery link, and returns when it expires. The account's row must be locked.
    ///
    /// # Errors
    /// `forbidden` for an administrator; `mfa_not_enabled`, `too_many_requests`, `storage_unavailable`.
    pub(crate) async fn issue_recovery_link(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
    ) -> Result<(OpaqueToken, Timestamp)> {
        if !self.0.access.allows_recovery_link(work, tenant, user).await? {
            let why =
                "a user with a sys: role gets no recovery link; an administrator can reset the user's MFA";
            return Err(Error::new(Code::Forbidden).detail(why));
        }
        if !has_own_factor(work, user.id).await? {
            return Err(
                Error::new(Code::MfaNotEnabled).detail("the user has no second factor, and needs no link")
            );
        }
        let token = OpaqueToken::generate_of(TokenKind::RecoveryLink, self.0.rng.as_ref(), &tenant.slug);
        let (link, now) = (link_of(tenant, user), self.0.clock.now());
        self.0.codes.store_code(work, link, token.expose(), now).await?;
        Ok((token, now.plus(link.purpose.life())))
    }
}

/// Uses the link up, also if its user has become an administrator since it was made.
pub(super) async fn verify(
    account: &mut FactorAccount<'_>,
    token: &OpaqueToken,
) -> Result<std::result::Result<VerifiedFactor, AuditReason>> {
    let FactorAccount { parts, work, tenant, user, .. } = account;
    if parts.codes.use_code(work, link_of(tenant, user), token.expose()).await?.is_none() {
        return Ok(Err("wrong_recovery_link"));
    }
    if !parts.access.allows_recovery_link(work, tenant, user).await? {
        return Ok(Err("recovery_link_of_administrator"));
    }
    Ok(Ok(VerifiedFactor { amr: AMR, action: Some(AccountAction::UseRecoveryLink) }))
}
