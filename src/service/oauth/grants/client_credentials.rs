//! The client credentials grant (RFC 6749 §4.4). Uses no database, so it works while PostgreSQL is down.
//! Only a DPoP proof is stored there.

use std::net::IpAddr;

use hellojohn_control::ScopeName;
use hellojohn_control::documents::GrantType;

use crate::access::client_tokens::grant_of_client;
use crate::oauth::authorize::request::may_not_use;
use crate::oauth::{OAuthService, Params, scope};
use crate::request::login_target::TenantClient;
use crate::tokens::TokenSet;
use crate::{Code, Error, Result};

/// Scopes about a user. This grant has none (OpenID Connect Core §3.1.2.1, §11).
const USER_SCOPES: [&str; 2] = ["openid", "offline_access"];

impl OAuthService {
    /// Issues an access token for the client itself.
    ///
    /// # Errors
    /// `unauthorized_client`, `invalid_scope`, `invalid_target`.
    pub(crate) fn client_credentials(
        &self,
        tenant_client: &TenantClient,
        params: &Params,
        ip: IpAddr,
        dpop_jkt: Option<String>,
    ) -> Result<TokenSet> {
        let TenantClient { view, entry, client } = tenant_client;
        if !client.grant_types.contains(&GrantType::ClientCredentials) {
            return Err(may_not_use("client_credentials"));
        }
        let is_about_user = |scope: &ScopeName| USER_SCOPES.contains(&scope.as_str());
        let mut wanted = scope::parse_scope(params.get("scope"))?;
        // Keycloak's libraries ask for `openid` in every grant.
        if let Some(wanted) = wanted.as_mut().filter(|_| client.keycloak_profile) {
            wanted.retain(|scope| !is_about_user(scope));
        }
        let user_scope = wanted.iter().flatten().find(|scope| is_about_user(scope)).cloned();
        let resources = scope::parse_resources(params, entry, client)?;
        let mut scope = scope::check_scope(entry, client, wanted, &resources)?;
        if let Some(user_scope) = user_scope {
            return Err(Error::new(Code::InvalidScope)
                .detail(format!("{user_scope} is about a user, and there is none: leave it out")));
        }
        scope.retain(|scope| !is_about_user(scope));
        let now = self.0.clock.now();
        let end = now.plus(self.0.tokens.lifetimes().access_of(entry, client));
        let grant = grant_of_client(entry, client, (&scope, &resources), (now, end), Some(ip))?;
        let access = self.0.tokens.issue_for_client(view, entry, client, &grant, dpop_jkt, now)?;
        Ok(TokenSet { access, refresh: None, refresh_expires_in: None, cookie: None, id: None })
    }
}
