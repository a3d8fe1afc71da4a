//! Tells a session that has ended from a token that is only too old. A page logs its user out for the first alone.

use std::net::IpAddr;

use hellojohn_control::Timestamp;
use hellojohn_crypto::jwt::{TokenError, UnverifiedToken};
use hellojohn_domain::accounts::user::UserStatus;
use hellojohn_domain::login::first_factor::is_impersonation;
use hellojohn_store::pg::tokens::status::ClaimedSession;

use super::{Authenticator, TokenUser, principal_of, token_refused, token_user_in, verify_for_any_audience};
use crate::access::AccessPoint;
use crate::tokens::dpop::check_bearer_use;
use crate::{Code, Result};

/// The state of the session behind an access token.
#[derive(Debug)]
pub(crate) enum TokenSessionState {
    Live(LiveTokenSession),
    /// The user database says so, with this reason.
    Ended(&'static str),
    /// The session exists, and this node's view refuses it.
    Refused,
}

#[derive(Debug)]
pub(crate) struct LiveTokenSession {
    pub(crate) token_user: TokenUser,
    pub(crate) client_id: String,
    /// Whether the token could list the user's sessions.
    pub(crate) is_owner: bool,
    pub(crate) is_impersonation: bool,
}

impl Authenticator {
    /// Takes a token for any audience. An expired one is never live, but still shows that its session has ended.
    ///
    /// # Errors
    /// `invalid_token` if another token of the session may work; `storage_unavailable`.
    pub(crate) async fn session_state(&self, bearer: &str, ip: IpAddr) -> Result<TokenSessionState> {
        let now = self.clock.now();
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        let while_valid = Timestamp::from_secs(token.exp().saturating_sub(1).min(now.secs()));
        let mut verified = verify_for_any_audience(&self.plane.view(), token, while_valid)?;
        check_bearer_use(verified.claims.cnf.is_some())?;
        let token_user = token_user_in(&verified.claims)?;
        let checked = self.check_live(&mut verified, AccessPoint::Introspection, Some(ip)).await;
        let refusal = match checked {
            Ok(_) if now >= token_user.expires_at => return Err(token_refused(TokenError::Expired)),
            Ok(live) => {
                let client_id = verified.claims.client_id.clone();
                let is_for_us = verified.claims.aud.contains(&client_id);
                let is_impersonation = is_impersonation(&verified.claims.amr);
                let is_owner = is_for_us && principal_of(verified.claims, live.delegated).acts_as_owner();
                return Ok(TokenSessionState::Live(LiveTokenSession {
                    token_user,
                    client_id,
                    is_owner,
                    is_impersonation,
                }));
            }
            Err(error) if error.code() == Code::InvalidToken => error,
            Err(error) => return Err(error),
        };
        let TokenUser { tenant, user, session, token_id: jti, .. } = token_user;
        let claimed = ClaimedSession { tenant, jti, session, user };
        // The database of a suspended tenant may be gone.
        let Ok(status) = self.stores.token_status(&verified.entry.tenant, claimed).await else {
            return Err(refusal);
        };
        let Some(status) = status else { return Ok(TokenSessionState::Ended("user_deleted")) };
        match status.user.status {
            UserStatus::Disabled => Ok(TokenSessionState::Ended("user_disabled")),
            UserStatus::Active if status.user.is_expired_at(now) => {
                Ok(TokenSessionState::Ended("user_disabled"))
            }
            UserStatus::Locked => Ok(TokenSessionState::Ended("user_locked")),
            UserStatus::Active if status.session.as_ref().is_none_or(|session| now >= session.expires_at) => {
                Ok(TokenSessionState::Ended("session_ended"))
            }
            UserStatus::Active if status.denied => Err(refusal),
            UserStatus::Active => Ok(TokenSessionState::Refused),
        }
    }
}
