//! Exchange a refresh token for its successor.
//!
//! This takes two statements: one reads the token, its family, its account and the roles; the other one rotates the token, but
//! only if nothing changed since. If many requests present one token at the same time, one rotates it, and the others read again and
//! see the result. Every invalid token gets the same answer; the log has the reason. Rare branches box their futures, to keep
//! that of the common one small.

use std::net::IpAddr;
use std::time::Duration;

use hellojohn_control::documents::{Client, ClientOrganizations, ClientType};
use hellojohn_control::{ClientId, ScopeName, Slug, TenantEntry, Timestamp, View};
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_crypto::sealed_successor::open_successor;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::oauth::consent::OFFLINE_SCOPE;
use hellojohn_domain::organizations::{OrganizationId, OrganizationRef};
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::sessions::refresh_token::{
    CurrentToken, FamilyGrant, RefreshToken, RevocationReason, TokenFamily,
};
use hellojohn_store::Database;
use hellojohn_store::pg::sessions::refresh_rotation::TokenWithUser;
use uuid::Uuid;

use crate::access::{AccessPoint, AccessRequest, AllowedGrant, FactSource, Grant, GrantWidening};
use crate::audit::{AccountAction, AccountEvent, AuditEvent as _, AuditOutcome, Requester};
use crate::hooks::{ClaimsRequest, ClaimsTrigger, HookValues};
use crate::sessions::Sessions;
use crate::sessions::hook_values::uses_hook;
use crate::sessions::new_token::NewTokenTerms;
use crate::sessions::presented_token::{
    KnownToken, TokenKeeping, TokenStanding, locator_of, takes_late_retries,
};
use crate::sessions::refresh_writes::{FamilyChange, RefreshedSession};
use crate::sessions::start::may_refresh;
use crate::tokens::dpop::ProvenKey;
use crate::tokens::rights_claims::RightsClaims;
use crate::tokens::{AuthorizedGrant, TokenSet, allowed_scopes};
use crate::{Code, Error, Result};

/// The request to exchange a refresh token.
#[derive(Debug, Clone)]
pub struct RefreshRequest {
    /// The token as sent.
    pub token: SecretString,
    /// If given, the token must belong to this tenant.
    pub tenant: Option<Slug>,
    /// If given, the token must belong to this client.
    pub client_id: Option<ClientId>,
    /// The organization that the session is to switch to.
    pub organization: Option<OrganizationRef>,
    /// The further parameters of the token endpoint.
    pub at_token_endpoint: Option<AuthenticatedRefresh>,
}

/// A refresh at the token endpoint, by an authenticated client (RFC 6749 §6).
#[derive(Debug, Clone)]
pub struct AuthenticatedRefresh {
    /// Id of the client document.
    pub client_uuid: Uuid,
    /// The scope of the new access token; by default that of the session.
    pub scope: Option<Vec<ScopeName>>,
    /// The audience of the new access token (RFC 8707 §2.2); by default that of the session.
    pub resources: Vec<String>,
}

/// Why a token is invalid. For the log, never for the answer.
type InvalidityReason = &'static str;

/// A presented token and what belongs to it.
#[derive(Clone, Copy)]
struct PresentedRefresh<'a> {
    requester: &'a Requester,
    exchange: &'a RefreshRequest,
    view: &'a View,
    entry: &'a TenantEntry,
    token: &'a OpaqueToken,
    presented: &'a KnownToken,
    user: &'a User,
    /// If they were read with the token.
    roles: Option<&'a HeldRoles>,
    /// That of the session's newest audited refresh.
    audited_ip: Option<IpAddr>,
    now: Timestamp,
}

impl<'a> PresentedRefresh<'a> {
    fn audit_event(&self) -> AccountEvent<'a> {
        let family = &self.presented.family;
        AccountEvent {
            requester: self.requester,
            action: AccountAction::Refresh,
            outcome: AuditOutcome::Ok,
            tenant: self.token.tenant(),
            actor: Some(family.user_id),
            target: Some(family.id.0),
            client_id: Some(family.client_id.as_str()),
        }
    }

    /// With an hourly audit, a refresh needs no row if the previous one was in the same hour and from the same IP address.
    /// Retries are rare and can show a theft, so they keep theirs.
    fn is_audited(&self) -> bool {
        let (settings, hour) = (&self.entry.tenant.settings, |at: Timestamp| at.secs() / 3600);
        let is_routine = matches!(&self.presented.standing, TokenStanding::Unused(previous)
            if hour(previous.issued_at) == hour(self.now) && self.audited_ip == Some(self.requester.ip));
        settings.audits_refreshes() && !(is_routine && settings.audits_refreshes_hourly())
    }
}

/// What to do with a token, by its standing and its family.
enum RefreshDecision {
    /// Issue tokens with this scope.
    Issue(Vec<ScopeName>, SuccessorSource),
    /// Another party may hold a token of the family: revoke it.
    RevokeFamily,
    /// It is invalid.
    Refuse(InvalidityReason),
}

/// Where the refresh token of the response comes from.
enum SuccessorSource {
    /// The token is the newest of its family: rotate it, unless its client keeps its tokens.
    Newest(TokenKeeping),
    /// The client seems to have lost the answer: return the same successor again.
    Repeat(OpaqueToken),
    /// As before, but after the overlap: replace this unused successor. Whoever has it then ends the session.
    LateRetry(CurrentToken),
}

/// How often a token is read. Another request can use it between reading and rotating. Only late retries do so repeatedly.
/// It is also read again after a call of the hook for claims.
const MAX_READS: usize = 4;

/// What the hook for claims has supplied during this request, and for which organization.
type SuppliedValues = Option<(Option<OrganizationId>, HookValues)>;

impl Sessions {
    /// Exchanges a refresh token.
    ///
    /// # Errors
    /// `invalid_refresh_token` for every invalid token; the refusals of an organization that a switch names;
    /// `unauthorized_client`, `invalid_dpop_proof`, `storage_unavailable`.
    pub async fn refresh(&self, requester: &Requester, exchange: &RefreshRequest) -> Result<TokenSet> {
        Box::pin(self.read_and_exchange(requester, exchange)).await
    }

    async fn read_and_exchange(&self, requester: &Requester, exchange: &RefreshRequest) -> Result<TokenSet> {
        let token = OpaqueToken::parse(exchange.token.expose()).map_err(|_| invalid_token("malformed"))?;
        if exchange.tenant.as_ref().is_some_and(|tenant| tenant != token.tenant()) {
            return Err(invalid_token("another tenant was named"));
        }
        let view = self.0.plane.view();
        let entry = view.tenant(token.tenant()).ok_or_else(|| invalid_token("unknown tenant"))?;
        let database = self.0.stores.checked_database(&entry.tenant).await?;
        let client = exchange.client_id.as_ref().and_then(|client_id| entry.clients.get(client_id));
        let with_roles = client.is_some_and(|client| self.expects_roles(AccessPoint::Refresh, entry, client));
        let mut supplied = None;
        for _ in 0..MAX_READS {
            let found = database.find_presented_token(token.tenant(), locator_of(&token), with_roles).await;
            let TokenWithUser { mut presented, user, roles } =
                found?.ok_or_else(|| invalid_token("unknown token"))?;
            let audited_ip = presented.audited_ip.take().and_then(|ip| ip.parse().ok());
            let presented = self.0.stores.recognise_refresh_token(&token, presented);
            let presented = presented.ok_or_else(|| invalid_token("unknown token"))?;
            let now = self.0.clock.now();
            let roles = roles.map(|roles| roles.at(now));
            let case = PresentedRefresh {
                requester,
                exchange,
                view: &view,
                entry,
                token: &token,
                presented: &presented,
                user: &user,
                roles: roles.as_ref(),
                audited_ip,
                now,
            };
            if let Some(tokens) = self.exchange_presented(&database, &case, &mut supplied).await? {
                return Ok(tokens);
            }
        }
        Err(Error::busy(Duration::from_secs(1)).context("other requests kept replacing the successor"))
    }

    /// Exchanges the token as it was read; `None` if it was used or revoked meanwhile, or may have been while the hook was called.
    async fn exchange_presented(
        &self,
        database: &Database,
        case: &PresentedRefresh<'_>,
        supplied: &mut SuppliedValues,
    ) -> Result<Option<TokenSet>> {
        let PresentedRefresh { exchange, view, entry, presented, now, .. } = *case;
        let event = case.audit_event();
        // First, so that a used token without its key cannot end the session.
        let key = check_refresh_key(case)?;
        let (scope, source) = match self.decide_refresh(database, case).await? {
            RefreshDecision::Issue(scope, source) => (scope, source),
            RefreshDecision::RevokeFamily => {
                self.revoke_reused_family(case).await?;
                return Err(invalid_token("used before or lost; the session was revoked"));
            }
            RefreshDecision::Refuse(why) => return Err(log_refusal(&event, why)),
        };
        let client = check_refresh_request(case, &scope).map_err(|why| log_refusal(&event, why))?;
        let rebound = key
            .as_ref()
            .map(|key| Box::new(TokenFamily { dpop_jkt: Some(key.jkt.clone()), ..presented.family.clone() }));
        let family = rebound.as_deref().unwrap_or(&presented.family);

        let requested_organization =
            exchange.organization.as_ref().filter(|_| client.organizations != ClientOrganizations::Off);
        let grant = Grant::of_family(family, &scope);
        let grant = self.check_refresh_access(case, client, grant, requested_organization).await?;
        check_switch(requested_organization, &grant)?;
        let mut hook_values = None;
        if uses_hook(entry, client, &grant) {
            let is_repeat = matches!(source, SuccessorSource::Repeat(_));
            hook_values = Box::pin(self.find_hook_values(case, client, &grant, is_repeat, supplied)).await?;
            if hook_values.is_none() {
                return Ok(None);
            }
        }
        if let Some(key) = &key {
            key.use_up(&self.0.stores, &entry.tenant).await?;
        }
        let switch = grant.organization().filter(|new| family.organization != Some(*new));

        // If the client gets a lost scope back later, this session does not.
        let terms = NewTokenTerms { view, entry, client, family, scope: grant.scope(), now };
        let (successor, change) = self.choose_successor(&terms, case.token, source)?;
        let tokens = self.sign_tokens(case, client, family, (grant, hook_values.clone()), &successor).await?;
        let session =
            RefreshedSession { entry, family, switch, hook_values, event, is_audited: case.is_audited() };
        Ok(self.store_refresh(database, &session, change).await?.then(|| tokens.counted()))
    }

    /// The values for the new tokens. `None` after a call of the hook: they are then in `supplied`, and the token must be read again.
    async fn find_hook_values(
        &self,
        case: &PresentedRefresh<'_>,
        client: &Client,
        grant: &AllowedGrant,
        is_repeat: bool,
        supplied: &mut SuppliedValues,
    ) -> Result<Option<HookValues>> {
        let PresentedRefresh { requester, entry, presented, user, .. } = *case;
        let (tenant, organization) = (&entry.tenant, grant.organization());
        if let Some((_, values)) = supplied.as_ref().filter(|(asked_for, _)| *asked_for == organization) {
            return Ok(Some(values.clone()));
        }
        // The overlap could end during a call, and the retry would then count as a reuse.
        if is_repeat {
            let mut work = self.0.stores.read(tenant).await?;
            let stored = work.refresh_tokens().find_hook_values(presented.family.id, organization).await?;
            if stored.is_some() {
                return Ok(stored);
            }
        }
        let request =
            ClaimsRequest { requester, trigger: ClaimsTrigger::Refresh, tenant, client, user, grant };
        *supplied = Some((organization, self.fetch_hook_values(entry, request).await?));
        Ok(None)
    }

    /// Asks the access policy what is left of the session's grant, in the requested organization if there is one.
    async fn check_refresh_access(
        &self,
        case: &PresentedRefresh<'_>,
        client: &Client,
        grant: Grant,
        requested_organization: Option<&OrganizationRef>,
    ) -> Result<AllowedGrant> {
        let PresentedRefresh { requester, entry, user, roles, .. } = *case;
        let grant = match requested_organization {
            Some(organization) => grant.widened(GrantWidening::OrganizationSwitch(client, organization)),
            None => grant,
        };
        let request = AccessRequest {
            point: AccessPoint::Refresh,
            entry,
            client: Some(client),
            user,
            grant,
            ip: Some(requester.ip),
        };
        let refusal = match self.0.access.check(FactSource::Roles(&self.0.stores, roles), request).await? {
            Ok(allowed) => return Ok(allowed.grant),
            Err(refusal) => refusal,
        };
        self.0.stores.record_access_refusal(&case.audit_event(), refusal).await;
        // The token stays valid for its present organization, so the client must not throw it away.
        let is_of_switch =
            requested_organization.is_some() && client.first_party && refusal.depends_on_organization();
        Err(if is_of_switch { refusal.into() } else { invalid_token(refusal.audit_reason()) })
    }

    /// The refresh token of the response, and what it changes in the family.
    fn choose_successor(
        &self,
        terms: &NewTokenTerms<'_>,
        token: &OpaqueToken,
        source: SuccessorSource,
    ) -> Result<(OpaqueToken, FamilyChange)> {
        Ok(match source {
            SuccessorSource::Repeat(successor) => (successor, FamilyChange::Nothing),
            SuccessorSource::LateRetry(unused) => {
                let (successor, renewal) = self.make_second_successor(terms, token, &unused)?;
                (successor, FamilyChange::ReplaceUnused(renewal))
            }
            SuccessorSource::Newest(TokenKeeping::InFamily { generation, salt })
                if keeps_token(terms.family, terms.client) =>
            {
                (token.clone(), FamilyChange::Renew(self.make_renewal(terms, token, generation, salt)))
            }
            SuccessorSource::Newest(keeping) => {
                let (successor, replacement) = self.make_successor(terms, token, keeping)?;
                (successor, FamilyChange::Replace(replacement))
            }
        })
    }

    /// The tokens of the response, with the part of the grant that the request asks for.
    async fn sign_tokens(
        &self,
        case: &PresentedRefresh<'_>,
        client: &Client,
        family: &TokenFamily,
        (mut grant, hook_values): (AllowedGrant, Option<HookValues>),
        successor: &OpaqueToken,
    ) -> Result<TokenSet> {
        let PresentedRefresh { exchange, view, entry, user, roles, now, .. } = *case;
        let redemption = exchange.at_token_endpoint.as_ref();
        narrow_scope(&mut grant, client, redemption.and_then(|redemption| redemption.scope.as_deref()))?;
        let resources = redemption.map_or_default(|redemption| redemption.resources.as_slice());
        let allowed = &grant.for_token(entry, client, resources)?;
        let rights = RightsClaims::of(entry, client, allowed.scope());
        let mut role_claims = match self.known_role_claims(entry, roles, &family.amr, &rights) {
            Some(claims) => claims,
            None => {
                self.read_role_claims_alone(entry, (user.id, &family.amr, family.provenance), &rights).await?
            }
        };
        role_claims.hook_values = hook_values.unwrap_or_default();
        let with_username = match user.username {
            Some(_) => None,
            None => Some(self.with_username_alone(entry, user).await?),
        };
        let grant = AuthorizedGrant {
            view,
            entry,
            client,
            user: with_username.as_ref().unwrap_or(user),
            family,
            allowed,
            rights: &rights,
            role_claims: &role_claims,
            nonce: None,
        };
        self.0.tokens.issue_at_refresh(&grant, SecretString::from(successor.expose()), now)
    }

    async fn with_username_alone(&self, entry: &TenantEntry, user: &User) -> Result<User> {
        Box::pin(async move {
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            let user = self.with_username(&mut work, entry, user).await?;
            work.commit().await?;
            Ok(user)
        })
        .await
    }

    /// Revokes the family of a token that was used before, or that the database has lost.
    async fn revoke_reused_family(&self, case: &PresentedRefresh<'_>) -> Result<()> {
        Box::pin(async move {
            let mut work = self.0.stores.begin(&case.entry.tenant).await?;
            let id = case.presented.family.id;
            work.refresh_tokens().revoke_family(id, case.now, RevocationReason::Reuse).await?;
            // A lost token shows no theft, so it must not raise the alert about reuse.
            let (action, reason) = match case.presented.standing {
                TokenStanding::Lost => (AccountAction::Refresh, "lost_by_database"),
                _ => (AccountAction::TokenReuse, "used_before"),
            };
            let event = AccountEvent { action, outcome: AuditOutcome::Refused(reason), ..case.audit_event() };
            self.0.stores.commit_with_audit(work, &[event]).await
        })
        .await
    }

    /// Decides by the token's standing and its family.
    async fn decide_refresh(
        &self,
        database: &Database,
        case: &PresentedRefresh<'_>,
    ) -> Result<RefreshDecision> {
        let KnownToken { family, standing } = case.presented;
        if !family.is_live_at(case.now) {
            return Ok(RefreshDecision::Refuse(if family.revoked.is_some() {
                "revoked"
            } else {
                "session_expired"
            }));
        }
        let overlap = self.0.tokens.lifetimes().refresh_overlap;
        Ok(match standing {
            TokenStanding::Unused(unused) if case.now < unused.expires_at => {
                RefreshDecision::Issue(unused.scope.clone(), SuccessorSource::Newest(unused.keeping))
            }
            TokenStanding::Unused(_) => RefreshDecision::Refuse("expired"),
            TokenStanding::UsedStored(row) => {
                let overlap_time = Box::pin(database.overlap_time(case.now, overlap)).await?;
                self.decide_stored_retry(case, row, overlap_time).await?
            }
            TokenStanding::Previous(current, successor) => {
                let overlap_time = Box::pin(database.overlap_time(case.now, overlap)).await?;
                if current.is_in_overlap_at(overlap_time, overlap) && case.now < current.expires_at {
                    // The client is not at fault if another node has used a master key that this one lacks.
                    successor.clone().map_or(RefreshDecision::Refuse("unknown_successor"), |successor| {
                        RefreshDecision::Issue(current.scope.clone(), SuccessorSource::Repeat(successor))
                    })
                } else if successor.is_some() {
                    decide_late_retry(case, current)
                } else {
                    RefreshDecision::RevokeFamily
                }
            }
            TokenStanding::RetriedLate(current) => decide_late_retry(case, current),
            TokenStanding::Older | TokenStanding::Lost => RefreshDecision::RevokeFamily,
        })
    }

    /// Decides on a used token whose successor is a stored one.
    async fn decide_stored_retry(
        &self,
        case: &PresentedRefresh<'_>,
        row: &RefreshToken,
        overlap_time: Timestamp,
    ) -> Result<RefreshDecision> {
        let Some((successor, overlap)) = row.replaced_by.zip(row.overlap_at(overlap_time)) else {
            return Ok(RefreshDecision::RevokeFamily);
        };
        let find = async {
            let mut work = self.0.stores.read(&case.entry.tenant).await?;
            Ok::<_, Error>(work.refresh_tokens().find(successor).await?)
        };
        let successor = Box::pin(find).await?;
        let unused = successor.filter(|successor| successor.is_unused_at(case.now));
        let opened = unused.and_then(|row| Some((open_successor(case.token, &overlap.sealed)?, row.scope)));
        Ok(opened.map_or(RefreshDecision::RevokeFamily, |(token, scope)| {
            RefreshDecision::Issue(scope, SuccessorSource::Repeat(token))
        }))
    }
}

/// Decides on the predecessor of the `unused` token, outside the overlap.
fn decide_late_retry(case: &PresentedRefresh<'_>, unused: &CurrentToken) -> RefreshDecision {
    if !takes_late_retries(case.entry, &case.presented.family) {
        RefreshDecision::RevokeFamily
    } else if case.now < unused.expires_at {
        RefreshDecision::Issue(unused.scope.clone(), SuccessorSource::LateRetry(unused.clone()))
    } else {
        RefreshDecision::Refuse("expired")
    }
}

/// Whether the client is authenticated as this family requires. A confidential client that got the token by authenticating
/// must authenticate again.
fn check_client_authentication(
    family: &TokenFamily,
    client: &Client,
    redemption: Option<&AuthenticatedRefresh>,
) -> std::result::Result<(), InvalidityReason> {
    match redemption {
        Some(redemption) if redemption.client_uuid != client.id => Err("another_client"),
        Some(_) => Ok(()),
        None => match (family.grant, client.client_type) {
            (FamilyGrant::AuthorizationCode | FamilyGrant::Password, ClientType::Confidential) => {
                Err("client_not_authenticated")
            }
            (FamilyGrant::AuthorizationCode | FamilyGrant::Password, ClientType::Public)
            | (FamilyGrant::Login, _) => Ok(()),
        },
    }
}

/// Only a token that is useless without its client's credentials or DPoP key can do without rotation (RFC 9700 §4.14.2).
fn keeps_token(family: &TokenFamily, client: &Client) -> bool {
    let is_bound = client.client_type == ClientType::Public && family.dpop_jkt.is_some();
    !client.rotate_refresh_tokens && (is_bound || check_client_authentication(family, client, None).is_err())
}

/// The DPoP key of the new access token. Only a client that authenticates may change its key (RFC 9449 §5).
fn check_refresh_key(case: &PresentedRefresh<'_>) -> Result<Option<ProvenKey>> {
    let family = &case.presented.family;
    let client = case.entry.clients.get(&family.client_id).filter(|client| client.id == family.client_uuid);
    // A session stays bound when its client's setting is turned off.
    if family.dpop_jkt.is_none() && client.is_none_or(|client| !client.require_dpop) {
        return Ok(None);
    }
    let key = ProvenKey::of_request(&case.requester.dpop, case.view, case.entry, case.now)?;
    let is_authenticated =
        client.zip(case.exchange.at_token_endpoint.as_ref()).is_some_and(|(client, sender)| {
            client.client_type == ClientType::Confidential && sender.client_uuid == client.id
        });
    match &family.dpop_jkt {
        _ if is_authenticated => Ok(Some(key)),
        Some(jkt) if *jkt == key.jkt => Ok(Some(key)),
        Some(_) => Err(log_refusal(&case.audit_event(), "another_dpop_key")),
        // A thief could otherwise bind the session to a key of their own.
        None => Err(log_refusal(&case.audit_event(), "began_without_dpop")),
    }
}

/// Every client may repeat the organization that its session has.
fn check_switch(requested: Option<&OrganizationRef>, grant: &AllowedGrant) -> Result<()> {
    let present = grant.organization_claims();
    if requested
        .is_none_or(|requested| present.is_some_and(|present| requested.names(present.id, &present.slug)))
    {
        return Ok(());
    }
    Err(Error::new(Code::UnauthorizedClient)
        .detail("only a first_party client can switch the organization: start a new login with it"))
}

/// Narrows the scope to the requested one (RFC 6749 §6). An agent may repeat its first request, of which it got a part.
fn narrow_scope(grant: &mut AllowedGrant, client: &Client, wanted: Option<&[ScopeName]>) -> Result<()> {
    let Some(wanted) = wanted else { return Ok(()) };
    if !client.is_agent()
        && let Some(more) = wanted.iter().find(|wanted| !grant.scope().contains(wanted))
    {
        return Err(Error::new(Code::InvalidScope)
            .detail(format!("{more} is not in the granted scope: ask for it at a new login")));
    }
    grant.keep_scopes(|scope| wanted.contains(scope));
    Ok(())
}

/// Logs the refusal without a row in the database: otherwise an invalid token could be used to fill the table.
fn log_refusal(event: &AccountEvent<'_>, why: InvalidityReason) -> Error {
    event.with_outcome(AuditOutcome::Refused(why)).log();
    invalid_token(why)
}

fn invalid_token(why: InvalidityReason) -> Error {
    let detail = "the refresh token is not valid any more: let the user log in again";
    Error::new(Code::InvalidRefreshToken).detail(detail).context(why)
}

/// Checks the request against the client, and returns that.
fn check_refresh_request<'a>(
    case: &PresentedRefresh<'a>,
    scope: &[ScopeName],
) -> std::result::Result<&'a Client, InvalidityReason> {
    let (exchange, entry, family) = (case.exchange, case.entry, &case.presented.family);
    if exchange.client_id.as_ref().is_some_and(|client_id| *client_id != family.client_id) {
        return Err("another_client_named");
    }
    // A client that was deleted and created again has another id.
    let client = entry.clients.get(&family.client_id).filter(|client| client.id == family.client_uuid);
    let client = client.ok_or("client_gone")?;
    check_client_authentication(family, client, exchange.at_token_endpoint.as_ref())?;

    let lost_offline =
        |had: &ScopeName| had.as_str() == OFFLINE_SCOPE && allowed_scopes(entry, client, [had]).is_empty();
    if !may_refresh(client) || scope.iter().any(lost_offline) {
        return Err("grant_removed");
    }
    Ok(client)
}
