//! Token exchange (RFC 8693): the client of an API gets a token with which it calls another API for the same user,
//! or for the same key of an organization.
//!
//! The new token belongs to the session of the old one, and has no row of its own.

use hellojohn_control::documents::{Client, GrantType, TenantApi, is_same_resource};
use hellojohn_control::{ClientId, ScopeName, TenantEntry, Timestamp};
use hellojohn_crypto::jwt::{API_KEY_CLAIM, AccessClaims};
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::sessions::api_key::ApiKeyId;
use hellojohn_domain::sessions::organization_key::OrganizationKey;
use hellojohn_store::pg::tokens::status::{ClaimedSession, SessionOfToken};

use crate::access::client_tokens::OrganizationMachine;
use crate::access::delegation::{MAX_ACTORS, allows_exchanged_scope, client_of_session, find_target};
use crate::access::{
    AccessPoint, AccessRefusal, AccessRequest, AllowedGrant, FactSource, Grant, GrantWidening,
};
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, Requester};
use crate::oauth::authorize::request::{invalid_parameter, may_not_use, missing_parameter};
use crate::oauth::introspect::runs_api_of;
use crate::oauth::{OAuthService, Params, TenantHint, scope};
use crate::request::login_target::TenantClient;
use crate::tokens::TokenSet;
use crate::tokens::authenticator::{TokenUser, token_user_in};
use crate::tokens::dpop::{ProvenKey, check_bearer_use};
use crate::tokens::exchanged::ExchangedGrant;
use crate::tokens::rights_claims::RightsClaims;
use crate::{Code, Error, Result};

/// The type of every token that an exchange gives (RFC 8693 §3).
pub const ACCESS_TOKEN_TYPE: &str = "urn:ietf:params:oauth:token-type:access_token";
/// The token itself tells what it is, so these mean the same.
const SUBJECT_TYPES: [&str; 3] =
    [ACCESS_TOKEN_TYPE, "urn:ietf:params:oauth:token-type:jwt", "urn:hellojohn:token-type:api_key"];

/// For whom a subject token speaks.
enum ExchangeSubject {
    User(Box<User>),
    OrganizationKey(ApiKeyId),
}

impl OAuthService {
    /// Whether the named client has the grant, or its tenant offers it. Nothing is proven yet.
    pub(super) fn knows_token_exchange(&self, hint: &TenantHint, client_id: &str) -> bool {
        let named =
            ClientId::parse(client_id).ok().and_then(|client_id| self.find_client(hint, &client_id).ok());
        named.is_some_and(|named| {
            named.client.grant_types.contains(&GrantType::TokenExchange)
                || named.entry.tenant.settings.offers_token_exchange()
        })
    }

    /// Answers a token exchange request (RFC 8693 §2.1).
    ///
    /// # Errors
    /// Those of RFC 8693 §2.2.2; `storage_unavailable`.
    pub(super) async fn exchange_token(
        &self,
        requester: &Requester,
        actor: &TenantClient,
        params: &Params,
        key: Option<&ProvenKey>,
    ) -> Result<TokenSet> {
        let TenantClient { view, entry, client } = actor;
        if !client.grant_types.contains(&GrantType::TokenExchange) {
            return Err(may_not_use("token_exchange"));
        }
        let (token, target) = (parse_subject_token(params)?, parse_target(params, entry, client)?);
        let (subject, user) = match self.verify_token_or_key(Some(actor), token).await {
            Ok(live) => live,
            Err(error) if error.code() == Code::InvalidToken => {
                return Err(unusable_subject(error.private_context().unwrap_or_default()));
            }
            Err(error) => return Err(error),
        };
        let holder = match (user, OrganizationKey::id_in_subject(&subject.sub)) {
            (Some(user), _) => ExchangeSubject::User(Box::new(user)),
            (None, Some(id)) => ExchangeSubject::OrganizationKey(id),
            (None, None) => return Err(unusable_subject("it has no user")),
        };
        if !runs_api_of(actor, &subject) {
            return Err(unusable_subject("it is for no API that lists the client"));
        }
        // The API has checked the proof of its caller, whose key it lacks. So the binding moves to the API's own key.
        if key.is_none() && check_bearer_use(subject.cnf.is_some()).is_err() {
            return Err(invalid_parameter(
                "subject_token is bound to a DPoP key, so the new token must be bound too: set require_dpop for this \
                 client here, and send a proof",
            ));
        }
        if subject.actors().count() >= MAX_ACTORS {
            return Err(invalid_parameter(format!(
                "subject_token has been exchanged {MAX_ACTORS} times, which is the limit: shorten the chain of calls"
            )));
        }
        let scope = choose_scope(actor, target, &subject, params)?;
        let exchanged =
            GrantWidening::Exchanged(client, &target.resource, &scope, Timestamp::from_secs(subject.exp));
        let (stores, tenant) = (&self.0.stores, &entry.tenant.slug);
        let (action, name) = (AccountAction::ExchangeToken, Some(client.client_id.as_str()));
        let event = match &holder {
            ExchangeSubject::User(user) => {
                let own = AccountEvent::on_own_account(requester, action, (tenant, user.id), name);
                match subject.impersonator_id() {
                    Some(id) => AccountEvent { actor: id.parse().ok(), ..own },
                    None => own,
                }
            }
            ExchangeSubject::OrganizationKey(id) => {
                let (outcome, target) = (AuditOutcome::Ok, Some(id.0));
                AccountEvent { requester, action, outcome, tenant, actor: None, target, client_id: name }
            }
        };
        let allowed = match Box::pin(self.decide_exchange(entry, &subject, &holder, exchanged)).await? {
            Ok(allowed) => allowed,
            Err(refusal) => {
                stores.record_access_refusal(&event, refusal).await;
                let why = match subject.impersonator_id() {
                    Some(_) => "the token of an impersonation cannot be exchanged",
                    None => refusal.explanation(),
                };
                return Err(Error::new(Code::InvalidTarget).detail(why));
            }
        };
        let rights = RightsClaims::of(entry, client, allowed.scope());
        let (rights, rights_expire_at) = match &holder {
            ExchangeSubject::User(user) => {
                let roles = self
                    .0
                    .sessions
                    .read_role_claims_alone(entry, (user.id, allowed.amr(), allowed.provenance()), &rights)
                    .await?;
                let roles = roles.with_organization_of(&allowed);
                (rights.of_access_token(user, &roles), roles.expires_at)
            }
            ExchangeSubject::OrganizationKey(_) => (rights.of_machine(&allowed), None),
        };
        let grant = ExchangedGrant {
            actor: client,
            subject: &subject,
            allowed: &allowed,
            rights,
            rights_expire_at,
            dpop_jkt: key.map(|key| key.jkt.clone()),
        };
        let access = self.0.tokens.issue_exchanged(view, entry, grant, self.0.clock.now())?;
        if let Some(key) = key {
            Box::pin(key.use_up(stores, &entry.tenant)).await?;
        }
        stores
            .commit_with_audit_without_waiting_for_disk(stores.begin(&entry.tenant).await?, &[event])
            .await?;
        metrics::counter!("hellojohn_token_exchanges_total").increment(1);
        Ok(TokenSet { access, refresh: None, refresh_expires_in: None, cookie: None, id: None })
    }

    async fn decide_exchange(
        &self,
        entry: &TenantEntry,
        subject: &AccessClaims,
        holder: &ExchangeSubject,
        exchanged: GrantWidening<'_>,
    ) -> Result<std::result::Result<AllowedGrant, AccessRefusal>> {
        let user: &User = match holder {
            ExchangeSubject::User(user) => user,
            ExchangeSubject::OrganizationKey(id) => {
                let machine =
                    OrganizationMachine::read(&self.0.stores, entry, *id).await.map_err(|error| {
                        if error.code() == Code::InvalidToken {
                            unusable_subject("the API key is revoked")
                        } else {
                            error
                        }
                    })?;
                return Ok(machine.decide(
                    entry,
                    Grant::of_access_token(subject, None).widened(exchanged),
                    None,
                ));
            }
        };
        let session = self.read_subject_session(entry, subject).await?;
        let of_session =
            client_of_session(entry, &session).ok_or_else(|| unusable_subject("the client is gone"))?;
        let request = AccessRequest {
            point: AccessPoint::TokenExchange,
            entry,
            client: Some(of_session),
            user,
            grant: Grant::of_access_token(subject, Some(session)).widened(exchanged),
            ip: None,
        };
        let verdict = self.0.access.check(FactSource::Stores(&self.0.stores), request).await?;
        Ok(verdict.map(|allowed| allowed.grant))
    }

    async fn read_subject_session(
        &self,
        entry: &TenantEntry,
        subject: &AccessClaims,
    ) -> Result<SessionOfToken> {
        let TokenUser { tenant, user, session, token_id: jti, .. } = token_user_in(subject)?;
        let claimed = ClaimedSession { tenant, jti, session, user };
        let status = self.0.stores.token_status(&entry.tenant, claimed).await?;
        let session = status.filter(|status| !status.denied).and_then(|status| status.session);
        session.ok_or_else(|| unusable_subject("the session is over"))
    }
}

fn parse_subject_token(params: &Params) -> Result<&str> {
    if params.get("actor_token").is_some() {
        return Err(invalid_parameter(
            "actor_token is not supported: leave it out, because the client is the actor",
        ));
    }
    if params.get("requested_token_type").is_some_and(|kind| kind != ACCESS_TOKEN_TYPE) {
        return Err(invalid_parameter(format!(
            "requested_token_type must be {ACCESS_TOKEN_TYPE}, or be left out"
        )));
    }
    if params.get("subject_token_type").is_none_or(|kind| !SUBJECT_TYPES.contains(&kind)) {
        return Err(invalid_parameter(format!("subject_token_type must be {ACCESS_TOKEN_TYPE}")));
    }
    params.get("subject_token").ok_or_else(|| {
        missing_parameter("subject_token", "send the access token or API key that the API has received")
    })
}

/// Some libraries send the API's URL as `audience`.
fn parse_target<'a>(params: &Params, entry: &'a TenantEntry, actor: &Client) -> Result<&'a TenantApi> {
    let mut urls = params.resources().chain(params.get("audience"));
    let url = urls.next().ok_or_else(|| missing_parameter("resource", "send the URL of the API to call"))?;
    if !urls.all(|other| is_same_resource(other, url)) {
        return Err(Error::new(Code::InvalidTarget).detail("an exchange is for one API: send one resource"));
    }
    find_target(entry, actor, url).ok_or_else(|| {
        Error::new(Code::InvalidTarget).detail(
            "the client may not exchange tokens for this resource: it must be an API of the tenant, and be among the \
             client's resources here",
        )
    })
}

/// The requested scopes, or else all that the exchange can give.
fn choose_scope(
    TenantClient { entry, client, .. }: &TenantClient,
    target: &TenantApi,
    subject: &AccessClaims,
    params: &Params,
) -> Result<Vec<ScopeName>> {
    // The scopes of a token limit what is done at its API. Those of a key limit all that is done with it.
    let is_of_key = subject.rights.contains_key(API_KEY_CLAIM);
    let is_limited = is_of_key || subject.aud.iter().any(|url| is_same_resource(url, &target.resource));
    let is_allowed = |scope: &ScopeName| {
        allows_exchanged_scope(entry, client, target, scope)
            && (!is_limited || subject.has_scope(scope.as_str()))
    };
    let Some(wanted) = scope::parse_scope(params.get("scope"))? else {
        let all: Vec<ScopeName> = target.scopes.iter().filter(|scope| is_allowed(scope)).cloned().collect();
        if is_of_key && all.is_empty() && !target.scopes.is_empty() {
            return Err(Error::new(Code::InvalidScope).detail(
                "the API key has no scope that both this API and the client list: make a key with such a scope",
            ));
        }
        return Ok(all);
    };
    if let Some(more) = wanted.iter().find(|scope| !is_allowed(scope)) {
        return Err(Error::new(Code::InvalidScope).detail(format!(
            "an exchange cannot give {more}: the API and the client must both list it, and so must an API key, or a \
             subject_token for the same API"
        )));
    }
    Ok(wanted)
}

/// All reasons give the same response, so that a client learns nothing about the tokens of others. The log has the reason.
fn unusable_subject(why: &str) -> Error {
    invalid_parameter(
        "subject_token must be an active token of a user, for an API that lists this client in its clients",
    )
    .context(why)
}
