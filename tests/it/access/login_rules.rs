//! Login rules, a provider's MFA, and a tenant's own lifetimes of sessions. The matrix tries the rules at every access point.

use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use hellojohn_domain::factors::mfa::LOA_TWO;
use hellojohn_http::server::edge::Connection;
use hellojohn_service::Code;
use serde_json::json;

use super::ADA;
use crate::federation::company::START;
use crate::login::authenticator::SoftPasskey;
use crate::login::{ANN, LOGIN};
use crate::oauth::{ASK, CALLBACK, CHALLENGE, VERIFIER, basic, encoded, sent, value, with};
use crate::world::mailing::Mailing;
use crate::world::page_browser::PageBrowser;
use crate::world::{PASSWORD, TestAnswer, TokenPair, World, call, context, slug};

const OFFICE: &str = "192.0.2.0/24";
const WIKI: &str = "https://wiki.example";
const STATES_MFA: (&str, &str) = (
    "http://schemas.microsoft.com/claims/authnmethodsreferences",
    "http://schemas.microsoft.com/claims/multipleauthn",
);

fn authorize_path(more: &[(&str, &str)]) -> String {
    format!("/oauth2/authorize?{}", encoded(&with(&ASK, more)))
}

async fn send_from_office(world: &World, mut request: Request<Body>) -> TestAnswer {
    request.extensions_mut().insert(Connection { peer: "192.0.2.7:1".parse().unwrap(), tls: false });
    Box::pin(world.send(request)).await
}

async fn code_in_office(browser: &PageBrowser<'_>) -> String {
    let cookies: Vec<_> = browser.jar.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let mut request = call("GET", &authorize_path(&[]), None, "");
    request.headers_mut().insert("cookie", cookies.join("; ").parse().unwrap());
    let response = send_from_office(browser.world, request).await;
    value(&sent(&response), "code").unwrap().to_owned()
}

async fn check_networks_of_a_client(world: &World) {
    let mut ann = world.visitor();
    ann.sit(ANN).await;
    world.put_client("acme", "app", json!({"require": {"networks": [OFFICE]}})).await;
    assert_eq!(ann.open(&authorize_path(&[])).await.sent("error").as_deref(), Some("access_denied"));
    // The session began outside, and the application's server is outside too.
    let tokens = TokenPair::of(&world.redeem(&code_in_office(&ann).await, &[]).await);
    assert!(world.accepts(&tokens.access).await);
    let id = world.id_of(ANN).await;
    assert!(world.on_user("GET", &id, "/sessions").await.text().contains("192.0.2.7"));
    world.sql("UPDATE token_families SET ip = NULL").await;
    assert!(!world.accepts(&tokens.access).await, "an unknown IP address is in no network");

    world.put_client("acme", "app", json!({"require": {"roles": ["finance"]}})).await;
    assert!(ann.code_for("openid").await.is_some());
    world.give_role("finance").await;
    assert!(ann.code_for("openid").await.is_none());

    let outside = json!({"require": {"networks": null, "mfaOutsideNetworks": [OFFICE]}});
    world.put_client("acme", "app", outside).await;
    ann.open_login(&ASK).await.shows(200, "Set up MFA");
    assert_eq!(world.redeem(&code_in_office(&ann).await, &[]).await.status, 200);
}

async fn check_networks_of_a_tenant(world: &World) {
    let mistyped = world.try_set(json!({"require": {"networks": ["192.0.2.7/24"]}})).await;
    assert!(mistyped.status == 422 && mistyped.text().contains("settings.require.networks[0]"));
    let (rule, mut author) = (json!({"require": {"networks": [OFFICE]}}), context());
    author.principal.tenant = "acme".to_owned();
    let (state, acme) = (&world.state, slug("acme"));
    let input = serde_json::from_value(json!({"settings": rule})).unwrap();
    let written = Box::pin(state.control_plane.put_tenant(&author, &acme, input)).await;
    assert_eq!(written.err().map(|error| error.code()), Some(Code::ValidationFailed));

    let (mut ann, server) = (world.visitor(), basic("server", &world.secret("acme", "server").await));
    ann.sit(ANN).await;
    world.set(rule).await;
    assert!(!ann.is_logged_in("acme").await);
    let page = ann.open(LOGIN).await;
    ann.submit_login(&page, ANN).await.shows(403, "from this network");

    let grant = || {
        let mut request = call("POST", "/oauth2/token", None, "grant_type=client_credentials&tenant_id=acme");
        request.headers_mut().insert("authorization", server.parse().unwrap());
        request.headers_mut().insert("content-type", "application/x-www-form-urlencoded".parse().unwrap());
        request
    };
    assert_eq!(world.send(grant()).await.json()["error"], "access_denied");
    assert_eq!(send_from_office(world, grant()).await.status, 200);
}

#[tokio::test]
async fn networks_are_checked_where_the_user_is() {
    let mailing = Mailing::with_ways(json!({})).await;
    mailing.world.wait_for_newest_format().await;
    Box::pin(check_networks_of_a_client(&mailing.world)).await;
    Box::pin(check_networks_of_a_tenant(&mailing.world)).await;
    mailing.end().await;
}

#[tokio::test]
async fn an_old_login_and_an_idle_session_need_a_new_login() {
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    world.wait_for_newest_format().await;
    world.put_client("acme", "app", json!({"require": {"maxAgeSeconds": 120}})).await;
    ann.sit(ANN).await;
    let tokens = world.redeem(&ann.code_for("openid").await.unwrap(), &[]).await;
    assert!(tokens.json()["expires_in"].as_u64().unwrap() <= 120);
    world.clock.advance(Duration::from_secs(120));
    let silent = ann.open(&authorize_path(&[("prompt", "none")])).await;
    assert_eq!(silent.sent("error").as_deref(), Some("login_required"));
    let page = ann.open_login(&with(&ASK, &[("max_age", "99999")])).await;
    let done = ann.submit_login(&page, ANN).await;
    assert!(ann.go_on(&done).await.sent("code").is_some());

    world.set(json!({"sessions": {"lifetimeSeconds": 900, "idleSeconds": 300}})).await;
    let (mut active, mut idle) = (world.visitor(), world.visitor());
    assert!(!active.open(LOGIN).await.text().contains("name=\"stay\""));
    active.sit(ANN).await;
    idle.sit(ANN).await;
    for _ in 0..3 {
        world.clock.advance(Duration::from_secs(240));
        assert!(active.is_logged_in("acme").await);
    }
    assert!(!idle.is_logged_in("acme").await);
    world.clock.advance(Duration::from_secs(240));
    assert!(!active.is_logged_in("acme").await);
    mailing.end().await;
}

#[tokio::test]
async fn a_client_requires_a_passkey_only_while_passkeys_are_on() {
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, rule) = (&mailing.world, json!({"require": {"level": "passkey"}}));
    world.wait_for_newest_format().await;
    let refused = world.ask("PUT", "/v1/admin/tenants/acme/clients/app", &world.root(), rule.clone()).await;
    assert_eq!(refused.errors(), ["require.level: invalid_value"]);
    world.set(json!({"passkeys": {}})).await;
    world.put_client("acme", "app", rule).await;
    let off = json!({"passkeys": {"enabled": false}});
    assert_eq!(world.try_set(off.clone()).await.errors(), ["settings.passkeys.enabled: invalid_value"]);
    world.put_client("acme", "app", json!({"require": null})).await;
    world.set(off).await;
    mailing.end().await;
}

#[tokio::test]
async fn a_user_adds_the_passkey_that_an_api_needs_on_the_way() {
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut ann, key) = (&mailing.world, mailing.world.visitor(), SoftPasskey::new(1));
    world.wait_for_newest_format().await;
    let apis = json!({"wiki": {"resource": WIKI, "everybody": true, "require": {"level": "passkey"}}});
    assert_eq!(world.try_set(json!({"apis": apis})).await.status, 422, "passkeys are off");
    world.set(json!({"passkeys": {}, "apis": apis})).await;
    world.put_client("acme", "app", json!({"resources": [WIKI]})).await;
    ann.sit(ANN).await;
    assert!(ann.code_for("openid").await.is_some());

    let ask = with(&ASK, &[("resource", WIKI)]);
    let page = ann.open_login(&ask).await;
    page.shows(200, "must use a passkey");
    assert!(!page.text().contains("value=\"enrol\""));
    ann.submit(&page, &[("passkey", &key.create(&page))]).await.shows(200, "I've saved them");
    assert!(ann.open(&authorize_path(&[("resource", WIKI)])).await.sent("code").is_some());

    world.sql("UPDATE browser_sessions SET amr = ARRAY['pwd', 'otp', 'mfa']").await;
    ann.open_login(&ask).await.shows(200, "Log in again with your passkey");
    mailing.end().await;
}

#[tokio::test]
async fn a_providers_mfa_counts_while_it_is_trusted_and_changes_no_factor() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    let trust = async |mfa: &str| world.set(json!({"socialProviders": {"corp": {"mfa": mfa}}})).await;
    world.make_user(ADA, true).await;
    world.enrol_totp(&world.login("acme", ADA).await.access).await;
    world.set(json!({"require": {"level": "mfa"}, "passkeys": {}})).await;
    assert!(!company.log_in(world, ADA, &[STATES_MFA]).await.is_logged_in("acme").await);

    trust("when_stated").await;
    assert!(!company.log_in(world, ADA, &[]).await.is_logged_in("acme").await);
    let mut ada = company.log_in(world, ADA, &[STATES_MFA]).await;
    let claims = world.id_token_of(&mut ada).await;
    assert_eq!((&claims["amr"], &claims["acr"]), (&json!(["corp", "idp_mfa"]), &json!(LOA_TWO)));
    assert!(!ada.open("/account/passkeys?tenant_id=acme").await.text().contains("name=\"passkey\" value"));

    let mut browser = world.visitor();
    let start =
        format!("{START}&redirect_uri={CALLBACK}&code_challenge_method=S256&code_challenge={CHALLENGE}");
    let begun = browser.open(&start).await;
    let back = company.answer(world, &mut browser, begun, ADA, &[STATES_MFA]).await;
    let exchange = json!({"code": back.sent("code").unwrap(), "code_verifier": VERIFIER});
    let tokens = TokenPair::of(&world.post("/v1/auth/social/exchange", &exchange).await);
    assert!(world.accepts(&tokens.access).await);

    trust("never").await;
    assert!(ada.code_for("openid").await.is_none() && !world.accepts(&tokens.access).await);
    trust("always").await;
    assert!(company.log_in(world, ADA, &[]).await.code_for("openid").await.is_some());
    mailing.end().await;
}

#[tokio::test]
async fn a_key_that_an_application_makes_has_the_network_of_its_user() {
    let world = World::with_apps().await;
    Box::pin(world.offer_api_keys()).await;
    world.add_scopes("acme", json!([{"name": "account"}])).await;
    world.set(json!({"apis": {"orders": {"require": {"networks": [OFFICE]}}}})).await;
    let app = json!({"scopes": ["openid", "account"], "resources": ["https://orders.example"], "api_key_max_days": 1});
    world.put_client("acme", "app", app).await;
    let user = world.make_user(ADA, true).await;
    let consent =
        json!({"tenant_id": "acme", "user_id": user, "client_id": "app", "scopes": ["openid", "account"]});
    world.ask("POST", "/v1/admin/consents/upsert", &world.root(), consent).await;
    let mut ada = world.visitor();
    ada.sit(ADA).await;
    let access =
        TokenPair::of(&world.redeem(&ada.code_for("openid account").await.unwrap(), &[]).await).access;

    let key = json!({"name": "Report", "api": "orders", "scopes": ["orders:read"], "expires_in_days": 1});
    let mut of_server = call("POST", "/v1/me/keys", Some(&access), &key.to_string());
    of_server.headers_mut().insert("content-type", "application/json".parse().unwrap());
    assert_eq!(send_from_office(&world, of_server).await.refusal().1, "network_not_allowed");
    world.sql("UPDATE token_families SET ip = '192.0.2.7'").await;
    assert_eq!(world.ask("POST", "/v1/me/keys", &access, key).await.status, 201);
    drop(ada);
    world.end().await;
}

#[tokio::test]
async fn a_change_of_the_password_renews_a_login_only_from_an_allowed_network() {
    let world = World::with_apps().await;
    world.make_user(ADA, true).await;
    world.set(json!({"require": {"networks": [OFFICE], "maxAgeSeconds": 60}})).await;
    let login = json!({"tenant_id": "acme", "client_id": "web", "email": ADA, "password": PASSWORD});
    let login = call("POST", "/v1/auth/login", None, &login.to_string());
    let first = TokenPair::of(&send_from_office(&world, login).await);
    let change = |tokens: &TokenPair, current: &str, new: &str| {
        world.clock.advance(Duration::from_secs(20));
        let body = json!({"current_password": current, "new_password": new});
        call("POST", "/v1/me/password", Some(&tokens.access), &body.to_string())
    };
    let outside = TokenPair::of(&world.send(change(&first, PASSWORD, "quartz lantern meadow")).await);
    assert_eq!(outside.claims().exp, first.claims().exp);
    let request = change(&outside, "quartz lantern meadow", "amber violin orchard");
    let inside = TokenPair::of(&send_from_office(&world, request).await);
    assert_eq!(inside.claims().exp, first.claims().exp + 40);
    world.end().await;
}
