//! GitHub, Enterprise Cloud and Enterprise Server: OAuth 2.0, and the user API for the user's identity.

use hellojohn_crypto::secret::SecretString;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::mapped_claims::mapped_claims;
use super::{
    KindDefaults, Parameters, Provider, ProviderAddress, ProviderClient, ProviderError, ProviderIdentity,
    ProviderRequest, ProviderResponse, ProviderResult,
};

const SITE: &str = "https://github.com";
/// The largest page of addresses that GitHub gives, and how many of them are read.
const PER_PAGE: usize = 100;
const PAGES: usize = 5;
/// The step that errors name.
const USER_API: &str = "user API";

pub(super) const DEFAULTS: KindDefaults =
    KindDefaults { name: "github", issuer: SITE, scopes: &["read:user", "user:email"] };

/// The answer of the token endpoint. It has the status 200 even for a refusal.
#[derive(Deserialize)]
struct GithubToken {
    access_token: Option<SecretString>,
}

#[derive(Deserialize)]
struct GithubUser {
    /// Never changes. The login name can change and be taken by somebody else.
    id: u64,
    name: Option<String>,
    avatar_url: Option<String>,
}

#[derive(Deserialize)]
struct GithubEmail {
    email: String,
    primary: bool,
    verified: bool,
}

/// The address of the site, without a slash at its end.
fn site(provider: &Provider) -> &str {
    provider.issuer().trim_end_matches('/')
}

pub(super) fn authorization_endpoint(provider: &Provider) -> String {
    format!("{}/login/oauth/authorize", site(provider))
}

/// GitHub knows no `max_age`, and one way to interrupt a login that it would otherwise repeat by itself.
pub(super) fn parameters<'a>(request: &ProviderRequest<'a>) -> Parameters<'a> {
    vec![("prompt", (request.new_login || request.choose_account).then_some("select_account"))]
}

/// github.com and Enterprise Cloud have the API on a host of its own; an Enterprise Server has it below its address.
fn api(site: &str) -> String {
    match site.strip_prefix("https://") {
        Some(host) if site == SITE || (host.ends_with(".ghe.com") && !host.contains('/')) => {
            format!("https://api.{host}")
        }
        _ => format!("{site}/api/v3"),
    }
}

fn unreadable() -> ProviderError {
    ProviderError::invalid_answer(USER_API, "not what it answers")
}

impl ProviderClient {
    pub(super) async fn identify_github(
        &self,
        provider: &Provider,
        response: &ProviderResponse<'_>,
    ) -> ProviderResult<ProviderIdentity> {
        let site = site(provider);
        // GitHub's issuer is a path below the site. An answer without `iss` is accepted.
        let own =
            |iss: &str| iss.strip_prefix(site).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        if !response.iss.is_none_or(own) {
            return Err(ProviderError::invalid_answer("callback", "the response is from another issuer"));
        }
        let token = self.github_token(provider, response).await?;
        let api = api(site);
        let profile: Map<String, Value> = self.ask(&format!("{api}/user"), &token).await?;
        let attributes = mapped_claims(&provider.settings.attributes, &profile);
        let account: GithubUser = serde_json::from_value(profile.into()).map_err(|_| unreadable())?;
        let address = self.github_address(provider, &api, &token).await?;
        Ok(ProviderIdentity {
            issuer: site.to_owned(),
            subject: account.id.to_string(),
            domain: address.domain(),
            address,
            given_name: account.name,
            picture: account.avatar_url,
            attributes,
            ..ProviderIdentity::default()
        })
    }

    /// The primary address, if GitHub has verified it.
    async fn github_address(
        &self,
        provider: &Provider,
        api: &str,
        token: &SecretString,
    ) -> ProviderResult<ProviderAddress> {
        for page in 1..=PAGES {
            let url = format!("{api}/user/emails?per_page={PER_PAGE}&page={page}");
            let addresses: Vec<GithubEmail> = self.ask(&url, token).await?;
            let is_last = addresses.len() < PER_PAGE;
            let primary = addresses.into_iter().find(|address| address.primary);
            if primary.is_some() || is_last {
                let email = primary.filter(|address| address.verified).map(|address| address.email);
                return Ok(ProviderAddress::judge(provider, email, Some(true)));
            }
        }
        Ok(ProviderAddress::Missing)
    }

    async fn github_token(
        &self,
        provider: &Provider,
        response: &ProviderResponse<'_>,
    ) -> ProviderResult<SecretString> {
        const WHAT: &str = "tokens";
        let failed = |error| ProviderError::Call { what: WHAT, error };
        let mut form = vec![
            ("client_id", provider.settings.client_id.as_str()),
            ("code", response.code.expose()),
            ("redirect_uri", &provider.redirect_uri),
        ];
        form.extend(provider.settings.pkce.then(|| ("code_verifier", response.verifier.expose())));
        form.extend(provider.client_secret.as_ref().map(|secret| ("client_secret", secret.expose())));
        let url = format!("{}/login/oauth/access_token", site(provider));
        let call = self.outbound.post(&url, &form).map_err(failed)?.accept("application/json");
        let answer = call.send().await.map_err(failed)?;
        let token =
            serde_json::from_slice::<GithubToken>(&answer.body).ok().and_then(|token| token.access_token);
        token.ok_or_else(|| ProviderError::refused(WHAT, &answer))
    }

    async fn ask<T: DeserializeOwned>(&self, url: &str, token: &SecretString) -> ProviderResult<T> {
        let failed = |error| ProviderError::Call { what: USER_API, error };
        let call =
            self.outbound.get(url).map_err(failed)?.bearer(token).accept("application/vnd.github+json");
        let answer = call.send().await.map_err(failed)?;
        match answer.status {
            200 => serde_json::from_slice(&answer.body).map_err(|_| unreadable()),
            _ => Err(ProviderError::refused(USER_API, &answer)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_api_is_where_each_kind_of_github_has_it() {
        assert_eq!(api(SITE), "https://api.github.com");
        assert_eq!(api("https://acme.ghe.com"), "https://api.acme.ghe.com");
        assert_eq!(api("https://git.acme.example"), "https://git.acme.example/api/v3");
    }
}
