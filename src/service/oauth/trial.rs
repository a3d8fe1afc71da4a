//! "Try it" of the console: a real login to a client, which returns to an address that the client has not registered.
//!
//! The `state` is a mark over client, address and PKCE challenge, so only a request that an administrator began is answered
//! there. The tokens are made to be looked at: their session is never stored.

use std::net::IpAddr;

use hellojohn_control::documents::GrantType;
use hellojohn_control::{ClientId, ScopeName, Slug};
use hellojohn_crypto::pkce::CodeChallenge;
use hellojohn_domain::oauth::consent::ADMIN_SCOPE;
use url::form_urlencoded::Serializer;

use super::authorize::MAX_LOGIN_MILLIS;
use super::authorize::request::invalid_parameter;
use super::client_authentication::check_enabled;
use super::grants::exchange_code::CodeRedemption;
use super::{OAuthService, Params, TenantHint};
use crate::audit::Requester;
use crate::request::login_target::TenantClient;
use crate::tokens::TokenSet;
use crate::{AdminRights, AdminTask, Code, Error, Result};

/// A trial of a client by an administrator.
#[derive(Clone, Copy)]
pub struct ClientTrial<'a> {
    /// The administrator's rights.
    pub rights: &'a AdminRights,
    pub tenant: &'a Slug,
    pub client_id: &'a ClientId,
    /// Where the login returns.
    pub return_address: &'a str,
    /// The PKCE verifier, which only the administrator's browser has.
    pub verifier: &'a str,
    /// The administrator's IP address, to which a service's login rules apply.
    pub ip: IpAddr,
}

impl std::fmt::Debug for ClientTrial<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClientTrial").field("client_id", self.client_id).finish_non_exhaustive()
    }
}

/// How a trial begins.
#[derive(Debug)]
pub enum TrialStart {
    /// With a login at this path and query of the issuer.
    LogIn(String),
    /// A service needs no user.
    Tokens(TokenSet),
}

impl OAuthService {
    /// Begins a trial with all scopes of the client.
    ///
    /// # Errors
    /// `forbidden`, `tenant_not_found`, `client_not_found`; `unauthorized_client` for one with neither grant.
    pub fn begin_trial(&self, trial: &ClientTrial<'_>) -> Result<TrialStart> {
        let tenant_client = self.tried_client(trial)?;
        if !tenant_client.client.grant_types.contains(&GrantType::AuthorizationCode) {
            if tenant_client.client.grant_types.contains(&GrantType::DeviceCode) {
                let detail =
                    "this login begins at the device: start it there, with the URLs of the tab Setup";
                return Err(Error::new(Code::UnauthorizedClient).detail(detail));
            }
            check_enabled(&tenant_client)
                .map_err(|_| invalid_parameter("the client is disabled, or its tenant is suspended"))?;
            return self
                .client_credentials(&tenant_client, &Params::default(), trial.ip, None)
                .map(TrialStart::Tokens);
        }
        let challenge = CodeChallenge::of(trial.verifier).text();
        let state =
            self.0.marker.sign(self.0.clock.now(), &marked(&tenant_client, trial.return_address, &challenge));
        // Nobody should be asked to give an application their administrator's rights for a test.
        let scopes =
            tenant_client.client.scopes.iter().map(ScopeName::as_str).filter(|scope| *scope != ADMIN_SCOPE);
        let scope = scopes.collect::<Vec<_>>().join(" ");
        // Without a scope the request would be for all of them.
        if scope.is_empty() && !tenant_client.client.scopes.is_empty() {
            return Err(invalid_parameter(
                "a trial does not ask for sys:admin, and the client has no other scope",
            ));
        }
        let query = Serializer::new(String::new())
            .append_pair("response_type", "code")
            .append_pair("client_id", trial.client_id.as_str())
            .append_pair("redirect_uri", trial.return_address)
            .append_pair("scope", &scope)
            .append_pair("state", &state)
            .append_pair("code_challenge", &challenge)
            .append_pair("code_challenge_method", "S256")
            .finish();
        Ok(TrialStart::LogIn(format!("/t/{}/oauth2/authorize?{query}", trial.tenant)))
    }

    /// Checks that an answer with this `state` belongs to the trial.
    ///
    /// # Errors
    /// As [`Self::begin_trial`]; `invalid_parameter` for the answer to another request.
    pub fn check_trial(&self, trial: &ClientTrial<'_>, state: &str) -> Result<()> {
        let challenge = CodeChallenge::of(trial.verifier).text();
        if self.is_trial(&self.tried_client(trial)?, trial.return_address, &challenge, state) {
            return Ok(());
        }
        Err(invalid_parameter("this browser has not begun this trial, or an hour has passed: begin again"))
    }

    /// The tokens that the client would get for the code.
    ///
    /// # Errors
    /// As [`Self::check_trial`]; `invalid_grant`.
    pub async fn finish_trial(
        &self,
        trial: &ClientTrial<'_>,
        requester: &Requester,
        state: &str,
        code: &str,
    ) -> Result<TokenSet> {
        self.check_trial(trial, state)?;
        let tenant_client = self.tried_client(trial)?;
        let pairs =
            [("code", code), ("redirect_uri", trial.return_address), ("code_verifier", trial.verifier)];
        let params = Params::new(pairs.map(|(name, value)| (name.to_owned(), value.into())));
        let params = params.map_err(|error| -> Error { invalid_parameter(error.to_string()) })?;
        Box::pin(self.exchange_code(requester, &tenant_client, &params, CodeRedemption::Trial)).await
    }

    /// Whether `state` is the mark of a trial with this address and challenge.
    pub(super) fn is_trial(
        &self,
        tenant_client: &TenantClient,
        address: &str,
        challenge: &str,
        state: &str,
    ) -> bool {
        let begun = self.0.marker.verify(state, &marked(tenant_client, address, challenge));
        begun.is_some_and(|begun| {
            self.0.clock.now().millis().saturating_sub(begun.millis()) <= MAX_LOGIN_MILLIS
        })
    }

    fn tried_client(&self, trial: &ClientTrial<'_>) -> Result<TenantClient> {
        trial.rights.check_task(AdminTask::Manage)?;
        trial.rights.check_tenant(trial.tenant)?;
        self.find_client(
            &TenantHint { path: Some(trial.tenant.clone()), ..TenantHint::default() },
            trial.client_id,
        )
    }
}

/// What the mark signs. The marks of other requests begin with a slug, which has no underscore.
fn marked(tenant_client: &TenantClient, address: &str, challenge: &str) -> Vec<u8> {
    format!("_trial\n{}\n{address:?}\n{challenge:?}", tenant_client.client.id).into_bytes()
}
