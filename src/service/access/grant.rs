//! What a session or token stands for. A login creates a grant, and everything else derives one from it.
//!
//! The fields are private, and only [`Grant::widened`] gives more than it got.

use std::net::IpAddr;

use hellojohn_control::documents::{Client, OrganizationField};
use hellojohn_control::{ScopeName, TenantEntry, Timestamp};
use hellojohn_crypto::jwt::{API_KEY_CLAIM, AccessClaims};
use hellojohn_domain::login::first_factor::{FirstFactor, is_impersonation};
use hellojohn_domain::login::provenance::Provenance;
use hellojohn_domain::oauth::authorization_code::AuthorizationCode;
use hellojohn_domain::oauth::consent::{
    ACCOUNT_SCOPE, MANAGE_ORGANIZATION_SCOPE, OFFLINE_SCOPE, is_privileged_scope,
};
use hellojohn_domain::organizations::{OrganizationId, OrganizationRef};
use hellojohn_domain::roles::expiry::earlier_expiry;
use hellojohn_domain::sessions::api_key::StoredApiKey;
use hellojohn_domain::sessions::browser_session::BrowserSession;
use hellojohn_domain::sessions::refresh_token::{Authentication, FamilyGrant, FamilyId, TokenFamily};
use hellojohn_store::pg::oauth::codes::locked_redemption::SessionOfCode;
use hellojohn_store::pg::tokens::status::SessionOfToken;

use super::default_audiences::{AllowingAudiences, DefaultAudience};
use super::delegation::{allows_exchanged_scope, find_actor, find_target};
use super::impersonation::Impersonator;
use super::organizations::honours_manage_scope;
use super::password_api::passes_tokens_on;
use super::{AccessRefusal, OrganizationClaims};
use crate::Result;
use crate::access::resources::{allows_scope_at_all, allows_scope_at_any, select_requested, still_allowed};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Grant {
    authentication: Authentication,
    expires_at: Timestamp,
    scope: Vec<ScopeName>,
    /// Resource indicators (RFC 8707). If empty, the grant is for its client alone.
    audience: Vec<String>,
    /// The client's `default_audiences` that allow the holder. Only the decision sets them, and no session stores them.
    default_audiences: Vec<String>,
    /// When the account, a role or a default audience expires that the decision depends on. No session stores it, because it can be extended.
    access_expires_at: Option<Timestamp>,
    /// Whether the holder is limited to the scope. Otherwise it has all rights of the user.
    is_delegated: bool,
    /// Where the user was last met. An unknown IP address is in no network.
    ip: Option<IpAddr>,
    /// No user has logged in: an administrator asks what would happen.
    is_predicted: bool,
    /// The clients that act for the user by token exchange, the latest first.
    actors: Vec<String>,
    /// The client among the default audiences about which the decision is asked.
    tried_client: Option<String>,
    /// The organization in which the holder acts. The decision checks the membership.
    organization: Option<OrganizationId>,
    /// The organization that a login or a switch asks for. The decision makes it the grant's.
    wanted_organization: Option<OrganizationRef>,
    /// The user's earlier choice. It counts only if the login asks for no organization, and could open this one.
    preferred_organization: Option<OrganizationId>,
    /// The holder's rights in the organization. Only the decision sets them, and no session stores them.
    organization_claims: Option<Box<OrganizationClaims>>,
    /// Whether its scope `organizations:manage` counts. Only the decision sets it, and no session stores it.
    manages_organization: bool,
    /// A key works without its user, so the age of the login does not count.
    is_api_key: bool,
    /// It lasts only as long as its client has that exception.
    is_by_password_grant: bool,
    /// Only for a grant whose `amr` says so.
    impersonation: Option<Box<GrantImpersonation>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct GrantImpersonation {
    /// The browser session or the token family by which the decision finds the impersonation.
    session: FamilyId,
    /// Only the decision sets it, and no session stores it.
    impersonator: Option<Impersonator>,
}

/// The derivations that may exceed their parent. Each has its condition in [`Grant::widened`].
#[derive(Debug)]
pub(crate) enum GrantWidening<'a> {
    /// A client's tokens outlive the session in which they were granted.
    ClientLifetime(&'a Client, Timestamp),
    /// The user has typed the password again at this IP address, perhaps with a second factor. That renews only a login by password.
    PasswordShown(Authentication, Timestamp, Option<IpAddr>),
    /// The holder of an account's rights asks for an API key, which has its own scope, audience and organization.
    /// With `organizations:manage`, only the route for an organization's key leads here.
    ApiKeyRequest(Timestamp),
    /// An API key outlives the recent login with which it was made.
    ApiKeyLifetime(Timestamp),
    /// The user has chosen "Stay logged in" for a new browser session.
    StayLoggedIn(Timestamp),
    /// The user has set up a second factor with this `amr` inside a login. The first factor and the times stay.
    FactorSetUp(&'a [&'a str]),
    /// The client of an API calls the API with this URL, with these scopes, until the old token expires.
    Exchanged(&'a Client, &'a str, &'a [ScopeName], Timestamp),
    /// A first-party client moves its session to another organization of the user.
    OrganizationSwitch(&'a Client, &'a OrganizationRef),
}

impl Grant {
    /// All rights of a user who has just logged in.
    pub(crate) fn of_login(authentication: Authentication, expires_at: Timestamp) -> Self {
        Self {
            authentication,
            expires_at,
            scope: Vec::new(),
            audience: Vec::new(),
            default_audiences: Vec::new(),
            access_expires_at: None,
            is_delegated: false,
            ip: None,
            is_predicted: false,
            actors: Vec::new(),
            tried_client: None,
            organization: None,
            wanted_organization: None,
            preferred_organization: None,
            organization_claims: None,
            manages_organization: false,
            is_api_key: false,
            is_by_password_grant: false,
            impersonation: None,
        }
    }

    /// A login that an administrator asks about. Without an IP address, it counts as one from an allowed network.
    pub(crate) fn of_predicted_login(authentication: Authentication, expires_at: Timestamp) -> Self {
        Self { is_predicted: true, ..Self::of_login(authentication, expires_at) }
    }

    pub(crate) fn of_browser(session: &BrowserSession) -> Self {
        Self::of_login(
            Authentication {
                amr: session.amr.clone(),
                auth_time: session.auth_time,
                provenance: session.provenance,
            },
            session.expires_at,
        )
        .in_session(Some(session.id))
    }

    fn in_session(self, session: Option<FamilyId>) -> Self {
        let session = session.filter(|_| self.is_impersonation());
        let impersonation =
            session.map(|session| Box::new(GrantImpersonation { session, impersonator: None }));
        Self { impersonation, ..self }
    }

    pub(crate) fn is_impersonation(&self) -> bool {
        is_impersonation(self.amr())
    }

    pub(super) fn impersonation_session(&self) -> Option<FamilyId> {
        self.impersonation.as_ref().map(|own| own.session)
    }

    /// The part of the decision that confines an impersonation to what an application shows.
    pub(super) fn impersonated_by(mut self, impersonator: Impersonator) -> Self {
        if let Some(own) = &mut self.impersonation {
            own.impersonator = Some(impersonator);
        }
        self.keep_scopes(|scope| {
            !is_privileged_scope(scope.as_str())
                && ![MANAGE_ORGANIZATION_SCOPE, OFFLINE_SCOPE].contains(&scope.as_str())
        });
        self.delegated()
    }

    /// What the user has granted with this code, in the session of this grant.
    pub(crate) fn into_code(self, code: &AuthorizationCode) -> Self {
        self.used_at(code.ip)
            .in_organization(code.organization)
            .granting(&code.scope, &code.resources)
            .delegated()
    }

    /// That of the browser session in which a code was issued.
    pub(crate) fn behind_code(session: &SessionOfCode) -> Self {
        Self::of_login(session.authentication.clone(), session.expires_at).in_session(Some(session.sid))
    }

    /// `scope` is that of one of the family's tokens.
    pub(crate) fn of_family(family: &TokenFamily, scope: &[ScopeName]) -> Self {
        Self {
            authentication: Authentication {
                amr: family.amr.clone(),
                auth_time: family.auth_time,
                provenance: family.provenance,
            },
            expires_at: family.expires_at,
            scope: scope.to_vec(),
            audience: family.resources.clone(),
            default_audiences: Vec::new(),
            access_expires_at: None,
            is_delegated: family.is_delegated(),
            preferred_organization: None,
            ip: family.ip,
            organization: family.organization,
            wanted_organization: None,
            organization_claims: None,
            is_predicted: false,
            actors: Vec::new(),
            tried_client: None,
            manages_organization: false,
            is_api_key: false,
            is_by_password_grant: family.grant == FamilyGrant::Password,
            impersonation: None,
        }
        .in_session(Some(family.id))
    }

    /// A paused key counts as expired.
    pub(crate) fn of_api_key(key: &StoredApiKey, pause: Option<Timestamp>) -> Self {
        let grant = Self { is_api_key: true, ..Self::of_family(&key.family, &key.scopes) };
        grant.ending_by(pause.unwrap_or(key.family.expires_at))
    }

    /// A client's own token has no session.
    pub(crate) fn of_access_token(claims: &AccessClaims, session: Option<SessionOfToken>) -> Self {
        let is_delegated =
            session.as_ref().is_none_or(|session| session.grant.is_delegated(&session.authentication.amr));
        let is_by_password_grant =
            session.as_ref().is_some_and(|session| session.grant == FamilyGrant::Password);
        let ip = session.as_ref().and_then(|session| session.ip);
        let organization = session.as_ref().and_then(|session| organization_of_token(claims, session));
        let (authentication, expires_at) = match session {
            Some(session) => (session.authentication, session.expires_at),
            None => (
                Authentication::without_provenance(Vec::new(), Timestamp::from_secs(claims.iat)),
                Timestamp::from_secs(claims.exp),
            ),
        };
        let scope = claims.scope.split(' ').flat_map(ScopeName::parse).collect();
        let audience = if claims.aud.contains(&claims.client_id) { Vec::new() } else { claims.aud.clone() };
        let actors = claims.actors().map(str::to_owned).collect();
        Self {
            scope,
            audience,
            is_delegated,
            ip,
            actors,
            organization,
            is_by_password_grant,
            is_api_key: claims.rights.contains_key(API_KEY_CLAIM),
            ..Self::of_login(authentication, expires_at)
        }
        .in_session(claims.sid.as_ref().and_then(|sid| sid.parse().ok()).map(FamilyId))
    }

    /// A site behind forward auth learns who the user is, and nothing else.
    pub(crate) fn of_site_visit(session: SessionOfToken, token: Option<&AccessClaims>) -> Self {
        let organization =
            token.map_or(session.organization, |claims| organization_of_token(claims, &session));
        Self::of_login(session.authentication, session.expires_at)
            .used_at(session.ip)
            .in_organization(organization)
            .delegated()
    }

    pub(crate) fn amr(&self) -> &[String] {
        &self.authentication.amr
    }

    pub(crate) fn auth_time(&self) -> Timestamp {
        self.authentication.auth_time
    }

    pub(crate) fn provenance(&self) -> Provenance {
        self.authentication.provenance
    }

    pub(crate) fn expires_at(&self) -> Timestamp {
        self.expires_at
    }

    pub(crate) fn scope(&self) -> &[ScopeName] {
        &self.scope
    }

    pub(crate) fn audience(&self) -> &[String] {
        &self.audience
    }

    pub(crate) fn is_delegated(&self) -> bool {
        self.is_delegated
    }

    pub(crate) fn ip(&self) -> Option<IpAddr> {
        self.ip
    }

    pub(crate) fn organization(&self) -> Option<OrganizationId> {
        self.organization
    }

    fn in_organization(self, organization: Option<OrganizationId>) -> Self {
        Self { organization, ..self }
    }

    fn has_scope(&self, name: &str) -> bool {
        self.scope.iter().any(|scope| scope.as_str() == name)
    }

    fn has_account_rights(&self) -> bool {
        !self.is_delegated || self.has_scope(ACCOUNT_SCOPE)
    }

    pub(crate) fn manages_organization(&self) -> bool {
        self.manages_organization
    }

    /// The organization that the holder cannot leave. Only the user and a first-party client with `account` may choose another.
    pub(crate) fn confinement(&self, client: Option<&Client>) -> Option<OrganizationId> {
        self.organization.filter(|_| self.is_of_third_party(client) || !self.has_account_rights())
    }

    /// Whether the holder can act in this organization of the user.
    pub(crate) fn reaches(&self, client: Option<&Client>, organization: OrganizationId) -> bool {
        self.confinement(client).map_or(self.has_account_rights(), |own| own == organization)
    }

    /// Whether its holder is neither the user nor a first-party client.
    pub(crate) fn is_of_third_party(&self, client: Option<&Client>) -> bool {
        self.is_delegated && client.is_none_or(|client| !client.first_party)
    }

    /// The grant with which the holder acts in one of the user's organizations. `None` if it does not reach it.
    pub(crate) fn turned_to(self, client: Option<&Client>, organization: OrganizationId) -> Option<Self> {
        self.reaches(client, organization).then(|| self.in_organization(Some(organization)))
    }

    /// The user can ask for any organization, or leave the choice to the decision. A delegated grant keeps its own.
    pub(crate) fn asking_for(self, wanted_organization: Option<OrganizationRef>) -> Self {
        if self.is_delegated { self } else { Self { organization: None, wanted_organization, ..self } }
    }

    pub(super) fn wanted_organization(&self) -> Option<&OrganizationRef> {
        self.wanted_organization.as_ref()
    }

    /// Spares a member of several organizations the choice.
    pub(crate) fn preferring(self, preferred_organization: Option<OrganizationId>) -> Self {
        Self { preferred_organization, ..self }
    }

    pub(super) fn preferred_organization(&self) -> Option<OrganizationId> {
        self.preferred_organization
    }

    /// The part of the decision that settles the organization.
    pub(super) fn acting_in(self, claims: Option<OrganizationClaims>) -> Self {
        let organization = claims.as_ref().map(|claims| claims.id);
        Self { organization, wanted_organization: None, organization_claims: claims.map(Box::new), ..self }
    }

    pub(super) fn is_predicted(&self) -> bool {
        self.is_predicted
    }

    pub(super) fn actors(&self) -> &[String] {
        &self.actors
    }

    pub(super) fn tried_client(&self) -> Option<&str> {
        self.tried_client.as_deref()
    }

    /// The grant that this default audience would get.
    pub(super) fn tried_at(self, name: &str, audience: &DefaultAudience<'_>) -> Self {
        match audience {
            DefaultAudience::Client(_) => Self { tried_client: Some(name.to_owned()), ..self },
            DefaultAudience::Resource(_) => Self { audience: vec![name.to_owned()], ..self },
        }
    }

    pub(super) fn is_by_password_grant(&self) -> bool {
        self.is_by_password_grant
    }

    pub(crate) fn is_api_key(&self) -> bool {
        self.is_api_key
    }

    /// The same grant, after the user was met at this IP address.
    pub(super) fn used_at(self, ip: Option<IpAddr>) -> Self {
        Self { ip, ..self }
    }

    pub(super) fn ending_by(self, end: Timestamp) -> Self {
        Self { expires_at: self.expires_at.min(end), ..self }
    }

    /// The user can grant any scope and audience. A delegated grant only loses scopes.
    pub(crate) fn granting(mut self, scope: &[ScopeName], audience: &[String]) -> Self {
        if self.is_delegated {
            self.keep_scopes(|held| scope.contains(held));
        } else {
            (self.scope, self.audience) = (scope.to_vec(), audience.to_vec());
        }
        self
    }

    pub(crate) fn delegated(self) -> Self {
        Self { is_delegated: true, ..self }
    }

    /// Never lasts longer than before, unless the condition of `widening` holds.
    pub(crate) fn widened(mut self, widening: GrantWidening<'_>) -> Self {
        let (is_renewed, end) = match widening {
            GrantWidening::ClientLifetime(client, end) => {
                self.expires_at = self.expires_at.min(end);
                let names = || self.scope.iter().map(ScopeName::as_str);
                let is_bound =
                    client.ends_with_session || client.is_agent() || names().any(is_privileged_scope);
                (!self.is_impersonation() && (!is_bound || names().any(|name| name == OFFLINE_SCOPE)), end)
            }
            GrantWidening::PasswordShown(shown, end, ip) => {
                let is_by_password = FirstFactor::from_amr(self.amr()) == Some(FirstFactor::Password);
                // What renews the login's age is a login from the request's IP address.
                let (auth_time, ip) =
                    if is_by_password { (shown.auth_time, ip) } else { (self.auth_time(), self.ip) };
                (self.authentication, self.ip) = (Authentication { auth_time, ..shown }, ip);
                (is_by_password && !self.is_delegated, end)
            }
            GrantWidening::ApiKeyRequest(end) => {
                if !self.has_account_rights() && !self.manages_organization {
                    return self;
                }
                return Self::of_login(self.authentication, end).used_at(self.ip);
            }
            GrantWidening::ApiKeyLifetime(end) => (self.is_delegated && self.audience.len() == 1, end),
            GrantWidening::StayLoggedIn(end) => (!self.is_delegated && end > self.expires_at, end),
            // The decision checks that the actor may have all this.
            GrantWidening::Exchanged(actor, url, scope, end) => {
                self.actors.insert(0, actor.client_id.to_string());
                (self.audience, self.scope) = (vec![url.to_owned()], scope.to_vec());
                return self.delegated().ending_by(end);
            }
            GrantWidening::FactorSetUp(second) => {
                if let Some(first) = FirstFactor::from_amr(self.amr()).filter(|_| !self.is_delegated) {
                    self.authentication.amr = first.amr(second);
                }
                return self;
            }
            GrantWidening::OrganizationSwitch(client, named) => {
                self.wanted_organization = client.first_party.then(|| named.clone());
                return self;
            }
        };
        if is_renewed { Self { expires_at: end, ..self } } else { self }
    }

    fn keep_scopes(&mut self, keeps: impl Fn(&ScopeName) -> bool) {
        self.scope.retain(keeps);
        self.manages_organization &= self.has_scope(MANAGE_ORGANIZATION_SCOPE);
    }

    /// The end of the decision.
    pub(super) fn allowed(self, AllowingAudiences { names, until }: AllowingAudiences) -> AllowedGrant {
        AllowedGrant(Self { default_audiences: names, access_expires_at: until, ..self })
    }

    /// The part of the decision that needs no user: what the client may still have.
    pub(super) fn left_to(
        mut self,
        entry: &TenantEntry,
        client: &Client,
    ) -> std::result::Result<Self, AccessRefusal> {
        if !self.actors.is_empty() {
            return self.left_to_actors(entry);
        }
        self.audience =
            still_allowed(&entry.tenant, client, &self.audience).ok_or(AccessRefusal::AudienceRemoved)?;
        self.scope.retain(|scope| allows_scope_at_any(entry, client, &self.audience, scope));
        if !self.is_delegated && (passes_tokens_on(client) || !self.audience.is_empty()) {
            self.keep_scopes(|scope| !is_privileged_scope(scope.as_str()));
            self.is_delegated = true;
        }
        // A client's own token has no `amr`.
        self.manages_organization = self.has_scope(MANAGE_ORGANIZATION_SCOPE)
            && self.audience.is_empty()
            && !self.amr().is_empty()
            && honours_manage_scope(entry, client);
        Ok(self)
    }

    /// An exchanged grant has what its latest actor may have, as long as all its actors may exchange tokens.
    fn left_to_actors(mut self, entry: &TenantEntry) -> std::result::Result<Self, AccessRefusal> {
        let actors: Option<Vec<&Client>> = self.actors.iter().map(|name| find_actor(entry, name)).collect();
        let actor = actors.and_then(|actors| actors.first().copied()).ok_or(AccessRefusal::ClientDisabled)?;
        let [url] = self.audience.as_slice() else { return Err(AccessRefusal::AudienceRemoved) };
        let target = find_target(entry, actor, url).ok_or(AccessRefusal::AudienceRemoved)?;
        self.keep_scopes(|scope| allows_exchanged_scope(entry, actor, target, scope));
        Ok(self.delegated())
    }
}

/// A token keeps its organization when its session switches. In a session without one, `org_id` is a claim of the tenant's own.
fn organization_of_token(claims: &AccessClaims, session: &SessionOfToken) -> Option<OrganizationId> {
    session
        .organization
        .and_then(|_| claims.rights.get(OrganizationField::Id.claim())?.as_str()?.parse().ok())
}

/// A grant as the decision has returned it. Sessions and tokens are made from nothing else.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AllowedGrant(Grant);

impl std::ops::Deref for AllowedGrant {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.0
    }
}

impl AllowedGrant {
    /// A token that manages an organization has none, because each of them could use it here. A refresh can drop that scope.
    pub(crate) fn default_audiences(&self) -> &[String] {
        if self.0.manages_organization { &[] } else { &self.0.default_audiences }
    }

    pub(crate) fn organization_claims(&self) -> Option<&OrganizationClaims> {
        self.0.organization_claims.as_deref()
    }

    pub(crate) fn impersonator(&self) -> Option<&Impersonator> {
        self.0.impersonation.as_ref()?.impersonator.as_ref()
    }

    /// No token or assertion may last longer.
    pub(crate) fn access_expires_at(&self) -> Option<Timestamp> {
        self.0.access_expires_at
    }

    pub(super) fn limit_access(&mut self, end: Option<Timestamp>) {
        self.0.access_expires_at = earlier_expiry(self.0.access_expires_at, end);
    }

    pub(crate) fn keep_scopes(&mut self, keeps: impl Fn(&ScopeName) -> bool) {
        self.0.keep_scopes(keeps);
    }

    /// The grant of a new API key that expires at `end`.
    pub(crate) fn for_api_key(self, end: Timestamp) -> Self {
        Self(self.0.widened(GrantWidening::ApiKeyLifetime(end)))
    }

    /// The grant of one access token: for the `wanted` part of the audience, or for all of it (RFC 8707 §2.2).
    ///
    /// # Errors
    /// `invalid_target`.
    pub(crate) fn for_token(self, entry: &TenantEntry, client: &Client, wanted: &[String]) -> Result<Self> {
        let Self(mut grant) = self;
        grant.audience = select_requested(grant.audience, wanted)?;
        grant.scope.retain(|scope| allows_scope_at_all(entry, client, &grant.audience, scope));
        Ok(Self(grant))
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_control::ClientId;
    use uuid::Uuid;

    use super::*;

    fn proof(method: &str, second: i64) -> Authentication {
        Authentication::without_provenance(vec![method.to_owned()], Timestamp::from_secs(second))
    }

    fn login(method: &str) -> Grant {
        Grant::of_login(proof(method, 1), Timestamp::from_secs(10))
    }

    fn scopes(names: &str) -> Vec<ScopeName> {
        names.split(' ').flat_map(ScopeName::parse).collect()
    }

    #[test]
    fn an_application_passes_on_no_more_than_it_has() {
        let held = login("pwd").granting(&scopes("a b"), &["urn:one".to_owned()]).delegated();
        let derived = held.clone().granting(&scopes("b c"), &[]);
        assert_eq!((derived.scope(), derived.audience()), (scopes("b").as_slice(), held.audience()));
    }

    #[test]
    fn privileged_tokens_and_agents_outlive_the_session_only_offline() {
        let plain = Client::new(Uuid::nil(), ClientId::parse("web").unwrap(), Timestamp::from_secs(1));
        let agent = Client { open_registration: true, ..plain.clone() };
        let bound = Client { ends_with_session: true, ..plain.clone() };
        for (client, scope, end) in [
            (&bound, "openid", 10),
            (&plain, "openid", 99),
            (&plain, "account", 10),
            (&plain, "sys:admin", 10),
            (&plain, "sys:admin offline_access", 99),
            (&agent, "openid", 10),
            (&agent, "offline_access", 99),
        ] {
            let lifetime = GrantWidening::ClientLifetime(client, Timestamp::from_secs(99));
            let grant = login("pwd").granting(&scopes(scope), &[]).delegated().widened(lifetime);
            assert_eq!(grant.expires_at().secs(), end, "{scope}");
        }
    }

    #[test]
    fn staying_and_a_new_factor_widen_only_the_users_own_session() {
        let stay = |second| GrantWidening::StayLoggedIn(Timestamp::from_secs(second));
        let widen =
            |grant: Grant| grant.widened(stay(99)).widened(GrantWidening::FactorSetUp(&["otp", "mfa"]));
        let own = widen(login("corp"));
        assert_eq!(own.amr(), ["corp", "otp", "mfa"]);
        assert_eq!((own.auth_time().secs(), own.expires_at().secs()), (1, 99));
        assert_eq!(widen(login("pwd").delegated()), login("pwd").delegated());
        assert_eq!(login("pwd").widened(stay(5)), login("pwd"));
    }

    #[test]
    fn a_password_renews_only_the_users_own_login_by_password() {
        for (grant, times) in
            [(login("pwd"), (5, 99)), (login("pwd").delegated(), (5, 10)), (login("corp"), (1, 10))]
        {
            let shown =
                GrantWidening::PasswordShown(proof(&grant.amr()[0], 5), Timestamp::from_secs(99), None);
            let grant = grant.widened(shown);
            assert_eq!((grant.auth_time().secs(), grant.expires_at().secs()), times);
        }
    }
}
