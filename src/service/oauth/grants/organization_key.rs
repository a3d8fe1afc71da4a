//! The client credentials grant (RFC 6749 §4.4) for an organization's key. Its id stands for the client.

use hellojohn_crypto::api_key::ApiKeySecret;
use hellojohn_domain::sessions::api_key::ApiKeyId;
use uuid::Uuid;

use crate::access::{AccessPoint, ClientProof, PresentedClient};
use crate::audit::Requester;
use crate::oauth::client_authentication::invalid_client;
use crate::oauth::{OAuthService, Params, TenantHint, scope};
use crate::sessions::api_keys::{CheckedApiKey, LiveOrganizationKey};
use crate::tokens::TokenSet;
use crate::tokens::dpop::ProvenKey;
use crate::{Code, Error, Result};

/// The credentials as the id and the secret of an API key, if they have that form.
pub(super) fn presented_key(presented: &PresentedClient) -> Option<(ApiKeyId, ApiKeySecret)> {
    let (ClientProof::Basic(secret) | ClientProof::Post(secret)) = &presented.proof else { return None };
    Some((ApiKeyId(Uuid::try_parse(&presented.client_id).ok()?), ApiKeySecret::parse(secret.expose())?))
}

impl OAuthService {
    /// # Errors
    /// `invalid_client`, `invalid_scope`, `invalid_target`, `invalid_dpop_proof`, `storage_unavailable`.
    pub(super) async fn redeem_organization_key(
        &self,
        requester: &Requester,
        hint: &TenantHint,
        (id, secret): (ApiKeyId, ApiKeySecret),
        params: &Params,
    ) -> Result<TokenSet> {
        if hint.slug()?.is_some_and(|named| named != *secret.tenant()) {
            return Err(invalid_client("the API key is of another tenant"));
        }
        let checked = self.0.sessions.check_api_key(&secret, AccessPoint::Introspection, Some(requester.ip));
        let checked = Box::pin(checked).await.map_err(|error| match error.code() {
            Code::InvalidToken => invalid_client(error.private_context().unwrap_or_default()),
            _ => error,
        })?;
        let LiveOrganizationKey { entry, machine, grant } = match &checked {
            CheckedApiKey::OfOrganization(key) if key.machine.key.id == id => &**key,
            _ => return Err(invalid_client("the API key is a user's, or has another id")),
        };
        let (view, now) = (self.0.plane.view(), self.0.clock.now());
        let proof = ProvenKey::of_client(&requester.dpop, &view, entry, &machine.client, now)?;
        let resources: Vec<String> = params.resources_of(&machine.client).map(str::to_owned).collect();
        let mut grant = grant.clone().for_token(entry, &machine.client, &resources)?;
        if let Some(wanted) = scope::parse_scope(params.get("scope"))? {
            if let Some(more) = wanted.iter().find(|name| !grant.scope().contains(name)) {
                let why = format!("the API key lacks the scope {more}: ask for less, or make a key with it");
                return Err(Error::new(Code::InvalidScope).detail(why));
            }
            grant.keep_scopes(|name| wanted.contains(name));
        }
        let jkt = proof.as_ref().map(|proof| proof.jkt.clone());
        let access = self.0.tokens.issue_for_machine(&view, entry, machine, &grant, jkt, now)?;
        if let Some(proof) = &proof {
            Box::pin(proof.use_up(&self.0.stores, &entry.tenant)).await?;
        }
        self.0.sessions.note_api_key_use(&checked).await;
        Ok(TokenSet { access, refresh: None, refresh_expires_in: None, cookie: None, id: None })
    }
}
