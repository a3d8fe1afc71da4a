//! Log out: ends the sessions of the presented tokens.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::refresh_token::{FamilyId, RevocationReason};

use crate::accounts::{LogoutCause, end_logins};
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, Requester};
use crate::request::login_target::TenantClient;
use crate::sessions::Sessions;
use crate::tokens::authenticator::{TokenUser, token_user_of};
use crate::{Code, Principal, Result};

/// The tokens of a logout. All are optional and may have expired.
#[derive(Debug, Clone, Default)]
pub struct LogoutTokens {
    /// The refresh tokens of the body and of the cookie, used or not.
    pub refresh_tokens: Vec<SecretString>,
    /// An access token, as sent.
    pub bearer: Option<SecretString>,
}

impl Sessions {
    /// Ends the sessions of the tokens, and denies the access token until it expires. Ignores invalid and expired tokens.
    ///
    /// # Errors
    /// `storage_unavailable`: some of it may not have ended; repeat the request.
    pub async fn logout(&self, requester: &Requester, logout: &LogoutTokens) -> Result<()> {
        let mut bearer = logout.bearer.as_ref();
        if let Some(token) = bearer
            && self.end_impersonation_of_token(requester, token.expose()).await?
        {
            bearer = None;
        }
        let access = bearer.and_then(|token| self.0.authenticator.read_token_user(token.expose()).ok());
        let refresh: Vec<OpaqueToken> = logout
            .refresh_tokens
            .iter()
            .filter_map(|token| OpaqueToken::parse(token.expose()).ok())
            .collect();
        let mut tenants: BTreeSet<&Slug> = refresh.iter().map(OpaqueToken::tenant).collect();
        tenants.extend(access.as_ref().map(|token_user| &token_user.tenant));
        let view = self.0.plane.view();
        for slug in tenants {
            let Some(entry) = view.tenant(slug) else { continue };
            let access = access.as_ref().filter(|token_user| token_user.tenant == *slug);
            self.end_sessions_in_tenant(requester, &entry.tenant, &refresh, access).await?;
        }
        Ok(())
    }

    /// Ends every session and every pending login of the account, denies the access token of the request, and removes the trust of
    /// all devices.
    ///
    /// # Errors
    /// `storage_unavailable`: nothing was ended.
    pub async fn logout_all(&self, requester: &Requester, principal: &Principal) -> Result<()> {
        let token_user = token_user_of(principal)?;
        let view = self.0.plane.view();
        let entry = view.tenant(&token_user.tenant).ok_or(Code::InvalidToken)?;
        let now = self.0.clock.now();
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        // Locks the account first. A session that starts meanwhile is either ended here, or starts after this.
        work.users().find_for_update(token_user.user).await?;
        end_logins(&mut work, token_user.user, LogoutCause::UserRequest(None), now).await?;
        work.denied_jtis().insert(&token_user.token_id, token_user.expires_at).await?;
        let account = (&token_user.tenant, token_user.user);
        let client_id = principal.client_id.as_deref();
        let event = AccountEvent::on_own_account(requester, AccountAction::LogoutAll, account, client_id);
        self.0.stores.commit_with_audit(work, &[event]).await
    }

    /// Ends the family of a client's refresh token, used or not, and the browser session in which it was granted. False if
    /// the token is of no live family of this client.
    ///
    /// # Errors
    /// `storage_unavailable`: nothing was ended.
    pub(crate) async fn end_family_and_browser_session(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        token: &OpaqueToken,
    ) -> Result<bool> {
        let (tenant, client) = (&tenant_client.entry.tenant, &tenant_client.client);
        let (now, reason) = (self.0.clock.now(), RevocationReason::Logout);
        let mut work = self.0.stores.begin(tenant).await?;
        let found = self.0.stores.find_refresh_token(&mut work, token).await?;
        let family = found.map(|known| known.family);
        let Some(family) = family.filter(|family| family.client_uuid == client.id && family.is_live_at(now))
        else {
            return Ok(false);
        };
        // Locks the account first. A code of this session that is redeemed meanwhile either finishes before, or fails.
        work.users().find_for_update(family.user_id).await?;
        // A family with `offline_access` does not end with its browser session.
        if !work.refresh_tokens().revoke_family(family.id, now, reason).await? {
            return Ok(false);
        }
        let mut session = family.id;
        if let Some(sid) = family.browser_session {
            work.refresh_tokens().revoke_of_browser_session(sid, now, reason).await?;
            let browser_session = work.browser_sessions().id_of(family.user_id, sid).await?;
            if let Some(id) = browser_session {
                work.browser_sessions().end(family.user_id, id, now, reason).await?;
                session = id;
            }
        }
        let event = AccountEvent {
            client_id: Some(client.client_id.as_str()),
            ..logout_event(requester, &tenant.slug, family.user_id, session)
        };
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(true)
    }

    /// Ends the sessions of this tenant's tokens in one transaction, so that the request can run again after a failover.
    async fn end_sessions_in_tenant(
        &self,
        requester: &Requester,
        tenant: &Tenant,
        refresh: &[OpaqueToken],
        access: Option<&TokenUser>,
    ) -> Result<()> {
        let mut work = self.0.stores.begin(tenant).await?;
        // Ordered by id, as in every statement that ends several sessions, so that two cannot deadlock.
        let mut sessions: BTreeMap<FamilyId, UserId> = BTreeMap::new();
        sessions.extend(access.map(|token_user| (token_user.session, token_user.user)));
        for token in refresh {
            if *token.tenant() == tenant.slug
                && let Some(known) = self.0.stores.find_refresh_token(&mut work, token).await?
            {
                sessions.insert(known.family.id, known.family.user_id);
            }
        }
        if sessions.is_empty() {
            return Ok(());
        }
        let (now, mut events) = (self.0.clock.now(), Vec::new());
        for (session, user) in sessions {
            if work.refresh_tokens().revoke_family(session, now, RevocationReason::Logout).await? {
                events.push(logout_event(requester, &tenant.slug, user, session));
            }
        }
        if let Some(token_user) = access {
            work.denied_jtis().insert(&token_user.token_id, token_user.expires_at).await?;
        }
        self.0.stores.commit_with_audit(work, events.as_slice()).await
    }
}

pub(super) fn logout_event<'a>(
    requester: &'a Requester,
    tenant: &'a Slug,
    user: UserId,
    session: FamilyId,
) -> AccountEvent<'a> {
    AccountEvent {
        requester,
        action: AccountAction::Logout,
        outcome: AuditOutcome::Ok,
        tenant,
        actor: Some(user),
        target: Some(session.0),
        client_id: None,
    }
}
