//! Logins at a browser. They are the same as logins for tokens, and end in a session cookie.

use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::return_to::ReturnTo;

use crate::Result;
use crate::audit::{AccountEvent, AuditedResult, Requester};
use crate::login::{Credentials, LoginOutcome, LoginService};
use crate::request::login_target::LoginTarget;
use crate::sessions::NewSession;

/// The request to log in at a browser.
#[derive(Debug, Clone)]
pub struct BrowserLogin {
    /// The credentials.
    pub credentials: Credentials,
    /// The client, if the user logs in to one.
    pub client_id: Option<ClientId>,
    /// The page to show afterwards.
    pub return_to: Option<ReturnTo>,
    /// The browser's present sessions.
    pub sessions: CookieTokens,
}

/// Where a login at a browser leads, and what the browser holds.
#[derive(Debug, Clone)]
pub struct BrowserEntry {
    pub tenant: Slug,
    /// The client, if the user logs in to one.
    pub client_id: Option<ClientId>,
    /// The page to show afterwards.
    pub return_to: Option<ReturnTo>,
    /// The browser's present sessions.
    pub sessions: CookieTokens,
    /// The cookie of trusted devices.
    pub device: Option<SecretString>,
}

impl LoginService {
    /// Starts a browser session, or a pending login if the account has a second factor.
    pub async fn log_in_browser(&self, requester: &Requester, login: &BrowserLogin) -> Result<LoginOutcome> {
        let tenant = &login.credentials.tenant;
        let browser = self.browser_target(tenant, login.client_id.as_ref(), login.return_to.clone())?;
        let reached =
            self.log_in_within_limits(requester, &LoginTarget::Browser(browser), &login.credentials).await?;
        if let LoginOutcome::Session(NewSession::Browser(start)) = &reached {
            self.0.sessions.end_former_session(requester, &login.sessions, start).await;
        }
        Ok(reached)
    }

    /// The target of a login at a browser, if it allows this first factor.
    pub(crate) fn target_of_entry(&self, entry: &BrowserEntry, first: &FirstFactor) -> Result<LoginTarget> {
        let browser =
            self.browser_target(&entry.tenant, entry.client_id.as_ref(), entry.return_to.clone())?;
        self.0.access.check_method(&browser.entry, browser.client.as_deref(), first)?;
        Ok(LoginTarget::Browser(browser))
    }

    /// Audits a refusal, or ends the session that a new one replaces.
    pub(crate) async fn finish_entry(
        &self,
        event: &AccountEvent<'_>,
        entry: &BrowserEntry,
        reached: AuditedResult<LoginOutcome>,
    ) -> Result<LoginOutcome> {
        let reached = self.audit_result(event, reached).await?;
        if let LoginOutcome::Session(NewSession::Browser(start)) = &reached {
            self.0.sessions.end_former_session(event.requester, &entry.sessions, start).await;
        }
        Ok(reached)
    }
}
