//! Browser sessions: start and end them, and find the user who is logged in.
//!
//! Every login creates a new session, to prevent session fixation. It ends the browser's former session in that tenant; sessions in
//! other tenants stay.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::documents::{Client, SessionLifetimes, Tenant};
use hellojohn_control::format::APPLICATIONS_FORMAT;
use hellojohn_control::{Slug, TenantEntry, Timestamp};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_domain::runtime::rng;
use hellojohn_domain::sessions::browser_session::BrowserSession;
use hellojohn_domain::sessions::refresh_token::{FamilyId, RevocationReason, TokenHash};
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::sessions::browser_sessions::{SessionWithUser, UnlockedRoles};
use uuid::Uuid;

use crate::access::{
    AccessPoint, AccessRequest, AccountFacts, AllowedGrant, FactSource, Grant, GrantWidening, idle_limit,
    is_idle,
};
use crate::audit::{AccountEvent, Requester};
use crate::delivery::mail::SendingAccount;
use crate::factors::both_factors::has_both_factors;
use crate::request::login_target::{BrowserTarget, client_ref, referenced_client};
use crate::sessions::Sessions;
use crate::sessions::logout::logout_event;
use crate::sessions::start::attach_provider_login;
use crate::user_store::may_note_use;
use crate::{Code, Principal, Result};

/// The last use of a session is updated at most once in this time (milliseconds), so that most reads need no write.
const NOTED_EVERY_MILLIS: i64 = 60_000;
/// How long a browser has to reach a client whose logout token waits for it.
const LOGOUT_TOKEN_DELAY: Duration = Duration::from_secs(30);

/// A new browser session.
#[derive(Debug)]
pub struct NewBrowserSession {
    /// The token for the cookie.
    pub token: OpaqueToken,
    /// The way in, by its name in a client's `providers`.
    pub way: String,
    /// The page to show now.
    pub return_to: Option<ReturnTo>,
    admitted: Box<AdmittedBrowser>,
}

/// What a login has read, so that "Stay logged in" is decided without reading it again.
#[derive(Debug)]
struct AdmittedBrowser {
    entry: Arc<TenantEntry>,
    client: Option<Arc<Client>>,
    login: BrowserUser,
    /// `None` after a change of the password.
    facts: Option<AccountFacts>,
}

impl NewBrowserSession {
    pub(crate) fn keep_facts(&mut self, facts: AccountFacts) {
        self.admitted.facts = Some(facts);
    }
}

/// The user who is logged in at a browser.
#[derive(Debug, Clone)]
pub struct BrowserUser {
    /// Their session, which was live at `at`.
    pub session: BrowserSession,
    /// Their account.
    pub user: User,
    /// When the session was checked.
    pub at: Timestamp,
    /// The IP address of the request that has presented the session.
    pub ip: IpAddr,
}

impl BrowserUser {
    /// The user as the sender of a test mail or a setup link.
    pub fn sending_account(&self) -> SendingAccount<'_> {
        SendingAccount { tenant: &self.session.tenant, user: &self.user }
    }

    /// The principal for the use cases of an account. They check again whether the session is live, where it matters.
    pub fn principal(&self) -> Principal {
        let session = self.session.id.to_string();
        Principal {
            subject: self.session.user_id.to_string(),
            tenant: self.session.tenant.to_string(),
            client_id: self.session.client.as_ref().map(|client| client.client_id.to_string()),
            token_id: session.clone(),
            session_id: Some(session),
            scopes: Vec::new(),
            expires_at: self.session.expires_at,
            delegated: false,
            rights: crate::AdminRights::None,
            rights_expire_at: None,
            grant: crate::PrincipalGrant::new(Grant::of_browser(&self.session)),
        }
    }

    /// The request to pass an access point with this session.
    pub(crate) fn access_request<'a>(
        &'a self,
        point: AccessPoint,
        entry: &'a TenantEntry,
        client: Option<&'a Client>,
    ) -> AccessRequest<'a> {
        AccessRequest {
            point,
            entry,
            client,
            user: &self.user,
            grant: Grant::of_browser(&self.session),
            ip: Some(self.ip),
        }
    }

    /// If this use is to be stored, the latest stored use that it replaces.
    fn due_note(&self) -> Option<Timestamp> {
        let noted_before = Timestamp::from_millis(self.at.millis().saturating_sub(NOTED_EVERY_MILLIS));
        (self.session.last_used_at <= noted_before).then_some(noted_before)
    }

    /// Whether the login had two factors. If so, changing the password or deleting the account needs no second factor again.
    pub fn has_both_factors(&self) -> bool {
        has_both_factors(&self.session.amr)
    }
}

fn own_lifetime(tenant: &Tenant, seconds_of: fn(&SessionLifetimes) -> Option<u32>) -> Option<Duration> {
    tenant.settings.sessions.as_ref().and_then(seconds_of).map(|seconds| Duration::from_secs(seconds.into()))
}

impl Sessions {
    /// How long a new browser session of the tenant lasts.
    pub(super) fn session_ttl(&self, tenant: &Tenant) -> Duration {
        own_lifetime(tenant, |own| own.lifetime_seconds).unwrap_or(self.0.settings.session_ttl)
    }

    /// How long users of the tenant can stay logged in on their device, if they can.
    pub fn stay_ttl(&self, tenant: &Tenant) -> Option<Duration> {
        // A logout at an older node would not find such a session.
        Some(
            own_lifetime(tenant, SessionLifetimes::stay_seconds_in_force).unwrap_or(self.0.settings.stay_ttl),
        )
        .filter(|life| !life.is_zero() && self.0.plane.view().format() >= APPLICATIONS_FORMAT)
    }

    /// Lets a new session last for [`Self::stay_ttl`], which it returns. If that fails, the session has its usual life.
    pub async fn stay_logged_in(&self, start: &NewBrowserSession) -> Option<Duration> {
        let AdmittedBrowser { entry, client, login, facts } = &*start.admitted;
        let life = self.stay_ttl(&entry.tenant)?;
        let extended = Box::pin(async {
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            let mut request = login.access_request(AccessPoint::AccountPages, entry, client.as_deref());
            request.grant = request.grant.widened(GrantWidening::StayLoggedIn(self.0.clock.now().plus(life)));
            let source = facts.as_ref().map_or(FactSource::Work(&mut work), FactSource::Known);
            let grant = self.0.access.check(source, request).await??.grant;
            work.browser_sessions().extend(&TokenHash(start.token.hash()), grant.expires_at()).await?;
            Result::Ok(work.commit().await?)
        });
        extended
            .await
            .inspect_err(|error| tracing::warn!(?error, "a browser session could not be extended"))
            .ok()?;
        Some(life)
    }

    /// The session that a logout with this token would end, and its user. It may be idle, expired or refused.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub(crate) async fn find_session_to_end(
        &self,
        token: &OpaqueToken,
    ) -> Result<Option<(BrowserSession, User)>> {
        let Some((mut work, session)) = self.find_browser_session(token).await? else { return Ok(None) };
        let user = work.users().find_by_id(session.user_id).await?;
        work.rollback();
        Ok(user.map(|user| (session, user)))
    }

    /// Ends the session of a token, also an expired one, and the tokens that clients got in it without `offline_access`.
    /// Ignores an invalid token and an ended session.
    ///
    /// # Errors
    /// `storage_unavailable`: nothing was ended.
    pub async fn end_browser_session(&self, requester: &Requester, token: &OpaqueToken) -> Result<()> {
        self.end_session_of_cookie(requester, token, None).await
    }

    async fn end_session_of_cookie(
        &self,
        requester: &Requester,
        token: &OpaqueToken,
        delayed_client: Option<Uuid>,
    ) -> Result<()> {
        let Some((mut work, session)) = self.find_browser_session(token).await? else { return Ok(()) };
        // Locks the account first. A code of this session that is redeemed meanwhile either finishes before, or fails.
        work.users().find_for_update(session.user_id).await?;
        let event = logout_event(requester, &session.tenant, session.user_id, session.id);
        self.end_locked_session(work, &event, (session.user_id, session.id, session.sid), delayed_client)
            .await
            .map(|_| ())
    }

    /// Ends the one session that clients know by this `sid`: of a browser, as [`Self::end_browser_session`], or of
    /// tokens alone. False if nothing was left to end.
    ///
    /// # Errors
    /// `storage_unavailable`: nothing was ended.
    pub async fn end_session_by_sid(
        &self,
        requester: &Requester,
        tenant: &Slug,
        user: UserId,
        sid: FamilyId,
    ) -> Result<bool> {
        let view = self.0.plane.view();
        let Some(entry) = view.tenant(tenant) else { return Ok(false) };
        let now = self.0.clock.now();
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        work.users().find_for_update(user).await?;
        if let Some(id) = work.browser_sessions().id_of(user, sid).await? {
            let event = logout_event(requester, tenant, user, id);
            return self.end_locked_session(work, &event, (user, id, sid), None).await;
        }
        let family = work.refresh_tokens().find_family(sid).await?;
        let ended = if family.is_some_and(|family| family.user_id == user && family.is_live_at(now)) {
            work.refresh_tokens().revoke_family(sid, now, RevocationReason::Logout).await?
        } else {
            // Tokens outlive their browser session when another user takes the browser over.
            work.refresh_tokens().revoke_of_browser_session(sid, now, RevocationReason::Logout).await? > 0
        };
        if ended {
            self.0.stores.commit_with_audit(work, &[logout_event(requester, tenant, user, sid)]).await?;
        }
        Ok(ended)
    }

    /// Ends a browser session and what was granted in it. The account's row must be locked.
    async fn end_locked_session(
        &self,
        mut work: UnitOfWork,
        event: &AccountEvent<'_>,
        (user, id, sid): (UserId, FamilyId, FamilyId),
        delayed_client: Option<Uuid>,
    ) -> Result<bool> {
        let (now, reason) = (self.0.clock.now(), RevocationReason::Logout);
        work.refresh_tokens().revoke_of_browser_session(sid, now, reason).await?;
        let ended = work.browser_sessions().end(user, id, now, reason).await?;
        if ended {
            if let Some(client) = delayed_client {
                work.browser_sessions().delay_notice(sid, client, now.plus(LOGOUT_TOKEN_DELAY)).await?;
            }
            self.0.stores.commit_with_audit(work, &[*event]).await?;
        }
        Ok(ended)
    }

    /// Ends each session of a browser, even if ending another one fails. The logout token for `delayed_client` waits,
    /// so that the browser reaches that client first.
    ///
    /// # Errors
    /// The first error of [`Self::end_browser_session`].
    pub async fn end_browser_sessions(
        &self,
        requester: &Requester,
        sessions: &CookieTokens,
        delayed_client: Option<Uuid>,
    ) -> Result<()> {
        let mut outcome = Ok(());
        for token in sessions.iter() {
            outcome = outcome.and(self.end_session_of_cookie(requester, token, delayed_client).await);
        }
        outcome
    }

    /// Ends the browser's former session in the tenant after a new login. Grants of that session stay, because nobody logged
    /// out; they move to the new session if it is the same user's. A database error is only logged: the new session has
    /// started, and the old one expires by itself.
    pub(crate) async fn end_former_session(
        &self,
        requester: &Requester,
        sessions: &CookieTokens,
        successor: &NewBrowserSession,
    ) {
        let Some(former) = sessions.of(successor.token.tenant()) else { return };
        if let Err(error) = self.replace_browser_session(requester, former, successor).await {
            tracing::warn!(?error, "the former browser session could not be ended after a login");
        }
    }

    async fn replace_browser_session(
        &self,
        requester: &Requester,
        former: &OpaqueToken,
        successor: &NewBrowserSession,
    ) -> Result<()> {
        let Some((mut work, session)) = self.find_browser_session(former).await? else { return Ok(()) };
        let is_same_user = successor.admitted.login.user.id == session.user_id;
        let (successor, now) = (TokenHash(successor.token.hash()), self.0.clock.now());
        // Locks the account first, to prevent a deadlock with code that ends all its sessions.
        work.users().find_for_update(session.user_id).await?;
        Box::pin(self.close_protected_sites(&mut work, &session, &successor)).await?;
        if work.browser_sessions().replace(&session, &successor, now).await? {
            // A user who logs in again has not logged out.
            let event = (!is_same_user)
                .then(|| logout_event(requester, &session.tenant, session.user_id, session.id));
            self.0.stores.commit_with_audit(work, event.as_slice()).await?;
        }
        Ok(())
    }

    /// When another user takes the browser over, no later logout reaches the former user's cookies of forward auth.
    async fn close_protected_sites(
        &self,
        work: &mut UnitOfWork,
        former: &BrowserSession,
        successor: &TokenHash,
    ) -> Result<()> {
        let (view, now) = (self.0.plane.view(), self.0.clock.now());
        let Some(entry) = view.tenant(&former.tenant) else { return Ok(()) };
        let sites: Vec<_> =
            entry.clients.values().filter(|client| client.proxy.is_some()).map(|client| client.id).collect();
        if sites.is_empty() {
            return Ok(());
        }
        let successor = work.browser_sessions().find_unrevoked(successor).await?;
        if successor.is_none_or(|successor| successor.user_id != former.user_id) {
            work.refresh_tokens().revoke_of_clients_in_browser(former.sid, &sites, now).await?;
        }
        Ok(())
    }

    /// The session of a token, unless it was ended, and the unit of work that read it. It may have expired.
    async fn find_browser_session(
        &self,
        token: &OpaqueToken,
    ) -> Result<Option<(UnitOfWork, BrowserSession)>> {
        let view = self.0.plane.view();
        let Some(entry) = view.tenant(token.tenant()) else { return Ok(None) };
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let found = work.browser_sessions().find_unrevoked(&TokenHash(token.hash())).await;
        Ok(found?.map(|session| (work, session)))
    }

    /// The user who is logged in with this token, if the session is live. Updates its last use.
    ///
    /// # Errors
    /// `storage_unavailable`: the caller must treat it as no session.
    pub async fn browser_user(&self, token: &OpaqueToken, ip: IpAddr) -> Result<Option<BrowserUser>> {
        Ok(self.browser_user_and_roles(token, ip, false).await?.map(|(login, _)| login))
    }

    /// As [`Self::browser_user`]. The same statement reads the user's roles, if they are wanted.
    pub(crate) async fn browser_user_and_roles(
        &self,
        token: &OpaqueToken,
        ip: IpAddr,
        with_roles: bool,
    ) -> Result<Option<(BrowserUser, Option<UnlockedRoles>)>> {
        let Some(entry) = self.0.plane.view().tenant(token.tenant()).cloned() else { return Ok(None) };
        let database = self.0.stores.checked_database(&entry.tenant).await?;
        let (hash, now) = (TokenHash(token.hash()), self.0.clock.now());
        let found = database.find_browser_session(&entry.tenant.slug, hash, now, with_roles).await?;
        let Some(SessionWithUser { session, user, roles }) = found else { return Ok(None) };
        let source = FactSource::Stores(&self.0.stores);
        let Some(login) = Box::pin(self.admit_user(source, session, user, ip)).await? else {
            return Ok(None);
        };
        if let Some(noted_before) = login.due_note()
            && !database.touch_browser_session(&login.session, login.at).await?
        {
            Box::pin(self.touch_alone(&entry.tenant, &login, noted_before)).await?;
        }
        Ok(Some((login, roles)))
    }

    /// Stores a use of the session that came without its cookie, if the tenant limits the idle time.
    pub(crate) async fn keep_active(&self, tenant: &Tenant, login: &BrowserUser) -> Result<()> {
        let due = idle_limit(tenant).and(login.due_note()).filter(|_| may_note_use());
        let Some(noted_before) = due else { return Ok(()) };
        self.touch_alone(tenant, login, noted_before).await
    }

    async fn touch_alone(&self, tenant: &Tenant, login: &BrowserUser, noted_before: Timestamp) -> Result<()> {
        let (id, at) = (login.session.id, login.at);
        self.0
            .stores
            .write_once(tenant, async move |work| {
                work.browser_sessions().touch(id, at, noted_before).await.map(drop)
            })
            .await
    }

    /// The user of a session that has not ended, if they could still log in where it began. An application and the console must
    /// also check the session against themselves.
    pub(crate) async fn admit_browser_session(
        &self,
        work: &mut UnitOfWork,
        session: BrowserSession,
        ip: IpAddr,
    ) -> Result<Option<BrowserUser>> {
        let Some(user) = work.users().find_by_id(session.user_id).await? else { return Ok(None) };
        Box::pin(self.admit_user(FactSource::Work(work), session, user, ip)).await
    }

    async fn admit_user(
        &self,
        source: FactSource<'_>,
        session: BrowserSession,
        user: User,
        ip: IpAddr,
    ) -> Result<Option<BrowserUser>> {
        let Ok(BrowserTarget { entry, client, .. }) = self.target_of_session(&session) else {
            return Ok(None);
        };
        let login = BrowserUser { session, user, at: self.0.clock.now(), ip };
        if is_idle(&entry.tenant, &login.session, login.at) {
            return Ok(None);
        }
        let request = login.access_request(AccessPoint::AccountPages, &entry, client.as_deref());
        Ok(self.0.access.check(source, request).await?.is_ok().then_some(login))
    }

    /// The tenant and the client at which a session began.
    ///
    /// # Errors
    /// `invalid_token`, `client_not_found`.
    pub(crate) fn target_of_session(&self, session: &BrowserSession) -> Result<BrowserTarget> {
        let entry = self.0.plane.view().tenant(&session.tenant).cloned().ok_or(Code::InvalidToken)?;
        let client =
            session.client.as_ref().map(|known| referenced_client(&entry, known).ok_or(Code::ClientNotFound));
        Ok(BrowserTarget { client: client.transpose()?, entry, return_to: None })
    }

    /// Starts a session of `user`. Takes effect when `work` is committed.
    pub(super) async fn start_browser_session(
        &self,
        work: &mut UnitOfWork,
        browser: &BrowserTarget,
        user: &User,
        requester: &Requester,
        grant: &AllowedGrant,
        now: Timestamp,
    ) -> Result<NewBrowserSession> {
        let rng = self.0.rng.as_ref();
        let tenant = &browser.entry.tenant.slug;
        let token = OpaqueToken::generate_of(TokenKind::Browser, rng, tenant);
        let id = FamilyId(rng::uuid(rng));
        let session = BrowserSession {
            id,
            sid: id,
            tenant: tenant.clone(),
            user_id: user.id,
            client: browser.client.as_deref().map(client_ref),
            amr: grant.amr().to_vec(),
            auth_time: grant.auth_time(),
            provenance: grant.provenance(),
            created_at: now,
            last_used_at: now,
            expires_at: grant.expires_at(),
            chosen_organizations: BTreeMap::new(),
        };
        let (user_agent, ip) = (requester.user_agent.as_deref(), Some(requester.ip));
        work.browser_sessions().insert(&TokenHash(token.hash()), &session, user_agent, ip)?;
        let way = FirstFactor::from_amr(&session.amr).map_or_default(|first| first.name().to_owned());
        let longest = self
            .session_ttl(&browser.entry.tenant)
            .max(self.stay_ttl(&browser.entry.tenant).unwrap_or_default());
        attach_provider_login(work, &browser.entry.tenant, (user.id, &session.amr), (id, now.plus(longest)))
            .await?;
        let admitted = Box::new(AdmittedBrowser {
            entry: Arc::clone(&browser.entry),
            client: browser.client.clone(),
            login: BrowserUser { session, user: user.clone(), at: now, ip: requester.ip },
            facts: None,
        });
        Ok(NewBrowserSession { token, way, return_to: browser.return_to.clone(), admitted })
    }
}
