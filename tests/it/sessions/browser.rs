//! Browser sessions.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use axum::http::{HeaderName, HeaderValue};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::opaque_token::TokenKind;
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_domain::sessions::browser_session::BrowserSession;
use serde_json::{Value, json};

use crate::world::{Choice, PASSWORD, TestAnswer, World, call, text_of};

const LOGIN: &str = "/v1/session/login";
pub(super) const LOGOUT: &str = "/v1/session/logout";
pub(crate) const LIVE: &str = "SELECT count(*) FROM browser_sessions WHERE revoked_at IS NULL";
pub(crate) const JSON: (&str, &str) = ("content-type", "application/json");

/// The value of the cookie that an answer sets.
pub(crate) fn cookie_of(answer: &TestAnswer) -> String {
    assert_eq!(answer.status, 200, "{}", answer.text());
    let set = answer.header("set-cookie").unwrap();
    let (value, attributes) = set.strip_prefix("hj_session=").unwrap().split_once("; ").unwrap();
    assert_eq!(attributes, "Path=/; HttpOnly; SameSite=Lax");
    assert!(value.starts_with("hjb_") && !answer.text().contains(value), "{set}");
    value.to_owned()
}

pub(crate) fn credentials(tenant: &str, email: &str) -> Value {
    json!({"tenant_id": tenant, "client_id": "web", "email": email, "password": PASSWORD})
}

/// The same with other members.
pub(crate) fn with_members(mut body: Value, more: Value) -> Value {
    let Value::Object(more) = more else { panic!("members, not {more}") };
    body.as_object_mut().unwrap().extend(more);
    body
}

impl World {
    /// A request as a browser sends it, with these headers.
    pub(crate) async fn browse(&self, path: &str, headers: &[(&str, &str)], body: &str) -> TestAnswer {
        let mut request = call("POST", path, None, body);
        for (name, value) in headers {
            let name = HeaderName::from_bytes(name.as_bytes()).unwrap();
            request.headers_mut().append(name, HeaderValue::from_str(value).unwrap());
        }
        self.send(request).await
    }

    pub(crate) async fn log_in_browser_with(&self, body: &Value, cookie: &str) -> TestAnswer {
        let cookie = format!("hj_session={cookie}");
        self.browse(LOGIN, &[JSON, ("cookie", &cookie)], &body.to_string()).await
    }

    pub(crate) async fn log_out_browser(&self, cookie: &str) -> TestAnswer {
        self.browse(LOGOUT, &[JSON, ("cookie", &format!("hj_session={cookie}"))], "").await
    }

    /// Logs a browser in; what its cookie holds.
    pub(crate) async fn browser(&self, tenant: &str, email: &str) -> String {
        cookie_of(&self.log_in_browser_with(&credentials(tenant, email), "").await)
    }

    pub(crate) async fn browser_session(&self, cookie: &str) -> Option<BrowserSession> {
        self.browser_session_from(cookie, Ipv4Addr::UNSPECIFIED.into()).await
    }

    pub(crate) async fn browser_session_from(&self, cookie: &str, ip: IpAddr) -> Option<BrowserSession> {
        let held = CookieTokens::parse(TokenKind::Browser, cookie);
        let newest = held.iter().next()?;
        self.state.login_service.sessions().browser_user(newest, ip).await.unwrap().map(|login| login.session)
    }
}

#[tokio::test]
async fn a_browser_logs_in_with_a_cookie_and_out_again() {
    let world = World::new().await;
    let ann = world.register("acme", "ann@example.com").await.json();
    let login = async |return_to: &str| {
        let body = with_members(credentials("acme", "ann@example.com"), json!({"return_to": return_to}));
        world.log_in_browser_with(&body, "").await
    };
    assert_eq!(login("//evil.example").await.errors(), ["return_to: invalid"]);
    let answer = login("/account?a=b").await;
    assert_eq!(answer.json(), json!({"return_to": "/account?a=b"}), "and no tokens");
    assert_eq!(answer.header("cache-control"), Some("no-store"));
    let cookie = cookie_of(&answer);

    let session = world.browser_session(&cookie).await.unwrap();
    assert_eq!(session.user_id.to_string(), text_of(&ann["user"], "id"));
    assert_eq!((session.amr, session.auth_time), (vec!["pwd".to_owned()], world.clock.now()));
    assert_eq!(session.client.unwrap().client_id.as_str(), "web");
    assert_eq!(session.expires_at, world.clock.now().plus(Duration::from_secs(12 * 3600)));
    for secret in [
        "SELECT count(*) FROM browser_sessions b WHERE b::text LIKE '%hjb_%'",
        "SELECT count(*) FROM token_families",
    ] {
        assert_eq!(world.count(secret).await, 0, "{secret}");
    }
    // It is no token of another kind.
    assert_eq!(world.get("/v1/me", &cookie).await.status, 401);
    assert_eq!(world.refresh(&cookie).await.status, 401);
    assert_eq!(world.refresh(&cookie.replacen("hjb_", "hjr_", 1)).await.status, 401);

    for _ in 0..2 {
        let answer = world.log_out_browser(&cookie).await;
        assert_eq!(answer.status, 204);
        let gone = "hj_session=; Path=/; Max-Age=0; HttpOnly; SameSite=Lax";
        assert_eq!(answer.header("set-cookie"), Some(gone), "again is as good");
        assert_eq!(world.browser_session(&cookie).await, None);
    }
    for none in ["", "nonsense", "hjb_nobody.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"] {
        assert_eq!(world.log_out_browser(none).await.status, 204, "{none}");
    }
    assert_eq!(world.browse(LOGOUT, &[JSON], "{}").await.status, 204);
    assert_eq!(world.browse(LOGOUT, &[JSON], r#"{"all":true}"#).await.errors(), ["all: unknown_field"]);
    world.end().await;
}

/// A session belongs to the tenant alone, or to one of its clients, whose rules then apply.
#[tokio::test]
async fn a_session_goes_through_a_client_or_through_none() {
    let world = World::new().await;
    world.register("acme", "ann@example.com").await;
    let alone = with_members(credentials("acme", "ann@example.com"), json!({"client_id": null}));
    let answer = world.log_in_browser_with(&alone, "").await;
    assert_eq!(answer.json(), json!({"return_to": null}));
    let alone_cookie = cookie_of(&answer);
    assert_eq!(world.browser_session(&alone_cookie).await.unwrap().client, None);
    let cookie = world.browser("acme", "ann@example.com").await;

    for (more, status, code) in [
        (json!({"tenant_id": "nobody"}), 404, "tenant_not_found"),
        (json!({"tenant_id": "nobody", "client_id": null}), 404, "tenant_not_found"),
        (json!({"client_id": "other"}), 404, "client_not_found"),
        (json!({"password": "a wrong guess"}), 401, "invalid_credentials"),
        (json!({"email": "nobody@example.com"}), 401, "invalid_credentials"),
        (json!({"tenant_id": "local"}), 401, "invalid_credentials"),
    ] {
        let answer = world
            .log_in_browser_with(&with_members(credentials("acme", "ann@example.com"), more.clone()), "")
            .await;
        assert_eq!(answer.refusal(), (status, code.to_owned()), "{more}");
        assert!(answer.header("set-cookie").is_none());
    }
    world.put_client("acme", "web", json!({"enabled": false})).await;
    let refused = world.log_in_browser_with(&credentials("acme", "ann@example.com"), "").await;
    assert_eq!(refused.refusal(), (403, "client_disabled".to_owned()));
    assert_eq!(world.browser_session(&cookie).await, None, "a disabled client ends its sessions");
    assert!(world.browser_session(&alone_cookie).await.is_some());
    world.put_client("acme", "web", json!({"enabled": true})).await;
    assert_eq!(world.browser_session(&cookie).await, None, "it does not come back");

    world.put_tenant("acme", json!({"status": "suspended"})).await;
    assert_eq!(world.log_in_browser_with(&alone, "").await.refusal(), (403, "tenant_suspended".to_owned()));
    assert_eq!(world.browser_session(&alone_cookie).await, None);
    assert_eq!(world.count(LIVE).await, 0, "the rows, too");
    world.put_tenant("acme", json!({"status": "active"})).await;
    assert_eq!(world.browser_session(&alone_cookie).await, None, "it does not come back");
    world.end().await;
}

/// Session fixation: the login never continues the session that the browser had before.
#[tokio::test]
async fn every_login_makes_a_new_session_and_ends_the_one_that_came_with_it() {
    let world = World::new().await;
    for email in ["ann@example.com", "eve@example.com"] {
        world.register("acme", email).await;
    }
    let planted = "hjb_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";
    let first = cookie_of(&world.log_in_browser_with(&credentials("acme", "ann@example.com"), planted).await);
    assert_ne!(first, planted);
    assert_eq!(world.browser_session(planted).await, None);

    let second = cookie_of(&world.log_in_browser_with(&credentials("acme", "ann@example.com"), &first).await);
    assert!(world.browser_session(&first).await.is_none() && world.browser_session(&second).await.is_some());

    let theirs = world.browser("acme", "eve@example.com").await;
    let mine = cookie_of(&world.log_in_browser_with(&credentials("acme", "ann@example.com"), &theirs).await);
    assert!(
        world.browser_session(&theirs).await.is_none() && world.browser_session(&mine).await.is_some(),
        "somebody else's"
    );
    // A failed login ends no session, or anybody could log others out.
    let wrong = with_members(credentials("acme", "ann@example.com"), json!({"password": "a wrong guess"}));
    assert_eq!(world.log_in_browser_with(&wrong, &second).await.status, 401);
    assert!(world.browser_session(&second).await.is_some());
    // Two cookies with the same name: a neighbouring host has set one of them.
    let two = format!("hj_session={second}; hj_session={planted}");
    let answer = world
        .browse(LOGIN, &[JSON, ("cookie", &two)], &credentials("acme", "ann@example.com").to_string())
        .await;
    assert_ne!(cookie_of(&answer), second);
    world.end().await;
}

#[tokio::test]
async fn parallel_logins_make_a_session_each() {
    let world = World::new().await;
    world.register("acme", "ann@example.com").await;
    let old = world.browser("acme", "ann@example.com").await;
    let body = credentials("acme", "ann@example.com");
    let answers = futures::future::join_all((0..8).map(|_| world.log_in_browser_with(&body, &old))).await;
    let mut cookies: Vec<String> = answers.iter().map(cookie_of).collect();
    for cookie in &cookies {
        assert!(world.browser_session(cookie).await.is_some());
    }
    cookies.sort();
    cookies.dedup();
    assert_eq!((cookies.len(), world.count(LIVE).await), (8, 8), "and the old one is over");
    world.end().await;
}

/// Requests from pages of other sites neither start nor end a session.
#[tokio::test]
async fn requests_of_other_sites_are_refused() {
    const OWN: &str = "https://id.example.com";
    const UI: &str = "https://ui.example.org";
    let env = vec![
        ("SERVER_PUBLIC_URL", OWN.to_owned()),
        ("UI_PUBLIC_ORIGIN", UI.to_owned()),
        ("SERVER_CORS_ALLOWED_ORIGINS", "https://app.example.com".to_owned()),
    ];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.register("acme", "ann@example.com").await;
    let body = credentials("acme", "ann@example.com").to_string();
    let table: &[(&[(&str, &str)], bool)] = &[
        (&[], true),
        (&[("origin", OWN)], true),
        (&[("origin", OWN), ("sec-fetch-site", "same-origin")], true),
        (&[("origin", UI), ("sec-fetch-site", "cross-site")], true),
        (&[("origin", "https://10.0.0.2:8443"), ("sec-fetch-site", "same-origin")], true),
        // Our own host, but over http.
        (&[("origin", "http://id.example.com"), ("host", "id.example.com")], false),
        (&[("sec-fetch-site", "none")], true),
        (&[("sec-fetch-site", "same-origin")], true),
        (&[("origin", "https://evil.example")], false),
        (&[("origin", "https://app.example.com")], false),
        (&[("origin", "http://id.example.com")], false),
        (&[("origin", "https://id.example.com:8443")], false),
        (&[("origin", "https://id.example.com.evil.example")], false),
        (&[("origin", "HTTPS://ID.EXAMPLE.COM")], false),
        (&[("origin", "null")], false),
        (&[("origin", "")], false),
        (&[("origin", OWN), ("origin", "https://evil.example")], false),
        (&[("origin", OWN), ("sec-fetch-site", "cross-site")], false),
        (&[("sec-fetch-site", "cross-site")], false),
        (&[("sec-fetch-site", "same-site")], false),
        (&[("sec-fetch-site", "same-origin"), ("sec-fetch-site", "cross-site")], false),
    ];
    for (headers, passes) in table {
        let mut sent = vec![JSON];
        sent.extend(*headers);
        let login = world.browse(LOGIN, &sent, &body).await;
        let logout = world.browse(LOGOUT, &sent, "").await;
        if *passes {
            assert_eq!((login.status.as_u16(), logout.status.as_u16()), (200, 204), "{headers:?}");
        } else {
            for answer in [login, logout] {
                assert_eq!(answer.refusal(), (403, "csrf_refused".to_owned()), "{headers:?}");
                assert!(answer.header("set-cookie").is_none(), "{headers:?}");
            }
        }
    }
    // HTML forms cannot send JSON.
    for kind in [
        "text/plain",
        "application/x-www-form-urlencoded",
        "multipart/form-data; boundary=a",
        "application/jsonx",
        "",
    ] {
        for (path, body) in [(LOGIN, body.as_str()), (LOGOUT, "")] {
            let answer = world.browse(path, &[("content-type", kind)], body).await;
            assert_eq!(answer.refusal(), (415, "unsupported_media_type".to_owned()), "{kind} {path}");
        }
    }
    assert_eq!(world.browse(LOGIN, &[], &body).await.status, 415);
    assert_eq!(world.browse(LOGIN, &[JSON, JSON], &body).await.status, 415);
    let charset = ("content-type", "Application/JSON; charset=utf-8");
    assert_eq!(world.browse(LOGIN, &[charset], &body).await.status, 200);
    world.end().await;
}
