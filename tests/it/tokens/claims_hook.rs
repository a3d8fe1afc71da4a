//! The hook for claims. The model of access has it on for the client `web`, and so takes it through every login method.

use axum::http::StatusCode;
use futures::future::join_all;
use serde_json::{Value, json};

use crate::events::audit::capture_all;
use crate::harness::node::until;
use crate::harness::stand_ins::silent_server::SilentServer;
use crate::harness::stand_ins::sms_gateway::FakeSmsGateway as FakeHook;
use crate::login::ANN;
use crate::oauth::{ASK, CALLBACK, basic, oauth_error, with};
use crate::registration::hook::{last_request, start_hook};
use crate::roles::tenant_roles::ADMIN;
use crate::world::answer::payload;
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, TestAnswer, TokenPair, World, text_of};

const PRO: &str = r#"{"values": {"plan": "pro", "limits": {"seats": 5, "nul": "a\u0000b"}, "score": 7}}"#;
const FREE: &str = r#"{"values": {"plan": "free", "limits": null}}"#;

/// `app` uses the hook, and `plain` does not. Returns Ann's cookie too.
async fn set_up() -> (Mailing, FakeHook, String) {
    let mailing = Mailing::with(&[("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8")]).await;
    let world = &mailing.world;
    world.furnish_apps("acme").await;
    world.make_user(ANN, true).await;
    let hook = start_hook(world, "claims", PRO).await;
    world.put_client("acme", "app", json!({"claims": {"plan": "hook.plan", "limits": "hook.limits"}})).await;
    world
        .put_client("acme", "plain", json!({"redirect_uris": [CALLBACK], "scopes": ["openid", "profile"]}))
        .await;
    let cookie = world.browser("acme", ANN).await;
    (mailing, hook, cookie)
}

async fn log_in(world: &World, client: &str, email: &str) -> TestAnswer {
    world
        .post(
            "/v1/auth/login",
            &json!({"tenant_id": "acme", "client_id": client, "email": email, "password": PASSWORD}),
        )
        .await
}

async fn plain_tokens(world: &World, cookie: &str) -> TokenPair {
    let code = world.auth_code(cookie, &with(&ASK, &[("client_id", "plain")])).await;
    TokenPair::of(&world.redeem(&code, &[("client_id", "plain")]).await)
}

fn plan_of(tokens: &TokenPair) -> Value {
    payload(&tokens.access)["plan"].clone()
}

#[tokio::test]
async fn tokens_get_the_values_and_token_checks_read_the_stored_ones() {
    let (mailing, hook, cookie) = set_up().await;
    let world = &mailing.world;
    let issued = world.redeem(&world.auth_code(&cookie, &ASK).await, &[]).await;
    let (first, request) = (TokenPair::of(&issued), last_request(&hook));
    for claims in [payload(&first.access), payload(&text_of(&issued.json(), "id_token"))] {
        assert_eq!(
            [&claims["plan"], &claims["limits"], &claims["score"]],
            [&json!("pro"), &json!({"seats": 5, "nul": "a\0b"}), &Value::Null]
        );
    }
    assert_eq!(world.count("SELECT count(*) FROM token_families WHERE hook_values LIKE '%score%'").await, 0);
    assert_eq!(
        ["type", "trigger", "client_id"].map(|name| text_of(&request, name)),
        ["hook.claims", "code", "app"]
    );
    assert_eq!(
        (&request["user"]["id"], &request["scope"]),
        (&json!(first.claims().sub), &json!(["openid", "profile"]))
    );
    assert_eq!(world.get("/userinfo", &first.access).await.json()["limits"]["seats"], 5);

    hook.answer_with(StatusCode::OK, FREE);
    assert_eq!(plan_of(&TokenPair::of(&world.refresh(&first.refresh).await)), "free");
    assert_eq!(last_request(&hook)["trigger"], "refresh");
    hook.answer_with(StatusCode::BAD_GATEWAY, "");
    assert_eq!(
        plan_of(&TokenPair::of(&world.refresh(&first.refresh).await)),
        "free",
        "a retry in the overlap"
    );
    let userinfo = world.get("/userinfo", &first.access).await.json();
    assert_eq!((&userinfo["plan"], userinfo.get("limits")), (&json!("free"), None));
    assert_eq!(hook.posted().len(), 2);
    mailing.end().await;
}

#[tokio::test]
async fn introspection_has_the_values_and_a_token_of_the_client_itself_has_none() {
    let (mailing, hook, cookie) = set_up().await;
    let world = &mailing.world;
    world.add_scopes("acme", json!([{"name": "billing", "claim_sources": {"plan": "hook.plan"}}])).await;
    world.put_client("acme", "server", json!({"scopes": ["openid", "billing"], "first_party": true})).await;
    let server = basic("server", &world.secret("acme", "server").await);
    let as_server = async |path: &str, form: &[(&str, &str)]| {
        world.form(path, &[("authorization", &server)], form).await.json()
    };
    for (scope, plan) in [("openid", Value::Null), ("openid billing", json!("pro"))] {
        let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "server"), ("scope", scope)])).await;
        let form = [
            ("grant_type", "authorization_code"),
            ("code", &code),
            ("redirect_uri", CALLBACK),
            ("code_verifier", crate::oauth::VERIFIER),
        ];
        let token = text_of(&as_server("/oauth2/token", &form).await, "access_token");
        assert_eq!(as_server("/oauth2/introspect", &[("token", &token)]).await["plan"], plan);
    }
    let own = as_server("/oauth2/token", &[("grant_type", "client_credentials"), ("scope", "billing")]).await;
    assert_eq!((payload(&text_of(&own, "access_token")).get("plan"), hook.posted().len()), (None, 1));
    mailing.end().await;
}

#[tokio::test]
async fn a_failed_call_uses_up_neither_the_code_nor_the_refresh_token() {
    let (mailing, hook, cookie) = set_up().await;
    let world = &mailing.world;
    let (tokens, code) = (world.tokens_for_app(&cookie).await, world.auth_code(&cookie, &ASK).await);
    let too_long = format!(r#"{{"values": {{"plan": "{}"}}}}"#, "x".repeat(2048)).leak();
    for (status, body) in
        [(StatusCode::FORBIDDEN, PRO), (StatusCode::OK, r#"{"allow": false}"#), (StatusCode::OK, too_long)]
    {
        hook.answer_with(status, body);
        assert_eq!(oauth_error(&world.redeem(&code, &[]).await), (503, "temporarily_unavailable".to_owned()));
        assert_eq!(world.refresh(&tokens.refresh).await.refusal(), (503, "claims_unavailable".to_owned()));
    }
    world.clock.advance(std::time::Duration::from_secs(30));
    hook.answer_with(StatusCode::OK, PRO);
    assert_eq!(plan_of(&TokenPair::of(&world.redeem(&code, &[]).await)), "pro");
    let next = TokenPair::of(&world.refresh(&tokens.refresh).await);

    world.set(json!({"hooks": {"claims": {"onFailure": "omit"}}})).await;
    hook.answer_with(StatusCode::NOT_FOUND, "");
    assert_eq!(plan_of(&TokenPair::of(&world.refresh(&next.refresh).await)), Value::Null);
    assert_eq!(world.get("/userinfo", &next.access).await.json().get("plan"), None);
    mailing.end().await;
}

#[tokio::test]
async fn an_invalid_request_never_reaches_the_hook() {
    let (mailing, hook, cookie) = set_up().await;
    let world = &mailing.world;
    let (tokens, code) = (world.tokens_for_app(&cookie).await, world.auth_code(&cookie, &ASK).await);
    assert_eq!(world.redeem(&code, &[("code_verifier", &"x".repeat(43))]).await.status, 400);
    let guess =
        json!({"tenant_id": "acme", "client_id": "app", "email": ANN, "password": "a wrong password"});
    assert_eq!(world.post("/v1/auth/login", &guess).await.status, 401);
    world.sql("UPDATE users SET status = 'disabled'").await;
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    assert_eq!(hook.posted().len(), 1);
    mailing.end().await;
}

#[tokio::test]
async fn a_dead_hook_leaves_no_session_and_hides_no_change_of_an_account() {
    const LIVE: &str = "SELECT count(*) FROM token_families WHERE client_id = 'app' AND revoked_at IS NULL";
    let (mailing, hook, _) = set_up().await;
    let world = &mailing.world;
    let tokens = TokenPair::of(&log_in(world, "app", ANN).await);
    assert_eq!((plan_of(&tokens), &last_request(&hook)["trigger"]), (json!("pro"), &json!("login")));
    hook.answer_with(StatusCode::BAD_GATEWAY, "");
    assert_eq!(log_in(world, "app", ANN).await.refusal(), (503, "claims_unavailable".to_owned()));
    assert_eq!(world.count(LIVE).await, 1);

    let change = json!({"current_password": PASSWORD, "new_password": "quartz lantern meadow"});
    assert_eq!(
        plan_of(&TokenPair::of(&world.ask("POST", "/v1/me/password", &tokens.access, change).await)),
        "pro"
    );
    let new =
        json!({"tenant_id": "acme", "client_id": "app", "email": "new@example.com", "password": PASSWORD});
    let registered = world.post("/v1/auth/register", &new).await;
    assert!(
        registered.status.is_success() && registered.json()["access_token"].is_null(),
        "{}",
        registered.text()
    );
    world.holder_of(ADMIN).await;
    assert_eq!(
        log_in(world, "app", "sys.tenant-admin@example.com").await.status,
        200,
        "an administrator can mend it"
    );
    mailing.end().await;
}

#[tokio::test]
async fn a_client_without_the_hook_runs_the_same_statements() {
    let (mailing, hook, cookie) = set_up().await;
    let world = &mailing.world;
    let statements = async || {
        let (captured, guard) = capture_all();
        let tokens = plain_tokens(world, &cookie).await;
        assert!(world.accepts(&tokens.access).await);
        assert_eq!(world.refresh(&tokens.refresh).await.status, 200);
        assert_eq!(log_in(world, "plain", ANN).await.status, 200);
        drop(guard);
        captured.operations()
    };
    // The first round stores a consent.
    Box::pin(statements()).await;
    let with_hook = Box::pin(statements()).await;
    world.set(json!({"hooks": null})).await;
    assert_eq!(with_hook, Box::pin(statements()).await);
    assert!(
        with_hook.contains(&"authorization_codes.redeem".to_owned()) && hook.posted().is_empty(),
        "{with_hook:?}"
    );
    mailing.end().await;
}

/// More calls hang than the pool has connections, and than one client may have.
#[tokio::test]
async fn a_hanging_hook_holds_no_connection_and_delays_no_other_client() {
    const BUSY: &str =
        "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND state LIKE 'idle in%'";
    let (mailing, _hook, cookie) = set_up().await;
    let world = &mailing.world;
    let (tokens, code) = (world.tokens_for_app(&cookie).await, world.auth_code(&cookie, &ASK).await);
    let silent = SilentServer::start().await;
    world.set(json!({"hooks": {"claims": {"url": format!("http://127.0.0.1:{}", silent.port)}}})).await;
    let is_waiting = std::cell::Cell::new(true);
    let waiting = async {
        let responses =
            tokio::join!(Box::pin(world.refresh(&tokens.refresh)), Box::pin(world.redeem(&code, &[])));
        is_waiting.set(false);
        assert!(responses.0.status == 503 && responses.1.status == 503);
    };
    let watching = async {
        until("the calls to arrive", || async { silent.most() >= 1 }).await;
        until("no transaction to be open", || async { world.count(BUSY).await == 0 }).await;
        assert!(is_waiting.get(), "the transactions have lasted as long as the calls");
    };
    tokio::join!(Box::pin(waiting), Box::pin(watching));

    // More requests than the pool has connections, and than the client may have calls.
    let refreshes = join_all((0..80).map(|_| Box::pin(world.refresh(&tokens.refresh))));
    let other = async { world.refresh(&plain_tokens(world, &cookie).await.refresh).await };
    let (refreshes, other) = tokio::join!(refreshes, Box::pin(other));
    assert!(other.status == 200 && refreshes.iter().all(|response| response.status == 503));
    mailing.end().await;
}

#[tokio::test]
async fn the_preview_shows_the_response_or_the_failure() {
    let (mailing, hook, _) = set_up().await;
    let world = &mailing.world;
    let path = format!("/v1/admin/users/{}/claims?tenant_id=acme&client_id=app", world.id_of(ANN).await);
    let preview = world.get(&path, &world.root()).await.json();
    assert_eq!([&preview["hook_values"]["plan"], &preview["access_token"]["plan"]], ["pro", "pro"]);
    assert_eq!(last_request(&hook)["trigger"], "preview");
    hook.answer_with(StatusCode::NOT_FOUND, "");
    for (rule, allowed) in [("refuse", false), ("omit", true)] {
        world.set(json!({"hooks": {"claims": {"onFailure": rule}}})).await;
        let preview = world.get(&path, &world.root()).await.json();
        assert!(
            preview["allowed"] == allowed && text_of(&preview, "hook_failure").contains("status is 404"),
            "{preview}"
        );
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_place_that_the_hook_does_not_reach_refuses_its_source() {
    let (mailing, _hook, _) = set_up().await;
    let world = &mailing.world;
    let saml = json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"], "attributes": {"plan": "hook.plan"}});
    for (patch, field) in [
        (json!({"service_claims": {"plan": "hook.plan"}}), "service_claims.plan"),
        (
            json!({"proxy": {"origins": ["https://wiki.example"], "headers": {"X-Plan": "hook.plan"}}}),
            "proxy.headers.X-Plan",
        ),
        (json!({"saml": saml}), "saml.attributes.plan"),
        (json!({"claims": {"groups": "hook.groups"}}), "claims.groups"),
        (json!({"claims": {"org_admin": "hook.admin"}}), "claims.org_admin"),
    ] {
        let refused = world.ask("PUT", "/v1/admin/tenants/acme/clients/app", &world.root(), patch).await;
        assert_eq!(refused.json()["errors"][0]["field"], field, "{}", refused.text());
    }
    mailing.end().await;
}
