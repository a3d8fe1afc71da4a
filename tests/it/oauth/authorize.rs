//! The authorization endpoint (RFC 6749 §4.1; OpenID Connect Core §3.1.2).

use std::time::Duration;

use serde_json::json;

use super::{ASK, CALLBACK, CHALLENGE, query, sent, value, with};
use crate::world::{ISSUER, World};

/// RFC 9207: the answer has the code, the unchanged `state` and the issuer.
#[tokio::test]
async fn a_browser_with_a_session_gets_a_code() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let state = "a b&c=d+e%20<\"'>ü";
    let answer = world.authorize(&cookie, &with(&ASK, &[("state", state)])).await;
    let params = sent(&answer);
    assert!(value(&params, "code").unwrap().starts_with("hjc_acme."));
    assert_eq!(value(&params, "state"), Some(state));
    assert_eq!(value(&params, "iss"), Some(ISSUER));
    assert_eq!(params.len(), 3);
    assert_eq!(answer.header("cache-control"), Some("no-store"));
    assert_eq!(answer.header("referrer-policy"), Some("no-referrer"));
    world.end().await;
}

/// Without a session the browser goes to the login page, which leads back. A program gets an error.
#[tokio::test]
async fn a_browser_without_a_session_is_sent_to_the_login() {
    let world = World::with_apps().await;
    let more = [("state", "x"), ("login_hint", "ann@example.com"), ("ui_locales", "es en")];
    let answer = world.authorize("", &with(&ASK, &more)).await;
    assert_eq!(answer.status, 303);
    let (path, text) = answer.header("location").unwrap().split_once('?').unwrap();
    assert_eq!(path, "../login");
    let page = query(text);
    for (name, expected) in [
        ("tenant_id", "acme"),
        ("client_id", "app"),
        ("login_hint", "ann@example.com"),
        ("ui_locales", "es en"),
    ] {
        assert_eq!(value(&page, name), Some(expected));
    }
    let back = value(&page, "return_to").unwrap();
    assert!(back.starts_with("/oauth2/authorize?"), "{back}");
    world.register("acme", "ann@example.com").await;
    let cookie = world.browser("acme", "ann@example.com").await;
    assert!(value(&sent(&world.follow(&cookie, back).await), "code").is_some());
    let mut program =
        crate::world::call("GET", &format!("/oauth2/authorize?{}", super::encoded(&ASK)), None, "");
    program.headers_mut().insert("accept", "application/json".parse().unwrap());
    let answer = world.send(program).await;
    assert_eq!(super::oauth_error(&answer), (401, "login_required".to_owned()));
    world.end().await;
}

#[tokio::test]
async fn state_has_the_same_limit_with_and_without_a_session() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    for (state, fits) in [("s".repeat(7500), true), ("s".repeat(8150), false), ("/".repeat(2800), false)] {
        let ask = with(&ASK, &[("state", state.as_str())]);
        for cookie in [cookie.as_str(), ""] {
            let answer = world.authorize(cookie, &ask).await;
            assert_ne!(answer.header("location").unwrap().contains("error=invalid_request"), fits);
        }
        let silent = with(&ASK, &[("state", state.as_str()), ("prompt", "none")]);
        assert!(value(&sent(&world.authorize(&cookie, &silent).await), "code").is_some());
    }
    world.end().await;
}

#[tokio::test]
async fn prompt_none_shows_no_page() {
    let world = World::with_apps().await;
    let ask = with(&ASK, &[("prompt", "none"), ("state", "s")]);
    let params = sent(&world.authorize("", &ask).await);
    assert_eq!(value(&params, "error"), Some("login_required"));
    assert_eq!((value(&params, "state"), value(&params, "iss")), (Some("s"), Some(ISSUER)));
    let cookie = world.log_in_browser("ann@example.com").await;
    assert!(value(&sent(&world.authorize(&cookie, &ask).await), "code").is_some());
    let ask = with(&ask, &[("scope", "openid offline_access")]);
    let params = sent(&world.authorize(&cookie, &ask).await);
    assert_eq!(value(&params, "error"), Some("consent_required"));
    for contradiction in ["none login", "none consent", "login none"] {
        let params = sent(&world.authorize(&cookie, &with(&ask, &[("prompt", contradiction)])).await);
        assert_eq!(value(&params, "error"), Some("invalid_request"), "{contradiction}");
    }
    world.end().await;
}

/// Only a login after the request satisfies `prompt=login`. The same holds for `max_age`.
#[tokio::test]
async fn prompt_login_needs_a_login_after_the_request() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.clock.advance(Duration::from_secs(100));
    for more in [("prompt", "login"), ("prompt", "select_account"), ("max_age", "99"), ("max_age", "0")] {
        let answer = world.authorize(&cookie, &with(&ASK, &[more])).await;
        let (path, text) = answer.header("location").unwrap().split_once('?').unwrap();
        assert_eq!(path, "../login", "{more:?}");
        let page = query(text);
        let back = value(&page, "return_to").unwrap();
        // Coming back does not renew the old session.
        let again = world.follow(&cookie, back).await;
        assert!(again.header("location").unwrap().starts_with("../login?"), "{more:?}");
        world.clock.advance(Duration::from_secs(1));
        let fresh = world.browser("acme", "ann@example.com").await;
        world.clock.advance(Duration::from_secs(5));
        assert!(value(&sent(&world.follow(&fresh, back).await), "code").is_some(), "{more:?}");
        let elsewhere = world.follow_with_cookie("B", &fresh, back).await;
        let young = more == ("max_age", "99");
        assert_eq!(elsewhere.header("location").unwrap().starts_with("../login?"), !young, "{more:?}");
        // A mark is not valid for another request, nor after a change.
        let stolen = query(back.split_once('?').unwrap().1);
        let mark = value(&stolen, "hj_begun").unwrap();
        let other = with(&ASK, &[more, ("state", "another"), ("hj_begun", mark)]);
        let answer = world.authorize(&fresh, &other).await;
        assert_eq!(answer.header("location").unwrap().starts_with("../login?"), !young, "{more:?}");
        world.clock.advance(Duration::from_secs(95));
    }
    let answer = world.authorize(&cookie, &with(&ASK, &[("max_age", "10000")])).await;
    assert!(value(&sent(&answer), "code").is_some());
    world.end().await;
}

/// OpenID Connect Dynamic Client Registration §2: `default_max_age`, unless the request has `max_age`.
#[tokio::test]
async fn default_max_age_limits_the_age_of_a_login() {
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    world.put_client("acme", "app", json!({"default_max_age": 60})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let is_let_in = async |more: &[(&str, &str)]| {
        let answer = world.authorize(&cookie, &with(&ASK, more)).await;
        !answer.header("location").unwrap().starts_with("../login?")
    };
    world.clock.advance(Duration::from_secs(60));
    assert!(is_let_in(&[]).await);
    world.clock.advance(Duration::from_secs(1));
    assert!(!is_let_in(&[]).await);
    assert!(is_let_in(&[("max_age", "61")]).await);
    let quiet = world.authorize(&cookie, &with(&ASK, &[("prompt", "none")])).await;
    assert_eq!(value(&sent(&quiet), "error"), Some("login_required"));
    world.put_client("acme", "app", json!({"default_max_age": 0})).await;
    assert!(!is_let_in(&[]).await);
    world.end().await;
}

/// OpenID Connect Core §5.5: requests for single claims are ignored, conditions on the login are not.
#[tokio::test]
async fn conditions_in_claims_are_enforced() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let other = world.log_in_browser("bob@example.com").await;
    let ask = async |cookie: &str, claims: &str| {
        world.authorize(cookie, &with(&ASK, &[("claims", claims), ("prompt", "none")])).await
    };
    let error = async |cookie: &str, claims: &str| {
        value(&sent(&ask(cookie, claims).await), "error").map(str::to_owned)
    };
    let harmless = [
        r#"{"userinfo":{"email":{"essential":true},"x":null},"id_token":{"auth_time":{"essential":true}}}"#,
        r#"{"id_token":{"acr":{"values":["loa:1"]}}}"#,
        r#"{"id_token":{"acr":{"essential":true,"values":["loa:2","loa:1"]}}}"#,
        r#"{"id_token":{"acr":{"essential":true}}}"#,
    ];
    for claims in harmless {
        assert_eq!(error(&cookie, claims).await, None, "{claims}");
    }
    for (claims, expected) in [
        ("x", "invalid_request"),
        ("[]", "invalid_request"),
        (r#"{"id_token":{"acr":{"essential":true,"value":"loa:2"}}}"#, "login_required"),
        (r#"{"id_token":{"acr":{"essential":true,"value":"loa:9"}}}"#, "unmet_authentication_requirements"),
        (r#"{"id_token":{"sub":{"value":"nobody"}}}"#, "login_required"),
    ] {
        assert_eq!(error(&cookie, claims).await.as_deref(), Some(expected), "{claims}");
    }
    let ann = world.tokens_for_app(&cookie).await.claims().sub;
    let named = json!({"id_token": {"sub": {"value": ann}}}).to_string();
    assert_eq!(error(&cookie, &named).await, None);
    assert_eq!(error(&other, &named).await.as_deref(), Some("login_required"));
    world.end().await;
}

/// `prompt=create` (Initiating User Registration 1.0 §3)
#[tokio::test]
async fn prompt_create_leads_to_the_registration() {
    let world = World::with_apps().await;
    let answer = world.authorize("", &with(&ASK, &[("prompt", "create")])).await;
    assert!(answer.header("location").unwrap().starts_with("../register?"));
    world.end().await;
}

/// Errors after the redirect URI is verified go to the client.
#[tokio::test]
async fn errors_of_a_request_go_to_the_redirect_uri() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let long = "x".repeat(1025);
    let cases: [(&[(&str, &str)], &str); 25] = [
        (&[("response_type", "")], "invalid_request"),
        (&[("response_type", "token")], "unsupported_response_type"),
        (&[("response_type", "id_token token")], "unsupported_response_type"),
        (&[("response_type", "code id_token")], "unsupported_response_type"),
        (&[("response_type", "none")], "unsupported_response_type"),
        (&[("code_challenge", ""), ("code_challenge_method", "")], "invalid_request"),
        (&[("code_challenge", "")], "invalid_request"),
        (&[("code_challenge_method", "")], "invalid_request"),
        (&[("code_challenge_method", "plain")], "invalid_request"),
        (&[("code_challenge_method", "s256")], "invalid_request"),
        (&[("code_challenge", &CHALLENGE[1..])], "invalid_request"),
        (&[("code_challenge", &long)], "invalid_request"),
        (&[("scope", "openid profile:read")], "invalid_scope"),
        (&[("scope", "OPENID")], "invalid_scope"),
        (&[("scope", "openid\u{0}")], "invalid_scope"),
        (&[("prompt", "whatever")], "invalid_request"),
        (&[("max_age", "-1")], "invalid_request"),
        (&[("max_age", "1e3")], "invalid_request"),
        (&[("nonce", &long)], "invalid_request"),
        (&[("nonce", "a\0b")], "invalid_request"),
        (&[("request", "a.b.c")], "request_not_supported"),
        (&[("request_uri", "https://app.example/r")], "request_uri_not_supported"),
        (&[("registration", "{}")], "registration_not_supported"),
        (&[("response_mode", "fragment")], "invalid_request"),
        (&[("resource", "https://api.example")], "invalid_target"),
    ];
    for (more, expected) in cases {
        let params = sent(&world.authorize(&cookie, &with(&ASK, more)).await);
        assert_eq!(value(&params, "error"), Some(expected), "{more:?}");
        assert_eq!(value(&params, "iss"), Some(ISSUER), "{more:?}");
        assert!(value(&params, "code").is_none() && value(&params, "error_description").is_some());
    }
    // A repeated parameter is refused before the redirect URI is verified.
    let twice = format!("{}&scope=openid", super::encoded(&ASK));
    let answer = world.follow(&cookie, &format!("/oauth2/authorize?{twice}")).await;
    assert_eq!((answer.status.as_u16(), answer.header("location")), (400, None));
    world.end().await;
}

/// OpenID Connect Core §3.1.2.1, RFC 6749 §3.3. Neither the login nor a refresh fails because of them.
#[tokio::test]
async fn unknown_scopes_are_left_out_and_the_answer_tells_what_was_granted() {
    let world = World::with_apps().await;
    world.put_client("acme", "app", json!({"scopes": ["openid", "email"]})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let foreign = "User.Read groups https://graph.example/.default ünï offline_access";
    let scope = format!("openid {foreign} email");
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", &scope)])).await;
    let granted = world.redeem(&code, &[]).await;
    assert_eq!(granted.json()["scope"], "openid email");
    let refresh = async |token: &str, scope: &str| {
        let params = [
            ("grant_type", "refresh_token"),
            ("client_id", "app"),
            ("refresh_token", token),
            ("scope", scope),
        ];
        world.form("/oauth2/token", &[], &params).await
    };
    let token = super::TokenPair::of(&granted).refresh;
    for (scope, why) in
        [(foreign, "nothing is left"), ("openid profile", "known, and not granted"), ("a\nb", "")]
    {
        let answer = refresh(&token, scope).await;
        assert_eq!(super::oauth_error(&answer), (400, "invalid_scope".to_owned()), "{why}");
    }
    assert_eq!(refresh(&token, &scope).await.json()["scope"], "openid email");
    let alone = sent(&world.authorize(&cookie, &with(&ASK, &[("scope", foreign)])).await);
    assert_eq!(value(&alone, "error"), Some("invalid_scope"));
    world.end().await;
}

/// RFC 6749 §3.3: without `scope` a client gets the scopes that it is registered for.
#[tokio::test]
async fn without_a_scope_a_client_gets_its_registered_scopes() {
    let world = World::with_apps().await;
    world.put_client("acme", "app", json!({"scopes": ["openid", "email"]})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "")])).await;
    let answer = world.redeem(&code, &[]).await;
    assert_eq!(answer.json()["scope"], "openid email");

    // The scopes that a new client has by itself mean no wish for offline access; where defaults are strict, they do.
    world.wait_for_newest_format().await;
    let usual = json!({"scopes": ["openid", "profile", "email", "offline_access"]});
    world.put_client("acme", "app", usual).await;
    for (defaults, asks) in [("strict", true), ("compatible", false)] {
        world.put_tenant("acme", json!({"settings": {"clientDefaults": defaults}})).await;
        let answer = world.authorize(&cookie, &with(&ASK, &[("scope", "")])).await;
        assert_eq!(answer.header("location").unwrap().starts_with("../consent?"), asks, "{defaults}");
    }
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "")])).await;
    assert_eq!(world.redeem(&code, &[]).await.json()["scope"], "openid profile email");
    world.end().await;
}

/// POST works like GET. `form_post` answers with a form, whose values are escaped.
#[tokio::test]
async fn form_post_answers_with_a_form() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let ask = with(&ASK, &[("response_mode", "form_post"), ("state", "\"><script>alert(1)</script>")]);
    let cookie = format!("hj_session={cookie}");
    let answer = world.form("/oauth2/authorize", &[("cookie", &cookie), ("accept", "text/html")], &ask).await;
    assert_eq!(answer.status, 200);
    let page = answer.text();
    let callback = CALLBACK.replace('/', "&#x2f;");
    assert!(page.contains(&format!("<form method=\"post\" action=\"{callback}\">")), "{page}");
    assert!(page.contains("name=\"code\" value=\"hjc_acme."));
    assert!(page.contains("value=\"&quot;&gt;&lt;script&gt;alert(1)&lt;&#x2f;script&gt;\""), "{page}");
    let policy = answer.header("content-security-policy").unwrap();
    // Browsers apply `form-action` to redirects of the client, which may lead to another site.
    assert!(!policy.contains("form-action") && policy.contains("frame-ancestors 'none'"), "{policy}");
    assert!(policy.contains("script-src 'sha256-") && !policy.contains("unsafe"));
    world.end().await;
}

/// A client gets answers and errors only in its registered response modes.
#[tokio::test]
async fn only_registered_response_modes_are_used() {
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let ask = async |mode: &str| world.authorize(&cookie, &with(&ASK, &[("response_mode", mode)])).await;
    world.put_client("acme", "app", json!({"response_modes": ["query"]})).await;
    assert_eq!(value(&sent(&ask("form_post").await), "error"), Some("invalid_request"));
    assert!(value(&sent(&ask("").await), "code").is_some());
    world.put_client("acme", "app", json!({"response_modes": ["form_post"]})).await;
    let refused = ask("query").await;
    assert_eq!((refused.status.as_u16(), refused.header("location")), (200, None));
    assert!(refused.text().contains("name=\"error\" value=\"invalid_request\""), "{}", refused.text());
    assert!(ask("").await.text().contains("name=\"code\""));
    world.end().await;
}

/// `first_party`: nobody is asked, unless the application wants it.
#[tokio::test]
async fn ones_own_application_asks_for_consent_only_when_it_says_so() {
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let ask = with(&ASK, &[("scope", "openid offline_access")]);
    let target = async |more: &[(&str, &str)]| {
        let answer = world.authorize(&cookie, &with(&ask, more)).await;
        answer.header("location").unwrap().split('?').next().unwrap().to_owned()
    };
    assert_eq!(target(&[]).await, "../consent");
    world.put_client("acme", "app", json!({"first_party": true})).await;
    assert_eq!(target(&[]).await, CALLBACK);
    assert_eq!(target(&[("prompt", "consent")]).await, "../consent");
    world.end().await;
}

/// People are asked once for scopes that need consent, and again after they revoked it.
#[tokio::test]
async fn consent_is_asked_once_and_again_after_its_revocation() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let asks = async |params: &[(&str, &str)]| {
        let answer = world.authorize(&cookie, params).await;
        answer.header("location").unwrap().starts_with("../consent?")
    };
    assert!(!asks(&ASK).await);
    assert!(asks(&with(&ASK, &[("prompt", "consent")])).await);
    let more = with(&ASK, &[("scope", "openid offline_access")]);
    assert!(asks(&more).await);
    assert_eq!(
        world.count("SELECT count(*) FROM consents").await,
        1,
        "what was taken for given is on record"
    );
    world.sql("UPDATE consents SET scopes = ARRAY['offline_access', 'openid']").await;
    assert!(!asks(&more).await);
    world.sql("UPDATE consents SET revoked_at = now()").await;
    assert!(asks(&more).await);
    assert!(asks(&ASK).await, "also for what would be taken for given of others");
    world.sql("DELETE FROM consents").await;
    world.put_client("acme", "app", json!({"require_consent": true})).await;
    assert!(asks(&ASK).await);
    world.end().await;
}

/// A session of a person who may no longer log in yields no code.
#[tokio::test]
async fn a_person_who_may_not_log_in_gets_no_code() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let other = world.log_in_browser("bob@example.com").await;
    world.sql("UPDATE users SET status = 'disabled' WHERE email = 'ann@example.com'").await;
    let answer = world.authorize(&cookie, &ASK).await;
    assert!(answer.header("location").unwrap().starts_with("../login?"));
    // A session of another tenant does not count.
    world.furnish_apps("local").await;
    let answer = world.authorize(&other, &with(&ASK, &[("tenant_id", "local")])).await;
    assert!(answer.header("location").unwrap().starts_with("../login?"));
    world.put_client("acme", "app", json!({"providers": ["google"]})).await;
    let answer = world.authorize(&other, &ASK).await;
    assert!(
        answer.header("location").unwrap().starts_with("../login?"),
        "another way to log in is asked for"
    );
    world.end().await;
}
