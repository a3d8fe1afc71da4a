//! The modules of the OpenID Foundation's conformance suite. The checklist in `tests/` says which test covers each
//! module.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::documents::Alg;
use serde_json::{Value, json};

use super::{CALLBACK, CHALLENGE, VERIFIER, basic, oauth_error, query, sent, value, with};
use crate::harness::stand_ins::relying_party::RelyingParty;
use crate::world::{ISSUER, TestAnswer, World, call, part};

/// A request as the suite makes it: without tenant and PKCE challenge.
const ASK: [(&str, &str); 6] = [
    ("client_id", "suite"),
    ("redirect_uri", CALLBACK),
    ("response_type", "code"),
    ("scope", "openid"),
    ("state", "KxZ2mMl1Wc7s"),
    ("nonce", "n-0S6_WzA2Mj"),
];

/// The suite's confidential client. It checks every answer as the suite does.
struct ConformanceSuite {
    world: World,
    secret: String,
}

/// The result of a flow.
struct FlowResult {
    answer: Value,
    /// Claims of the ID token.
    claims: Value,
}

impl ConformanceSuite {
    async fn new() -> Self {
        let world = World::with_keys().await;
        let client = json!({"client_type": "confidential", "redirect_uris": [CALLBACK], "require_pkce": false,
            "grant_types": ["authorization_code", "refresh_token"], "id_token_signed_response_alg": "RS256",
            "scopes": ["openid", "profile", "email"]});
        world.put_client("acme", "suite", client).await;
        let secret = world.secret("acme", "suite").await;
        Self { world, secret }
    }

    /// The callback parameters of a request. Fails if one is not specified.
    fn called_back(answer: &TestAnswer) -> String {
        let params = sent(answer);
        let names: Vec<&str> = params.iter().map(|(name, _)| name.as_str()).collect();
        assert_eq!(names, ["code", "state", "iss"]);
        assert_eq!((value(&params, "state"), value(&params, "iss")), (Some(ASK[4].1), Some(ISSUER)));
        value(&params, "code").unwrap().to_owned()
    }

    async fn token(&self, params: &[(&str, &str)]) -> TestAnswer {
        let header = basic("suite", &self.secret);
        self.world.form("/oauth2/token", &[("authorization", &header)], params).await
    }

    async fn redeem(&self, code: &str, more: &[(&str, &str)]) -> FlowResult {
        let params = [("grant_type", "authorization_code"), ("code", code), ("redirect_uri", CALLBACK)];
        self.checked(&self.token(&with(&params, more)).await).await
    }

    /// OpenID Connect Core §3.1.3.3, §3.1.3.7, §3.1.3.8
    async fn checked(&self, answer: &TestAnswer) -> FlowResult {
        assert_eq!(answer.status, 200, "{}", answer.text());
        assert!(answer.header("content-type").unwrap().starts_with("application/json"));
        assert_eq!(
            (answer.header("cache-control"), answer.header("pragma")),
            (Some("no-store"), Some("no-cache"))
        );
        let answer = answer.json();
        assert_eq!((&answer["token_type"], &answer["expires_in"]), (&json!("Bearer"), &json!(900)));
        let id_token = answer["id_token"].as_str().unwrap();
        let set = self.world.send(call("GET", "/.well-known/jwks.json", None, "")).await.body;
        assert!(RelyingParty::new(Duration::ZERO, &set, Duration::ZERO).verifies(id_token));
        assert_eq!(part(id_token, 0)["alg"], "RS256");
        let claims = part(id_token, 1);
        let now = hellojohn_domain::runtime::clock::Clock::now(&*self.world.clock).secs();
        assert_eq!(
            (&claims["iss"], &claims["aud"], &claims["iat"]),
            (&json!(ISSUER), &json!("suite"), &json!(now))
        );
        assert!(claims["exp"].as_i64().unwrap() > now && claims["sub"].is_string());
        let access = answer["access_token"].as_str().unwrap();
        assert_eq!(claims["at_hash"], hellojohn_crypto::jwt::at_hash(Alg::Rs256, access));
        let told = self.userinfo(access).await;
        assert_eq!(told["sub"], claims["sub"]);
        FlowResult { answer, claims }
    }

    async fn userinfo(&self, access: &str) -> Value {
        let answer = self.world.get("/userinfo", access).await;
        assert_eq!(answer.status, 200, "{}", answer.text());
        assert!(answer.header("content-type").unwrap().starts_with("application/json"));
        answer.json()
    }

    /// A flow in a browser with a session and consent.
    async fn flow(&self, cookie: &str, more: &[(&str, &str)]) -> FlowResult {
        let code = Self::called_back(&self.world.authorize(cookie, &with(&ASK, more)).await);
        let flow = self.redeem(&code, &[]).await;
        assert_eq!(flow.claims["nonce"], ASK[5].1);
        flow
    }

    /// The rest of a flow after a login.
    async fn logged_in(&self, answer: &TestAnswer) -> FlowResult {
        assert_eq!(answer.status, 303, "{}", answer.text());
        let (path, text) = answer.header("location").unwrap().split_once('?').unwrap();
        assert_eq!(path, "../login");
        let cookie = self.world.browser("acme", "ann@example.com").await;
        let back = self.world.follow(&cookie, value(&query(text), "return_to").unwrap()).await;
        self.redeem(&Self::called_back(&back), &[]).await
    }
}

/// oidcc-server, oidcc-idtoken-signature, oidcc-server-client-secret-post, oidcc-ensure-request-without-nonce-succeeds-for-code-flow,
/// oidcc-ensure-request-with-valid-pkce-succeeds
#[tokio::test]
async fn a_code_flow_passes_the_checks_of_relying_parties() {
    let suite = ConformanceSuite::new().await;
    let cookie = suite.world.log_in_browser("ann@example.com").await;
    let flow = suite.flow(&cookie, &[]).await;
    assert_eq!(flow.claims.get("name"), None, "nobody has asked for it");
    assert!(part(flow.answer["id_token"].as_str().unwrap(), 0)["kid"].is_string());

    let ask = with(&ASK, &[("nonce", "")]);
    let code = ConformanceSuite::called_back(&suite.world.authorize(&cookie, &ask).await);
    assert_eq!(suite.redeem(&code, &[]).await.claims.get("nonce"), None);

    let ask = with(&ASK, &[("code_challenge", CHALLENGE), ("code_challenge_method", "S256")]);
    let code = ConformanceSuite::called_back(&suite.world.authorize(&cookie, &ask).await);
    suite.redeem(&code, &[("code_verifier", VERIFIER)]).await;

    suite
        .world
        .put_client("acme", "suite", json!({"token_endpoint_auth_method": "client_secret_post"}))
        .await;
    let code = ConformanceSuite::called_back(&suite.world.authorize(&cookie, &ASK).await);
    let params = [
        ("grant_type", "authorization_code"),
        ("code", &code),
        ("redirect_uri", CALLBACK),
        ("client_id", "suite"),
        ("client_secret", &suite.secret),
    ];
    suite.checked(&suite.world.form("/oauth2/token", &[], &params).await).await;
    suite.world.end().await;
}

/// oidcc-display-page, oidcc-display-popup, oidcc-login-hint, oidcc-ui-locales, oidcc-claims-locales,
/// oidcc-ensure-request-with-acr-values-succeeds, oidcc-ensure-request-with-unknown-parameter-succeeds, oidcc-claims-essential
#[tokio::test]
async fn optional_and_unknown_parameters_do_no_harm() {
    let suite = ConformanceSuite::new().await;
    let cookie = suite.world.log_in_browser("ann@example.com").await;
    for wish in [
        ("display", "page"),
        ("display", "popup"),
        ("login_hint", "buffy@id.example"),
        ("ui_locales", "se"),
        ("claims_locales", "se"),
        ("extra", "foobar"),
        ("claims", r#"{"userinfo":{"name":{"essential":true}}}"#),
        // Every scope in discovery, in its order.
        ("acr_values", "loa:1 loa:2"),
    ] {
        let answer = suite.world.authorize("", &with(&ASK, &[wish])).await;
        let flow = suite.logged_in(&answer).await;
        assert_eq!(flow.claims["acr"], "loa:1", "{wish:?}");
        suite.flow(&cookie, &[wish]).await;
    }
    suite.world.end().await;
}

/// oidcc-prompt-login, oidcc-max-age-1
#[tokio::test]
async fn a_second_login_has_a_later_auth_time() {
    let suite = ConformanceSuite::new().await;
    let cookie = suite.world.log_in_browser("ann@example.com").await;
    for asked in [("prompt", "login"), ("max_age", "1")] {
        let first = suite.flow(&cookie, &[]).await.claims;
        suite.world.clock.advance(Duration::from_secs(2));
        let answer = suite.world.authorize(&cookie, &with(&ASK, &[asked])).await;
        let second = suite.logged_in(&answer).await.claims;
        assert_eq!(second["auth_time"], second["iat"], "{asked:?}");
        assert!(second["auth_time"].as_i64() > first["auth_time"].as_i64(), "{asked:?}");
    }
    suite.world.end().await;
}

/// oidcc-prompt-none-logged-in, oidcc-id-token-hint, oidcc-max-age-10000
#[tokio::test]
async fn a_session_yields_the_same_person_and_auth_time() {
    let suite = ConformanceSuite::new().await;
    let cookie = suite.world.log_in_browser("ann@example.com").await;
    let first = suite.flow(&cookie, &[("max_age", "15000")]).await;
    let hint = first.answer["id_token"].as_str().unwrap();
    let ways: [&[(&str, &str)]; 3] =
        [&[("prompt", "none")], &[("prompt", "none"), ("id_token_hint", hint)], &[("max_age", "10000")]];
    for more in ways {
        suite.world.clock.advance(Duration::from_secs(60));
        let second = suite.flow(&cookie, more).await.claims;
        for claim in ["sub", "auth_time", "sid"] {
            assert_eq!(second[claim], first.claims[claim], "{claim} {more:?}");
        }
    }
    suite.world.end().await;
}

/// oidcc-ensure-post-request-succeeds, with and without a session.
#[tokio::test]
async fn a_posted_request_continues_after_the_login() {
    let suite = ConformanceSuite::new().await;
    suite.world.register("acme", "ann@example.com").await;
    let answer = suite.world.form("/oauth2/authorize", &[("accept", "text/html")], &ASK).await;
    assert_eq!(suite.logged_in(&answer).await.claims["nonce"], ASK[5].1);
    suite.world.end().await;
}

/// oidcc-codereuse-30seconds
#[tokio::test]
async fn a_code_reused_after_half_a_minute_revokes_its_tokens() {
    let suite = ConformanceSuite::new().await;
    let cookie = suite.world.log_in_browser("ann@example.com").await;
    let code = ConformanceSuite::called_back(&suite.world.authorize(&cookie, &ASK).await);
    let flow = suite.redeem(&code, &[]).await;
    suite.world.clock.advance(Duration::from_secs(30));
    let params = [("grant_type", "authorization_code"), ("code", &*code), ("redirect_uri", CALLBACK)];
    assert_eq!(oauth_error(&suite.token(&params).await), (400, "invalid_grant".to_owned()));
    assert_eq!(suite.world.get("/userinfo", flow.answer["access_token"].as_str().unwrap()).await.status, 401);
    suite.world.end().await;
}

/// oidcc-refresh-token
#[tokio::test]
async fn a_refresh_keeps_the_login_and_is_bound_to_its_client() {
    let suite = ConformanceSuite::new().await;
    let cookie = suite.world.log_in_browser("ann@example.com").await;
    let first = suite.flow(&cookie, &[]).await;
    suite.world.clock.advance(Duration::from_secs(1));
    let token = first.answer["refresh_token"].as_str().unwrap();
    let refresh = [("grant_type", "refresh_token"), ("refresh_token", token), ("scope", "openid")];
    let header = basic("server", &suite.world.secret("acme", "server").await);
    let stolen = suite.world.form("/oauth2/token", &[("authorization", &header)], &refresh).await;
    assert_eq!(oauth_error(&stolen), (400, "invalid_grant".to_owned()));
    let second = suite.checked(&suite.token(&refresh).await).await;
    for claim in ["iss", "sub", "aud", "azp", "auth_time"] {
        assert_eq!(second.claims[claim], first.claims[claim], "{claim}");
    }
    assert_ne!(second.claims["iat"], first.claims["iat"]);
    assert_ne!(second.answer["access_token"], first.answer["access_token"]);
    suite.world.end().await;
}

/// oidcc-scope-profile, oidcc-scope-email, oidcc-scope-address, oidcc-scope-phone, oidcc-scope-all,
/// oidcc-alternate-happy-flow: every standard claim. Claims without a field of their own come from the tenant's
/// attributes.
#[tokio::test]
async fn every_standard_claim_can_be_provided() {
    let suite = ConformanceSuite::new().await;
    let profile = [
        "name",
        "given_name",
        "family_name",
        "middle_name",
        "nickname",
        "preferred_username",
        "profile",
        "picture",
        "website",
        "gender",
        "birthdate",
        "zoneinfo",
        "locale",
        "updated_at",
    ];
    let phone = ["phone_number", "phone_number_verified"];
    let scopes = json!([{"name": "profile", "claims": profile}, {"name": "address", "claims": ["address"]},
        {"name": "phone", "claims": phone}]);
    suite.world.add_scopes("acme", scopes).await;
    let all = ["openid", "profile", "email", "address", "phone"];
    suite.world.put_client("acme", "suite", json!({"scopes": all})).await;
    let cookie = suite.world.log_in_browser("ann@example.com").await;
    suite
        .world
        .sql(
            r#"UPDATE users SET given_name = 'Ann', family_name = 'Lee', locale = 'es', picture = 'https://a.example/p',
            custom = '{"middle_name": "B", "nickname": "annie", "preferred_username": "ann", "profile": "https://a.example",
            "website": "https://a.example", "gender": "female", "birthdate": "1990-01-31", "zoneinfo": "Europe/Madrid",
            "address": {"country": "ES"}, "phone_number": "+34 600 000 000", "phone_number_verified": true}'"#,
        )
        .await;
    let told = async |scope: &str| {
        let flow = suite.flow(&cookie, &[("scope", scope)]).await;
        let told = suite.userinfo(flow.answer["access_token"].as_str().unwrap()).await;
        told.as_object().unwrap().clone()
    };
    // Other scopes would need consent.
    suite.flow(&cookie, &[]).await;
    suite
        .world
        .sql("UPDATE consents SET scopes = ARRAY['address', 'email', 'openid', 'phone', 'profile']")
        .await;
    let email = ["email", "email_verified"];
    let cases: [(&str, &[&str]); 4] = [
        ("openid profile", &profile),
        ("openid email", &email),
        ("openid address", &["address"]),
        ("openid phone", &phone),
    ];
    for (scope, claims) in cases {
        let told = told(scope).await;
        assert!(claims.iter().all(|claim| told.contains_key(*claim)), "{scope}: {told:?}");
        assert_eq!(told.len(), claims.len() + 1, "{scope}: and `sub`");
    }
    let forwards = told("openid address email phone profile").await;
    assert_eq!(forwards.len(), 20);
    assert_eq!(told("profile phone email address openid").await, forwards);
    suite.world.end().await;
}

/// oidcc-unsigned-request-object-supported-correctly-or-rejected-as-unsupported
#[tokio::test]
async fn a_request_object_is_refused_in_its_response_mode() {
    let suite = ConformanceSuite::new().await;
    let cookie = suite.world.log_in_browser("ann@example.com").await;
    let ask = async |mode: &str, state: &str| {
        let claims =
            json!({"response_mode": mode, "state": "inner", "redirect_uri": "https://evil.example/"});
        let object = format!("eyJhbGciOiJub25lIn0.{}.", URL_SAFE_NO_PAD.encode(claims.to_string()));
        suite.world.authorize(&cookie, &with(&ASK, &[("request", object.as_str()), ("state", state)])).await
    };
    let posted = ask("form_post", "").await;
    let page = posted.text();
    assert_eq!(posted.status, 200, "{page}");
    assert!(page.contains("name=\"error\" value=\"request_not_supported\""), "{page}");
    assert!(page.contains("name=\"state\" value=\"inner\"") && !page.contains("evil.example"), "{page}");

    // The client has not registered this mode.
    let redirected = ask("fragment", "outer").await;
    assert!(!redirected.header("location").unwrap().contains('#'));
    let params = sent(&redirected);
    assert_eq!(value(&params, "error"), Some("request_not_supported"));
    assert_eq!(value(&params, "state"), Some("outer"));
    suite.world.end().await;
}

/// oidcc-discovery-endpoint-verification, oidcc-idtoken-unsigned, and the same modules for logout.
#[tokio::test]
async fn discovery_has_all_required_members() {
    let world = World::with_keys().await;
    let document = world.send(call("GET", "/.well-known/openid-configuration", None, "")).await.json();
    assert_eq!(document["issuer"], ISSUER);
    let members = document.as_object().unwrap();
    let endpoints = members.iter().filter(|(name, _)| name.ends_with("_endpoint") || *name == "jwks_uri");
    assert!(endpoints.clone().count() >= 4);
    for (name, address) in endpoints {
        assert!(address.as_str().unwrap().starts_with("https://"), "{name}");
    }
    let has = |name: &str, value: &str| document[name].as_array().unwrap().contains(&json!(value));
    for (name, value) in [
        ("response_types_supported", "code"),
        ("subject_types_supported", "public"),
        ("id_token_signing_alg_values_supported", "RS256"),
        ("scopes_supported", "openid"),
        ("grant_types_supported", "authorization_code"),
        ("claims_supported", "sub"),
        ("code_challenge_methods_supported", "S256"),
    ] {
        assert!(has(name, value), "{name}");
    }
    assert!(!has("id_token_signing_alg_values_supported", "none"));
    for name in ["backchannel_logout_supported", "backchannel_logout_session_supported"] {
        assert_eq!(document[name], true, "{name}");
    }
    assert!(document["end_session_endpoint"].is_string());
    let set = world.send(call("GET", "/.well-known/jwks.json", None, "")).await.json();
    for key in set["keys"].as_array().unwrap() {
        let members = key.as_object().unwrap();
        assert!(["d", "p", "q", "dp", "dq", "qi", "k"].iter().all(|private| !members.contains_key(*private)));
        assert!(members.values().all(|value| !value.as_str().unwrap().contains('=')), "unpadded");
    }
    world.end().await;
}
