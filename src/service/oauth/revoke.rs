//! Token revocation (RFC 7009). An unknown token or one of another client is no error, so nobody learns whose it
//! is.

use hellojohn_control::documents::ClientType;
use hellojohn_crypto::api_key::ApiKeySecret;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_crypto::paseto::is_paseto;
use hellojohn_domain::sessions::refresh_token::RevocationReason;

use super::{OAuthService, TenantHint};
use crate::access::PresentedClient;
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, Requester};
use crate::request::login_target::TenantClient;
use crate::tokens::subjects::user_of_subject;
use crate::{Code, Error, Result};

impl OAuthService {
    /// Revokes a refresh token with its session, or a single access token.
    ///
    /// # Errors
    /// `invalid_client`; `unsupported_token_type`; `storage_unavailable`, and then nothing was revoked.
    pub async fn revoke(
        &self,
        requester: &Requester,
        tenant_hint: TenantHint,
        presented: &PresentedClient,
        token: &str,
    ) -> Result<()> {
        let opaque = OpaqueToken::parse(token).ok();
        let tenant_client =
            self.authenticate_token_holder(tenant_hint, presented, requester.ip, opaque.as_ref()).await?;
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
        match self.client_of_token(token).await? {
            Some(owner) if owner.client.client_type == ClientType::Public => {
                self.revoke_own(requester, &owner, token).await?;
                Ok(true)
            }
            _ => Ok(false),
        }
    }

    /// Revokes an access token or a refresh token that authenticates the request itself. No client secret is needed,
    /// because the holder of either token can also log out with it.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`.
    pub async fn revoke_bearer(&self, requester: &Requester, bearer: &str) -> Result<()> {
        match self.client_of_token(bearer).await? {
            Some(owner) => self.revoke_own(requester, &owner, bearer).await,
            // The authenticator's error says what is wrong with the token.
            None => {
                Err(self.0.authenticator.verify(bearer).err().unwrap_or_else(|| Code::InvalidToken.into()))
            }
        }
    }

    pub(super) async fn client_of_token(&self, token: &str) -> Result<Option<TenantClient>> {
        let (view, opaque) = (self.0.plane.view(), OpaqueToken::parse(token).ok());
        let claims = opaque.is_none().then(|| self.0.authenticator.verify(token).ok()).flatten();
        let of_claims = claims.as_ref().and_then(|claims| hellojohn_control::Slug::parse(&claims.tid).ok());
        let tenant = opaque.as_ref().map(OpaqueToken::tenant).or(of_claims.as_ref());
        let Some(entry) = tenant.and_then(|slug| view.tenant(slug)).cloned() else { return Ok(None) };
        let client = match (&opaque, claims) {
            (Some(opaque), _) => {
                let mut work = self.0.stores.read(&entry.tenant).await?;
                let found = self.0.stores.find_refresh_token(&mut work, opaque).await?;
                found.and_then(|found| entry.clients.get(&found.family.client_id).cloned())
            }
            (None, claims) => claims.and_then(|claims| entry.clients.get(claims.client_id.as_str()).cloned()),
        };
        Ok(client.map(|client| TenantClient { view, entry, client }))
    }

    async fn revoke_own(&self, requester: &Requester, owner: &TenantClient, token: &str) -> Result<()> {
        match OpaqueToken::parse(token) {
            Ok(opaque) => self.revoke_refresh(requester, owner, &opaque).await,
            Err(_) => self.revoke_access(requester, owner, token).await,
        }
    }

    async fn revoke_refresh(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        token: &OpaqueToken,
    ) -> Result<()> {
        let mut work = self.0.stores.begin(&tenant_client.entry.tenant).await?;
        let found = self.0.stores.find_refresh_token(&mut work, token).await?.map(|known| known.family);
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
        if ApiKeySecret::parse(token).is_some() {
            return Err(Error::new(Code::UnsupportedTokenType).detail(
                "an API key is not revoked here: its user or an administrator revokes it by its id",
            ));
        }
        let Ok(claims) = self.0.authenticator.verify(token) else { return Ok(()) };
        let (tenant, client) =
            (tenant_client.entry.tenant.slug.as_str(), tenant_client.client.client_id.as_str());
        if claims.tid != tenant
            || claims.client_id != client
            || self.0.sessions.end_impersonation_of_token(requester, token).await?
        {
            return Ok(());
        }
        let mut work = self.0.stores.begin(&tenant_client.entry.tenant).await?;
        let end = hellojohn_control::Timestamp::from_secs(claims.exp);
        work.denied_jtis().insert(&claims.jti, end).await?;
        let target = claims.sid.as_deref().and_then(|sid| sid.parse().ok());
        let actor = claims.sid.is_some().then(|| user_of_subject(tenant, &claims.sub));
        let event = AccountEvent { actor, target, ..event(requester, tenant_client) };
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
