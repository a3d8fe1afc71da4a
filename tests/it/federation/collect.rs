//! Applications with their own login page redeem a login code.

use std::time::Duration;

use axum::http::HeaderValue;
use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Value, json};

use super::START;
use crate::harness::stand_ins::identity_provider::FakeProvider;
use crate::oauth::{CALLBACK, CHALLENGE, VERIFIER, value};
use crate::world::{Choice, TestAnswer, TokenPair, World, call, payload, text_of};

const BOUND: &str = "&code_challenge_method=S256&code_challenge=";

impl World {
    async fn collect(&self, body: &Value, cookie: Option<&str>) -> TestAnswer {
        let mut request = call("POST", "/v1/auth/social/exchange", None, &body.to_string());
        if let Some(cookie) = cookie {
            let cookie = HeaderValue::try_from(format!("hj_social={cookie}")).unwrap();
            request.headers_mut().insert("cookie", cookie);
        }
        self.send(request).await
    }

    /// A code for an application that holds the verifier.
    async fn login_code(&self, provider: &FakeProvider) -> String {
        let sent = self.visitor().sent_to_application(provider, &format!("{BOUND}{CHALLENGE}")).await;
        value(&sent, "code").unwrap_or_else(|| panic!("{sent:?}")).to_owned()
    }
}

/// The application gets a code at its own address, and tokens for it.
#[tokio::test]
async fn an_application_collects_the_login_with_its_verifier() {
    let (world, provider) = World::with_provider().await;
    let more = format!("{BOUND}{CHALLENGE}&state=a%20b");
    let sent = world.visitor().sent_to_application(&provider, &more).await;
    assert_eq!(value(&sent, "state"), Some("a b"));
    let code = value(&sent, "code").unwrap();
    assert_eq!(world.seats().await, 0, "the browser has no session of ours");
    let body = json!({"code": code, "code_verifier": VERIFIER});
    let tokens = TokenPair::of(&world.collect(&body, None).await);
    let claims = tokens.claims();
    assert_eq!((claims.amr, claims.client_id), (vec!["corp".to_owned()], "app".to_owned()));
    assert_eq!(world.refresh(&tokens.refresh).await.status, 200);
    // The code works once.
    assert_eq!(world.collect(&body, None).await.refusal(), (400, "invalid_login_code".into()));
    world.end().await;
}

/// The application is limited to its scope, even in a session that an older release stored as a direct login.
#[tokio::test]
async fn a_collected_login_is_an_applications() {
    let (world, provider) = World::with_provider().await;
    let body = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
    let mut tokens = TokenPair::of(&world.collect(&body, None).await);
    for grant in [
        "UPDATE token_families SET grant_type = grant_type",
        "UPDATE token_families SET grant_type = 'login'",
    ] {
        assert_eq!(world.sql(grant).await, 1);
        for _ in 0..2 {
            let refused = world.get("/v1/me/sessions", &tokens.access).await;
            assert_eq!(refused.refusal(), (403, "insufficient_scope".to_owned()), "{grant}");
            tokens = TokenPair::of(&world.refresh(&tokens.refresh).await);
        }
    }
    world.end().await;
}

/// `auth_time` is that of the provider, not the time when the code was redeemed.
#[tokio::test]
async fn a_collected_login_is_as_old_as_at_the_provider() {
    let (world, provider) = World::with_provider().await;
    let hour_ago = world.clock.now().secs() - 3600;
    provider.set(|manner| manner.claims = json!({"auth_time": hour_ago}));
    let body = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
    let tokens = world.collect(&body, None).await.json();
    assert_eq!(payload(&text_of(&tokens, "id_token"))["auth_time"], hour_ago);
    world.end().await;
}

/// A stolen code does not work, and is void after the attempt.
#[tokio::test]
async fn a_code_is_for_whoever_began() {
    let (world, provider) = World::with_provider().await;
    let another = "x".repeat(43);
    for more in [
        json!({}),
        json!({"code_verifier": another}),
        json!({"code_verifier": VERIFIER, "client_id": "server"}),
        json!({"code_verifier": VERIFIER, "tenant_id": "local"}),
    ] {
        let mut body = json!({"code": world.login_code(&provider).await});
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        assert_eq!(
            world.collect(&body, Some(&"A".repeat(32))).await.refusal().1,
            "invalid_login_code",
            "{more}"
        );
    }
    let code = world.login_code(&provider).await;
    assert_eq!(world.collect(&json!({"code": code}), None).await.refusal().0, 400);
    let late = json!({"code": code, "code_verifier": VERIFIER});
    assert_eq!(world.collect(&late, None).await.refusal().0, 400, "somebody else has had it");
    let old = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
    world.clock.advance(Duration::from_secs(60));
    assert_eq!(world.collect(&old, None).await.refusal().0, 400);
    world.end().await;
}

/// Without a PKCE verifier, the browser that started the login must redeem the code.
#[tokio::test]
async fn without_a_verifier_the_browser_collects() {
    let (world, provider) = World::with_provider().await;
    let mut ann = world.visitor();
    let code = value(&ann.sent_to_application(&provider, "").await, "code").unwrap().to_owned();
    let cookie = ann.jar["hj_social"].clone();
    let tokens = world.collect(&json!({"code": code}), Some(&cookie)).await;
    assert_eq!(tokens.status, 200, "{}", tokens.text());
    let code = value(&ann.sent_to_application(&provider, "").await, "code").unwrap().to_owned();
    let elsewhere = world.collect(&json!({"code": code, "code_verifier": cookie}), None).await;
    assert_eq!(elsewhere.refusal().0, 400, "a cookie is no verifier");
    world.end().await;
}

/// Parallel requests with one code: one succeeds.
#[tokio::test]
async fn of_parallel_collections_one_succeeds() {
    let (world, provider) = World::with_provider().await;
    let body = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
    let answers = futures::future::join_all((0..8).map(|_| world.collect(&body, None))).await;
    assert_eq!(answers.iter().filter(|answer| answer.status == 200).count(), 1);
    assert_eq!(world.count("SELECT count(*) FROM token_families").await, 1);
    world.end().await;
}

/// Redeeming the code repeats all checks, and asks for the second factor.
#[tokio::test]
async fn a_login_is_judged_again_when_it_is_collected() {
    let (world, provider) = World::with_provider().await;
    let holder = world.holder("acme", "ann@example.com").await;
    world.sql("UPDATE users SET email_verified = true").await;
    let body = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
    let half = world.collect(&body, None).await.json();
    assert_eq!(half["mfa_required"], true, "{half}");
    let second = json!({"mfa_token": half["mfa_token"], "code": world.next_code(&holder.secret)});
    let tokens = TokenPair::of(&world.post("/v1/mfa/totp/challenge", &second).await);
    assert_eq!(tokens.claims().amr, ["corp", "otp", "mfa"]);

    let body = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
    world.put_client("acme", "app", json!({"providers": ["password"]})).await;
    assert_eq!(world.collect(&body, None).await.refusal(), (403, "provider_not_allowed".into()));
    world.put_client("acme", "app", json!({"providers": ["corp"]})).await;
    assert_eq!(
        world.collect(&body, None).await.refusal(),
        (400, "invalid_login_code".into()),
        "it stays ended"
    );
    let body = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
    world.sql("UPDATE users SET status = 'disabled'").await;
    assert_eq!(world.collect(&body, None).await.refusal(), (403, "account_disabled".into()));
    world.end().await;
}

/// There is no consent page here, so the application gets only scopes that need no consent.
#[tokio::test]
async fn an_application_gets_no_more_than_people_let_it_have() {
    let (world, provider) = World::with_provider().await;
    let collect = async || {
        let body = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
        world.collect(&body, None).await
    };
    let scope = async || TokenPair::of(&collect().await).claims().scope;
    assert_eq!(scope().await, "openid profile email");
    let tokens = TokenPair::of(&collect().await);
    assert_eq!(world.get("/v1/me/sessions", &tokens.access).await.refusal().1, "insufficient_scope");

    let consent = "INSERT INTO consents (tenant, user_id, client_uuid, client_id, scopes, granted_at, updated_at) \
        SELECT tenant, user_id, client_uuid, client_id, ARRAY['offline_access', 'openid'], now(), now() FROM token_families LIMIT 1";
    world.sql(consent).await;
    assert_eq!(scope().await, "openid profile email offline_access");
    world.put_client("acme", "app", json!({"require_consent": true})).await;
    assert_eq!(scope().await, "openid offline_access", "nothing is taken for given");
    world.sql("UPDATE consents SET revoked_at = now()").await;
    assert_eq!(collect().await.refusal(), (400, "consent_required".into()));
    world.put_client("acme", "app", json!({"require_consent": false})).await;
    assert_eq!(
        collect().await.refusal(),
        (400, "consent_required".into()),
        "who took it back is asked again"
    );
    world.end().await;
}

/// A confidential client cannot get tokens here, because it would not authenticate.
#[tokio::test]
async fn a_confidential_client_has_to_go_by_the_authorization_endpoint() {
    let (world, _provider) = World::with_provider().await;
    world.put_client("acme", "server", json!({"providers": ["corp"]})).await;
    let start = format!("{}&redirect_uri={CALLBACK}", START.replace("client_id=app", "client_id=server"));
    let mut request = call("GET", &start, None, "");
    request.headers_mut().insert("accept", HeaderValue::from_static("application/json"));
    assert_eq!(world.send(request).await.refusal(), (400, "unauthorized_client".into()));
    world.end().await;
}

/// Errors of the provider are passed to the application.
#[tokio::test]
async fn an_application_is_told_what_went_wrong() {
    let (world, provider) = World::with_provider().await;
    provider.set(|manner| manner.error = Some("access_denied"));
    let sent = world.visitor().sent_to_application(&provider, "&state=s").await;
    assert_eq!((value(&sent, "error"), value(&sent, "state")), (Some("access_denied"), Some("s")));
    assert!(value(&sent, "error_description").is_some() && value(&sent, "code").is_none());
    world.end().await;
}

/// Wrong codes and states count as guesses. An IP address has ten times as many as an account.
#[tokio::test]
async fn guesses_are_limited() {
    let env = vec![("RATE_ENABLED", "1".to_owned()), ("RATE_LOGIN_LIMIT", "1".to_owned())];
    let (world, provider) = World::with_provider_and(Choice { env, ..Choice::default() }).await;
    let body = json!({"code": format!("hja_acme.{}", "A".repeat(43)), "code_verifier": VERIFIER});
    for _ in 0..5 {
        assert_eq!(world.collect(&body, None).await.refusal().0, 400);
        let falsely = call("GET", "/v1/auth/social/corp/callback?state=a&code=b", None, "");
        assert_eq!(world.send(falsely).await.refusal(), (400, "invalid_login_state".into()));
    }
    assert_eq!(world.collect(&body, None).await.refusal(), (429, "too_many_requests".into()));
    world.clock.advance(Duration::from_secs(15 * 60));
    // A successful login does not count.
    for _ in 0..12 {
        let body = json!({"code": world.login_code(&provider).await, "code_verifier": VERIFIER});
        assert_eq!(world.collect(&body, None).await.status, 200);
    }
    world.end().await;
}
