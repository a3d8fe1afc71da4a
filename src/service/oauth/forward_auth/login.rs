//! The login at a protected site: an ordinary code flow with PKCE, in which this server also plays the client.
//!
//! Each login carries its own return path in an encrypted `state`. So any node can finish it, and tabs do not overwrite each other.

use hellojohn_control::ScopeName;
use hellojohn_control::documents::{ClientOrganizations, PROXY_CALLBACK_PATH};
use hellojohn_crypto::pkce::{CodeChallenge, new_verifier};
use hellojohn_crypto::secret::SecretString;
use hellojohn_store::pg::tokens::status::ClaimedSession;
use serde::{Deserialize, Serialize};
use url::form_urlencoded::Serializer;

use super::{ProtectedSite, SESSION, SiteSession};
use crate::access::login_rules_of;
use crate::audit::Requester;
use crate::oauth::Params;
use crate::oauth::authorize::request::invalid_parameter;
use crate::oauth::grants::exchange_code::CodeRedemption;
use crate::request::login_target::TenantClient;
use crate::tokens::authenticator::TokenUser;
use crate::{Code, Error, Result};

/// The purpose of a sealed [`SiteLogin`].
const STATE: &str = "state";
/// A longer path would not fit into the URL of the login page.
const MAX_RETURN_PATH: usize = 2048;

/// The content of `state`.
#[derive(Serialize, Deserialize)]
struct SiteLogin {
    /// The hash of the browser's login cookie.
    browser: String,
    verifier: String,
    path: String,
}

impl ProtectedSite<'_> {
    /// The authorization request that leads back to `path`. `browser` is a random cookie of the site, and `installation` the
    /// public URL of the nodes.
    ///
    /// # Errors
    /// `internal`.
    pub fn login_url(&self, installation: &str, browser: &SecretString, path: &str) -> Result<String> {
        // Without the slash, the path could continue the origin's host name.
        let path = if path.starts_with('/') && path.len() <= MAX_RETURN_PATH { path } else { "/" };
        let login = SiteLogin {
            browser: CodeChallenge::of(browser.expose()).text(),
            verifier: new_verifier(self.oauth.0.rng.as_ref()).expose().to_owned(),
            path: path.to_owned(),
        };
        // The default would be all scopes, and `offline_access` outlasts a logout.
        let mut scope = vec!["openid"];
        let allowed = self.tenant_client.client.scopes.iter().map(ScopeName::as_str);
        scope.extend(allowed.filter(|name| matches!(*name, "profile" | "email" | "roles")));
        let query = Serializer::new(String::new())
            .append_pair("response_type", "code")
            .append_pair("redirect_uri", &self.callback_url())
            .append_pair("scope", &scope.join(" "))
            .append_pair("state", &self.seal(STATE, &login)?)
            .append_pair("code_challenge", &CodeChallenge::of(&login.verifier).text())
            .append_pair("code_challenge_method", "S256")
            .finish();
        Ok(format!("{}&{query}", self.endpoint(installation, "authorize")))
    }

    /// The page that ends the browser session, and with it that of every protected site.
    pub fn logout_url(&self, installation: &str) -> String {
        self.endpoint(installation, "logout")
    }

    /// Takes the authorization response. Returns the URL that the user asked for, and the site's new cookie.
    ///
    /// # Errors
    /// `invalid_parameter`, `access_denied`, and those of a code's redemption.
    pub async fn finish_login(
        &self,
        requester: &Requester,
        response: &Params,
        browser: Option<&SecretString>,
        is_logged_in: bool,
    ) -> Result<(String, Option<SecretString>)> {
        let login = self.open::<SiteLogin>(STATE, response.get("state").unwrap_or_default());
        let login = login.ok_or_else(|| {
            invalid_parameter("state is not from a login at this site: open the site again")
        })?;
        let url = format!("{}{}", self.origin, login.path);
        // After the back button, a second use of the code would end the session.
        if is_logged_in {
            return Ok((url, None));
        }
        let Some(code) = response.get("code") else {
            let detail = "the authorization request was refused: see error_description in this page's URL";
            return Err(Error::new(Code::AccessDenied).detail(detail));
        };
        let browser = browser.ok_or_else(|| {
            invalid_parameter("this browser has not begun the login: allow cookies, and open the site again")
        })?;
        // Another tab has replaced the cookie, or the code is a stranger's. The site starts this browser's own login.
        if CodeChallenge::of(browser.expose()).text() != login.browser {
            return Ok((url, None));
        }
        let session = self.redeem(requester, code, &login.verifier).await?;
        Box::pin(self.check_new_session(session)).await?;
        Ok((url, Some(SecretString::from(self.seal(SESSION, &session)?))))
    }

    /// The check may see another IP address than the login did. Its refusal would then lead to the login again and again.
    async fn check_new_session(&self, (user, session, _): SiteSession) -> Result<()> {
        let TenantClient { entry, client, .. } = &self.tenant_client;
        if login_rules_of(&entry.tenant, Some(client), &[]).next().is_none()
            && client.organizations == ClientOrganizations::Off
        {
            return Ok(());
        }
        let claimed = ClaimedSession { tenant: entry.tenant.slug.clone(), jti: String::new(), session, user };
        match self.check_session(claimed, None).await {
            Err(error) if error.code() == Code::InvalidToken => Err(Error::new(Code::NetworkNotAllowed).detail(
                "a login rule refuses the IP address of the proxy's check: let the proxy send X-Forwarded-For, and \
                 add it to TRUSTED_PROXIES",
            )),
            checked => checked.map(drop),
        }
    }

    async fn redeem(&self, requester: &Requester, code: &str, verifier: &str) -> Result<SiteSession> {
        let (parts, callback) = (&self.oauth.0, self.callback_url());
        let pairs = [("code", code), ("redirect_uri", callback.as_str()), ("code_verifier", verifier)];
        let params = Params::new(pairs.map(|(name, value)| (name.to_owned(), SecretString::from(value))));
        let params = params.map_err(|error| invalid_parameter(error.to_string()))?;
        let tokens =
            Box::pin(self.oauth.exchange_code(requester, &self.tenant_client, &params, CodeRedemption::Site))
                .await?;
        let TokenUser { user, session, .. } =
            parts.authenticator.read_token_user(tokens.access.token.expose())?;

        // The cookie stands for the browser session at this site, so it must not outlive it.
        let now = parts.clock.now();
        let mut work = parts.stores.begin(&self.tenant_client.entry.tenant).await?;
        let family = work.refresh_tokens().find_family(session).await?.ok_or(Code::LoginRequired)?;
        let sid = family.browser_session.ok_or(Code::LoginRequired)?;
        let id = work.browser_sessions().id_of(user, sid).await?.ok_or(Code::LoginRequired)?;
        let browser = work.browser_sessions().find_live(id, now).await?.ok_or(Code::LoginRequired)?;
        work.rollback();
        Ok((user, session, family.expires_at.min(browser.expires_at).secs()))
    }

    fn callback_url(&self) -> String {
        format!("{}{PROXY_CALLBACK_PATH}", self.origin)
    }

    fn endpoint(&self, installation: &str, name: &str) -> String {
        let TenantClient { entry, client, .. } = &self.tenant_client;
        let (base, slug) = (entry.tenant.public_url(installation), &entry.tenant.slug);
        format!("{base}/t/{slug}/oauth2/{name}?client_id={}", client.client_id)
    }
}
