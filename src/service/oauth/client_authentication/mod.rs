//! Client authentication (RFC 6749 §2.3, OpenID Connect Core §9).

mod assertion;
pub(super) mod short_secret;
mod workload;

use std::net::IpAddr;

use hellojohn_control::ClientId;
use hellojohn_control::documents::{AuthMethod, Client};
use hellojohn_crypto::opaque_token::OpaqueToken;

use super::agents::is_metadata_url;
use super::{OAuthService, TenantHint};
use crate::access::{AccessRefusal, ClientProof, PresentedClient, check_client, has_secret};
use crate::request::login_target::TenantClient;
use crate::{Code, Error, Result};

/// Told to a client that has shown a valid secret. Public clients have none.
const REGISTERED_FOR_KEYS: &str = "this client is registered for private_key_jwt: have the application sign an \
    assertion, or set token_endpoint_auth_method: client_secret_basic here";

/// # Errors
/// `invalid_client` for a disabled client, and in a suspended tenant.
pub(super) fn check_enabled(TenantClient { entry, client, .. }: &TenantClient) -> Result<()> {
    check_client(entry, client).map_err(|refusal| {
        invalid_client(if refusal == AccessRefusal::ClientDisabled {
            "it is disabled"
        } else {
            "its tenant is suspended"
        })
    })
}

impl OAuthService {
    /// Authenticates a client. Guesses of a short secret are counted by `ip`.
    ///
    /// # Errors
    /// `invalid_client` for every fault of the client; `invalid_parameter` if the tenant is ambiguous;
    /// `storage_unavailable` if an assertion cannot be marked as used; `too_many_requests` and `busy` for a client with
    /// a short secret.
    pub(super) async fn authenticate_client(
        &self,
        tenant_hint: &TenantHint,
        presented: &PresentedClient,
        ip: IpAddr,
    ) -> Result<TenantClient> {
        if is_metadata_url(&presented.client_id) {
            return self.identify_agent(tenant_hint, presented);
        }
        let client_id =
            ClientId::parse(&presented.client_id).map_err(|_| invalid_client("its name is malformed"))?;
        let tenant_client =
            self.find_client(tenant_hint, &client_id).map_err(|error| match error.code() {
                Code::ClientNotFound | Code::TenantNotFound => invalid_client(error.code().as_str()),
                _ => error,
            })?;
        check_enabled(&tenant_client)?;
        self.check_proof(&tenant_client, &presented.proof, ip).await?;
        Ok(tenant_client)
    }

    /// As [`Self::authenticate_client`], in the token's tenant if the request names none.
    pub(super) async fn authenticate_token_holder(
        &self,
        hint: TenantHint,
        presented: &PresentedClient,
        ip: IpAddr,
        token: Option<&OpaqueToken>,
    ) -> Result<TenantClient> {
        let tenant = token.map(|token| token.tenant().clone());
        let hint = self.with_tenant_of(hint, &presented.client_id, tenant)?;
        self.authenticate_client(&hint, presented, ip).await
    }

    async fn check_proof(&self, tenant_client: &TenantClient, proof: &ClientProof, ip: IpAddr) -> Result<()> {
        let client = &tenant_client.client;
        let secret = match proof {
            ClientProof::None => {
                let is_public = client.token_endpoint_auth_method == AuthMethod::None;
                return if is_public { Ok(()) } else { Err(invalid_client("it has shown nothing")) };
            }
            ClientProof::Basic(secret) | ClientProof::Post(secret) => secret,
            // Only clients that may show a JWT have keys or a workload.
            ClientProof::Assertion(assertion) => {
                return Box::pin(self.use_assertion(tenant_client, assertion)).await;
            }
        };
        let is_right = has_secret(client, secret, self.0.clock.now())
            || (allows_short_secret(client)
                && Box::pin(self.has_short_secret(tenant_client, secret, ip)).await?);
        if !is_right {
            return Err(invalid_client("its secret is wrong"));
        }
        match client.token_endpoint_auth_method {
            // Many applications can send the secret in one way only, and few administrators know in which.
            AuthMethod::ClientSecretBasic | AuthMethod::ClientSecretPost => Ok(()),
            AuthMethod::WorkloadJwt => Err(invalid_client("a workload has no secret")),
            // The secret was right, so the client may know why it is refused.
            AuthMethod::PrivateKeyJwt | AuthMethod::None => {
                Err(Error::new(Code::InvalidClient).detail(REGISTERED_FOR_KEYS))
            }
        }
    }
}

/// Whether the client has `exceptions.short_secret`.
pub(crate) fn allows_short_secret(client: &Client) -> bool {
    client.exceptions.as_ref().is_some_and(|exceptions| exceptions.short_secret)
}

/// All reasons give the same answer. The log has the reason.
pub(super) fn invalid_client(why: &str) -> Error {
    let detail = "the client is not known here or has not proven who it is: compare client_id, client_secret and \
        tenant in the application with what is registered";
    Error::new(Code::InvalidClient).detail(detail).context(why)
}
