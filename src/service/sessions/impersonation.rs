//! The session of an impersonation: its start, its cookie and its end.
//!
//! It is a browser session of the user, so whatever ends the user's sessions ends it too. It has a cookie of its own, which only
//! the authorization endpoint and the logout read. So the impersonator's own session stays as it is.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use hellojohn_api::operations::impersonations::ImpersonationBody;
use hellojohn_control::documents::{Client, Tenant};
use hellojohn_control::{Slug, TenantEntry, Timestamp};
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::applications::start_url::initiate_login_url;
use hellojohn_domain::factors::mfa::AMR_MFA;
use hellojohn_domain::login::first_factor::{AMR_PASSKEY, FirstFactor, is_impersonation};
use hellojohn_domain::login::provenance::VerifiedBy;
use hellojohn_domain::organizations::OrganizationRef;
use hellojohn_domain::sessions::browser_session::BrowserSession;
use hellojohn_domain::sessions::impersonation::Impersonation;
use hellojohn_domain::sessions::refresh_token::{Authentication, FamilyId, RevocationReason, TokenHash};
use hellojohn_store::pg::sessions::impersonations::ListedImpersonation;
use hellojohn_store::{Database, UnitOfWork};

use crate::access::{
    AccessPoint, AccessRefusal, AccessRequest, AccountFacts, FactSource, Grant, organization_choices,
};
use crate::audit::{
    AccountAction, AccountEvent, AdminAction, AdminEvent, Administrator, AuditEvent, Requester,
};
use crate::request::login_target::referenced_client;
use crate::sessions::{BrowserUser, Sessions};
use crate::tokens::authenticator::token_user_in;
use crate::{Code, Error, Result};

/// What the browser of an impersonator gets.
#[derive(Debug)]
pub struct OpenedImpersonation {
    /// The value of the cookie.
    pub token: OpaqueToken,
    /// How much longer the impersonation lasts.
    pub life: Duration,
    /// The URL at which the application starts a login.
    pub url: String,
}

/// The audit event of an impersonation, which names both users.
pub(crate) fn impersonation_event<'a>(
    requester: &'a Requester,
    action: AccountAction,
    tenant: &'a Slug,
    record: &'a Impersonation,
) -> AccountEvent<'a> {
    let client_id = Some(record.client.client_id.as_str());
    let own = AccountEvent::on_own_account(requester, action, (tenant, record.user_id), client_id);
    AccountEvent { actor: Some(record.impersonator_id), ..own }
}

/// What the user and administrators see of the user's impersonations.
pub(crate) async fn read_impersonations(
    work: &mut UnitOfWork,
    user: UserId,
) -> Result<Vec<ImpersonationBody>> {
    let body = |ListedImpersonation { impersonation: record, impersonator_email }| ImpersonationBody {
        id: record.id.to_string(),
        impersonator_id: record.impersonator_id,
        impersonator_email,
        client_id: record.client.client_id,
        reason: record.reason,
        created_at: record.created_at,
        expires_at: record.expires_at,
        ended_at: record.ended_at,
    };
    Ok(work.impersonations().of_user(user).await?.into_iter().map(body).collect())
}

/// The request with which the application would get its first code.
fn first_request<'a>(
    (entry, client): (&'a TenantEntry, &'a Client),
    user: &'a User,
    session: &BrowserSession,
    ip: IpAddr,
) -> AccessRequest<'a> {
    let grant = Grant::of_browser(session).preferring(session.chosen_organizations.get(&client.id).copied());
    AccessRequest { point: AccessPoint::Authorize, entry, client: Some(client), user, grant, ip: Some(ip) }
}

impl Sessions {
    /// Stores the record and its session, if the access decision allows it. `login` is the impersonator's, and `user` is locked.
    ///
    /// # Errors
    /// `impersonation_refused` with the reason; `organization_required`; `storage_unavailable`.
    pub(crate) async fn store_impersonation(
        &self,
        work: &mut UnitOfWork,
        (entry, client): (&TenantEntry, &Client),
        (record, login): (&Impersonation, &Authentication),
        user: &User,
        organization: Option<OrganizationRef>,
    ) -> Result<()> {
        // Only what login rules judge. The name of a provider would give the session the rights that come from there.
        let has_passkey = login.amr.iter().any(|name| name == AMR_PASSKEY);
        let session = BrowserSession {
            id: record.id,
            sid: record.id,
            tenant: entry.tenant.slug.clone(),
            user_id: user.id,
            client: Some(record.client.clone()),
            amr: FirstFactor::Impersonation.amr(if has_passkey {
                &[AMR_PASSKEY, AMR_MFA]
            } else {
                &[AMR_MFA]
            }),
            auth_time: login.auth_time,
            provenance: VerifiedBy::Administrator.at(record.created_at),
            created_at: record.created_at,
            last_used_at: record.created_at,
            expires_at: record.expires_at,
            chosen_organizations: BTreeMap::new(),
        };
        work.impersonations().insert(record).await?;
        let mut request = first_request((entry, client), user, &session, record.ip);
        request.grant = request.grant.asking_for(organization);
        let facts = AccountFacts::read_for(work, &request).await?;
        let choices = organization_choices(&request, &facts);
        let grant = match self.0.access.check(FactSource::Known(&facts), request).await? {
            Ok(allowed) => allowed.grant,
            Err(AccessRefusal::OrganizationNotChosen) => return Err(Error::organization_required(choices)),
            Err(refusal) => {
                return Err(Error::new(Code::ImpersonationRefused).detail(refusal.explanation_at(client)));
            }
        };
        // No browser has this cookie. The link of the impersonation replaces it.
        let unused = TokenHash(self.new_cookie(&entry.tenant).hash());
        work.browser_sessions().insert(&unused, &session, None, None)?;
        if let Some(organization) = grant.organization() {
            work.browser_sessions().choose_organization(record.id, client.id, organization).await?;
        }
        Ok(())
    }

    fn new_cookie(&self, tenant: &Tenant) -> OpaqueToken {
        OpaqueToken::generate_of(TokenKind::Impersonation, self.0.rng.as_ref(), &tenant.slug)
    }

    /// Gives the cookie of an impersonation to the browser in which it was started. `None` for any other, and after its end.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn open_impersonation(
        &self,
        own: &BrowserUser,
        id: FamilyId,
    ) -> Result<Option<OpenedImpersonation>> {
        let view = self.0.plane.view();
        let Some(entry) = view.tenant(&own.session.tenant) else { return Ok(None) };
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let found = work.impersonations().find_open(id).await?.filter(|record| {
            (record.impersonator_id, record.impersonator_sid) == (own.user.id, own.session.sid)
                && own.at < record.expires_at
        });
        let Some(record) = found else { return Ok(None) };
        let client = referenced_client(entry, &record.client);
        let Some(url) = client.and_then(|client| initiate_login_url(&view.issuer_of(entry), &client)) else {
            return Ok(None);
        };
        let token = self.new_cookie(&entry.tenant);
        let is_live = work.impersonations().set_cookie(record.id, &TokenHash(token.hash())).await?;
        work.commit().await?;
        Ok(is_live.then(|| OpenedImpersonation { token, life: record.expires_at.since(own.at), url }))
    }

    /// The impersonation of this cookie with its session and user, if it is for this client and was not ended. The caller must
    /// ask for the access decision.
    pub(crate) async fn find_impersonation(
        &self,
        (entry, client): (&TenantEntry, &Client),
        cookie: &OpaqueToken,
    ) -> Result<Option<(Impersonation, BrowserSession, User)>> {
        if *cookie.tenant() != entry.tenant.slug {
            return Ok(None);
        }
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let Some(session) = work.browser_sessions().find_unrevoked(&TokenHash(cookie.hash())).await? else {
            return Ok(None);
        };
        let record = work.impersonations().find_open(session.id).await?;
        let record =
            record.filter(|record| record.client.uuid == client.id && self.0.clock.now() < record.expires_at);
        let user = work.users().find_by_id(session.user_id).await?;
        Ok(record.zip(user).map(|(record, user)| (record, session, user)))
    }

    /// Ends an impersonation of this user, with its tokens. `session` is its own, or one of its token families. False if it was over.
    ///
    /// # Errors
    /// `storage_unavailable`: nothing was ended.
    pub(crate) async fn end_impersonation(
        &self,
        requester: &Requester,
        tenant: &Tenant,
        impersonation: (UserId, FamilyId),
    ) -> Result<bool> {
        self.end_impersonation_by(requester, None, tenant, impersonation).await
    }

    /// The same. An administrator who is not the impersonator gets an audit row of their own.
    pub(crate) async fn end_impersonation_by(
        &self,
        requester: &Requester,
        administrator: Option<&Administrator>,
        tenant: &Tenant,
        (user, session): (UserId, FamilyId),
    ) -> Result<bool> {
        Box::pin(async move {
            let (mut work, now) = (self.0.stores.begin(tenant).await?, self.0.clock.now());
            // Locks the account first. A code of this session that is redeemed meanwhile either finishes before, or fails.
            work.users().find_for_update(user).await?;
            let found = work.impersonations().find_open(session).await?;
            let Some(record) = found.filter(|record| record.user_id == user) else { return Ok(false) };
            work.impersonations().end(record.id, now).await?;
            work.refresh_tokens().revoke_all_of_browser_session(record.id, now).await?;
            work.browser_sessions().end(user, record.id, now, RevocationReason::Logout).await?;
            let event =
                impersonation_event(requester, AccountAction::EndImpersonation, &tenant.slug, &record);
            let (impersonator, target) =
                (format!("{}/{}", tenant.slug, record.impersonator_id), user.to_string());
            let other = administrator.filter(|by| by.actor != impersonator);
            let other = other
                .map(|by| AdminEvent::of_tenant(by, AdminAction::RevokeSession, &tenant.slug).to(&target));
            self.0.stores.insert_audit_rows(&mut work, other.as_slice()).await?;
            self.0.stores.commit_with_audit(work, &[event]).await?;
            other.iter().for_each(AuditEvent::log);
            Ok(true)
        })
        .await
    }

    /// For a logout or a revocation with an access token. If the token is of an impersonation, it ends that and returns true. The
    /// usual way would record it as the user's own action.
    pub(crate) async fn end_impersonation_of_token(
        &self,
        requester: &Requester,
        token: &str,
    ) -> Result<bool> {
        let claims = self.0.authenticator.verify(token).ok().filter(|claims| is_impersonation(&claims.amr));
        let Some(claims) = claims else { return Ok(false) };
        let named = token_user_in(&claims)?;
        if let Some(entry) = self.0.plane.view().tenant(&named.tenant).cloned() {
            self.end_impersonation(requester, &entry.tenant, (named.user, named.session)).await?;
        }
        Ok(true)
    }

    /// Ends the impersonations that have expired, or that the access decision refuses by now. No right waits for this. It adds
    /// the audit row and the logout notice, and keeps an impersonation ended when its cause returns.
    ///
    /// # Errors
    /// The first error, after all were tried.
    pub(crate) async fn end_closed_impersonations(&self, database: &Database) -> Result<()> {
        let mut first = Ok(());
        for (name, record) in database.open_impersonations().await? {
            let entry = Slug::parse(&name).ok().and_then(|slug| self.0.plane.view().tenant(&slug).cloned());
            let Some(entry) = entry.filter(|entry| self.0.stores.is_home(database, &entry.tenant)) else {
                continue;
            };
            let ended = async {
                if !self.is_still_allowed(&entry, &record, self.0.clock.now()).await? {
                    self.end_impersonation(&Requester::of_job(), &entry.tenant, (record.user_id, record.id))
                        .await?;
                }
                Ok(())
            };
            first = first.and(Box::pin(ended).await);
        }
        first
    }

    async fn is_still_allowed(
        &self,
        entry: &TenantEntry,
        record: &Impersonation,
        now: Timestamp,
    ) -> Result<bool> {
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let client = referenced_client(entry, &record.client).filter(|_| now < record.expires_at);
        let session = work.impersonations().find_session(record.user_id, record.id).await?;
        let user = work.users().find_by_id(record.user_id).await?;
        let Some(((client, session), user)) = client.zip(session).zip(user) else { return Ok(false) };
        let request = first_request((entry, &client), &user, &session, record.ip);
        let verdict = self.0.access.check(FactSource::Work(&mut work), request).await?;
        // The application may have gone on to another organization of the user.
        Ok(matches!(verdict, Ok(_) | Err(AccessRefusal::OrganizationNotChosen)))
    }
}
