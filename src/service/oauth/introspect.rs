//! Token introspection (RFC 7662). A token that the caller may not see is answered like one that does not exist.

use std::net::IpAddr;

use hellojohn_control::Slug;
use hellojohn_control::documents::ClientType;
use hellojohn_crypto::api_key::ApiKeySecret;
use hellojohn_crypto::jwt::{AccessClaims, KeyConfirmation};
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::login::first_factor::is_impersonation;
use hellojohn_domain::oauth::consent::join_scopes;
use serde::Serialize;
use serde_json::{Map, Value};
use subtle::ConstantTimeEq as _;

use super::{OAuthService, TenantHint};
use crate::access::{
    AccessPoint, AccessRequest, ClientProof, FactSource, Grant, PresentedClient, invalid_token,
};
use crate::request::login_target::TenantClient;
use crate::sessions::api_keys::CheckedApiKey;
use crate::sessions::presented_token::{KnownToken, TokenStanding};
use crate::sessions::start::may_refresh;
use crate::tokens::dpop::token_type_of;
use crate::tokens::subjects::subject_for;
use crate::tokens::{renew_organization_claims, user_claims};
use crate::{Code, Error, Result};

/// The caller.
#[derive(Debug)]
pub enum IntrospectionCaller {
    /// A resource server of the operator, which may see the tokens of every tenant (`INTROSPECT_BASIC_USER`).
    Operator,
    /// A confidential client, which may see tokens that were issued to it or are for its API.
    Client { presented: Box<PresentedClient>, ip: IpAddr },
}

/// The state of a token (RFC 7662 §2.2).
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub struct Introspection {
    /// Whether the token is valid now.
    pub active: bool,
    /// Granted scopes, separated by spaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scope: Option<String>,
    /// The client that got it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// The name by which applications know the user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    /// `Bearer` or `DPoP`, for access tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token_type: Option<&'static str>,
    /// Expiry, seconds since the epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exp: Option<i64>,
    /// Time of issue, seconds since the epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub iat: Option<i64>,
    /// Not valid before, seconds since the epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nbf: Option<i64>,
    /// The user, or the client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sub: Option<String>,
    /// The audiences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub aud: Vec<String>,
    /// The issuer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub iss: Option<String>,
    /// The token's id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jti: Option<String>,
    /// The tenant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tid: Option<String>,
    /// The session.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sid: Option<String>,
    /// The authentication level.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acr: Option<String>,
    /// When the user logged in, seconds since the epoch (RFC 9470 §6.2).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth_time: Option<i64>,
    /// The authentication methods (RFC 8176).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub amr: Vec<String>,
    /// The DPoP key to which it is bound. The caller must check the proof (RFC 9449 §6.2).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cnf: Option<KeyConfirmation>,
    /// Roles, permissions and the like, where the token has them.
    #[serde(flatten)]
    pub rights: Map<String, Value>,
}

impl Introspection {
    /// In an exchanged token, `act` names a client instead.
    pub fn impersonator_id(&self) -> Option<&str> {
        self.rights.get("act").filter(|_| is_impersonation(&self.amr))?.get("sub")?.as_str()
    }
}

impl OAuthService {
    /// The state of a token, as far as the caller may know it.
    ///
    /// # Errors
    /// `invalid_client`; `storage_unavailable` if a look-up fails.
    pub async fn introspect(
        &self,
        tenant_hint: &TenantHint,
        introspector: &IntrospectionCaller,
        token: &str,
    ) -> Result<Introspection> {
        let asker = match introspector {
            IntrospectionCaller::Operator => None,
            IntrospectionCaller::Client { presented, ip } => {
                let tenant_client = self.authenticate_client(tenant_hint, presented, *ip).await?;
                if tenant_client.client.client_type == ClientType::Public {
                    let detail =
                        "introspection needs a confidential client, because a public one proves nothing";
                    return Err(Error::new(Code::InvalidClient).detail(detail));
                }
                Some(tenant_client)
            }
        };
        // A tenant's own address knows the tenant's tokens only.
        let within = tenant_hint.slug()?;
        let read = || async {
            match OpaqueToken::parse(token) {
                Ok(token) => Box::pin(self.introspect_refresh(asker.as_ref(), &token)).await,
                Err(_) => self.introspect_access(asker.as_ref(), token).await,
            }
        };
        let answer = self.0.stores.check_token(read).await?;
        let answer =
            answer.filter(|answer| within.is_none_or(|slug| answer.tid.as_deref() == Some(slug.as_str())));
        Ok(answer.unwrap_or_default())
    }

    /// Whether these are the credentials of the operator's resource servers.
    pub fn is_operator(&self, presented: &PresentedClient) -> bool {
        let Some((user, password)) = &self.0.settings.introspector else { return false };
        let ClientProof::Basic(shown) = &presented.proof else { return false };
        let name = user.as_bytes().ct_eq(presented.client_id.as_bytes());
        let secret = password.expose().as_bytes().ct_eq(shown.expose().as_bytes());
        (name & secret).into()
    }

    /// Whether its client could use this refresh token now.
    pub(crate) async fn is_refreshable(&self, token: &OpaqueToken) -> Result<bool> {
        Ok(self.introspect_refresh(None, token).await?.is_some())
    }

    async fn introspect_access(
        &self,
        asker: Option<&TenantClient>,
        token: &str,
    ) -> Result<Option<Introspection>> {
        let (mut claims, user) = match self.verify_token_or_key(asker, token).await {
            Ok(live) => live,
            Err(error) if error.code() == Code::InvalidToken => return Ok(None),
            Err(error) => return Err(error),
        };
        if asker.is_some_and(|tenant_client| !may_see(tenant_client, &claims)) {
            return Ok(None);
        }
        let view = self.0.plane.view();
        let entry = Slug::parse(&claims.tid).ok().and_then(|slug| view.tenant(&slug));
        let username = entry.zip(user.as_ref());
        let mut username = username.and_then(|(entry, user)| user_claims::preferred_username(entry, user));
        let client = entry.and_then(|entry| entry.clients.get(claims.client_id.as_str()));
        // Quarkus checks its `required-claims` here too, and names its principal after `username`.
        if client.is_some_and(|client| client.keycloak_profile) {
            claims.rights.insert("azp".to_owned(), Value::from(claims.client_id.as_str()));
            if user.is_none() {
                username = claims.rights.get("preferred_username").and_then(Value::as_str).map(str::to_owned);
            }
        }
        Ok(Some(Introspection {
            active: true,
            scope: Some(claims.scope),
            client_id: Some(claims.client_id),
            username,
            token_type: Some(token_type_of(claims.cnf.is_some())),
            exp: Some(claims.exp),
            iat: Some(claims.iat),
            nbf: Some(claims.nbf),
            sub: Some(claims.sub),
            aud: claims.aud,
            iss: Some(claims.iss),
            jti: Some(claims.jti),
            tid: Some(claims.tid),
            sid: claims.sid,
            acr: claims.acr,
            auth_time: claims.auth_time,
            amr: claims.amr,
            cnf: claims.cnf,
            rights: claims.rights,
        }))
    }

    /// The claims and the user of a live access token or API key.
    pub(super) async fn verify_token_or_key(
        &self,
        asker: Option<&TenantClient>,
        token: &str,
    ) -> Result<(AccessClaims, Option<User>)> {
        match ApiKeySecret::parse(token) {
            Some(key) => Box::pin(self.verify_api_key(asker, &key)).await,
            None => self.0.authenticator.verify_live(token).await,
        }
    }

    /// A key counts as used only if the caller may see it.
    async fn verify_api_key(
        &self,
        asker: Option<&TenantClient>,
        secret: &ApiKeySecret,
    ) -> Result<(AccessClaims, Option<User>)> {
        let elsewhere = || invalid_token("the API key is for another audience");
        if asker.is_some_and(|asker| asker.entry.tenant.slug != *secret.tenant()) {
            return Err(elsewhere());
        }
        let key = self.0.sessions.check_api_key(secret, AccessPoint::Introspection, None).await?;
        let (claims, user) = match &key {
            CheckedApiKey::OfUser(key) => {
                (self.0.sessions.read_api_key_claims(key).await?, Some(key.user.clone()))
            }
            CheckedApiKey::OfOrganization(key) => {
                let view = self.0.plane.view();
                (self.0.tokens.claims_of_machine(&view, &key.entry, &key.machine, &key.grant), None)
            }
        };
        if asker.is_some_and(|asker| !may_see(asker, &claims)) {
            return Err(elsewhere());
        }
        self.0.sessions.note_api_key_use(&key).await;
        Ok((claims, user))
    }

    async fn introspect_refresh(
        &self,
        asker: Option<&TenantClient>,
        token: &OpaqueToken,
    ) -> Result<Option<Introspection>> {
        if asker.is_some_and(|tenant_client| tenant_client.entry.tenant.slug != *token.tenant()) {
            return Ok(None);
        }
        let view = self.0.plane.view();
        let Some(entry) = view.tenant(token.tenant()) else { return Ok(None) };
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let found = self.0.stores.find_refresh_token(&mut work, token).await?;
        let Some(KnownToken { family, standing: TokenStanding::Unused(unused) }) = found else {
            return Ok(None);
        };
        let user = work.users().find_by_id(family.user_id).await?;
        let now = self.0.clock.now();
        let client = entry
            .clients
            .get(&family.client_id)
            .filter(|client| client.id == family.client_uuid && may_refresh(client));
        let (Some(client), Some(user)) = (client, user) else { return Ok(None) };
        let grant = Grant::of_family(&family, &unused.scope);
        let request = AccessRequest {
            point: AccessPoint::Introspection,
            entry,
            client: Some(client),
            user: &user,
            grant,
            ip: None,
        };
        let Ok(allowed) = self.0.access.check(FactSource::Work(&mut work), request).await? else {
            return Ok(None);
        };
        let usable = family.is_live_at(now) && now < unused.expires_at;
        let known = asker.is_none_or(|tenant_client| tenant_client.client.id == family.client_uuid);
        let mut rights = Map::new();
        renew_organization_claims(&mut rights, client, allowed.grant.organization_claims());
        Ok((usable && known).then(|| Introspection {
            active: true,
            scope: Some(join_scopes(allowed.grant.scope())),
            client_id: Some(family.client_id.as_str().to_owned()),
            username: user_claims::preferred_username(entry, &user),
            exp: Some(unused.expires_at.secs()),
            iat: Some(unused.issued_at.secs()),
            sub: Some(subject_for(entry, client, &user)),
            iss: Some(view.issuer_of(entry)),
            tid: Some(family.tenant.as_str().to_owned()),
            sid: Some(family.id.to_string()),
            amr: family.amr,
            cnf: family.dpop_jkt.map(|jkt| KeyConfirmation { jkt }),
            rights,
            ..Introspection::default()
        }))
    }
}

/// Whether the token was issued to the client, names it as an audience, or is for an API that the client runs.
fn may_see(asker: &TenantClient, claims: &AccessClaims) -> bool {
    let TenantClient { entry, client, .. } = asker;
    // A client that was deleted and created again is another client.
    let mut names = claims.aud.iter().chain([&claims.client_id]);
    let is_own =
        names.any(|name| name == client.client_id.as_str()) && claims.iat >= client.created_at.secs();
    is_own && claims.tid == entry.tenant.slug.as_str() || runs_api_of(asker, claims)
}

/// Whether the token is for an API that the client runs.
pub(super) fn runs_api_of(TenantClient { entry, client, .. }: &TenantClient, claims: &AccessClaims) -> bool {
    let mut apis = entry.tenant.settings.apis_among(&claims.aud);
    claims.tid == entry.tenant.slug.as_str() && apis.any(|(_, api)| api.clients.contains(&client.client_id))
}
