//! Token revocation (RFC 7009). An unknown token or one of another client is no error, so nobody learns whose it
//! is.

use hellojohn_control::documents::ClientType;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_crypto::paseto::is_paseto;
use hellojohn_domain::refresh_token::{RevocationReason, TokenHash};

use super::{OAuthService, PresentedClient, TenantHint};
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, Requester};
use crate::login_target::TenantClient;
use crate::{Code, Error, Result};

impl OAuthService {
    /// Revokes a refresh token with its session, or a single access token.
    ///
    /// # Errors
    /// `invalid_client`; `unsupported_token_type`; `storage_unavailable`, and then nothing was revoked.
    pub async fn revoke(
        &self,
        requester: &Requester,
        whereabouts: TenantHint,
        presented: &PresentedClient,
        token: &str,
    ) -> Result<()> {
        let opaque = OpaqueToken::parse(token).ok();
        let tenant = opaque.as_ref().map(|token| token.tenant().clone());
        let whereabouts = self.with_tenant_of(whereabouts, &presented.client_id, tenant)?;
        let tenant_client = self.authenticate_client(&whereabouts, presented).await?;
        match opaque {
            Some(opaque) if *opaque.tenant() == tenant_client.entry.tenant.slug => {
                self.revoke_refresh(requester, &tenant_client, &opaque).await
            }
            Some(_) => Ok(()),
            None => self.revoke_access(requester, &tenant_client, token).await,
        }
    }

    /// Revokes the token of a public client that does not name itself; it has no secret that it could show. False
    /// for every other token.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn revoke_of_public_client(&self, requester: &Requester, token: &str) -> Result<bool> {
        let (view, opaque) = (self.0.plane.view(), OpaqueToken::parse(token).ok());
        let claims = opaque.is_none().then(|| self.0.authenticator.verify(token).ok()).flatten();
        let of_claims = claims.as_ref().and_then(|claims| hellojohn_control::Slug::parse(&claims.tid).ok());
        let tenant = opaque.as_ref().map(OpaqueToken::tenant).or(of_claims.as_ref());
        let Some(entry) = tenant.and_then(|slug| view.tenant(slug)).cloned() else { return Ok(false) };
        let client = match (&opaque, claims) {
            (Some(opaque), _) => {
                let mut work = self.0.stores.read(&entry.tenant).await?;
                let found = work.refresh_tokens().find_by_hash(&TokenHash(opaque.hash())).await?;
                found.and_then(|found| entry.clients.get(&found.family.client_id).cloned())
            }
            (None, claims) => claims.and_then(|claims| entry.clients.get(claims.client_id.as_str()).cloned()),
        };
        let Some(client) = client.filter(|client| client.client_type == ClientType::Public) else {
            return Ok(false);
        };
        let tenant_client = TenantClient { view, entry, client };
        match opaque {
            Some(opaque) => self.revoke_refresh(requester, &tenant_client, &opaque).await?,
            None => self.revoke_access(requester, &tenant_client, token).await?,
        }
        Ok(true)
    }

    /// Revokes an access token that authenticates the request itself.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`.
    pub async fn revoke_bearer(&self, requester: &Requester, bearer: &str) -> Result<()> {
        let claims = self.0.authenticator.verify(bearer)?;
        let view = self.0.plane.view();
        let tenant = hellojohn_control::Slug::parse(&claims.tid).map_err(|_| Code::InvalidToken)?;
        let entry = view.tenant(&tenant).cloned().ok_or(Code::InvalidToken)?;
        let client = entry.clients.get(claims.client_id.as_str()).cloned().ok_or(Code::InvalidToken)?;
        self.revoke_access(requester, &TenantClient { view, entry, client }, bearer).await
    }

    async fn revoke_refresh(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        token: &OpaqueToken,
    ) -> Result<()> {
        let mut work = self.0.stores.begin(&tenant_client.entry.tenant).await?;
        let found = work
            .refresh_tokens()
            .find_by_hash(&TokenHash(token.hash()))
            .await?
            .map(|presented| presented.family);
        let Some(family) = found.filter(|family| family.client_uuid == tenant_client.client.id) else {
            return Ok(());
        };
        let (now, reason) = (self.0.clock.now(), RevocationReason::Revoked);
        if !work.refresh_tokens().revoke_family(family.id, now, reason).await? {
            return Ok(());
        }
        let event = AccountEvent {
            actor: Some(family.user_id),
            target: Some(family.id.0),
            ..event(requester, tenant_client)
        };
        self.0.stores.commit_with_audit(work, &[event]).await
    }

    async fn revoke_access(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        token: &str,
    ) -> Result<()> {
        // With 200 the client would believe that the token is revoked.
        if is_paseto(token) {
            return Err(Error::new(Code::UnsupportedTokenType)
                .detail("a PASETO token cannot be revoked alone: revoke its refresh token, or its client"));
        }
        let Ok(claims) = self.0.authenticator.verify(token) else { return Ok(()) };
        let (tenant, client) =
            (tenant_client.entry.tenant.slug.as_str(), tenant_client.client.client_id.as_str());
        if claims.tid != tenant || claims.client_id != client {
            return Ok(());
        }
        let mut work = self.0.stores.begin(&tenant_client.entry.tenant).await?;
        let end = hellojohn_control::Timestamp::from_secs(claims.exp);
        work.denied_jtis().insert(&claims.jti, end).await?;
        let target = claims.sid.as_deref().and_then(|sid| sid.parse().ok());
        let event =
            AccountEvent { actor: claims.sub.parse().ok(), target, ..event(requester, tenant_client) };
        self.0.stores.commit_with_audit(work, &[event]).await
    }
}

fn event<'a>(requester: &'a Requester, tenant_client: &'a TenantClient) -> AccountEvent<'a> {
    AccountEvent {
        requester,
        action: AccountAction::RevokeToken,
        outcome: AuditOutcome::Ok,
        tenant: &tenant_client.entry.tenant.slug,
        actor: None,
        target: None,
        client_id: Some(tenant_client.client.client_id.as_str()),
    }
}
