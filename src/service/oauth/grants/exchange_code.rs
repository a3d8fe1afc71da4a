//! Redeems an authorization code (RFC 6749 §4.1.3).
//!
//! The account's row is locked from the look-up to the commit. Of parallel redemptions only one finds the code
//! unused, and a concurrent logout also ends the tokens that this one issues. Every invalid code gives the same
//! error. `batched_exchange` is tried first, and serves the common case.

use std::net::IpAddr;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::client::DEVICE_GRANT;
use hellojohn_control::documents::{Client, GrantType, RedirectKind};
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_crypto::pkce::CodeChallenge;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::login::first_factor::is_impersonation;
use hellojohn_domain::oauth::authorization_code::{AuthorizationCode, AuthorizingSession, Redemption};
use hellojohn_domain::sessions::refresh_token::{FamilyGrant, FamilyId, RevocationReason, TokenHash};
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::oauth::codes::locked_redemption::LockedCode;

use super::code_refusal::{CodeRefusal, invalid_code};
use crate::access::{
    AccessPoint, AccessRequest, AllowedGrant, FactSource, Grant, GrantWidening, check_status,
};
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, Requester};
use crate::hooks::{ClaimsRequest, ClaimsTrigger, HookValues};
use crate::oauth::authorize::request::{may_not_use, missing_parameter};
use crate::oauth::{OAuthService, Params};
use crate::request::login_target::TenantClient;
use crate::request::presenter::SentDpop;
use crate::sessions::hook_values::uses_hook;
use crate::sessions::impersonation::impersonation_event;
use crate::sessions::start::NewTokenFamily;
use crate::tokens::TokenSet;
use crate::tokens::dpop::ProvenKey;
use crate::{Error, Result};

/// What a valid code grants at its redemption.
pub(super) struct CodeGrant {
    pub(crate) grant: AllowedGrant,
    /// The browser session in which the code was issued.
    pub(crate) browser_session: Option<FamilyId>,
}

impl CodeGrant {
    pub(super) fn into_family(
        self,
        code: &AuthorizationCode,
        client: &Client,
        params: &Params,
        redemption: CodeRedemption,
    ) -> NewTokenFamily {
        NewTokenFamily {
            grant: self.grant,
            user_agent: None,
            kind: FamilyGrant::AuthorizationCode,
            browser_session: self.browser_session,
            target: params.resources_of(client).map(str::to_owned).collect(),
            nonce: code.nonce.clone(),
            is_for_client: redemption == CodeRedemption::Real,
            hook_values: None,
        }
    }
}

/// Who redeems a code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CodeRedemption {
    /// The client.
    Real,
    /// The check of forward auth.
    Site,
    /// An administrator who wants to see the tokens. Their session is not stored.
    Trial,
}

/// How far one transaction has got with a valid code.
enum RedemptionStep {
    Issued(TokenSet),
    /// Nothing was written, because the tokens need the values of the hook for claims.
    AwaitsHook(Box<(User, AllowedGrant)>),
}

impl OAuthService {
    /// Issues the tokens for a code.
    ///
    /// # Errors
    /// `invalid_grant`, `unauthorized_client`, `storage_unavailable`.
    pub(crate) async fn exchange_code(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        params: &Params,
        redemption: CodeRedemption,
    ) -> Result<TokenSet> {
        let TenantClient { entry, client, .. } = tenant_client;
        let text = params.get("code").ok_or_else(|| {
            missing_parameter("code", "the application must send the one that it was given")
        })?;
        let token =
            OpaqueToken::parse_of(TokenKind::Code, text).map_err(|_| invalid_code(CodeRefusal::Malformed))?;
        if *token.tenant() != entry.tenant.slug {
            return Err(invalid_code(CodeRefusal::OfAnotherTenant));
        }
        if !client.grant_types.contains(&GrantType::AuthorizationCode) {
            return Err(may_not_use("authorization_code"));
        }
        let hash = TokenHash(token.hash());
        let unlocked = match redemption {
            CodeRedemption::Real => {
                Box::pin(self.exchange_unlocked(requester, tenant_client, params, hash)).await?
            }
            CodeRedemption::Site | CodeRedemption::Trial => None,
        };
        let set = match unlocked {
            Some(set) => set,
            None => self.redeem_code(requester, tenant_client, params, hash, redemption).await?,
        };
        // Not at the authorization, which a stranger's link can start in a user's browser.
        if let Some(uri) = params.get("redirect_uri").filter(|_| redemption == CodeRedemption::Real) {
            self.0.stores.record_used_uri(&entry.tenant, client, RedirectKind::Login, uri).await;
        }
        Ok(set)
    }

    /// Issues the tokens for the authorization code or device code with this hash.
    pub(super) async fn redeem_code(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        params: &Params,
        hash: TokenHash,
        redemption: CodeRedemption,
    ) -> Result<TokenSet> {
        let (TenantClient { entry, client, .. }, mut values) = (tenant_client, None);
        // The second attempt has the values, and so is the last.
        loop {
            let attempt =
                self.try_redeem_code(requester, tenant_client, params, (hash, redemption), values.take());
            let (user, grant) = match Box::pin(attempt).await? {
                RedemptionStep::Issued(set) => return Ok(set),
                RedemptionStep::AwaitsHook(decided) => *decided,
            };
            let (tenant, trigger) = (&entry.tenant, ClaimsTrigger::Code);
            let request = ClaimsRequest { requester, trigger, tenant, client, user: &user, grant: &grant };
            values = Some(self.0.sessions.fetch_hook_values(entry, request).await?);
        }
    }

    async fn try_redeem_code(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        params: &Params,
        (hash, redemption): (TokenHash, CodeRedemption),
        hook_values: Option<HookValues>,
    ) -> Result<RedemptionStep> {
        let TenantClient { entry, client, .. } = tenant_client;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        work.read_roles_with_lock(client.access.is_some());
        let locked = work
            .authorization_codes()
            .lock(&hash)
            .await?
            .ok_or_else(|| invalid_code(CodeRefusal::Unknown))?;
        let LockedCode { code, user, .. } = &*locked;
        let now = self.0.clock.now();
        check_redeemer(tenant_client, code, redemption, &requester.dpop, now)?;
        // A used code comes without its session, and a client can opt out before it redeems a code.
        let may_be_impersonated = client.impersonation
            || locked.session.as_ref().is_some_and(|session| is_impersonation(&session.authentication.amr));
        let impersonation = match code.authorizer {
            AuthorizingSession::Browser(session) if may_be_impersonated => {
                work.impersonations().find(session).await?
            }
            AuthorizingSession::Browser(_) | AuthorizingSession::Family(_) => None,
        };
        let event = match &impersonation {
            Some(record) => {
                impersonation_event(requester, AccountAction::UseImpersonation, &entry.tenant.slug, record)
            }
            None => redemption_event(requester, tenant_client, user.id),
        };
        if let Redemption::Used(yielded) = locked.used {
            return Err(self.revoke_reused_code(work, &event, yielded, now).await?);
        }
        let standing =
            match self.check_code(&mut work, tenant_client, &locked, params, requester.ip, now).await? {
                Ok(standing) => standing,
                Err(why) => {
                    // A code with wrong parameters may have been stolen, so it is spent.
                    work.authorization_codes().use_up(&hash, None, now)?;
                    let event = AccountEvent { outcome: AuditOutcome::Refused(why.as_str()), ..event };
                    self.0.stores.commit_with_audit(work, &[event]).await?;
                    return Err(invalid_code(why));
                }
            };
        if hook_values.is_none()
            && redemption != CodeRedemption::Site
            && uses_hook(entry, client, &standing.grant)
        {
            work.rollback();
            return Ok(RedemptionStep::AwaitsHook(Box::new((user.clone(), standing.grant))));
        }
        let opening =
            NewTokenFamily { hook_values, ..standing.into_family(code, client, params, redemption) };
        let (family, set) = self
            .0
            .sessions
            .start_token_family(&mut work, tenant_client, user, opening, &requester.dpop, now)
            .await?;
        if redemption == CodeRedemption::Trial {
            work.rollback();
            return Ok(RedemptionStep::Issued(set));
        }
        work.authorization_codes().use_up(&hash, Some(family), now)?;
        let event = AccountEvent { target: event.target.or(Some(family.0)), ..event };
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(RedemptionStep::Issued(set))
    }

    /// Revokes the tokens that the first redemption issued.
    async fn revoke_reused_code(
        &self,
        mut work: UnitOfWork,
        event: &AccountEvent<'_>,
        yielded: Option<FamilyId>,
        now: Timestamp,
    ) -> Result<Error> {
        let Some(family) = yielded else { return Ok(invalid_code(CodeRefusal::Used)) };
        if !work.refresh_tokens().revoke_family(family, now, RevocationReason::Reuse).await? {
            return Ok(invalid_code(CodeRefusal::Used));
        }
        let outcome = AuditOutcome::Refused("used_before");
        let event = AccountEvent {
            action: AccountAction::CodeReuse,
            outcome,
            target: event.target.or(Some(family.0)),
            ..*event
        };
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(invalid_code(CodeRefusal::Used))
    }

    /// Checks the policy of the authorization endpoint again, because it may have changed since.
    async fn check_code(
        &self,
        work: &mut UnitOfWork,
        tenant_client: &TenantClient,
        locked: &LockedCode,
        params: &Params,
        ip: IpAddr,
        now: Timestamp,
    ) -> Result<std::result::Result<CodeGrant, CodeRefusal>> {
        let LockedCode { code, user, .. } = locked;
        if let Err(why) = check_usable(&tenant_client.client, locked, params, now) {
            return Ok(Err(why));
        }
        let authenticated = match code.authorizer {
            AuthorizingSession::Browser(_) => browser_grant(locked, now),
            AuthorizingSession::Family(family) => {
                let family = work.refresh_tokens().find_family(family).await?;
                let live = family.filter(|family| family.user_id == user.id && family.is_live_at(now));
                live.map(|family| (Grant::of_family(&family, &[]), None))
            }
        };
        let Some((parent, browser_session)) = authenticated else { return Ok(Err(CodeRefusal::SessionOver)) };
        let request = self.exchange_request(tenant_client, locked, parent, ip, now);
        let verdict = self.0.access.check(FactSource::Work(work), request).await?;
        Ok(verdict
            .map(|allowed| CodeGrant { grant: allowed.grant, browser_session })
            .map_err(CodeRefusal::Access))
    }

    /// `parent` is the grant of the session in which the code was issued.
    pub(super) fn exchange_request<'a>(
        &self,
        TenantClient { entry, client, .. }: &'a TenantClient,
        LockedCode { code, user, .. }: &'a LockedCode,
        parent: Grant,
        ip: IpAddr,
        now: Timestamp,
    ) -> AccessRequest<'a> {
        let end = now.plus(self.0.tokens.lifetimes().refresh_of(entry, client));
        let grant = parent.into_code(code).widened(GrantWidening::ClientLifetime(client, end));
        AccessRequest {
            point: AccessPoint::CodeExchange,
            entry,
            client: Some(client),
            user,
            grant,
            ip: Some(ip),
        }
    }
}

pub(super) fn redemption_event<'a>(
    requester: &'a Requester,
    TenantClient { entry, client, .. }: &'a TenantClient,
    user: UserId,
) -> AccountEvent<'a> {
    AccountEvent {
        requester,
        action: AccountAction::RedeemCode,
        outcome: AuditOutcome::Ok,
        tenant: &entry.tenant.slug,
        actor: Some(user),
        target: None,
        client_id: Some(client.client_id.as_str()),
    }
}

/// The refusals that leave the code usable for its owner.
pub(super) fn check_redeemer(
    TenantClient { view, entry, client }: &TenantClient,
    code: &AuthorizationCode,
    redemption: CodeRedemption,
    dpop: &SentDpop,
    now: Timestamp,
) -> Result<()> {
    if code.client.uuid != client.id {
        return Err(invalid_code(CodeRefusal::OfAnotherClient));
    }
    // A script of one site can read such a code, and its token would open the client's other sites.
    if redemption != CodeRedemption::Site
        && client.proxy.as_ref().is_some_and(|proxy| proxy.is_callback(&code.redirect_uri))
    {
        return Err(invalid_code(CodeRefusal::OfSite));
    }
    // Without the key, a stolen code can neither be spent nor end the session that it has started.
    if let Some(jkt) = &code.dpop_jkt
        && ProvenKey::of_request(dpop, view, entry, now)?.jkt != *jkt
    {
        return Err(invalid_code(CodeRefusal::OfAnotherKey));
    }
    Ok(())
}

/// The refusals of an unused code that come before its session and the access decision.
pub(super) fn check_usable(
    client: &Client,
    locked: &LockedCode,
    params: &Params,
    now: Timestamp,
) -> std::result::Result<(), CodeRefusal> {
    let LockedCode { code, user, .. } = locked;
    if now >= code.expires_at {
        return Err(CodeRefusal::Expired);
    }
    check_parameters(client, code, params)?;
    check_status(user).map_err(CodeRefusal::Access)?;
    if locked.consent_revoked_at.is_some_and(|revoked| revoked >= code.created_at) {
        return Err(CodeRefusal::ConsentRevoked);
    }
    Ok(())
}

/// The grant and the `sid` of the code's browser session, if that is live.
pub(super) fn browser_grant(locked: &LockedCode, now: Timestamp) -> Option<(Grant, Option<FamilyId>)> {
    let live = locked.session.as_ref().filter(|session| session.expires_at > now);
    live.map(|session| (Grant::behind_code(session), Some(session.sid)))
}

/// Whether `redirect_uri` and `code_verifier` match the authorization request.
fn check_parameters(
    client: &Client,
    code: &AuthorizationCode,
    params: &Params,
) -> std::result::Result<(), CodeRefusal> {
    // A device has no redirect URI, and needs no PKCE.
    if code.challenge.is_none() && params.get("grant_type") == Some(DEVICE_GRANT) {
        return Ok(());
    }
    match params.get("redirect_uri") {
        Some(uri) if uri != code.redirect_uri => return Err(CodeRefusal::RedirectUriMismatch),
        None if code.redirect_uri_sent => return Err(CodeRefusal::RedirectUriMissing),
        Some(_) | None => {}
    }
    match (code.challenge, params.get("code_verifier")) {
        // The client needs PKCE since the code was issued, for example because it became public.
        (None, None) if client.require_pkce => Err(CodeRefusal::ChallengeMissing),
        (None, None) => Ok(()),
        // A verifier without a challenge is a sign of an injected code (RFC 9700 §4.8.2).
        (None, Some(_)) => Err(CodeRefusal::VerifierWithoutChallenge),
        (Some(_), None) => Err(CodeRefusal::VerifierMissing),
        (Some(challenge), Some(verifier)) if CodeChallenge(challenge).is_met_by(verifier) => Ok(()),
        (Some(_), Some(_)) => Err(CodeRefusal::VerifierMismatch),
    }
}
