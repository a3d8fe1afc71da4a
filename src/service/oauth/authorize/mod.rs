//! The authorization endpoint (RFC 6749 §4.1; OpenID Connect Core §3.1.2).
//!
//! First the client and its redirect URI are checked. Until then errors are shown to the user and sent nowhere.
//! Afterwards every answer goes to the redirect URI, with the issuer (RFC 9207) and the unchanged `state`.
//!
//! After a login or a consent the browser repeats the same request, with a signed mark of when it began. The mark
//! tells a login made for this request from an earlier one (`prompt=login`). This endpoint stores nothing about an
//! unfinished request, so strangers cannot fill a table.

mod batched_code;
mod claims_parameter;
mod code;
mod consent_step;
mod current_login;
pub(super) mod id_token_hint;
mod impersonated_code;
mod organization_wish;
pub(super) mod outcome;
pub(super) mod pushed_request;
mod refused_user;
pub(super) mod request;

use hellojohn_control::documents::{Client, ResponseMode};
use hellojohn_control::{ClientId, Slug, Timestamp};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::jwt::ResponseParameters;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::return_to::{CHOICE_PARAM, MAX_RETURN_TO, ReturnTo};
use hellojohn_domain::organizations::OrganizationId;
use url::form_urlencoded;

use self::code::CodeRequest;
use self::current_login::CurrentLogin;
use self::pushed_request::PushedRequest;
use self::request::{
    AuthorizationRequest, TwoFactors, another_user_expected, invalid_parameter, missing_parameter,
};
use super::agents::explain_refused_redirect;
use super::grants::device::device_user_code;
use super::{AuthorizationResponse, AuthorizeOutcome, LoginPrompt, OAuthService, Params, TenantHint};
use crate::access::{AccessRefusal, check_client};
use crate::audit::{AccountAction, AccountEvent, Requester};
use crate::request::login_target::{TenantClient, check_redirect_uri};
use crate::{AdminRights, Code, Error, Result};

/// The parameter with the time at which the request began, signed.
pub(super) const BEGAN_PARAM: &str = "hj_begun";
/// How long a login may take.
pub(super) const MAX_LOGIN_MILLIS: i64 = 60 * 60 * 1000;

/// An authorization request with what the browser sent along.
#[derive(Debug)]
pub struct AuthorizeInput<'a> {
    /// The sender, for the audit log.
    pub requester: &'a Requester,
    /// `/t/{slug}/…`.
    pub path: Option<Slug>,
    /// The parameters.
    pub params: &'a Params,
    /// The sessions in the browser's cookie.
    pub sessions: &'a CookieTokens,
    /// The browser's cookie of an impersonation. Our own pages ignore it, because an impersonation shows none.
    pub impersonation: Option<&'a OpaqueToken>,
    /// The browser's form cookie. A mark is valid in the browser that got it, also after a login.
    pub browser: &'a SecretString,
    /// An access token. Only used if `AUTH_ALLOW_BEARER_SESSION` is on.
    pub bearer: Option<SecretString>,
    /// The answer on the consent page, if this request comes from there.
    pub consent_answer: Option<ConsentButton>,
}

/// The button that the user pressed on the consent page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConsentButton {
    /// Counts only for the organization that the page named, or for a login without one if it named none.
    Allow(Option<OrganizationId>),
    Deny,
}

/// A client and its redirect URI, both checked.
struct CheckedClient {
    tenant_client: TenantClient,
    redirect_uri: String,
    redirect_uri_sent: bool,
    state: Option<String>,
    mode: ResponseMode,
    issuer: String,
    pushed: Option<PushedRequest>,
    /// The client must push its requests, and has not pushed this one.
    lacks_push: bool,
}

impl OAuthService {
    /// Answers an authorization request.
    ///
    /// # Errors
    /// Before the redirect URI is checked: `client_not_found`, `client_disabled`, `tenant_not_found`,
    /// `tenant_suspended`, `invalid_parameter`. Later errors are part of the answer to the client.
    pub async fn authorize(&self, asked: &AuthorizeInput<'_>) -> Result<AuthorizeOutcome> {
        let proven = match self.check_client(asked.path.clone(), asked.params) {
            Ok(proven) => proven,
            // Only an agent can pass at the second try.
            Err(_) => {
                let found = self.find_enabled_client(asked.path.clone(), asked.params)?;
                self.check_redirect(Box::pin(self.with_published_redirect_uris(found)).await?, asked.params)?
            }
        };
        let decided = self.decide(asked, &proven).await;
        Ok(decided.unwrap_or_else(|error| {
            AuthorizeOutcome::Refused(proven.respond(Vec::new()), proven.tenant_client.name(), error)
        }))
    }

    /// The address that repeats this request as if it began now. A login page may be open for longer than the mark of
    /// its request is valid.
    ///
    /// # Errors
    /// As [`Self::authorize`] before the redirect URI is checked; `invalid_parameter` for a request that is too long.
    pub fn begin_anew(&self, asked: &AuthorizeInput<'_>) -> Result<ReturnTo> {
        self.return_to(
            asked,
            &self.find_enabled_client(asked.path.clone(), asked.params)?,
            self.0.clock.now(),
        )
    }

    /// Why a request is refused whoever logs in, if it is.
    ///
    /// # Errors
    /// `forbidden` for a request to a foreign tenant; `storage_unavailable`.
    pub(crate) async fn check_authorization_request(
        &self,
        rights: &AdminRights,
        path: Option<Slug>,
        params: &Params,
    ) -> Result<Option<Error>> {
        let hint = TenantHint { path, named: params.get("tenant_id").map(str::to_owned), token: None };
        if let Some(named) = hint.slug().ok().flatten().as_ref().or(hint.path.as_ref()) {
            rights.check_tenant(named)?;
        }
        // A tenant role learns nothing of a client that its tenant lacks.
        let (view, client_id) = (self.0.plane.view(), params.get("client_id").unwrap_or_default());
        let lacks = |own: &&Slug| view.tenant(own).is_none_or(|entry| !entry.clients.contains_key(client_id));
        let path = hint.path.or_else(|| rights.own_tenant().filter(lacks).cloned());
        let pushed = match self.open_pushed_request(path.clone(), params).await {
            Err(error) if error.code() == Code::InvalidRequestUri => return Ok(Some(error)),
            opened => opened?,
        };
        let params = pushed.as_ref().unwrap_or(params);
        Ok(self.check_client(path, params).and_then(|proven| proven.parse(params)).err())
    }

    /// Refuses a pushed request that [`Self::authorize`] would refuse whoever logs in.
    pub(super) async fn check_pushed_params(
        &self,
        tenant_client: &TenantClient,
        params: &Params,
    ) -> Result<()> {
        let proven = match self.check_redirect(tenant_client.clone(), params) {
            Ok(proven) => proven,
            Err(_) => {
                self.check_redirect(self.with_published_redirect_uris(tenant_client.clone()).await?, params)?
            }
        };
        proven.parse(params).map(drop)
    }

    /// Checks the client and the redirect URI.
    fn check_client(&self, path: Option<Slug>, params: &Params) -> Result<CheckedClient> {
        self.check_redirect(self.find_enabled_client(path, params)?, params)
    }

    pub(super) fn find_enabled_client(&self, path: Option<Slug>, params: &Params) -> Result<TenantClient> {
        let client_id = params
            .get("client_id")
            .ok_or_else(|| missing_parameter("client_id", "enter it in the application"))?;
        let named = params.get("tenant_id").map(str::to_owned);
        let tenant_hint = TenantHint { path, named, token: None };
        let client_id = self.parse_client_id(&tenant_hint, client_id)?;
        let tenant_client = self.find_client(&tenant_hint, &client_id)?;
        check_client(&tenant_client.entry, &tenant_client.client).map_err(|refusal| {
            let detail = match refusal {
                AccessRefusal::ClientDisabled => "the client is disabled: set enabled: true for it here",
                _ => "the tenant is suspended: set status: active for it here",
            };
            Error::from(refusal).detail(detail)
        })?;
        Ok(tenant_client)
    }

    fn check_redirect(&self, tenant_client: TenantClient, params: &Params) -> Result<CheckedClient> {
        let sent = params.get("redirect_uri");
        let [address, challenge, state] =
            ["redirect_uri", "code_challenge", "state"].map(|name| params.get(name).unwrap_or_default());
        let (redirect_uri, modes) = match choose_redirect_uri(&tenant_client.client, sent) {
            _ if device_user_code(params).is_some() => {
                (self.check_device_signature(&tenant_client, params)?, [ResponseMode::Query].as_slice())
            }
            Ok(registered) => (registered, tenant_client.client.response_modes.as_slice()),
            Err(_) if self.is_trial(&tenant_client, address, challenge, state) => {
                (address.to_owned(), [ResponseMode::Query].as_slice())
            }
            Err(error) => {
                return Err(explain_refused_redirect(&tenant_client.client, params.get("client_id"), error));
            }
        };
        // A request object is refused later. The client must be able to receive and recognise that error.
        let in_object = params.get("request").and_then(ResponseParameters::read).unwrap_or_default();
        let mode = params.get("response_mode").or(in_object.response_mode.as_deref());
        let mode = mode.and_then(parse_response_mode).filter(|mode| modes.contains(mode));
        let client = &tenant_client.client;
        let pushed = self.verify_pushed(client, params)?;
        // We make the requests of devices, protected sites and trials ourselves.
        let lacks_push = client.require_pushed_requests
            && pushed.is_none()
            && device_user_code(params).is_none()
            && client.proxy.as_ref().is_none_or(|proxy| !proxy.is_callback(&redirect_uri))
            && !self.is_trial(&tenant_client, address, challenge, state);
        Ok(CheckedClient {
            pushed,
            lacks_push,
            // An error about `response_mode` has to travel in a mode that the client may use.
            mode: mode.or(modes.first().copied()).unwrap_or(ResponseMode::Query),
            issuer: tenant_client.view.issuer_of(&tenant_client.entry),
            tenant_client,
            redirect_uri,
            redirect_uri_sent: sent.is_some(),
            state: params.get("state").map(str::to_owned).or(in_object.state),
        })
    }

    async fn decide(&self, asked: &AuthorizeInput<'_>, proven: &CheckedClient) -> Result<AuthorizeOutcome> {
        let (params, tenant_client) = (asked.params, &proven.tenant_client);
        let mut request = proven.parse(params)?;
        let now = self.0.clock.now();
        // A request that could not come back from the login page is refused with a session too. Otherwise it would work
        // for the developer, and fail for new users.
        if !request.prompt.none && may_exceed_return_to(params) {
            self.return_to(asked, tenant_client, now)?;
        }
        if let Some(cookie) = asked.impersonation
            && let Some(outcome) =
                Box::pin(self.issue_impersonated_code(asked, proven, &request, cookie)).await?
        {
            return Ok(outcome);
        }
        let begun = self.began_at(asked, tenant_client, now);
        let login = self.current_login(asked, tenant_client).await?;
        // The user logged in for this request as somebody else. Asking again would loop.
        let another = |login: &CurrentLogin| request.expected_user.is_some_and(|meant| meant != login.user);
        if begun.is_some() && login.as_ref().is_some_and(another) {
            return Err(another_user_expected());
        }
        let mut login = login.filter(|login| !another(login));
        let factors = self.0.login_service.second_factors();
        if let Some(login) = login.as_mut().filter(|_| request.is_privileged)
            && Box::pin(factors.has_unshown_factor(
                &tenant_client.entry.tenant,
                &login.account,
                login.grant.amr(),
            ))
            .await?
        {
            request.two_factors = TwoFactors::Required;
            // Rights over the account need its own factor.
            login.has_provider_mfa = false;
        }
        if let Some(login) = login.as_mut().filter(|_| request.two_factors != TwoFactors::NotRequested) {
            Box::pin(self.plan_step_up(&tenant_client.entry.tenant, login, request.two_factors)).await?;
        }
        // A login for this request that skipped the user's second factor. Asking again could loop.
        let weak = |login: &CurrentLogin| {
            request.two_factors == TwoFactors::Required && !login.has_two_factors() && !login.lacks_mfa
        };
        let answered = login.as_ref().is_some_and(|login| login.began_after(begun));
        let (tenant, client_id) = (&tenant_client.entry.tenant.slug, tenant_client.client.client_id.as_str());
        let event = AccountEvent {
            action: AccountAction::Authorize,
            ..AccountEvent::of_login(
                asked.requester,
                tenant,
                login.as_ref().map(|login| login.user),
                Some(client_id),
            )
        };
        if answered && login.as_ref().is_some_and(weak) {
            self.0.stores.record_access_refusal(&event, AccessRefusal::MfaRequired).await;
            let detail = "the application insists on a second factor: the user must log in with it";
            return Err(Error::new(Code::UnmetAuthenticationRequirements).detail(detail));
        }
        let login = login.filter(|login| login.satisfies(&request, begun, now));
        let Some(login) = login else {
            if answered {
                // The provider was told to authenticate again and did not. It would not do so the next time either.
                let detail = "the user's provider did not ask them to log in again";
                let refused = Err(Error::new(Code::LoginRequired).detail(detail));
                return Box::pin(self.0.stores.audit_refusal(&event, refused)).await;
            }
            if request.prompt.none {
                return Err(Error::new(Code::LoginRequired).detail(
                    "somebody must log in: the application asks again without prompt=none, if it wants that",
                ));
            }
            return self
                .login_prompt(asked, proven, &request, begun.unwrap_or(now))
                .map(AuthorizeOutcome::LogIn);
        };
        self.issue_code(&CodeRequest {
            input: asked,
            checked: proven,
            request: &request,
            login: &login,
            begun,
            now,
        })
        .await
    }

    /// When this request began, if it comes back from one of our pages.
    fn began_at(
        &self,
        asked: &AuthorizeInput<'_>,
        tenant_client: &TenantClient,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let mark = asked.params.get(BEGAN_PARAM)?;
        let begun = self.0.marker.verify(mark, &self.marked_text(asked, tenant_client))?;
        (now.millis().saturating_sub(begun.millis()) <= MAX_LOGIN_MILLIS).then_some(begun)
    }

    /// What the mark signs: the tenant, the browser and the whole request.
    fn marked_text(&self, asked: &AuthorizeInput<'_>, tenant_client: &TenantClient) -> Vec<u8> {
        let (tenant, browser) = (&tenant_client.entry.tenant.slug, asked.browser.expose());
        format!("{tenant}\n{browser}\n{}", query_of(asked.params, &tenant_client.client.client_id, None))
            .into_bytes()
    }

    /// The login page's parameters. It leads back to this request.
    fn login_prompt(
        &self,
        asked: &AuthorizeInput<'_>,
        proven: &CheckedClient,
        request: &AuthorizationRequest,
        begun: Timestamp,
    ) -> Result<LoginPrompt> {
        let TenantClient { entry, client, .. } = &proven.tenant_client;
        let hint = asked.params.get("login_hint");
        Ok(LoginPrompt {
            tenant: entry.tenant.slug.clone(),
            client_id: client.client_id.clone(),
            below_tenant: asked.path.is_some(),
            create: request.prompt.create && entry.tenant.settings.self_registration,
            two_factors: request.is_privileged || request.two_factors != TwoFactors::NotRequested,
            login_hint: hint.filter(|hint| hint.len() <= 320).map(str::to_owned),
            provider: self.hinted_provider(asked.params, &proven.tenant_client),
            ui_locales: asked.params.get("ui_locales").filter(|text| text.len() <= 128).map(str::to_owned),
            return_to: self.return_to(asked, &proven.tenant_client, begun)?,
        })
    }

    /// The provider that the request names, if the client accepts it.
    fn hinted_provider(&self, params: &Params, tenant_client: &TenantClient) -> Option<String> {
        // The user has been sent to log in before. Another redirect to the provider could loop.
        if params.get(BEGAN_PARAM).is_some() {
            return None;
        }
        let TenantClient { entry, client, .. } = tenant_client;
        let alias = params.get("kc_idp_hint").filter(|_| client.keycloak_profile);
        // The import writes Keycloak's aliases in lower case, with hyphens for other characters.
        let imported =
            |alias: &str| alias.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        let names =
            [params.get("idp_hint").map(str::to_owned), alias.map(str::to_owned), alias.map(imported)];
        names.into_iter().flatten().find(|name| {
            FirstFactor::provider(name)
                .is_some_and(|first| self.0.access.allows_method(entry, Some(client), &first))
        })
    }

    /// The address that repeats this request, with its mark.
    fn return_to(
        &self,
        asked: &AuthorizeInput<'_>,
        tenant_client: &TenantClient,
        begun: Timestamp,
    ) -> Result<ReturnTo> {
        let mark = self.0.marker.sign(begun, &self.marked_text(asked, tenant_client));
        let below = asked.path.as_ref().map_or_default(|slug| format!("/t/{slug}"));
        let path = format!(
            "{below}/oauth2/authorize?{}",
            query_of(asked.params, &tenant_client.client.client_id, Some(&mark))
        );
        path.parse().map_err(|_| {
            invalid_parameter("the request is too long to come back to after a login: 8192 bytes at most; shorten state in the application")
        })
    }
}

impl CheckedClient {
    /// Checks the other parameters.
    fn parse(&self, params: &Params) -> Result<AuthorizationRequest> {
        let tenant_client = &self.tenant_client;
        if self.lacks_push {
            return Err(invalid_parameter(
                "the client must push its authorization requests: switch on PAR in the application, or set \
                 require_pushed_requests: false for this client here",
            ));
        }
        match params.get("response_mode").map(parse_response_mode) {
            None => {}
            Some(Some(mode)) if tenant_client.client.response_modes.contains(&mode) => {}
            Some(_) => {
                return Err(invalid_parameter(
                    "response_mode must be one of the client's response_modes, by default query or form_post: correct it \
                     in the application, or add it here",
                ));
            }
        }
        AuthorizationRequest::parse(params, tenant_client)
    }

    fn respond(&self, mut params: Vec<(&'static str, String)>) -> AuthorizationResponse {
        params.extend(self.state.iter().map(|state| ("state", state.clone())));
        params.push(("iss", self.issuer.clone()));
        AuthorizationResponse { redirect_uri: self.redirect_uri.clone(), mode: self.mode, params }
    }
}

/// The redirect URI of the request, or the only registered one.
fn choose_redirect_uri(client: &Client, sent: Option<&str>) -> Result<String> {
    let mut registered = client.redirect_uris.iter();
    match sent {
        Some(sent) => check_redirect_uri(client, sent).map(|()| sent.to_owned()),
        None => match (registered.next(), registered.next()) {
            (Some(only), None) => Ok(only.clone()),
            _ => Err(missing_parameter(
                "redirect_uri",
                "enter it in the application, because the client has not exactly one registered here",
            )),
        },
    }
}

/// Parses `response_mode` (OAuth 2.0 Multiple Response Types §2.1, Form Post Response Mode §2).
fn parse_response_mode(name: &str) -> Option<ResponseMode> {
    match name {
        "query" => Some(ResponseMode::Query),
        "form_post" => Some(ResponseMode::FormPost),
        "fragment" => Some(ResponseMode::Fragment),
        _ => None,
    }
}

/// The parameters as a query, with `mark` in place of an old mark. An agent's URL becomes the name of its client, which
/// is what our pages know.
fn query_of(params: &Params, client_id: &ClientId, mark: Option<&str>) -> String {
    let mut query = form_urlencoded::Serializer::new(String::new());
    // The text that a mark signs has no choice, because the user makes that later.
    let is_kept = |name: &str| name != BEGAN_PARAM && (mark.is_some() || name != CHOICE_PARAM);
    for (name, value) in params.iter().filter(|(name, _)| is_kept(name)) {
        query.append_pair(name, if name == "client_id" { client_id.as_str() } else { value });
    }
    if let Some(mark) = mark {
        query.append_pair(BEGAN_PARAM, mark);
    }
    query.finish()
}

/// An estimate that spares ordinary requests the signing of a mark. An encoded byte takes three at most.
fn may_exceed_return_to(params: &Params) -> bool {
    const PATH_AND_MARK: usize = 256;
    let query: usize = params.iter().map(|(name, value)| 3 * (name.len() + value.len()) + 2).sum();
    PATH_AND_MARK + query > MAX_RETURN_TO
}
