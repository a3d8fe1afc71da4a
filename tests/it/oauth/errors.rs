//! Error answers of each endpoint: status, challenge, and every member with the section that specifies it.

use serde_json::{Map, Value};

use super::cited::{SpecifiedMembers, cited};
use super::{ASK, basic, encoded, sent, with};
use crate::world::{TestAnswer, World, call};

const TOKEN: &SpecifiedMembers =
    &[("error", "RFC 6749 §5.2, RFC 8707 §2"), ("error_description", "RFC 6749 §5.2")];
const REVOKE: &SpecifiedMembers =
    &[("error", "RFC 7009 §2.2.1, RFC 6749 §5.2"), ("error_description", "RFC 6749 §5.2")];
const INTROSPECT: &SpecifiedMembers =
    &[("error", "RFC 7662 §2.3, RFC 6749 §5.2"), ("error_description", "RFC 6749 §5.2")];
const USERINFO: &SpecifiedMembers = &[
    ("error", "OpenID Connect Core §5.3.3, RFC 6750 §3.1"),
    ("error_description", "OpenID Connect Core §5.3.3, RFC 6750 §3"),
];
const AUTHORIZE: &SpecifiedMembers = &[
    ("error", "RFC 6749 §4.1.2.1, RFC 8707 §2, OpenID Connect Core §3.1.2.6"),
    ("error_description", "RFC 6749 §4.1.2.1"),
    ("state", "RFC 6749 §4.1.2.1"),
    ("iss", "RFC 9207 §2"),
];

fn refusal(name: &str, answer: &TestAnswer, sections: &SpecifiedMembers) -> String {
    let challenge = answer.header("www-authenticate").map(|text| format!("WWW-Authenticate: {text}\n"));
    assert_eq!(answer.header("content-type"), Some("application/json; charset=utf-8"), "{name}");
    assert_eq!(answer.header("cache-control"), Some("no-store"), "{name}");
    let members = cited(&answer.json(), sections);
    format!("# {name}\n{}\n{}{members}\n", answer.status, challenge.unwrap_or_default())
}

#[tokio::test]
async fn errors_of_client_endpoints_have_the_specified_members() {
    let world = World::with_apps().await;
    let header = basic("server", &world.secret("acme", "server").await);
    let own = [("grant_type", "client_credentials")];
    let public = [("grant_type", "client_credentials"), ("client_id", "app")];
    let code = [("grant_type", "authorization_code"), ("code", "hjc_acme.x"), ("client_id", "app")];
    let cases = [
        ("without a grant", true, Vec::new()),
        ("with a grant that there is none of", true, vec![("grant_type", "password")]),
        ("without a client", false, own.to_vec()),
        ("by two ways to prove oneself", true, with(&own, &[("client_secret", "x")])),
        ("with a code that there is none of", false, code.to_vec()),
        ("with a grant that the client may not use", false, public.to_vec()),
        ("with a scope that the client may not have", true, with(&own, &[("scope", "openid")])),
        (
            "with a resource that the client may not have",
            true,
            with(&own, &[("resource", "https://a.example")]),
        ),
    ];
    let mut shown = Vec::new();
    for (name, proven, params) in &cases {
        let headers = [("authorization", header.as_str())];
        let answer = world.form("/oauth2/token", if *proven { &headers } else { &[] }, params).await;
        shown.push(refusal(name, &answer, TOKEN));
    }
    let json = world.send(call("POST", "/oauth2/token", None, "{}")).await;
    shown.push(refusal("with something else than a form", &json, TOKEN));
    insta::assert_snapshot!("token_errors", shown.join("\n"));

    for (path, name, sections) in
        [("/oauth2/revoke", "revoke_errors", REVOKE), ("/oauth2/introspect", "introspect_errors", INTROSPECT)]
    {
        let nothing = world.form(path, &[("authorization", &header)], &[]).await;
        let stranger = world.form(path, &[("authorization", &basic("server", "x"))], &[("token", "x")]).await;
        let shown =
            [refusal("without a token", &nothing, sections), refusal("by a stranger", &stranger, sections)];
        insta::assert_snapshot!(name, shown.join("\n"));
    }
    world.end().await;
}

#[tokio::test]
async fn errors_about_tokens_have_the_specified_members() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let tokens = world.tokens_for_app(&cookie).await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "profile")])).await;
    let plain = super::TokenPair::of(&world.redeem(&code, &[]).await);
    let header = format!("Bearer {}", tokens.access);
    let twice = [("access_token", tokens.access.as_str())];
    let shown = [
        refusal("without a token", &world.send(call("GET", "/userinfo", None, "")).await, USERINFO),
        refusal("with a token that is none", &world.get("/userinfo", "x").await, USERINFO),
        refusal("with a token without openid", &world.get("/userinfo", &plain.access).await, USERINFO),
        refusal(
            "with a token in two places",
            &world.form("/userinfo", &[("authorization", &header)], &twice).await,
            USERINFO,
        ),
    ];
    insta::assert_snapshot!("userinfo_errors", shown.join("\n"));
    world.end().await;
}

#[tokio::test]
async fn authorization_errors_have_the_specified_members() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let cases: [(&str, &[(&str, &str)]); 12] = [
        ("without a response type", &[("response_type", "")]),
        ("with a response type that there is none of", &[("response_type", "token")]),
        ("without a challenge", &[("code_challenge", ""), ("code_challenge_method", "")]),
        ("with a challenge that is none", &[("code_challenge_method", "plain")]),
        ("with a scope that the client may not have", &[("scope", "openid profile:read")]),
        ("with a resource that the client may not have", &[("resource", "https://api.example")]),
        ("with a request object", &[("request", "a.b.c")]),
        ("with the address of a request object", &[("request_uri", "https://app.example/r")]),
        ("with a registration", &[("registration", "{}")]),
        ("with a prompt that contradicts itself", &[("prompt", "none login")]),
        ("that asks nobody, where somebody must log in", &[("prompt", "none"), ("max_age", "0")]),
        (
            "that asks nobody, where somebody must consent",
            &[("prompt", "none"), ("scope", "openid offline_access")],
        ),
    ];
    world.clock.advance(std::time::Duration::from_secs(1));
    let mut shown = Vec::new();
    for (name, more) in cases {
        let ask = with(&with(&ASK, more), &[("state", "s")]);
        let params = sent(&world.authorize(&cookie, &ask).await).into_iter();
        let members: Map<String, Value> = params.map(|(name, value)| (name, value.into())).collect();
        shown.push(format!("# {name}\n{}\n", cited(&members.into(), AUTHORIZE)));
    }
    insta::assert_snapshot!("authorize_errors", shown.join("\n"));

    // An unverified redirect URI, for a caller that accepts JSON only.
    let ask = with(&ASK, &[("redirect_uri", "https://evil.example/cb")]);
    let mut request = call("GET", &format!("/oauth2/authorize?{}", encoded(&ask)), None, "");
    request.headers_mut().insert("accept", "application/json".parse().unwrap());
    let answer = world.send(request).await;
    insta::assert_snapshot!("authorize_error_for_nobody", refusal("with a wrong address", &answer, TOKEN));
    world.end().await;
}
