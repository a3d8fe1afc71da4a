//! List one's own sessions, and end one of them or all others.

use hellojohn_api::operations::impersonations::ImpersonationBody;
use hellojohn_domain::sessions::refresh_token::{FamilyId, RevocationReason, Session};

use super::{OwnAccountService, event};
use crate::accounts::{LogoutCause, end_logins};
use crate::audit::{AccountAction, AccountEvent, Requester};
use crate::sessions::impersonation::read_impersonations;
use crate::{Code, Principal, Result};

impl OwnAccountService {
    /// Lists at most `limit` live sessions of the account, ordered by id, after `after`.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`.
    pub async fn list_own_sessions(
        &self,
        principal: &Principal,
        after: Option<FamilyId>,
        limit: usize,
    ) -> Result<Vec<Session>> {
        let (token_user, mut work) = self.begin(principal).await?;
        let sessions = work.sessions().of_user(token_user.user, self.0.clock.now(), after, limit).await?;
        work.rollback();
        Ok(sessions)
    }

    /// The newest impersonations of the caller's account.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`.
    pub async fn list_own_impersonations(&self, principal: &Principal) -> Result<Vec<ImpersonationBody>> {
        let (token_user, mut work) = self.begin(principal).await?;
        read_impersonations(&mut work, token_user.user).await
    }

    /// Ends a session, which may be the caller's own. Its tokens are revoked at once. A browser session takes the grants with it that
    /// it was the limit for.
    ///
    /// # Errors
    /// `session_not_found` for an ended session or one of another account; `invalid_token`; `storage_unavailable`.
    pub async fn end_own_session(
        &self,
        requester: &Requester,
        principal: &Principal,
        session: FamilyId,
    ) -> Result<()> {
        let (token_user, mut work) = self.begin(principal).await?;
        let (now, reason) = (self.0.clock.now(), RevocationReason::Revoked);
        // Locks the account first. A code of this session that is redeemed meanwhile either finishes before, or fails.
        work.users().find_for_update(token_user.user).await?;
        if !work.sessions().end(token_user.user, session, now, reason).await? {
            return Err(Code::SessionNotFound.into());
        }
        let event = AccountEvent {
            target: Some(session.0),
            ..event(requester, AccountAction::EndSession, &token_user, principal)
        };
        self.0.stores.commit_with_audit(work, &[event]).await
    }

    /// Ends every other session and every pending login of the account, and removes the trust of all devices.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`: nothing was ended.
    pub async fn end_other_sessions(&self, requester: &Requester, principal: &Principal) -> Result<()> {
        let (token_user, mut work) = self.begin(principal).await?;
        work.users().find_for_update(token_user.user).await?;
        let cause = LogoutCause::UserRequest(Some(token_user.session));
        end_logins(&mut work, token_user.user, cause, self.0.clock.now()).await?;
        // The target is the session that stays. That of a logout everywhere is the user.
        let event = AccountEvent {
            target: Some(token_user.session.0),
            ..event(requester, AccountAction::LogoutAll, &token_user, principal)
        };
        self.0.stores.commit_with_audit(work, &[event]).await
    }
}
