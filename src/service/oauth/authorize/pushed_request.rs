//! Pushed authorization requests (RFC 9126).
//!
//! A `request_uri` stands for an ordinary authorization request, which we sign. The browser carries that request through
//! the login, so the short life of the `request_uri` does not limit the login.

use std::time::Duration;

use hellojohn_control::documents::Client;
use hellojohn_control::{Slug, Timestamp};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::login::return_to::{CHOICE_PARAM, MAX_RETURN_TO};
use hellojohn_domain::oauth::authorization_code::AuthorizingSession;
use hellojohn_domain::runtime::rng;
use hellojohn_store::UnitOfWork;
use url::form_urlencoded::{self, Serializer};
use uuid::Uuid;

use super::BEGAN_PARAM;
use super::request::invalid_parameter;
use crate::access::PresentedClient;
use crate::audit::Requester;
use crate::oauth::{OAuthService, Params, TenantHint};
use crate::request::login_target::TenantClient;
use crate::tokens::dpop::{ProvenKey, another_key};
use crate::{Code, Error, Result};

/// RFC 9126 §2.2.
const URI_PREFIX: &str = "urn:ietf:params:oauth:request_uri:";
/// How long a browser can open a `request_uri`.
const URI_LIFETIME: Duration = Duration::from_secs(60);
/// How long the signed request can lead to a code. A spent one is remembered for that long.
const REQUEST_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);
/// A browser drops the response to a first tap when it sends a second one, so its session may ask again (RFC 9126 §4).
const REPEATABLE_FOR: Duration = Duration::from_secs(30);
/// The rest of a `return_to` is for its path, the tenant and the mark.
const MAX_QUERY_BYTES: usize = MAX_RETURN_TO - 256;
const ID_PARAM: &str = "hj_pushed";
const SIGNATURE_PARAM: &str = "hj_pushed_mark";
/// The parameters that name or authenticate the client. The signature covers the client's id in their place.
const OF_CLIENT: [&str; 5] =
    ["client_id", "tenant_id", "client_secret", "client_assertion", "client_assertion_type"];

/// The response to a client that has pushed a request (RFC 9126 §2.2).
#[derive(Debug)]
pub struct PushedRequestUri {
    pub request_uri: String,
    pub expires_in: Duration,
}

/// A pushed request whose signature is valid.
#[derive(Debug, Clone, Copy)]
pub(super) struct PushedRequest {
    id: Uuid,
    client: Uuid,
    expires_at: Timestamp,
}

impl PushedRequest {
    /// Belongs into the transaction that stores the code.
    pub(super) async fn spend(
        self,
        work: &mut UnitOfWork,
        by: AuthorizingSession,
        now: Timestamp,
    ) -> Result<()> {
        let (AuthorizingSession::Browser(session) | AuthorizingSession::Family(session)) = by;
        // The nodes' clocks differ.
        let end = self.expires_at.plus(URI_LIFETIME);
        if work
            .pushed_requests()
            .spend((self.id, self.client), session, now, now.plus(REPEATABLE_FOR), end)
            .await?
        {
            Ok(())
        } else {
            Err(unusable_request())
        }
    }
}

impl OAuthService {
    /// The endpoint exists only for a tenant with `pushedRequests`. Without a tenant in the path, any such tenant counts.
    ///
    /// # Errors
    /// `route_not_found`.
    pub fn check_push_endpoint(&self, path: Option<&Slug>) -> Result<()> {
        let view = self.0.plane.view();
        let is_on = match path {
            Some(slug) => view.tenant(slug).is_some_and(|entry| entry.tenant.settings.pushed_requests),
            None => view.tenants().values().any(|entry| entry.tenant.settings.pushed_requests),
        };
        if is_on { Ok(()) } else { Err(switched_off()) }
    }

    /// Checks and stores an authorization request (RFC 9126 §2.1).
    ///
    /// # Errors
    /// Those of RFC 9126 §2.3; `route_not_found` without the tenant's `pushedRequests`; `busy`, `storage_unavailable`.
    pub async fn push_request(
        &self,
        requester: &Requester,
        hint: &TenantHint,
        presented: &PresentedClient,
        params: &Params,
    ) -> Result<PushedRequestUri> {
        let tenant_client = self.authenticate_client(hint, presented, requester.ip).await?;
        let TenantClient { view, entry, client } = &tenant_client;
        if !entry.tenant.settings.pushed_requests {
            return Err(switched_off());
        }
        if params.get("request_uri").is_some() {
            return Err(invalid_parameter("a pushed request cannot have a request_uri: leave it out"));
        }
        let (id, now) = (Uuid::from_bytes(rng::bytes(self.0.rng.as_ref())), self.0.clock.now());
        // A proof stands for `dpop_jkt`, and both must name one key (RFC 9449 §10.1).
        let dpop = &requester.dpop;
        let key = if dpop.has_proof() { ProvenKey::of_client(dpop, view, entry, client, now)? } else { None };
        let proven = key.as_ref().map(|key| key.jkt.as_str());
        let unnamed_jkt = match params.get("dpop_jkt") {
            Some(named) if proven.is_some_and(|proven| proven != named) => return Err(another_key()),
            Some(_) => None,
            None => proven,
        };
        let query =
            self.sign_pushed_query(&tenant_client, params, unnamed_jkt, id, now.plus(REQUEST_LIFETIME));
        if query.len() > MAX_QUERY_BYTES {
            return Err(invalid_parameter(format!(
                "the request is longer than {MAX_QUERY_BYTES} bytes: shorten state in the application"
            )));
        }
        Box::pin(self.check_pushed_params(&tenant_client, &parse_signed_query(&query)?)).await?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        if let Some(key) = &key {
            Box::pin(key.use_up_in(&mut work)).await?;
        }
        if !work.pushed_requests().insert(id, client.id, &query, now, now.plus(URI_LIFETIME)).await? {
            let detail = "too many pushed requests of this client are open: try again later";
            return Err(Error::busy(URI_LIFETIME).detail(detail));
        }
        work.commit().await?;
        Ok(PushedRequestUri { request_uri: format!("{URI_PREFIX}{}", id.simple()), expires_in: URI_LIFETIME })
    }

    /// The parameters that a pushed `request_uri` stands for. They replace all others (RFC 9101 §5). `None` for any
    /// other request.
    ///
    /// # Errors
    /// `invalid_request_uri`, `storage_unavailable`.
    pub async fn open_pushed_request(&self, path: Option<Slug>, params: &Params) -> Result<Option<Params>> {
        let Some(id) = params.get("request_uri").and_then(|uri| uri.strip_prefix(URI_PREFIX)) else {
            return Ok(None);
        };
        let found = self.find_enabled_client(path, params).ok();
        let Some(TenantClient { entry, client, .. }) =
            found.filter(|found| found.entry.tenant.settings.pushed_requests)
        else {
            return Ok(None);
        };
        let id = Uuid::try_parse(id).map_err(|_| unusable_request())?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let query = work.pushed_requests().find_open(id, client.id, self.0.clock.now()).await?;
        parse_signed_query(&query.ok_or_else(unusable_request)?).map(Some)
    }

    /// The pushed request that these parameters are, if they claim to be one.
    ///
    /// # Errors
    /// `invalid_request_uri` if they were changed, or are too old.
    pub(super) fn verify_pushed(&self, client: &Client, params: &Params) -> Result<Option<PushedRequest>> {
        let Some(id) = params.get(ID_PARAM) else { return Ok(None) };
        let unsigned = ["client_id", "tenant_id", SIGNATURE_PARAM, BEGAN_PARAM, CHOICE_PARAM];
        let signed = params.iter().filter(|(name, _)| !unsigned.contains(name));
        let query = Serializer::new(String::new()).extend_pairs(signed).finish();
        let signature = params.get(SIGNATURE_PARAM).unwrap_or_default();
        let expires_at = self.0.marker.verify(signature, &signed_text(client, &query));
        let expires_at = expires_at.filter(|end| self.0.clock.now() < *end).ok_or_else(unusable_request)?;
        let id = Uuid::try_parse(id).map_err(|_| unusable_request())?;
        Ok(Some(PushedRequest { id, client: client.id, expires_at }))
    }

    /// The query of the authorization request, without the client's credentials and without parameters of our own.
    fn sign_pushed_query(
        &self,
        TenantClient { entry, client, .. }: &TenantClient,
        params: &Params,
        dpop_jkt: Option<&str>,
        id: Uuid,
        expires_at: Timestamp,
    ) -> String {
        let kept = params.iter().filter(|(name, _)| !OF_CLIENT.contains(name) && !name.starts_with("hj_"));
        let query = Serializer::new(String::new())
            .extend_pairs(kept)
            .extend_pairs(dpop_jkt.map(|jkt| ("dpop_jkt", jkt)))
            .append_pair(ID_PARAM, &id.to_string())
            .finish();
        let signature = self.0.marker.sign(expires_at, &signed_text(client, &query));
        let names = Serializer::new(String::new())
            .append_pair("client_id", client.client_id.as_str())
            .append_pair("tenant_id", entry.tenant.slug.as_str())
            .finish();
        format!("{names}&{query}&{SIGNATURE_PARAM}={signature}")
    }
}

fn parse_signed_query(query: &str) -> Result<Params> {
    let pairs = form_urlencoded::parse(query.as_bytes()).into_owned();
    Params::new(pairs.map(|(name, value)| (name, SecretString::from(value))))
        .map_err(|error| invalid_parameter(error.to_string()))
}

/// No other signed text begins like this.
fn signed_text(client: &Client, query: &str) -> Vec<u8> {
    format!("/pushed\n{}\n{query}", client.id).into_bytes()
}

fn switched_off() -> Error {
    Error::new(Code::RouteNotFound)
        .detail("pushed authorization requests are off: set settings.pushedRequests for the tenant here")
}

fn unusable_request() -> Error {
    Error::new(Code::InvalidRequestUri).detail(
        "the pushed request is unknown, changed, used or expired: start a new login in the application",
    )
}
