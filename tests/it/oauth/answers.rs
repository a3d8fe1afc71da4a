//! Rules for every answer of the OAuth endpoints (RFC 6749 §3.1, §5; RFC 6750 §3).

use serde_json::json;

use super::{ASK, CALLBACK, FORM, VERIFIER, basic, encoded, oauth_error, sent, value, with};
use crate::harness::markup::after;
use crate::world::{TestAnswer, World, call};

const BASIC: &str = "Basic realm=\"hellojohn\", charset=\"UTF-8\"";

fn is_kept_nowhere(answer: &TestAnswer) -> bool {
    (answer.header("cache-control"), answer.header("pragma")) == (Some("no-store"), Some("no-cache"))
}

/// RFC 6749 §5.1, OpenID Connect Core §3.1.3.3: answers with tokens or codes, and refusals, are not cached.
#[tokio::test]
async fn no_answer_is_cached() {
    let world = World::with_apps().await;
    let header = basic("server", &world.secret("acme", "server").await);
    let cookie = world.log_in_browser("ann@example.com").await;
    let given = world.authorize(&cookie, &ASK).await;
    let code = value(&sent(&given), "code").unwrap().to_owned();
    let posted = world.authorize(&cookie, &with(&ASK, &[("response_mode", "form_post")])).await;
    let yielded = world.redeem(&code, &[]).await;
    let tokens = super::TokenPair::of(&yielded);
    let refresh =
        [("grant_type", "refresh_token"), ("client_id", "app"), ("refresh_token", &*tokens.refresh)];
    let as_server = [("authorization", header.as_str())];
    let token = [("token", tokens.access.as_str())];
    let answers = [
        given,
        posted,
        yielded,
        world.form("/oauth2/token", &[], &refresh).await,
        world.form("/oauth2/token", &as_server, &[("grant_type", "client_credentials")]).await,
        world.form("/oauth2/token", &as_server, &[]).await,
        world.form("/oauth2/token", &[], &[]).await,
        world.form("/oauth2/introspect", &as_server, &token).await,
        world.get("/userinfo", &tokens.access).await,
        world.get("/userinfo", "x").await,
        world.form("/oauth2/revoke", &as_server, &token).await,
        world.authorize("", &ASK).await,
        world.authorize("", &with(&ASK, &[("client_id", "nobody")])).await,
    ];
    for (index, answer) in answers.iter().enumerate() {
        assert!(is_kept_nowhere(answer), "{index}: {:?}", answer.headers);
        assert_eq!(answer.header("referrer-policy"), Some("no-referrer"), "{index}");
        assert_eq!(answer.header("x-content-type-options"), Some("nosniff"), "{index}");
    }
    world.end().await;
}

/// Two programs may read a repeated parameter differently, so every endpoint refuses it.
#[tokio::test]
async fn repeated_parameters_are_refused() {
    let world = World::with_apps().await;
    let header = basic("server", &world.secret("acme", "server").await);
    let cookie = world.log_in_browser("ann@example.com").await;
    for (name, value) in ASK {
        let twice = format!("{}&{}", encoded(&ASK), encoded(&[(name, value)]));
        let answer = world.follow(&cookie, &format!("/oauth2/authorize?{twice}")).await;
        assert_eq!((answer.status.as_u16(), answer.header("location")), (400, None), "{name}");
    }
    let tokens = world.tokens_for_app(&cookie).await;
    let code = world.auth_code(&cookie, &ASK).await;
    let redeem = [
        ("grant_type", "authorization_code"),
        ("client_id", "app"),
        ("redirect_uri", CALLBACK),
        ("code_verifier", VERIFIER),
        ("code", code.as_str()),
    ];
    let token = [("token", tokens.access.as_str()), ("token_type_hint", "access_token")];
    let bearer = [("access_token", tokens.access.as_str())];
    let cases: [(&str, &[(&str, &str)]); 4] = [
        ("/oauth2/token", &redeem),
        ("/oauth2/introspect", &token),
        ("/oauth2/revoke", &token),
        ("/userinfo", &bearer),
    ];
    for (path, params) in cases {
        for again in params {
            let mut request = call("POST", path, None, &encoded(&[params, &[*again]].concat()));
            request.headers_mut().insert(FORM.0, FORM.1.parse().unwrap());
            if matches!(path, "/oauth2/introspect" | "/oauth2/revoke") {
                request.headers_mut().insert("authorization", header.parse().unwrap());
            }
            let answer = world.send(request).await;
            assert_eq!(oauth_error(&answer), (400, "invalid_request".to_owned()), "{path} {}", again.0);
        }
    }
    assert_eq!(world.redeem(&code, &[]).await.status, 200, "none of it has spent the code");
    world.end().await;
}

/// RFC 6749 §5.2: 401 with a challenge. The text does not tell whether the client exists.
#[tokio::test]
async fn failed_client_authentication_reveals_nothing() {
    let world = World::with_apps().await;
    world.put_client("acme", "off", json!({"client_type": "confidential", "enabled": false})).await;
    let own = [("grant_type", "client_credentials"), ("tenant_id", "acme"), ("token", "x")];
    for path in ["/oauth2/token", "/oauth2/introspect", "/oauth2/revoke"] {
        let mut told = Vec::new();
        for header in ["server:x", "nobody:x", "off:x", "app:x"] {
            let (name, secret) = header.split_once(':').unwrap();
            let answer = world.form(path, &[("authorization", &basic(name, secret))], &own).await;
            assert_eq!(oauth_error(&answer), (401, "invalid_client".to_owned()), "{path} {header}");
            assert_eq!(answer.header("www-authenticate"), Some(BASIC), "{path} {header}");
            told.push(answer.text());
        }
        told.dedup();
        assert_eq!(told.len(), 1, "{path}: {told:?}");
    }
    world.end().await;
}

/// RFC 9207: with `iss` a client of several servers knows which one answered.
#[tokio::test]
async fn every_answer_names_its_issuer() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let global = crate::world::ISSUER.to_owned();
    let own = format!("{global}/t/acme");
    for (mode, issuer) in [("global", global), ("path", own)] {
        world.put_tenant("acme", json!({"settings": {"issuerMode": mode}})).await;
        for more in [("state", "s"), ("scope", "nope"), ("response_type", "token"), ("prompt", "none login")]
        {
            let answer = world.authorize(&cookie, &with(&ASK, &[more])).await;
            assert_eq!(value(&sent(&answer), "iss"), Some(issuer.as_str()), "{mode} {more:?}");
            let posted = world.authorize(&cookie, &with(&ASK, &[more, ("response_mode", "form_post")])).await;
            let text = posted.text();
            assert_eq!(
                after(&text, "name=\"iss\" value=\"").as_deref(),
                Some(issuer.as_str()),
                "{mode} {more:?}"
            );
        }
    }
    world.end().await;
}
