//! Parses an authorization request (RFC 6749 §4.1.1, RFC 7636 §4.3, OpenID Connect Core §3.1.2.1). The client and
//! its redirect URI are checked before, so every error goes to the client.

use hellojohn_control::documents::{Client, ClientOrganizations, ClientType, GrantType};
use hellojohn_control::{ScopeName, TenantEntry};
use hellojohn_crypto::jwt::is_dpop_thumbprint;
use hellojohn_crypto::pkce::CodeChallenge;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::mfa::{LOA_ONE, LOA_TWO};
use hellojohn_domain::oauth::consent::is_privileged_scope;
use hellojohn_domain::organizations::{OrganizationId, OrganizationRef};

use super::claims_parameter::{LoginConditions, parse_login_conditions};
use super::id_token_hint::hinted_login;
use crate::access::longest_login_age;
use crate::oauth::grants::device::device_user_code;
use crate::oauth::{Params, scope};
use crate::request::login_target::TenantClient;
use crate::tokens::subjects::user_of_subject;
use crate::{Code, Error, Result};

/// Longest nonce, in bytes.
const MAX_NONCE: usize = 1024;

/// `parse_prompt` (OpenID Connect Core §3.1.2.1, Initiating User Registration 1.0 §3).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Prompt {
    /// Show no page.
    pub(super) none: bool,
    /// Log in again.
    pub(crate) login: bool,
    /// Ask for consent again.
    pub(crate) consent: bool,
    /// Offer a registration.
    pub(super) create: bool,
    /// Ask for the organization again.
    pub(super) organization: bool,
}

/// Whether the client wants two factors.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TwoFactors {
    /// No.
    NotRequested,
    /// Ask for them. Users without a second factor get in all the same.
    Preferred,
    /// Users without a second factor must set one up.
    Required,
}

/// A parsed authorization request.
#[derive(Debug, Clone)]
pub(crate) struct AuthorizationRequest {
    pub(crate) scope: Vec<ScopeName>,
    pub(crate) resources: Vec<String>,
    pub(crate) nonce: Option<String>,
    pub(crate) challenge: Option<[u8; 32]>,
    /// The DPoP key to which the code is bound.
    pub(crate) dpop_jkt: Option<String>,
    pub(super) prompt: Prompt,
    /// Longest time since the login, in seconds.
    pub(super) max_age: Option<u64>,
    /// Whether a scope gives rights over the account or the installation.
    pub(super) is_privileged: bool,
    /// Whether the client wants two factors.
    pub(super) two_factors: TwoFactors,
    /// The user that the client expects (`id_token_hint`, or `sub` in `claims`).
    pub(super) expected_user: Option<UserId>,
    pub(crate) organization: Option<OrganizationRef>,
    /// The organization in `id_token_hint`.
    pub(super) hinted_organization: Option<OrganizationId>,
}

impl AuthorizationRequest {
    /// Parses the parameters.
    ///
    /// # Errors
    /// Those of RFC 6749 §4.1.2.1 and OpenID Connect Core §3.1.2.6.
    pub(crate) fn parse(params: &Params, tenant_client: &TenantClient) -> Result<Self> {
        let client = &tenant_client.client;
        refuse_unsupported(params)?;
        let asked = params.get("claims").map(parse_login_conditions).transpose()?.unwrap_or_default();
        match params.get("response_type") {
            Some("code") => {}
            Some(_) => {
                let detail =
                    "response_type must be code: choose the authorization code flow in the application";
                return Err(Error::new(Code::UnsupportedResponseType).detail(detail));
            }
            None => {
                return Err(missing_parameter(
                    "response_type",
                    "have the application send response_type=code",
                ));
            }
        }
        let (grant, name) = match device_user_code(params) {
            Some(_) => (GrantType::DeviceCode, "device_code"),
            None => (GrantType::AuthorizationCode, "authorization_code"),
        };
        if !client.grant_types.contains(&grant) {
            return Err(may_not_use(name));
        }
        let wanted = scope::parse_known_scope(&tenant_client.entry, client, params.get("scope"))?;
        let max_age = params.get("max_age").map(|text| {
            let digits =
                !text.is_empty() && text.len() <= 10 && text.bytes().all(|byte| byte.is_ascii_digit());
            digits.then(|| text.parse().ok()).flatten().ok_or_else(|| {
                invalid_parameter("max_age is no number of seconds: correct it in the application")
            })
        });
        let max_age = max_age.transpose()?;
        let nonce = params.get("nonce");
        if nonce.is_some_and(|nonce| nonce.len() > MAX_NONCE) {
            return Err(invalid_parameter(
                "nonce is longer than 1024 bytes: have the application send a shorter one",
            ));
        }
        // It is stored with the code, and PostgreSQL texts cannot contain NUL.
        if nonce.is_some_and(|nonce| nonce.chars().any(char::is_control)) {
            return Err(invalid_parameter(
                "nonce has a control character in it: have the application send letters and digits",
            ));
        }
        let resources = scope::parse_resources(params, &tenant_client.entry, client)?;
        let scope = scope::check_scope(&tenant_client.entry, client, wanted, &resources)?;
        let is_privileged = scope.iter().any(|scope| is_privileged_scope(scope.as_str()));
        let hint = params.get("id_token_hint").map(|token| hinted_login(tenant_client, token)).transpose()?;
        Ok(Self {
            scope,
            resources,
            nonce: nonce.map(str::to_owned),
            challenge: parse_challenge(params, client)?,
            dpop_jkt: parse_dpop_jkt(params, client)?,
            prompt: parse_prompt(params, &tenant_client.entry, client)?,
            max_age: longest_login_age(Some(client), max_age, is_privileged),
            is_privileged,
            two_factors: parse_two_factors(params, &asked)?,
            expected_user: parse_expected_user(
                tenant_client,
                hint.map(|(user, _)| user),
                asked.sub.as_deref(),
            )?,
            organization: parse_login_organization(params, &tenant_client.entry, client)?,
            hinted_organization: hint.and_then(|(_, organization)| organization),
        })
    }
}

/// The organization that a new login names, by the parameter or by Keycloak's scope.
pub(crate) fn parse_login_organization(
    params: &Params,
    entry: &TenantEntry,
    client: &Client,
) -> Result<Option<OrganizationRef>> {
    let in_scope = || scope::find_organization_in_scope(entry, client, params.get("scope")?);
    Ok(parse_organization(params, client)?.or_else(in_scope))
}

/// The parameter `organization`. A client without organizations ignores it.
pub(crate) fn parse_organization(params: &Params, client: &Client) -> Result<Option<OrganizationRef>> {
    let named = params.get("organization").filter(|_| client.organizations != ClientOrganizations::Off);
    named
        .map(OrganizationRef::parse)
        .transpose()
        .map_err(|why| invalid_parameter(format!("organization {why}")))
}

/// Whether the client wants two factors. `claims` can require them; `acr_values` is only a preference (OpenID
/// Connect Core §5.5.1.1).
fn parse_two_factors(params: &Params, asked: &LoginConditions) -> Result<TwoFactors> {
    let names = |name| asked.acr.iter().any(|acr| acr == name);
    if asked.essential && !asked.acr.is_empty() {
        return match (names(LOA_ONE), names(LOA_TWO)) {
            (true, _) => Ok(TwoFactors::NotRequested),
            (false, true) => Ok(TwoFactors::Required),
            (false, false) => {
                let detail = "the application insists on an unknown acr: have it ask for loa:1 or loa:2";
                Err(Error::new(Code::UnmetAuthenticationRequirements).detail(detail))
            }
        };
    }
    // The first known value counts: they are in order of preference (§3.1.2.1).
    let mut wishes = params.get("acr_values").unwrap_or_default().split(' ');
    let wished = wishes.find(|acr| [LOA_ONE, LOA_TWO].contains(acr)) == Some(LOA_TWO);
    Ok(if wished || names(LOA_TWO) { TwoFactors::Preferred } else { TwoFactors::NotRequested })
}

/// The user that the client expects. Both parameters must name the same one.
fn parse_expected_user(
    tenant_client: &TenantClient,
    hinted: Option<UserId>,
    sub: Option<&str>,
) -> Result<Option<UserId>> {
    let Some(sub) = sub else { return Ok(hinted) };
    let named = if tenant_client.client.keeps_former_subjects() {
        user_of_subject(tenant_client.entry.tenant.slug.as_str(), sub)
    } else {
        sub.parse().map_err(|_| another_user_expected().context("sub is nobody's"))?
    };
    match hinted {
        Some(hinted) if hinted != named => {
            let detail = "id_token_hint and claims name two users: have the application send one of them";
            Err(invalid_parameter(detail))
        }
        Some(_) | None => Ok(Some(named)),
    }
}

/// Refuses parameters that change the meaning of a request and are not supported here.
fn refuse_unsupported(params: &Params) -> Result<()> {
    const PLAIN: &str = "request objects are not supported: switch them off in the application";
    let unsupported = [
        ("request", Code::RequestNotSupported, PLAIN),
        ("request_uri", Code::RequestUriNotSupported, PLAIN),
        (
            "registration",
            Code::RegistrationNotSupported,
            "clients cannot register themselves: an administrator registers the application here",
        ),
    ];
    match unsupported.into_iter().find(|(name, ..)| params.get(name).is_some()) {
        Some((_, code, detail)) => Err(Error::new(code).detail(detail)),
        None => Ok(()),
    }
}

/// The PKCE challenge. S256 only; the client's document says whether it may be missing.
fn parse_challenge(params: &Params, client: &Client) -> Result<Option<[u8; 32]>> {
    match (params.get("code_challenge"), params.get("code_challenge_method")) {
        // A device code never passes through a browser.
        (None, None) if device_user_code(params).is_some() => Ok(None),
        (None, None) if client.require_pkce => Err(invalid_parameter(match client.client_type {
            ClientType::Public => {
                "the parameter code_challenge is missing: switch on PKCE with the method S256 in the application"
            }
            ClientType::Confidential => {
                "the parameter code_challenge is missing: switch on PKCE with the method S256 in the application, \
                 or set require_pkce: false for this client here"
            }
        })),
        (None, None) => Ok(None),
        (None, Some(_)) => Err(invalid_parameter(
            "code_challenge_method comes without code_challenge: the application must send both",
        )),
        (Some(text), Some("S256")) => CodeChallenge::parse(text)
            .map(|challenge| Some(challenge.0))
            .map_err(|error| invalid_parameter(error.to_string())),
        (Some(_), Some(_) | None) => Err(invalid_parameter(
            "code_challenge_method must be S256: choose it for PKCE in the application",
        )),
    }
}

/// RFC 9449 §10. The parameter is ignored for a client without DPoP, as its proofs are.
fn parse_dpop_jkt(params: &Params, client: &Client) -> Result<Option<String>> {
    match params.get("dpop_jkt").filter(|_| client.require_dpop) {
        Some(jkt) if !is_dpop_thumbprint(jkt) => Err(invalid_parameter(
            "dpop_jkt must be the SHA-256 thumbprint of the DPoP key in base64url: correct it in the application",
        )),
        jkt => Ok(jkt.map(str::to_owned)),
    }
}

fn parse_prompt(params: &Params, entry: &TenantEntry, client: &Client) -> Result<Prompt> {
    let leaves_choice = client.organizations != ClientOrganizations::Off
        && matches!(parse_login_organization(params, entry, client), Ok(None));
    let mut prompt = Prompt::default();
    for name in params.get("prompt").unwrap_or_default().split(' ').filter(|name| !name.is_empty()) {
        match name {
            "none" => prompt.none = true,
            // The page with the organizations also leads to another account.
            "select_account" if leaves_choice => prompt.organization = true,
            // A login lets the user choose another account.
            "login" | "select_account" => prompt.login = true,
            "consent" => prompt.consent = true,
            "create" => prompt.create = true,
            _ => {
                return Err(invalid_parameter(
                    "prompt must be of none, login, consent, select_account, create: correct it in the application",
                ));
            }
        }
    }
    if prompt.none && (prompt.login || prompt.consent || prompt.create || prompt.organization) {
        return Err(invalid_parameter(
            "prompt=none excludes every other prompt: have the application send it alone",
        ));
    }
    Ok(prompt)
}

/// The error for a login as somebody else than the application expects.
pub(super) fn another_user_expected() -> Error {
    let detail = "the application expects another user: log in with the account that you used there";
    Error::new(Code::LoginRequired).detail(detail)
}

/// The error for a grant that is not among those of the client.
pub(crate) fn may_not_use(grant: &'static str) -> Error {
    let detail = format!("the client may not use {grant}: add it to the client's grant_types here");
    Error::new(Code::UnauthorizedClient).detail(detail)
}

pub(crate) fn missing_parameter(name: &'static str, remedy: &'static str) -> Error {
    invalid_parameter(format!("the parameter {name} is missing: {remedy}"))
}

pub(crate) fn invalid_parameter(text: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::bad_input(Code::InvalidParameter, text)
}
