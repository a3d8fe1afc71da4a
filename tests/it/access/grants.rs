//! No credential gives more than the one that it came from.

use std::time::Duration;

use hellojohn_http::server::edge::Connection;
use serde_json::{Value, json};

use super::{ACME, ADA};
use crate::events::audit::capture;
use crate::federation::company::START;
use crate::login::authenticator::SoftPasskey;
use crate::oauth::device::TestDevice;
use crate::oauth::{ASK, CALLBACK, CHALLENGE, VERIFIER, basic, with};
use crate::roles::tenant_roles::AUDITOR;
use crate::world::mailing::Mailing;
use crate::world::page_browser::PageBrowser;
use crate::world::{PASSWORD, TokenPair, World, call, text_of};

const MINUTE: Duration = Duration::from_secs(60);
const PROD: (&str, &str) = ("resource", "https://prod.example");
const TEST: (&str, &str) = ("resource", "https://test.example");

/// The browser of an auditor who has allowed `app` to administer.
async fn administrator(world: &World) -> PageBrowser<'_> {
    let (id, scopes) =
        (world.make_user(ADA, true).await, ["openid", "account", "sys:admin", "offline_access"]);
    world.change_role(&world.root(), &id, json!({"add": [AUDITOR]})).await;
    world.add_scopes("acme", json!([{"name": "sys:admin"}, {"name": "account"}])).await;
    world.put_client("acme", "app", json!({"scopes": scopes})).await;
    let consent = json!({"tenant_id": "acme", "user_id": id, "client_id": "app", "scopes": scopes});
    world.ask("POST", "/v1/admin/consents/upsert", &world.root(), consent).await;
    let mut browser = world.visitor();
    browser.sit(ADA).await;
    browser
}

async fn tokens_for(world: &World, browser: &mut PageBrowser<'_>, scope: &str) -> TokenPair {
    TokenPair::of(&world.redeem(&browser.code_for(scope).await.unwrap(), &[]).await)
}

/// Only `test` has the scope `write`.
async fn world_with_two_apis() -> World {
    let world = World::with_apps().await;
    world.add_scopes("acme", json!([{"name": "read"}, {"name": "write"}])).await;
    let api = |url: &str, scopes: &[&str]| json!({"resource": url, "scopes": scopes, "everybody": true});
    world
        .set(json!({"apis": {"prod": api(PROD.1, &["read"]), "test": api(TEST.1, &["read", "write"])}}))
        .await;
    for client in ["app", "server"] {
        world
            .put_client(
                "acme",
                client,
                json!({"resources": [PROD.1, TEST.1], "scopes": [], "first_party": true}),
            )
            .await;
    }
    world
}

async fn introspect(world: &World, caller: &str, token: &str) -> Value {
    world.form("/t/acme/oauth2/introspect", &[("authorization", caller)], &[("token", token)]).await.json()
}

#[tokio::test]
async fn a_password_does_not_renew_the_session_of_a_provider() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    world.make_user(ADA, true).await;
    let mut ada = company.log_in(world, ADA, &[]).await;
    // The user can claim to have chosen "stay logged in".
    let session = ada.jar["__Host-hj_session"].clone();
    ada.jar.insert("__Host-hj_session_stay".to_owned(), session);
    for (is_sso_only, sessions) in [(true, 1), (false, 2)] {
        world.set(json!({"socialProviders": {"corp": {"ssoOnly": is_sso_only}}})).await;
        world.clock.advance(MINUTE);
        let page = ada.open("/t/acme/account/password").await;
        ada.submit(&page, &[("new_password", "quartz lantern meadow"), ("password", PASSWORD)]).await;
        assert_eq!(world.count("SELECT count(*) FROM browser_sessions").await, sessions);
    }
    assert_eq!(world.count("SELECT count(DISTINCT (auth_time, expires_at)) FROM browser_sessions").await, 1);
    drop(ada);
    mailing.end().await;
}

#[tokio::test]
async fn privileged_tokens_expire_with_the_browser_session() {
    let world = World::with_apps().await;
    let (mut ada, mut held) = (administrator(&world).await, Vec::new());
    for (scope, status) in
        [("sys:admin", 401), ("account", 401), ("sys:admin offline_access", 200), ("openid", 200)]
    {
        held.push((tokens_for(&world, &mut ada, scope).await, status));
    }
    let lasting =
        "SELECT count(*) FROM token_families WHERE expires_at > (SELECT expires_at FROM browser_sessions)";
    assert_eq!(world.count(lasting).await, 2);
    world.clock.advance(12 * 60 * MINUTE);
    for (tokens, status) in held {
        assert_eq!(world.refresh(&tokens.refresh).await.status, status);
    }
    drop(ada);
    world.end().await;
}

#[tokio::test]
async fn an_access_token_expires_with_its_session_at_the_latest() {
    let world = World::new().await;
    world.put_client("acme", "web", json!({"refresh_ttl_seconds": 60})).await;
    let tokens = world.session("acme", ADA).await;
    assert_eq!(tokens.claims().exp - tokens.claims().iat, 60);
    world.clock.advance(MINUTE);
    assert_eq!(world.get("/v1/mfa", &tokens.access).await.status, 401);
    world.end().await;
}

#[tokio::test]
async fn a_token_loses_a_scope_with_its_client() {
    let world = World::with_apps().await;
    let token = tokens_for(&world, &mut administrator(&world).await, "openid account sys:admin").await.access;
    for status in [200, 403] {
        for path in [ACME, "/v1/mfa"] {
            assert_eq!(world.get(path, &token).await.status, status, "{path}");
        }
        world.put_client("acme", "app", json!({"scopes": ["openid"]})).await;
    }
    assert!(world.accepts(&token).await);
    world.end().await;
}

#[tokio::test]
async fn a_refusal_is_logged_with_the_ip_address_of_the_holder_only() {
    let world = World::with_apps().await;
    let tokens = world.session("acme", ADA).await;
    let server = basic("server", &world.secret("acme", "server").await);
    world.sql("UPDATE users SET status = 'disabled'").await;
    let (logs, guard) = capture();
    let mut request = call("GET", "/v1/mfa", Some(&tokens.access), "");
    request.extensions_mut().insert(Connection { peer: "192.0.2.7:1".parse().unwrap(), tls: false });
    assert_eq!(world.send(request).await.status, 401);
    assert_eq!(introspect(&world, &server, &tokens.access).await["active"], false);
    drop(guard);
    let mut lines = logs.lines();
    lines.retain(|line| line["message"] == "access refused");
    let places: Vec<_> = lines.iter().map(|line| json!([line["point"], line["ip"]])).collect();
    assert_eq!(places, [json!(["AccountApi", "192.0.2.7"]), json!(["Introspection", null])]);
    let fields = ["level", "tenant", "client_id", "user_id", "reason"].map(|name| text_of(&lines[0], name));
    assert_eq!(fields, ["DEBUG", "acme", "web", tokens.claims().sub.as_str(), "the account is not active"]);
    world.end().await;
}

#[tokio::test]
async fn a_token_has_no_scope_of_another_api() {
    let world = world_with_two_apis().await;
    let cookie = world.log_in_browser(ADA).await;
    let ask = [with(&ASK, &[("scope", "read write")]), vec![PROD, TEST]].concat();
    let mut tokens = TokenPair::of(&world.redeem(&world.auth_code(&cookie, &ask).await, &[PROD]).await);
    assert_eq!(tokens.claims().scope, "read");
    let server = basic("server", &world.secret("acme", "server").await);
    for (resources, scope) in [(&[PROD][..], "read"), (&[PROD, TEST], "read"), (&[TEST], "read write")] {
        let refresh =
            [("grant_type", "refresh_token"), ("client_id", "app"), ("refresh_token", &tokens.refresh)];
        tokens = TokenPair::of(&world.form("/oauth2/token", &[], &[&refresh, resources].concat()).await);
        assert_eq!(tokens.claims().scope, scope);
        let own = [&[("grant_type", "client_credentials")], resources].concat();
        assert_eq!(
            world.form("/oauth2/token", &[("authorization", &server)], &own).await.json()["scope"],
            scope
        );
    }
    world.end().await;
}

#[tokio::test]
async fn deleting_an_api_revives_no_token() {
    let world = world_with_two_apis().await;
    let (cookie, secret) = (world.log_in_browser(ADA).await, world.secret("acme", "server").await);
    let (server, named) = (basic("server", &secret), ("client_id", "server"));
    let code = world.auth_code(&cookie, &with(&ASK, &[named, ("scope", "read"), PROD])).await;
    let TokenPair { access, refresh } =
        TokenPair::of(&world.redeem(&code, &[named, ("client_secret", &secret)]).await);
    let own = [("grant_type", "client_credentials"), PROD, TEST];
    let own = text_of(
        &world.form("/oauth2/token", &[("authorization", &server)], &own).await.json(),
        "access_token",
    );
    for is_active in [true, false] {
        for token in [&access, &refresh, &own] {
            assert_eq!(introspect(&world, &server, token).await["active"], is_active);
        }
        world.put_client("acme", "server", json!({"resources": [TEST.1]})).await;
        world.set(json!({"apis": {"prod": null}})).await;
    }
    world.end().await;
}

#[tokio::test]
async fn a_privileged_scope_needs_a_recent_login_with_all_factors() {
    let world = World::with_apps().await;
    let mut ada = administrator(&world).await;
    world.clock.advance(11 * MINUTE);
    for (scope, is_granted) in [("sys:admin", false), ("account", false), ("openid", true)] {
        assert_eq!(ada.code_for(scope).await.is_some(), is_granted, "{scope}");
    }
    ada = world.visitor();
    ada.sit(ADA).await;
    assert!(ada.code_for("sys:admin").await.is_some());
    // The session then lacks the account's second factor, as on a trusted device.
    world.enrol_totp(&world.login("acme", ADA).await.access).await;
    world.sql("UPDATE browser_sessions SET revoked_at = NULL, revoke_reason = NULL").await;
    assert!(ada.code_for("sys:admin").await.is_none() && ada.code_for("openid").await.is_some());
    drop(ada);
    world.end().await;
}

#[tokio::test]
async fn a_provider_for_some_clients_adds_no_login_method() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    world.set(json!({"passkeys": {}, "socialProviders": {"other": company.settings()}})).await;
    let mut ada = company.log_in(world, ADA, &[]).await;
    for (clients, may_add) in [(json!(["app"]), false), (json!([]), true)] {
        world.set(json!({"socialProviders": {"corp": {"allowedClients": clients}}})).await;
        let page = ada.open("/t/acme/account/providers").await;
        let linking = ada.submit(&page, &[("link", "other")]).await;
        assert_eq!(linking.answer.status != 403, may_add, "{}", linking.text());
        ada.add_passkey(&SoftPasskey::new(1)).await;
        assert_eq!(world.count("SELECT count(*) FROM passkeys").await, i64::from(may_add));
    }
    drop(ada);
    mailing.end().await;
}

#[tokio::test]
async fn a_provider_for_some_clients_brings_back_no_ended_link() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    world.make_user(ADA, true).await;
    let mut ada = company.log_in(world, ADA, &[]).await;
    assert_eq!(ada.change_link("end").await.answer.status, 303);
    for (clients, status) in [(json!(["app"]), 403), (json!([]), 303)] {
        world.set(json!({"socialProviders": {"corp": {"allowedClients": clients}}})).await;
        assert_eq!(ada.change_link("allow").await.answer.status, status);
    }
    drop(ada);
    mailing.end().await;
}

#[tokio::test]
async fn a_client_that_runs_an_api_sees_its_access_tokens_and_no_others() {
    let world = world_with_two_apis().await;
    world.set(json!({"apis": {"prod": {"clients": ["server"]}}})).await;
    let (cookie, server) =
        (world.log_in_browser(ADA).await, basic("server", &world.secret("acme", "server").await));
    for api in [PROD, TEST] {
        let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "read"), api])).await;
        let tokens = TokenPair::of(&world.redeem(&code, &[]).await);
        assert_eq!(introspect(&world, &server, &tokens.access).await["active"], api == PROD);
        assert_eq!(introspect(&world, &server, &tokens.refresh).await["active"], false);
    }
    world.end().await;
}

#[tokio::test]
async fn an_old_login_at_a_provider_gives_an_own_login_page_no_privileged_scope() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    let mut ada = administrator(world).await;
    let start =
        format!("{START}&redirect_uri={CALLBACK}&code_challenge_method=S256&code_challenge={CHALLENGE}");
    // No provider is linked to an administrator by the email address.
    world.sql("DELETE FROM user_roles").await;
    for is_recent in [true, false] {
        let begun = ada.open(&start).await;
        let code = company.answer(world, &mut ada, begun, ADA, &[]).await.sent("code").unwrap();
        if !is_recent {
            world.sql("UPDATE mfa_tokens SET auth_time = '2000-01-01'").await;
        }
        let answer =
            world.post("/v1/auth/social/exchange", &json!({"code": code, "code_verifier": VERIFIER})).await;
        assert_eq!(TokenPair::of(&answer).claims().scope.contains("account"), is_recent);
    }
    drop(ada);
    mailing.end().await;
}

#[tokio::test]
async fn a_refresh_token_outlives_an_api_only_for_those_that_allow_its_user() {
    let world = world_with_two_apis().await;
    let cookie = world.log_in_browser(ADA).await;
    let ask = [with(&ASK, &[("scope", "read write")]), vec![PROD, TEST]].concat();
    let first = TokenPair::of(&world.redeem(&world.auth_code(&cookie, &ask).await, &[]).await);
    world.set(json!({"apis": {"test": {"everybody": false}}})).await;
    assert_eq!(world.refresh(&first.refresh).await.status, 401);

    for client in ["app", "server"] {
        world.put_client("acme", client, json!({"resources": [PROD.1]})).await;
    }
    world.set(json!({"apis": {"test": null}})).await;
    let second = TokenPair::of(&world.refresh(&first.refresh).await);
    assert_eq!(second.claims().aud, [PROD.1]);
    assert_eq!(second.claims().scope, "read");

    world.set(json!({"apis": {"test": {"resource": TEST.1}}})).await;
    world.put_client("acme", "app", json!({"resources": [PROD.1, TEST.1]})).await;
    assert_eq!(world.refresh(&second.refresh).await.status, 401);
    world.end().await;
}

#[tokio::test]
async fn an_old_login_allows_no_device_to_administer() {
    let world = World::with_apps().await;
    let mut ada = administrator(&world).await;
    world.put_client("acme", "app", json!({"grant_types": ["device_code", "refresh_token"]})).await;
    world.clock.advance(11 * MINUTE);
    for (scope, is_asked) in [("openid", true), ("sys:admin", false), ("account", false)] {
        let device = TestDevice::start(&world, &[("scope", scope)]).await;
        assert_eq!(Box::pin(ada.device_question(&device.user_code)).await.is_some(), is_asked, "{scope}");
    }
    drop(ada);
    world.end().await;
}
