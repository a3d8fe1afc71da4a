//! Starts the session of a login: a family of refresh tokens with its first tokens, or a browser session.

use std::borrow::Cow;
use std::net::IpAddr;

use hellojohn_control::documents::{Client, ClientType, GrantType, Tenant};
use hellojohn_control::{TenantEntry, Timestamp};
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::provenance::Provenance;
use hellojohn_domain::oauth::consent::ACCOUNT_SCOPE;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::runtime::rng;
use hellojohn_domain::sessions::refresh_token::{
    Authentication, FamilyGrant, FamilyId, KeptToken, RevocationReason, TokenFamily,
};
use hellojohn_store::UnitOfWork;

use crate::access::{AccessPoint, AccessRequest, AllowedGrant, Grant, GrantWidening};
use crate::accounts::usernames::{AddressSource, give_usernames};
use crate::audit::Requester;
use crate::hooks::{ClaimsRequest, ClaimsTrigger, HookValues};
use crate::request::login_target::{LoginTarget, RequestedTokens, TenantClient};
use crate::request::presenter::SentDpop;
use crate::sessions::hook_values::uses_hook;
use crate::sessions::new_token::NewTokenTerms;
use crate::sessions::{NewBrowserSession, Sessions};
use crate::tokens::dpop::ProvenKey;
use crate::tokens::rights_claims::RightsClaims;
use crate::tokens::{AuthorizedGrant, RoleClaims, TokenSet};
use crate::{Code, Error, Result};

/// A new session.
#[derive(Debug)]
pub enum NewSession {
    /// Tokens for a client.
    Tokens(TokenSet),
    /// A cookie for a browser, and no tokens.
    Browser(NewBrowserSession),
}

/// A session whose unit of work is not committed yet. Pass it to [`Sessions::finish_session`] after the commit.
pub(crate) enum StartedSession<'a> {
    Ready(NewSession),
    /// Its tokens are signed when the hook for claims has responded.
    AwaitsHook(Box<UnissuedFamily<'a>>, Box<AllowedGrant>),
}

/// The parameters of a new token family.
#[derive(Debug)]
pub(crate) struct NewTokenFamily {
    pub(crate) grant: AllowedGrant,
    /// The user's `User-Agent`; `None` if the request comes from the client's server.
    pub(crate) user_agent: Option<String>,
    pub(crate) kind: FamilyGrant,
    /// The browser session that it belongs to.
    pub(crate) browser_session: Option<FamilyId>,
    /// The part of the audience that the first access token is for; by default all of it.
    pub(crate) target: Vec<String>,
    /// The nonce of the first ID token.
    pub(crate) nonce: Option<String>,
    /// Whether the client receives the tokens. Forward auth and a trial redeem a code themselves, and have no DPoP key.
    pub(crate) is_for_client: bool,
    /// What the hook for claims has supplied, if the tokens use it.
    pub(crate) hook_values: Option<HookValues>,
}

/// A new token family, before its first tokens are signed.
pub(crate) struct UnissuedFamily<'a> {
    tenant_client: &'a TenantClient,
    user: Cow<'a, User>,
    family: TokenFamily,
    token: Option<OpaqueToken>,
    kept: Option<KeptToken>,
    /// The grant of the first access token.
    allowed: AllowedGrant,
    rights: RightsClaims<'a>,
    role_claims: RoleClaims,
    nonce: Option<String>,
    user_agent: Option<String>,
}

/// Whether the client may use refresh tokens. Checked when one is issued and whenever one is used.
pub(crate) fn may_refresh(client: &Client) -> bool {
    client.grant_types.contains(&GrantType::RefreshToken)
}

/// Whether a session at the client can start without a consent page: after a password reset, or with a new account.
pub(crate) fn needs_no_consent_page(tenant_client: &TenantClient) -> bool {
    !tenant_client.client.require_consent
}

fn is_by_typed_password(grant: &Grant) -> bool {
    FirstFactor::from_amr(grant.amr()).is_some_and(|first| first.is_typed_password())
}

/// Whether the client replaces the account pages, and so gets the scope `account` without a consent page. Any application on
/// the device can claim a redirect URI that is not https, and would get that scope by one tap at a provider (RFC 8252 §8.6).
fn has_own_account_screens(client: &Client, grant: &Grant) -> bool {
    let is_from_provider = matches!(FirstFactor::from_amr(grant.amr()), Some(FirstFactor::Provider(_)));
    let is_claimable = client.redirect_uris.iter().any(|uri| !uri.starts_with("https://"));
    client.factor_api && !client.require_consent && !(is_from_provider && is_claimable)
}

impl Sessions {
    /// When a session ends that starts now.
    pub(crate) fn end_of_new_session(&self, target: &LoginTarget) -> Timestamp {
        self.0.clock.now().plus(match target {
            LoginTarget::Tokens(TenantClient { entry, client, .. }, _) => {
                self.0.tokens.lifetimes().refresh_of(entry, client)
            }
            LoginTarget::Browser(browser) => self.session_ttl(&browser.entry.tenant),
        })
    }

    /// The access request of a login that has shown these factors, by default just now.
    pub(crate) fn login_request<'a>(
        &self,
        target: &'a LoginTarget,
        user: &'a User,
        (amr, provenance): (Vec<String>, Provenance),
        shown_at: Option<Timestamp>,
        ip: IpAddr,
    ) -> AccessRequest<'a> {
        let auth_time = shown_at.unwrap_or_else(|| self.0.clock.now());
        let (shown, end) = (Authentication { amr, auth_time, provenance }, self.end_of_new_session(target));
        let (point, grant) = match target {
            LoginTarget::Browser(_) => (AccessPoint::BrowserLogin, Grant::of_login(shown, end)),
            LoginTarget::Tokens(
                tenant_client,
                RequestedTokens::PasswordGrant { scope, resources, organization },
            ) => {
                // What a code would give in a new browser session.
                let grant =
                    Grant::of_login(shown, self.0.clock.now().plus(self.session_ttl(&target.entry().tenant)))
                        .asking_for(organization.clone())
                        .granting(scope, resources)
                        .delegated()
                        .widened(GrantWidening::ClientLifetime(&tenant_client.client, end));
                (AccessPoint::TokenLogin, grant)
            }
            LoginTarget::Tokens(
                TenantClient { entry, client, .. },
                RequestedTokens::OwnApi(resource, organization),
            ) => {
                let of_api =
                    entry.tenant.settings.apis_among(resource.as_slice()).flat_map(|(_, api)| &api.scopes);
                let mut scope = client.scopes.clone();
                scope.extend(of_api.filter(|name| !client.scopes.contains(name)).cloned());
                let grant = Grant::of_login(shown, end)
                    .asking_for(organization.clone())
                    .granting(&scope, resource.as_slice());
                (
                    AccessPoint::TokenLogin,
                    if is_by_typed_password(&grant) { grant } else { grant.delegated() },
                )
            }
        };
        AccessRequest { point, entry: target.entry(), client: target.client(), user, grant, ip: Some(ip) }
    }

    /// Starts a session. Takes effect when `work` is committed.
    ///
    /// Does not ask for the second factor. Logins must call `complete_login`, which does.
    pub(crate) async fn start_session<'a>(
        &self,
        work: &mut UnitOfWork,
        target: &'a LoginTarget,
        user: &'a User,
        requester: &Requester,
        mut grant: AllowedGrant,
        now: Timestamp,
    ) -> Result<StartedSession<'a>> {
        let tenant_client = match target {
            LoginTarget::Tokens(tenant_client, _) => tenant_client,
            LoginTarget::Browser(browser) => {
                let begun = self.start_browser_session(work, browser, user, requester, &grant, now);
                return Ok(StartedSession::Ready(NewSession::Browser(begun.await?)));
            }
        };
        let TenantClient { entry, client, .. } = tenant_client;
        self.keep_consented_scopes(work, client, user, &mut grant).await?;
        let (amr, end) = (grant.amr().to_vec(), grant.expires_at());
        // A confidential client would have to authenticate for each refresh of the other kind.
        let is_like_code = grant.is_delegated()
            && grant.audience().is_empty()
            && (client.client_type == ClientType::Public || !is_by_typed_password(&grant));
        let kind = if is_like_code { FamilyGrant::AuthorizationCode } else { FamilyGrant::Login };
        let for_hook = uses_hook(entry, client, &grant).then(|| grant.clone());
        let opening = NewTokenFamily {
            kind: if target.is_password_grant() { FamilyGrant::Password } else { kind },
            grant,
            user_agent: requester.user_agent.clone(),
            browser_session: None,
            target: Vec::new(),
            nonce: None,
            is_for_client: true,
            hook_values: None,
        };
        let new = self.store_token_family(work, tenant_client, user, opening, &requester.dpop, now).await?;
        attach_provider_login(work, &entry.tenant, (user.id, &amr), (new.family.id, end)).await?;
        Ok(match for_hook {
            Some(grant) => StartedSession::AwaitsHook(new, Box::new(grant)),
            None => StartedSession::Ready(NewSession::Tokens(self.issue_first_tokens(&new, now)?.counted())),
        })
    }

    /// Calls the hook for claims if the session waits for it. After a failure the session is ended, because nobody has its tokens.
    ///
    /// # Errors
    /// `claims_unavailable`; `login_required` if the session was ended meanwhile; `storage_unavailable`.
    pub(crate) async fn finish_session(
        &self,
        requester: &Requester,
        started: StartedSession<'_>,
    ) -> Result<NewSession> {
        let (mut new, grant) = match started {
            StartedSession::Ready(session) => return Ok(session),
            StartedSession::AwaitsHook(new, grant) => (new, grant),
        };
        Box::pin(async move {
            let (TenantClient { entry, client, .. }, id) = (new.tenant_client, new.family.id);
            let (tenant, trigger) = (&entry.tenant, ClaimsTrigger::Login);
            let request =
                ClaimsRequest { requester, trigger, tenant, client, user: &new.user, grant: &grant };
            let values = self.fetch_hook_values(entry, request).await;
            let mut work = self.0.stores.begin(tenant).await?;
            let is_live = match &values {
                Ok(values) => work.refresh_tokens().store_hook_values(id, values).await?,
                Err(_) => {
                    work.refresh_tokens()
                        .revoke_family(id, self.0.clock.now(), RevocationReason::Revoked)
                        .await?
                }
            };
            work.commit().await?;
            new.role_claims.hook_values = values?;
            if !is_live {
                return Err(
                    Error::new(Code::LoginRequired).detail("the new session was ended at once; log in again")
                );
            }
            Ok(NewSession::Tokens(self.issue_first_tokens(&new, new.family.created_at)?.counted()))
        })
        .await
    }

    /// The scope that a client gets by a login for tokens, where no consent page is shown. A client that users type their
    /// password into gets its whole scope, because it could do anything with the password. After a login at a provider, or with
    /// `require_consent`, a client gets only what the user granted before or need not be asked for.
    pub(crate) async fn keep_consented_scopes(
        &self,
        work: &mut UnitOfWork,
        client: &Client,
        user: &User,
        grant: &mut AllowedGrant,
    ) -> Result<()> {
        if grant.scope().is_empty() || is_by_typed_password(grant) && !client.require_consent {
            return Ok(());
        }
        let known =
            work.consents().find_in(user.id, client.id, grant.organization(), self.0.clock.now()).await?;
        let gets_account = has_own_account_screens(client, grant);
        grant.keep_scopes(|scope| {
            gets_account && scope.as_str() == ACCOUNT_SCOPE
                || self.0.settings.consent.allows(client, known.as_ref(), scope)
        });
        if grant.scope().is_empty() {
            let detail = "the user has not consented to this client: send them to /oauth2/authorize";
            return Err(Error::new(Code::ConsentRequired).detail(detail));
        }
        Ok(())
    }

    /// Starts a token family with its first tokens. Takes effect when `work` is committed. Does not ask for the second factor.
    pub(crate) async fn start_token_family(
        &self,
        work: &mut UnitOfWork,
        tenant_client: &TenantClient,
        user: &User,
        opening: NewTokenFamily,
        dpop: &SentDpop,
        now: Timestamp,
    ) -> Result<(FamilyId, TokenSet)> {
        let new = self.store_token_family(work, tenant_client, user, opening, dpop, now).await?;
        Ok((new.family.id, self.issue_first_tokens(&new, now)?.counted()))
    }

    async fn store_token_family<'a>(
        &self,
        work: &mut UnitOfWork,
        tenant_client: &'a TenantClient,
        user: &'a User,
        mut opening: NewTokenFamily,
        dpop: &SentDpop,
        now: Timestamp,
    ) -> Result<Box<UnissuedFamily<'a>>> {
        let TenantClient { view, entry, client } = tenant_client;
        let user = match user.username {
            Some(_) => Cow::Borrowed(user),
            None => Cow::Owned(Box::pin(self.with_username(work, entry, user)).await?),
        };
        let hook_values = opening.hook_values.take();
        let key =
            if opening.is_for_client { ProvenKey::of_client(dpop, view, entry, client, now)? } else { None };
        if let Some(key) = &key {
            Box::pin(key.use_up_in(work)).await?;
        }
        let mut new =
            Box::new(self.assemble_family(tenant_client, user, opening, key.map(|key| key.jkt), now)?);
        let hears_logout = client.backchannel_logout_uri.is_some();
        work.refresh_tokens().insert_family(
            &new.family,
            new.kept.as_ref(),
            hears_logout,
            new.user_agent.as_deref(),
        )?;
        new.role_claims = self
            .read_role_claims(work, entry, (new.user.id, &new.family.amr, new.family.provenance), &new.rights)
            .await?;
        if let Some(values) = hook_values {
            Box::pin(work.refresh_tokens().store_hook_values(new.family.id, &values)).await?;
            new.role_claims.hook_values = values;
        }
        Ok(new)
    }

    /// As [`Self::start_token_family`], for a caller that stores the family and its first refresh token itself. `None` if that
    /// needs the database: for a username, a DPoP proof, the hook for claims, or claims that these roles do not give.
    pub(crate) fn issue_unstored_family(
        &self,
        tenant_client: &TenantClient,
        (user, roles): (&User, Option<&HeldRoles>),
        opening: NewTokenFamily,
        now: Timestamp,
    ) -> Result<Option<(TokenFamily, Option<KeptToken>, TokenSet)>> {
        let TenantClient { entry, client, .. } = tenant_client;
        if user.username.is_none() || client.require_dpop || uses_hook(entry, client, &opening.grant) {
            return Ok(None);
        }
        let mut new = self.assemble_family(tenant_client, Cow::Borrowed(user), opening, None, now)?;
        let Some(role_claims) = self.known_role_claims(entry, roles, &new.family.amr, &new.rights) else {
            return Ok(None);
        };
        new.role_claims = role_claims;
        let tokens = self.issue_first_tokens(&new, now)?;
        Ok(Some((new.family, new.kept, tokens)))
    }

    fn assemble_family<'a>(
        &self,
        tenant_client: &'a TenantClient,
        user: Cow<'a, User>,
        opening: NewTokenFamily,
        dpop_jkt: Option<String>,
        now: Timestamp,
    ) -> Result<UnissuedFamily<'a>> {
        let TenantClient { view, entry, client } = tenant_client;
        let NewTokenFamily { grant, user_agent, kind, browser_session, target, nonce, .. } = opening;
        let family = TokenFamily {
            browser_session,
            dpop_jkt,
            ..self.new_family((entry, client), &user, &grant, kind, now)
        };
        let terms = NewTokenTerms { view, entry, client, family: &family, scope: grant.scope(), now };
        let refreshes = may_refresh(client) && !grant.is_impersonation();
        let (token, kept) = refreshes.then(|| self.make_first_token(&terms)).transpose()?.unzip();
        let allowed = grant.for_token(entry, client, &target)?;
        let rights = RightsClaims::of(entry, client, allowed.scope());
        let role_claims = RoleClaims::default();
        Ok(UnissuedFamily {
            tenant_client,
            user,
            family,
            token,
            kept,
            allowed,
            rights,
            role_claims,
            nonce,
            user_agent,
        })
    }

    fn issue_first_tokens(&self, new: &UnissuedFamily<'_>, now: Timestamp) -> Result<TokenSet> {
        let TenantClient { view, entry, client } = new.tenant_client;
        let grant = AuthorizedGrant {
            view,
            entry,
            client,
            user: &new.user,
            family: &new.family,
            allowed: &new.allowed,
            rights: &new.rights,
            role_claims: &new.role_claims,
            nonce: new.nonce.as_deref(),
        };
        let refresh = new.token.as_ref().map(|token| SecretString::from(token.expose()));
        self.0.tokens.issue(&grant, refresh, now)
    }

    /// A family that belongs to no browser session. It is not stored.
    pub(crate) fn new_family(
        &self,
        (entry, client): (&TenantEntry, &Client),
        user: &User,
        grant: &AllowedGrant,
        kind: FamilyGrant,
        now: Timestamp,
    ) -> TokenFamily {
        TokenFamily {
            id: FamilyId(rng::uuid(self.0.rng.as_ref())),
            tenant: entry.tenant.slug.clone(),
            user_id: user.id,
            client_uuid: client.id,
            client_id: client.client_id.clone(),
            amr: grant.amr().to_vec(),
            auth_time: grant.auth_time(),
            provenance: grant.provenance(),
            created_at: now,
            expires_at: grant.expires_at(),
            grant: kind,
            browser_session: None,
            resources: grant.audience().to_vec(),
            ip: grant.ip(),
            organization: grant.organization(),
            dpop_jkt: None,
            revoked: None,
        }
    }

    /// Gives a username to an account that has none: a new one, or one that a node of an older release made.
    pub(crate) async fn with_username(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        user: &User,
    ) -> Result<User> {
        let source = AddressSource::of(entry, user);
        let username = give_usernames(work, self.0.rng.as_ref(), source, &[user]).await?.remove(&user.id);
        Ok(User { username, ..user.clone() })
    }
}

/// Ties the provider's session that was noted last to the new session, if that began at a provider through which logouts pass.
pub(crate) async fn attach_provider_login(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    (user, amr): (UserId, &[String]),
    (session, until): (FamilyId, Timestamp),
) -> Result<()> {
    let has_logout = |name: &&String| {
        let provider = tenant.settings.social_providers.get(name);
        provider.is_some_and(|own| own.saml.is_some() || own.has_openid_logout())
    };
    match amr.first().filter(has_logout) {
        Some(name) => Ok(work.saml().attach(user, name, session, until).await?),
        None => Ok(()),
    }
}
