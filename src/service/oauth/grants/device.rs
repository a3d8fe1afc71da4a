//! The device grant (RFC 8628).
//!
//! A user code leads to an ordinary authorization request, which we sign. If the user allows it, the device code becomes
//! its authorization code. So the grant has all the checks of the code flow.

use std::time::Duration;

use hellojohn_control::documents::{GrantType, Tenant};
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::user_code::UserCode;
use hellojohn_domain::login::return_to::CHOICE_PARAM;
use hellojohn_domain::oauth::authorization_code::AuthorizationCode;
use hellojohn_domain::sessions::refresh_token::TokenHash;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::oauth::device_requests::DeviceRequest;
use url::form_urlencoded::Serializer;
use uuid::Uuid;

use super::exchange_code::CodeRedemption;
use crate::access::PresentedClient;
use crate::audit::Requester;
use crate::oauth::authorize::BEGAN_PARAM;
use crate::oauth::authorize::request::{
    AuthorizationRequest, invalid_parameter, may_not_use, missing_parameter,
};
use crate::oauth::{OAuthService, Params, TenantHint};
use crate::request::limits::LimitedAction;
use crate::request::login_target::TenantClient;
use crate::tokens::TokenSet;
use crate::{Code, Error, Result};

const LIFETIME: Duration = Duration::from_secs(10 * 60);
const POLL_SECONDS: u16 = 5;
/// The parameters of a device that its authorization request keeps, beside those that name an API.
const KEPT: [&str; 7] =
    ["scope", "nonce", "code_challenge", "code_challenge_method", "acr_values", "max_age", "organization"];
const MAX_QUERY_BYTES: usize = 2048;
const USER_CODE_PARAM: &str = "hj_user_code";
const SIGNATURE_PARAM: &str = "hj_device";

/// The response to a device (RFC 8628 §3.2).
#[derive(Debug)]
pub struct DeviceCodes {
    pub device_code: OpaqueToken,
    pub user_code: UserCode,
    pub verification_uri: String,
    pub expires_in: Duration,
    pub poll_seconds: u16,
}

/// The user code, if this is the authorization request of a device. It is genuine once the request's client is checked.
pub fn device_user_code(params: &Params) -> Option<&str> {
    params.get(USER_CODE_PARAM)
}

impl OAuthService {
    /// Answers a device authorization request (RFC 8628 §3.1).
    ///
    /// # Errors
    /// Those of RFC 6749 §5.2; `too_many_requests`, `busy`, `storage_unavailable`.
    pub async fn start_device_grant(
        &self,
        requester: &Requester,
        hint: &TenantHint,
        presented: &PresentedClient,
        params: &Params,
    ) -> Result<DeviceCodes> {
        let tenant_client = self.authenticate_client(hint, presented, requester.ip).await?;
        let (tenant, rng) = (&tenant_client.entry.tenant, self.0.rng.as_ref());
        let user_code = UserCode::generate(rng);
        let parameters = authorization_query(&tenant_client, params, &user_code)?;
        self.0.limits.count_action(LimitedAction::Device, requester.ip, None).await?;
        let device_code = OpaqueToken::generate_of(TokenKind::DeviceCode, rng, &tenant.slug);
        let now = self.0.clock.now();
        let request = DeviceRequest {
            device_hash: TokenHash(device_code.hash()),
            client_uuid: tenant_client.client.id,
            parameters,
            is_allowed: None,
            expires_at: now.plus(LIFETIME),
        };
        let mut work = self.0.stores.begin(tenant).await?;
        if !work.device_requests().insert(&user_code.hash(), &request, now).await? {
            let detail = "too many devices of this client are waiting for their users: try again later";
            return Err(Error::busy(Duration::from_secs(60)).detail(detail));
        }
        work.commit().await?;
        let verification_uri = self.device_page_url(tenant);
        Ok(DeviceCodes {
            device_code,
            user_code,
            verification_uri,
            expires_in: LIFETIME,
            poll_seconds: POLL_SECONDS,
        })
    }

    /// The path of the authorization request that a typed user code stands for.
    ///
    /// # Errors
    /// `invalid_login_code`, `too_many_requests`, `storage_unavailable`.
    pub async fn find_device_request(
        &self,
        requester: &Requester,
        tenant: &Tenant,
        typed: &str,
    ) -> Result<String> {
        let (user_code, limits) = (UserCode::from_typed(typed), &self.0.limits);
        let look_up = Box::pin(self.find_unanswered(tenant, &user_code));
        let request = limits.count_guess(LimitedAction::Device, requester.ip, None, look_up).await?;
        let query = format!("{}&{USER_CODE_PARAM}={}", request.parameters, user_code.expose());
        let signature = self.0.marker.sign(request.expires_at, &signed_text(request.client_uuid, &query));
        Ok(format!("/t/{}/oauth2/authorize?{query}&{SIGNATURE_PARAM}={signature}", tenant.slug))
    }

    async fn find_unanswered(&self, tenant: &Tenant, user_code: &UserCode) -> Result<DeviceRequest> {
        let mut work = self.0.stores.read(tenant).await?;
        let request = work.device_requests().find_live(&user_code.hash(), self.0.clock.now()).await?;
        request.filter(|request| request.is_allowed.is_none()).ok_or_else(invalid_user_code)
    }

    /// Checks that [`Self::find_device_request`] made this authorization request. Otherwise a caller could change the
    /// scope, skip the question, or guess user codes without a rate limit. Returns the page that shows the outcome.
    pub(crate) fn check_device_signature(
        &self,
        TenantClient { entry, client, .. }: &TenantClient,
        params: &Params,
    ) -> Result<String> {
        let signed =
            params.iter().filter(|(name, _)| ![SIGNATURE_PARAM, BEGAN_PARAM, CHOICE_PARAM].contains(name));
        let query = Serializer::new(String::new()).extend_pairs(signed).finish();
        let signature = params.get(SIGNATURE_PARAM).unwrap_or_default();
        match self.0.marker.verify(signature, &signed_text(client.id, &query)) {
            Some(_) => Ok(format!("{}?answered=1", self.device_page_url(&entry.tenant))),
            None => Err(invalid_parameter("the request of the device was changed: enter its code again")),
        }
    }

    fn device_page_url(&self, tenant: &Tenant) -> String {
        format!("{}/t/{}/device", tenant.public_url(&self.0.settings.public_url), tenant.slug)
    }

    /// Answers the poll of a device (RFC 8628 §3.4).
    ///
    /// # Errors
    /// Those of RFC 8628 §3.5; `storage_unavailable`.
    pub(super) async fn poll_device_grant(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        params: &Params,
    ) -> Result<TokenSet> {
        let TenantClient { entry, client, .. } = tenant_client;
        if !client.grant_types.contains(&GrantType::DeviceCode) {
            return Err(may_not_use("device_code"));
        }
        let unknown = || {
            Error::new(Code::InvalidGrant)
                .detail("this client was given no such device_code: start a new login")
        };
        let text = params.get("device_code").ok_or_else(|| {
            missing_parameter("device_code", "the device must send the one that it was given")
        })?;
        let hash =
            TokenHash(OpaqueToken::parse_of(TokenKind::DeviceCode, text).map_err(|_| unknown())?.hash());
        let (mut work, now) = (self.0.stores.read(&entry.tenant).await?, self.0.clock.now());
        let request = work.device_requests().find(&hash).await?;
        let request = request.filter(|request| request.client_uuid == client.id).ok_or_else(unknown)?;
        work.rollback();
        match request.is_allowed {
            _ if now >= request.expires_at => Err(Code::ExpiredToken.into()),
            Some(false) => Err(Code::AccessDenied.into()),
            Some(true) => {
                Box::pin(self.redeem_code(requester, tenant_client, params, hash, CodeRedemption::Real)).await
            }
            None => {
                // One second allows for the network and for the clocks of the nodes.
                let count = async move |work: &mut UnitOfWork| {
                    work.device_requests().count_poll(&hash, now, POLL_SECONDS - 1).await
                };
                let is_in_time = Box::pin(self.0.stores.write_once(&entry.tenant, count)).await?;
                Err(Error::new(if is_in_time { Code::AuthorizationPending } else { Code::SlowDown }))
            }
        }
    }
}

/// Checks what the device asks for. Returns it as the query of an authorization request, without the user code.
fn authorization_query(
    tenant_client: &TenantClient,
    params: &Params,
    user_code: &UserCode,
) -> Result<String> {
    // Phishing relies on this grant, so no earlier consent counts.
    let mut pairs = vec![
        ("client_id", tenant_client.client.client_id.as_str()),
        ("response_type", "code"),
        ("prompt", "consent"),
    ];
    pairs.extend(
        params
            .iter()
            .filter(|(name, _)| KEPT.contains(name) || tenant_client.client.is_resource_parameter(name)),
    );
    let query = Serializer::new(String::new()).extend_pairs(&pairs).finish();
    if query.len() > MAX_QUERY_BYTES {
        return Err(invalid_parameter(format!(
            "the request is longer than {MAX_QUERY_BYTES} bytes: ask for less"
        )));
    }
    pairs.push((USER_CODE_PARAM, user_code.expose()));
    let params =
        Params::new(pairs.into_iter().map(|(name, value)| (name.to_owned(), SecretString::from(value))));
    AuthorizationRequest::parse(
        &params.map_err(|error| invalid_parameter(error.to_string()))?,
        tenant_client,
    )?;
    Ok(query)
}

/// Stores what the user has allowed under the device code. The account must be locked.
pub(crate) async fn allow_device(
    work: &mut UnitOfWork,
    user_code: &str,
    code: AuthorizationCode,
) -> Result<()> {
    let user_hash = UserCode::from_typed(user_code).hash();
    let request = work.device_requests().find_live(&user_hash, code.created_at).await?;
    let DeviceRequest { device_hash, expires_at, .. } = request.ok_or_else(invalid_user_code)?;
    if work.device_requests().answer(&user_hash, true).await? {
        return Ok(work
            .authorization_codes()
            .insert(&device_hash, &AuthorizationCode { expires_at, ..code })
            .await?);
    }
    match work.authorization_codes().find(&device_hash).await? {
        // The user has pressed the button twice.
        Some((first, _)) if first.user_id == code.user_id => Ok(()),
        Some(_) | None => Err(invalid_user_code()),
    }
}

/// Fails for a request that has an answer, so that no page calls a connected device refused.
pub(crate) async fn deny_device(work: &mut UnitOfWork, user_code: &str) -> Result<()> {
    let is_first = work.device_requests().answer(&UserCode::from_typed(user_code).hash(), false).await?;
    if is_first { Ok(()) } else { Err(invalid_user_code()) }
}

/// No other signed text begins like this.
fn signed_text(client: Uuid, query: &str) -> Vec<u8> {
    format!("/device\n{client}\n{query}").into_bytes()
}

fn invalid_user_code() -> Error {
    Error::new(Code::InvalidLoginCode)
        .detail("the user code is wrong, used or expired: start a new login at the device")
}
