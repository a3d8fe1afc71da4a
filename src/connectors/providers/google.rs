//! Google: OpenID Connect with parameters and a claim of its own.

use serde_json::Value;

use super::openid_connect::SCOPES;
use super::{KindDefaults, Provider, ProviderClient, ProviderIdentity, ProviderRequest, ProviderResponse};
use super::{Parameters, ProviderResult};

pub(super) const DEFAULTS: KindDefaults =
    KindDefaults { name: "google", issuer: "https://accounts.google.com", scopes: SCOPES };

/// Google knows neither `prompt=login` nor `max_age`. With `hd` it offers accounts of one domain, or of any organisation (`*`).
pub(super) fn parameters<'a>(provider: &'a Provider, request: &ProviderRequest<'a>) -> Parameters<'a> {
    let domain = match provider.settings.hosted_domains.as_slice() {
        [] => None,
        [only] => Some(only.as_str()),
        [_, _, ..] => Some("*"),
    };
    vec![
        ("nonce", Some(request.nonce)),
        ("login_hint", request.login_hint),
        ("hd", domain),
        ("prompt", (request.new_login || request.choose_account).then_some("select_account")),
    ]
}

impl ProviderClient {
    /// The domain is that of the user's organisation (`hd`), not that of the address.
    pub(super) async fn identify_google(
        &self,
        provider: &Provider,
        response: &ProviderResponse<'_>,
    ) -> ProviderResult<ProviderIdentity> {
        let verified = self.verified_claims(provider, response).await?;
        let domain = verified.claims.get("hd").and_then(Value::as_str).map(str::to_owned);
        Ok(ProviderIdentity { domain, ..verified.identity(provider) })
    }
}
