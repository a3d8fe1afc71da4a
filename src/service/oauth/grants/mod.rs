//! The token endpoint (RFC 6749 §3.2).
//!
//! Each grant has a module. `access::delegation` says what an exchanged token may do.

mod batched_exchange;
mod client_credentials;
mod code_refusal;
pub(super) mod device;
pub(super) mod exchange_code;
mod organization_key;
mod password_grant;
pub(super) mod token_exchange;

use hellojohn_control::Slug;
use hellojohn_control::documents::client::{DEVICE_GRANT, EXCHANGE_GRANT};
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};

use self::exchange_code::CodeRedemption;
use self::organization_key::presented_key;
use super::authorize::request::{missing_parameter, parse_organization};
use super::{OAuthService, Params, TenantHint, scope};
use crate::access::PresentedClient;
use crate::audit::Requester;
use crate::sessions::{AuthenticatedRefresh, RefreshRequest};
use crate::tokens::TokenSet;
use crate::tokens::dpop::ProvenKey;
use crate::{Code, Error, Result};

/// The grant type of a token request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestedGrant {
    /// RFC 6749 §4.1.3.
    AuthorizationCode,
    /// RFC 6749 §6.
    RefreshToken,
    /// RFC 6749 §4.4.
    ClientCredentials,
    /// RFC 8628 §3.4.
    DeviceCode,
    /// RFC 8693 §2.1.
    TokenExchange,
    /// RFC 6749 §4.3. Only a client with `exceptions.password_grant` has it.
    Password,
}

impl RequestedGrant {
    /// Parses `grant_type`.
    ///
    /// # Errors
    /// `invalid_parameter` if it is missing, `unsupported_grant_type` if it is unknown.
    pub fn parse(name: Option<&str>) -> Result<Self> {
        match name {
            Some("authorization_code") => Ok(Self::AuthorizationCode),
            Some("refresh_token") => Ok(Self::RefreshToken),
            Some("client_credentials") => Ok(Self::ClientCredentials),
            Some(DEVICE_GRANT) => Ok(Self::DeviceCode),
            Some(EXCHANGE_GRANT) => Ok(Self::TokenExchange),
            Some("password") => Ok(Self::Password),
            Some(_) => Err(unsupported_grant_type()),
            None => Err(missing_parameter("grant_type", "the application must send it in the form")),
        }
    }
}

fn unsupported_grant_type() -> Error {
    Error::new(Code::UnsupportedGrantType).detail(format!(
        "grant_type must be authorization_code, refresh_token, client_credentials or {DEVICE_GRANT}"
    ))
}

impl OAuthService {
    /// Issues tokens for a grant.
    ///
    /// # Errors
    /// Those of RFC 6749 §5.2; `invalid_target`; `invalid_dpop_proof`; `too_many_requests`; `busy`; `storage_unavailable`.
    pub async fn redeem(
        &self,
        requester: &Requester,
        tenant_hint: TenantHint,
        presented: &PresentedClient,
        params: &Params,
    ) -> Result<TokenSet> {
        let grant = RequestedGrant::parse(params.get("grant_type"))?;
        // For every other client the grant does not exist (RFC 9700 §2.4), whatever its credentials are.
        if grant == RequestedGrant::Password && !self.has_password_grant(&tenant_hint, &presented.client_id) {
            return Err(unsupported_grant_type());
        }
        if grant == RequestedGrant::TokenExchange
            && !self.knows_token_exchange(&tenant_hint, &presented.client_id)
        {
            return Err(Error::new(Code::UnsupportedGrantType).detail(
                "token exchange is off: compare client_id and tenant, and add token_exchange to the client's grant_types here",
            ));
        }
        if let Some(key) = presented_key(presented).filter(|_| grant == RequestedGrant::ClientCredentials) {
            return Box::pin(self.redeem_organization_key(requester, &tenant_hint, key, params)).await;
        }
        let tenant_hint = self.with_tenant_of(tenant_hint, &presented.client_id, tenant_of_grant(params))?;
        let tenant_client = self.authenticate_client(&tenant_hint, presented, requester.ip).await?;
        // Before the grant, so that a wrong proof costs no password hash, and a polling device learns of it at once.
        let key = ProvenKey::of_client(
            &requester.dpop,
            &tenant_client.view,
            &tenant_client.entry,
            &tenant_client.client,
            self.0.clock.now(),
        )?;
        match grant {
            RequestedGrant::ClientCredentials => {
                let jkt = key.as_ref().map(|key| key.jkt.clone());
                let tokens = self.client_credentials(&tenant_client, params, requester.ip, jkt)?;
                if let Some(key) = &key {
                    Box::pin(key.use_up(&self.0.stores, &tenant_client.entry.tenant)).await?;
                }
                Ok(tokens)
            }
            RequestedGrant::AuthorizationCode => {
                Box::pin(self.exchange_code(requester, &tenant_client, params, CodeRedemption::Real)).await
            }
            RequestedGrant::DeviceCode => {
                Box::pin(self.poll_device_grant(requester, &tenant_client, params)).await
            }
            RequestedGrant::TokenExchange => {
                Box::pin(self.exchange_token(requester, &tenant_client, params, key.as_ref())).await
            }
            RequestedGrant::Password => {
                Box::pin(self.redeem_password(requester, tenant_client, params)).await
            }
            RequestedGrant::RefreshToken => {
                let token = params.secret("refresh_token").ok_or_else(|| {
                    missing_parameter("refresh_token", "the application must send it in the form")
                })?;
                let redemption = AuthenticatedRefresh {
                    client_uuid: tenant_client.client.id,
                    scope: scope::parse_known_scope(
                        &tenant_client.entry,
                        &tenant_client.client,
                        params.get("scope"),
                    )?,
                    resources: params.resources_of(&tenant_client.client).map(str::to_owned).collect(),
                };
                let exchange = RefreshRequest {
                    token: token.clone(),
                    tenant: Some(tenant_client.entry.tenant.slug.clone()),
                    client_id: Some(tenant_client.client.client_id.clone()),
                    organization: parse_organization(params, &tenant_client.client)?,
                    at_token_endpoint: Some(redemption),
                };
                self.0.sessions.refresh(requester, &exchange).await
            }
        }
    }
}

/// The tenant that the code or refresh token of a token request names. Not verified yet.
pub(super) fn tenant_of_grant(params: &Params) -> Option<Slug> {
    let parsed = match RequestedGrant::parse(params.get("grant_type")).ok()? {
        RequestedGrant::AuthorizationCode => OpaqueToken::parse_of(TokenKind::Code, params.get("code")?),
        RequestedGrant::RefreshToken => OpaqueToken::parse(params.get("refresh_token")?),
        RequestedGrant::DeviceCode => {
            OpaqueToken::parse_of(TokenKind::DeviceCode, params.get("device_code")?)
        }
        RequestedGrant::ClientCredentials | RequestedGrant::Password | RequestedGrant::TokenExchange => {
            return None;
        }
    };
    parsed.ok().map(|token| token.tenant().clone())
}
