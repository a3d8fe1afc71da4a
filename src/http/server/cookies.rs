//! The cookies that this server sets: their names and attributes. The services make the values.

use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, header};
use hellojohn_config::sections::auth::DEVICE_COOKIE;
use hellojohn_config::{Config, SameSite};
use hellojohn_control::Slug;
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::factors::mfa::DEVICE_TTL;
use hellojohn_service::{Error, Result};
use hellojohn_tasks::TaskContext;

use crate::server::same_origin::OwnOrigins;

/// The cookie of trusted devices.
pub const DEVICE: &str = DEVICE_COOKIE;
/// The cookie of an impersonation. A browser has one at a time.
const IMPERSONATION: &str = "hj_impersonation";
/// Follows the name of the session cookie in that of the sessions that outlast a closed browser.
const STAY: &str = "_stay";
/// Longest value that is read.
const MAX_VALUE: usize = 1536;

/// How cookies are set. Cheap to clone.
#[derive(Debug, Clone)]
pub struct CookieRules(Arc<Rules>);

#[derive(Debug)]
struct Rules {
    /// Whether the public URL is https. Cookies then have `Secure`.
    secure: bool,
    session: SessionCookie,
    pages: OwnOrigins,
}

/// The cookie of a browser's sessions (`AUTH_SESSION_*`).
#[derive(Debug)]
struct SessionCookie {
    name: String,
    domain: Option<String>,
    same_site: SameSite,
    secure: bool,
}

impl CookieRules {
    /// The rules of this node.
    pub fn from_config(config: &Config) -> Self {
        let auth = &config.auth;
        Self(Arc::new(Rules {
            secure: config.server.public_url.is_https(),
            session: SessionCookie {
                name: auth.session_cookie_name.clone(),
                domain: auth.session_domain.clone(),
                same_site: auth.session_samesite,
                secure: auth.session_secure,
            },
            pages: OwnOrigins::from_config(config),
        }))
    }

    /// The pages whose requests may be answered with the cookie of a session.
    pub(crate) fn pages(&self) -> &OwnOrigins {
        &self.0.pages
    }

    /// The header that sets a cookie for this host only, with `HttpOnly` and `SameSite=Lax`.
    ///
    /// # Errors
    /// `internal` for a value that no header can carry; ours are base64url.
    pub fn set(&self, name: &str, value: &SecretString, life: Duration) -> Result<HeaderValue> {
        let secure = if self.0.secure { "; Secure" } else { "" };
        header_of(format!(
            "{name}={}; Path=/; Max-Age={}; HttpOnly; SameSite=Lax{secure}",
            value.expose(),
            life.as_secs()
        ))
    }

    /// As [`Self::set`], for a value that is no secret and that the browser forgets when it closes.
    ///
    /// # Errors
    /// `internal` for a value that no header can carry.
    pub(crate) fn set_until_closed(&self, name: &str, value: &str) -> Result<HeaderValue> {
        let secure = if self.0.secure { "; Secure" } else { "" };
        header_of(format!("{name}={value}; Path=/; HttpOnly; SameSite=Lax{secure}"))
    }

    /// The header that sets the cookie of sessions, or deletes it when no session is left. It has no `Max-Age`: the
    /// browser forgets it when it closes, and the server ends each session.
    ///
    /// # Errors
    /// `internal`; neither a token nor the configuration has what a header cannot carry.
    fn set_sessions(&self, held: &CookieTokens) -> Result<HeaderValue> {
        let (name, attributes) = (&self.0.session.name, self.session_attributes());
        let over = if held.is_empty() { "Max-Age=0; " } else { "" };
        header_of(format!("{name}={}; Path=/; {over}{attributes}", held.text().expose()))
    }

    /// The header that adds a new session to those in the request.
    pub(crate) fn add_session(&self, headers: &HeaderMap, token: &OpaqueToken) -> Result<HeaderValue> {
        self.set_sessions(&self.sessions_in(headers).with(token))
    }

    /// The header that keeps a session after the browser is closed. That is a second cookie, because the first one also
    /// has the sessions in other tenants.
    pub(crate) fn add_staying(
        &self,
        headers: &HeaderMap,
        token: &OpaqueToken,
        life: Duration,
    ) -> Result<HeaderValue> {
        self.set_staying(&self.staying_in(headers).with(token), life)
    }

    /// Whether this session outlasts a closed browser.
    pub(crate) fn stays(&self, headers: &HeaderMap, token: &OpaqueToken) -> bool {
        self.staying_in(headers).of(token.tenant()).is_some_and(|held| held.hash() == token.hash())
    }

    /// The headers after a logout, which leaves the sessions `kept`.
    pub(crate) fn after_logout(&self, headers: &HeaderMap, kept: &CookieTokens) -> Result<Vec<HeaderValue>> {
        let mut set = vec![self.set_sessions(kept)?];
        if !self.staying_in(headers).is_empty() && !kept.iter().any(|token| self.stays(headers, token)) {
            set.push(self.set_staying(&CookieTokens::default(), Duration::ZERO)?);
        }
        Ok(set)
    }

    fn set_staying(&self, held: &CookieTokens, life: Duration) -> Result<HeaderValue> {
        let (name, attributes) = (self.session_name(), self.session_attributes());
        header_of(format!(
            "{name}{STAY}={}; Path=/; Max-Age={}; {attributes}",
            held.text().expose(),
            life.as_secs()
        ))
    }

    fn staying_in(&self, headers: &HeaderMap) -> CookieTokens {
        held_in(headers, &format!("{}{STAY}", self.session_name()), TokenKind::Browser)
    }

    /// Whether the browser has stayed logged in to this tenant.
    pub(crate) fn has_stayed(&self, headers: &HeaderMap, tenant: &Slug) -> bool {
        self.staying_in(headers).of(tenant).is_some()
    }

    /// The names of both cookies of sessions.
    pub(crate) fn session_names(&self) -> [String; 2] {
        ["", STAY].map(|end| format!("{}{end}", self.session_name()))
    }

    fn session_name(&self) -> &str {
        &self.0.session.name
    }

    /// Whether the public URL is https.
    pub(crate) fn is_https(&self) -> bool {
        self.0.secure
    }

    /// Whether browsers leave out the session cookie when a link of another site leads here.
    pub(crate) fn session_stays_home(&self) -> bool {
        matches!(self.0.session.same_site, SameSite::Strict)
    }

    /// The name of a cookie of the hosted pages. With https, `__Host-` prevents other hosts of the domain from
    /// setting it.
    pub(crate) fn own_name(&self, name: &str) -> String {
        if self.0.secure { format!("__Host-{name}") } else { name.to_owned() }
    }

    fn session_attributes(&self) -> String {
        let SessionCookie { domain, same_site, secure, .. } = &self.0.session;
        let domain = domain.as_deref().filter(|domain| covers_host(domain));
        let domain = domain.map_or_default(|domain| format!("; Domain={domain}"));
        let secure = if *secure { "; Secure" } else { "" };
        format!("HttpOnly; SameSite={}{secure}{domain}", same_site.as_str())
    }

    /// The session tokens in the request.
    pub(crate) fn sessions_in(&self, headers: &HeaderMap) -> CookieTokens {
        held_in(headers, self.session_name(), TokenKind::Browser).or(&self.staying_in(headers))
    }

    pub(crate) fn set_impersonation(&self, token: &OpaqueToken, life: Duration) -> Result<HeaderValue> {
        self.set(&self.own_name(IMPERSONATION), token.secret(), life)
    }

    pub(crate) fn impersonation_in(&self, headers: &HeaderMap) -> Option<OpaqueToken> {
        OpaqueToken::parse_of(
            TokenKind::Impersonation,
            value_of(headers, &self.own_name(IMPERSONATION))?.expose(),
        )
        .ok()
    }

    /// The header that adds a trusted-device token to those in the request.
    pub(crate) fn add_device(&self, headers: &HeaderMap, token: &OpaqueToken) -> Result<HeaderValue> {
        self.set(DEVICE, &held_in(headers, DEVICE, TokenKind::Device).with(token).text(), DEVICE_TTL)
    }
}

/// Browsers drop a cookie for `domain` that comes from a tenant's host outside it.
fn covers_host(domain: &str) -> bool {
    TaskContext::host_tenant().is_none_or(|tenant| {
        let below = tenant.settings.public_host().and_then(|host| host.strip_suffix(domain));
        below.is_some_and(|below| below.is_empty() || below.ends_with('.'))
    })
}

pub(crate) fn header_of(text: String) -> Result<HeaderValue> {
    let mut header = HeaderValue::try_from(text.into_bytes()).map_err(Error::internal)?;
    header.set_sensitive(true);
    Ok(header)
}

/// The tokens in the cookie of this name.
pub(crate) fn held_in(headers: &HeaderMap, name: &str, kind: TokenKind) -> CookieTokens {
    value_of(headers, name).map_or_default(|value| CookieTokens::parse(kind, value.expose()))
}

/// The value of a cookie. None when the cookie occurs twice, because another host of the domain may have set one of
/// them.
pub fn value_of(headers: &HeaderMap, name: &str) -> Option<SecretString> {
    // The cookies of a protected site share the line with ours, and need not be ASCII.
    let pairs =
        headers.get_all(header::COOKIE).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let pairs = pairs
        .filter(|pair| pair.is_ascii())
        .filter_map(|pair| std::str::from_utf8(pair).ok()?.trim().split_once('='));
    let mut values = pairs.filter(|(found, _)| *found == name).map(|(_, value)| value);
    let value = values.next().filter(|value| value.len() <= MAX_VALUE)?;
    values.next().is_none().then(|| SecretString::from(value))
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::rng::OsRng;

    use super::*;

    fn headers(lines: &[&str]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for line in lines {
            headers.append(header::COOKIE, HeaderValue::from_str(line).unwrap());
        }
        headers
    }

    #[test]
    fn a_cookie_is_found_among_others_and_only_if_it_comes_once() {
        let find = |lines: &[&str]| value_of(&headers(lines), DEVICE).map(|value| value.expose().to_owned());
        assert_eq!(find(&["a=b; hj_device=xyz; c=d"]).as_deref(), Some("xyz"));
        assert_eq!(find(&["a=b", "hj_device=x=y"]).as_deref(), Some("x=y"));
        let long = format!("hj_device={}", "x".repeat(MAX_VALUE + 1));
        for none in [&[][..], &["a=b"], &["xhj_device=1"], &["hj_device=1; hj_device=2"], &[&long]] {
            assert_eq!(find(none), None, "{none:?}");
        }
        assert_eq!(find(&["hj_device=1", "hj_device=1"]), None);
    }

    fn rules(more: &[(&str, &str)]) -> CookieRules {
        CookieRules::from_config(&crate::server::testing::config_with(more))
    }

    #[test]
    fn a_cookie_is_for_this_host_and_over_https_if_that_is_the_public_url() {
        let set = |url| {
            let rules = rules(&[("SERVER_PUBLIC_URL", url)]);
            rules.set(DEVICE, &SecretString::from("v"), Duration::from_secs(60)).unwrap()
        };
        let (plain, secure) = (set("http://localhost:8080"), set("https://id.example"));
        assert_eq!(plain, "hj_device=v; Path=/; Max-Age=60; HttpOnly; SameSite=Lax");
        assert_eq!(secure, "hj_device=v; Path=/; Max-Age=60; HttpOnly; SameSite=Lax; Secure");
        assert!(secure.is_sensitive());
    }

    #[test]
    fn the_cookie_of_a_session_has_the_attributes_of_the_configuration() {
        const URL: (&str, &str) = ("SERVER_PUBLIC_URL", "https://id.example.com");
        let token = OpaqueToken::generate_of(TokenKind::Browser, &OsRng, &Slug::parse("acme").unwrap());
        let both = |more: &[(&str, &str)]| {
            let rules = rules(more);
            let set = rules.add_session(&HeaderMap::new(), &token).unwrap();
            assert!(set.is_sensitive());
            let headers = [set, rules.set_sessions(&CookieTokens::default()).unwrap()];
            headers.map(|header| header.to_str().unwrap().replace(token.expose(), "v"))
        };
        assert_eq!(
            both(&[]),
            [
                "hj_session=v; Path=/; HttpOnly; SameSite=Lax",
                "hj_session=; Path=/; Max-Age=0; HttpOnly; SameSite=Lax"
            ]
        );
        assert_eq!(
            both(&[URL]),
            [
                "__Host-hj_session=v; Path=/; HttpOnly; SameSite=Lax; Secure",
                "__Host-hj_session=; Path=/; Max-Age=0; HttpOnly; SameSite=Lax; Secure"
            ]
        );
        let domain = ("AUTH_SESSION_DOMAIN", "example.com");
        assert_eq!(
            both(&[URL, domain, ("AUTH_SESSION_SAMESITE", "none")])[0],
            "hj_session=v; Path=/; HttpOnly; SameSite=None; Secure; Domain=example.com"
        );
        let named = [URL, ("AUTH_SESSION_COOKIE_NAME", "sid"), ("AUTH_SESSION_SAMESITE", "Strict")];
        assert_eq!(both(&named)[0], "sid=v; Path=/; HttpOnly; SameSite=Strict; Secure");
    }
}
