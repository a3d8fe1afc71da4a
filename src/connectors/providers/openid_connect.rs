//! OpenID Connect as a relying party (OpenID Connect Core §3.1): redeems the code and validates the ID token.

use std::time::Duration;

use hellojohn_crypto::jwt::{ExpectedIdToken, ExternalTokenError, IssuerKeys, verify_external_id_token};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::login::first_factor::AMR_IMPERSONATION;
use serde_json::{Map, Value};
use tokio::time::timeout;

use super::identity::groups_claim;
use super::issuer_documents::IssuerMetadata;
use super::mapped_claims::mapped_claims;
use super::token_request::SecretPlace;
use super::{
    KindDefaults, OpenIdSession, Parameters, Provider, ProviderClient, ProviderError, ProviderIdentity,
    ProviderRequest, ProviderResponse, ProviderResult,
};

pub(super) const SCOPES: &[&str] = &["openid", "email", "profile"];
pub(super) const DEFAULTS: KindDefaults = KindDefaults { name: "oidc", issuer: "", scopes: SCOPES };

/// Limit for userinfo when the login can go on without it.
const OPTIONAL: Duration = Duration::from_secs(3);

type Claims = Map<String, Value>;

/// The claims of the ID token and of userinfo.
pub(super) struct VerifiedClaims {
    pub(super) claims: Claims,
    /// False if userinfo has failed, and the login goes on without it.
    is_complete: bool,
    session: Option<OpenIdSession>,
}

impl VerifiedClaims {
    pub(super) fn identity(&self, provider: &Provider) -> ProviderIdentity {
        let mut identity = ProviderIdentity::of_claims(provider, &self.claims);
        // An outage of userinfo must not remove the attributes that only it has.
        identity.attributes.retain(|_, value| self.is_complete || !value.is_null());
        identity.openid_session.clone_from(&self.session);
        identity
    }
}

pub(super) fn parameters<'a>(metadata: &IssuerMetadata, request: &ProviderRequest<'a>) -> Parameters<'a> {
    // Many issuers refuse `select_account`. At all of them a new login lets users choose.
    let prompt = match (request.new_login, request.choose_account) {
        (false, true) if metadata.offers_accounts() => Some("select_account"),
        (false, false) => None,
        _ => Some("login"),
    };
    vec![
        ("nonce", Some(request.nonce)),
        ("login_hint", request.login_hint),
        ("prompt", prompt),
        ("max_age", request.max_age),
    ]
}

impl ProviderClient {
    pub(super) async fn identify_oidc(
        &self,
        provider: &Provider,
        response: &ProviderResponse<'_>,
    ) -> ProviderResult<ProviderIdentity> {
        let verified = self.verified_claims(provider, response).await?;
        // A session here would be the user's own, and would outlast the impersonation.
        let amr = verified.claims.get("amr").and_then(Value::as_array);
        if amr.into_iter().flatten().any(|name| name == AMR_IMPERSONATION) {
            let why = "it is of an impersonation at the provider, which opens nothing here";
            return Err(ProviderError::invalid_answer("ID token", why));
        }
        if groups_claim(provider).is_some_and(|name| is_held_elsewhere(&verified.claims, name)) {
            let why =
                "the user has too many groups for it; let the provider send only those of this application";
            return Err(ProviderError::invalid_answer("ID token", why));
        }
        Ok(verified.identity(provider))
    }

    /// Redeems the code, and asks userinfo for what the ID token lacks.
    pub(super) async fn verified_claims(
        &self,
        provider: &Provider,
        response: &ProviderResponse<'_>,
    ) -> ProviderResult<VerifiedClaims> {
        let (settings, metadata) = (&provider.settings, self.metadata(provider).await?);
        let issuers = metadata.issuers(provider);
        let issuers: Vec<&str> = issuers.iter().map(String::as_str).collect();
        // Checked before the code is sent anywhere, because it may belong to another issuer (RFC 9207 §2.4).
        match response.iss {
            Some(iss) if issuers.contains(&iss) => {}
            None if !metadata.authorization_response_iss_parameter_supported => {}
            Some(_) | None => {
                return Err(ProviderError::invalid_answer("callback", "the response is from another issuer"));
            }
        }
        let methods = metadata.token_endpoint_auth_methods_supported.as_deref();
        let basic =
            methods.is_none_or(|methods| methods.iter().any(|method| method == "client_secret_basic"));
        let endpoint = settings.token_endpoint.as_ref().unwrap_or(&metadata.token_endpoint);
        let place = if basic { SecretPlace::Header } else { SecretPlace::Form };
        let tokens = self.redeem(provider, (endpoint, place), response).await?;
        let no_id_token = || {
            ProviderError::invalid_answer("tokens", "no ID token; a plain OAuth 2 server is of kind oauth2")
        };
        let expect = ExpectedIdToken {
            issuers: &issuers,
            client_id: &settings.client_id,
            nonce: response.nonce,
            require_nonce: settings.require_nonce,
        };
        let id_token = tokens.id_token.ok_or_else(no_id_token)?;
        let mut claims = self.claims(provider, &metadata, &expect, &id_token).await?;
        let session = OpenIdSession::of(provider, &id_token, &claims);
        let userinfo = settings.userinfo_endpoint.as_ref().or(metadata.userinfo_endpoint.as_ref());
        let is_complete = match userinfo.zip(tokens.access_token.as_ref()) {
            Some((endpoint, token)) => self.complete(provider, &mut claims, endpoint, token).await?,
            None => true,
        };
        Ok(VerifiedClaims { claims, is_complete, session })
    }

    /// The claims of the ID token.
    async fn claims(
        &self,
        provider: &Provider,
        metadata: &IssuerMetadata,
        expect: &ExpectedIdToken<'_>,
        token: &SecretString,
    ) -> ProviderResult<Claims> {
        let verify =
            |keys: &IssuerKeys| verify_external_id_token(token.expose(), keys, expect, self.clock.now());
        let read = self.verify_with_keys(provider, metadata, verify).await?;
        read.map_err(|error| ProviderError::invalid_answer("ID token", error))
    }

    /// Calls `verify` with the issuer's keys. If no known key fits, they are fetched again once: issuers also replace a key
    /// without giving it a new `kid`.
    pub(super) async fn verify_with_keys<T: Send>(
        &self,
        provider: &Provider,
        metadata: &IssuerMetadata,
        verify: impl Fn(&IssuerKeys) -> Result<T, ExternalTokenError> + Send + Sync,
    ) -> ProviderResult<Result<T, ExternalTokenError>> {
        let keys = self.keys(provider, metadata, None).await?;
        Ok(match verify(&keys) {
            Err(ExternalTokenError::UnknownKey | ExternalTokenError::Signature) => {
                verify(&*self.keys(provider, metadata, Some(&keys)).await?)
            }
            read => read,
        })
    }

    /// Adds what the ID token lacks. In the code flow any of it may stand in userinfo alone (OpenID Connect Core §5.4).
    /// False if the login goes on after a failure of userinfo.
    async fn complete(
        &self,
        provider: &Provider,
        claims: &mut Claims,
        endpoint: &str,
        token: &SecretString,
    ) -> ProviderResult<bool> {
        let lacks_attribute =
            mapped_claims(&provider.settings.attributes, claims).values().any(Value::is_null);
        let has = |name| claims.contains_key(name);
        // A login that went on without the groups would take the user's roles away.
        let is_needed =
            !has("email") || groups_claim(provider).is_some_and(|name| !claims.contains_key(name));
        let mut more = if is_needed {
            self.userinfo(endpoint, token).await?
        } else if has("email_verified") && (has("name") || has("given_name")) && !lacks_attribute {
            return Ok(true);
        } else if let Ok(Ok(more)) = timeout(OPTIONAL, self.userinfo(endpoint, token)).await {
            more
        } else {
            return Ok(false);
        };
        // OpenID Connect Core §5.3.2: otherwise the claims may be another user's.
        if more.get("sub") != claims.get("sub") {
            let foreign = ProviderError::invalid_answer("userinfo", "the claims belong to another user");
            return if is_needed { Err(foreign) } else { Ok(false) };
        }
        // `email_verified` is about the address beside it.
        if has("email") && more.get("email") != claims.get("email") {
            more.remove("email_verified");
        } else if !has("email") && more.contains_key("email_verified") {
            claims.remove("email_verified");
        }
        for (name, value) in more {
            claims.entry(name).or_insert(value);
        }
        Ok(true)
    }
}

/// Whether the provider only points to the claim (OpenID Connect Core §5.6.2), as Entra ID does for many groups.
fn is_held_elsewhere(claims: &Claims, name: &str) -> bool {
    !claims.contains_key(name) && claims.get("_claim_names").is_some_and(|names| names.get(name).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pointer_to_the_groups_differs_from_having_none() {
        let mut claims =
            Claims::from_iter([("_claim_names".to_owned(), serde_json::json!({"groups": "src1"}))]);
        assert!(is_held_elsewhere(&claims, "groups") && !is_held_elsewhere(&claims, "roles"));
        claims.insert("groups".to_owned(), "Finance".into());
        assert!(!is_held_elsewhere(&claims, "groups"));
    }
}
