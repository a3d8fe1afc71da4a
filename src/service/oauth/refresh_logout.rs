//! Logout by refresh token, for clients with `keycloak_profile`.

use hellojohn_control::ClientId;
use hellojohn_crypto::opaque_token::OpaqueToken;

use super::{OAuthService, TenantHint};
use crate::access::PresentedClient;
use crate::audit::Requester;
use crate::{Code, Error, Result};

impl OAuthService {
    /// Whether the named client or the token's client has `keycloak_profile`. The token counts too, because libraries
    /// drop HTTP Basic at a redirect to another host.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn is_refresh_logout(
        &self,
        tenant_hint: &TenantHint,
        client_id: Option<&str>,
        token: &str,
    ) -> Result<bool> {
        let client_id = client_id.and_then(|text| ClientId::parse(text).ok());
        let named = client_id.and_then(|client_id| self.find_client(tenant_hint, &client_id).ok());
        if named.is_some_and(|named| named.client.keycloak_profile) {
            return Ok(true);
        }
        Ok(self.client_of_token(token).await?.is_some_and(|owner| owner.client.keycloak_profile))
    }

    /// Ends the token's family, and the browser session in which it was granted.
    ///
    /// # Errors
    /// `invalid_client`; `unauthorized_client` without `keycloak_profile`; `invalid_grant` if the token is of no live
    /// session of this client; `storage_unavailable`. Then nothing was ended.
    pub async fn log_out_by_refresh_token(
        &self,
        requester: &Requester,
        tenant_hint: TenantHint,
        presented: &PresentedClient,
        token: &str,
    ) -> Result<()> {
        let token = OpaqueToken::parse(token).ok();
        let tenant_client =
            self.authenticate_token_holder(tenant_hint, presented, requester.ip, token.as_ref()).await?;
        if !tenant_client.client.keycloak_profile {
            return Err(Error::new(Code::UnauthorizedClient).detail(
                "this client cannot log out by refresh_token: set its keycloak_profile, or revoke the token",
            ));
        }
        if let Some(token) = token.filter(|token| *token.tenant() == tenant_client.entry.tenant.slug)
            && self.0.sessions.end_family_and_browser_session(requester, &tenant_client, &token).await?
        {
            return Ok(());
        }
        Err(Error::new(Code::InvalidGrant).detail(
            "refresh_token is unknown, belongs to another client, or its session has ended: send a current token \
             of this client",
        ))
    }
}
