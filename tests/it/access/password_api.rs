//! Which clients get tokens for a password at `/v1/auth`, and with which rights.

use serde_json::{Value, json};

use super::{ACME, ADA};
use crate::oauth::basic;
use crate::roles::tenant_roles::AUDITOR;
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, TokenPair, World, call};

fn login_at(client: &str) -> Value {
    json!({"tenant_id": "acme", "client_id": client, "email": ADA, "password": PASSWORD})
}

#[tokio::test]
async fn without_the_password_api_neither_login_nor_registration_nor_reset_gives_tokens() {
    let mailing = Mailing::with(&[("AUTH_RESET_AUTO_LOGIN", "1")]).await;
    let world = &mailing.world;
    world.wait_for_newest_format().await;
    world.put_client("acme", "web", json!({"password_api": false})).await;
    assert_eq!(world.try_register("acme", ADA).await.status, 201);
    assert!(world.try_login("acme", ADA, PASSWORD).await.text().contains("password_api"));
    assert!(mailing.reset_by_mail(ADA).await);
    assert_eq!(world.count("SELECT count(*) FROM token_families").await, 0);
    mailing.end().await;
}

#[tokio::test]
async fn a_client_with_its_own_tokens_must_show_its_secret() {
    let world = World::with_apps().await;
    let registered = world.post("/v1/auth/register", &login_at("server")).await;
    assert!(registered.status == 201 && registered.json()["access_token"].is_null());
    assert_eq!(world.post("/v1/auth/login", &login_at("server")).await.status, 401);
    for (secret, status) in [("wrong".to_owned(), 401), (world.secret("acme", "server").await, 200)] {
        let mut request = call("POST", "/v1/auth/login", None, &login_at("server").to_string());
        request.headers_mut().insert("authorization", basic("server", &secret).parse().unwrap());
        assert_eq!(world.send(request).await.status, status);
    }
    world.end().await;
}

#[tokio::test]
async fn the_token_of_a_proxy_an_agent_or_a_saml_client_has_no_rights_here() {
    let world = World::with_apps().await;
    let id = world.make_user(ADA, true).await;
    world.change_role(&world.root(), &id, json!({"add": [AUDITOR]})).await;
    world.add_scopes("acme", json!([{"name": "sys:admin"}, {"name": "account"}])).await;
    for (client, kind) in [
        ("site", json!({"proxy": {"origins": ["https://site.example"]}})),
        ("agent", json!({"metadata_url": "https://agent.example/client.json"})),
        ("wiki", json!({"saml": {"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"]}})),
    ] {
        world.put_client("acme", client, json!({"scopes": ["openid", "account", "sys:admin"]})).await;
        let log_in = async || TokenPair::of(&world.post("/v1/auth/login", &login_at(client)).await).access;
        let earlier = log_in().await;
        assert_eq!(world.get(ACME, &earlier).await.status, 200);
        world.put_client("acme", client, kind).await;
        for token in [earlier, log_in().await] {
            for (path, status) in [(ACME, 403), ("/v1/mfa", 403), ("/userinfo", 200)] {
                assert_eq!(world.get(path, &token).await.status, status, "{client} at {path}");
            }
        }
    }
    world.end().await;
}

#[tokio::test]
async fn the_resource_of_a_login_lasts_through_the_second_factor_and_a_refresh() {
    const ORDERS: &str = "https://orders.example";
    let (world, mut login) = (World::with_apps().await, login_at("web"));
    let holder = world.holder("acme", ADA).await;
    login["resource"] = json!(ORDERS);
    world.set(json!({"apis": {"orders": {"resource": ORDERS}}})).await;
    assert_eq!(world.post("/v1/auth/login", &login).await.status, 400);
    world.put_client("acme", "web", json!({"resources": [ORDERS]})).await;
    assert_eq!(world.post("/v1/auth/login", &login).await.status, 403);
    let refusals = world.get("/v1/admin/audit?tenant_id=acme&outcome=refused", &world.root()).await;
    assert!(refusals.text().contains("api_not_allowed"), "{}", refusals.text());

    world.set(json!({"apis": {"orders": {"everybody": true}}})).await;
    let pending = world.post("/v1/auth/login", &login).await.json();
    let second = json!({"mfa_token": pending["mfa_token"], "code": world.next_code(&holder.secret)});
    let first = TokenPair::of(&world.post("/v1/mfa/totp/challenge", &second).await);
    for tokens in [TokenPair::of(&world.refresh(&first.refresh).await), first] {
        assert_eq!(tokens.claims().aud, [ORDERS]);
        assert_eq!(world.get("/v1/mfa", &tokens.access).await.status, 401);
    }
    world.put_client("acme", "web", json!({"client_type": "confidential"})).await;
    assert_eq!(world.post("/v1/auth/login", &login).await.status, 401);
    world.end().await;
}

#[tokio::test]
async fn a_token_gains_no_rights_when_its_client_stops_being_a_proxy() {
    let world = World::with_apps().await;
    world.make_user(ADA, true).await;
    let elsewhere = world.login("acme", ADA).await;
    // The family of a public client records that it is limited to its scope, so it can go on.
    for (client, refresh_status) in [("public", 200), ("confidential", 401)] {
        world.put_client("acme", client, json!({"client_type": client, "scopes": ["openid"]})).await;
        let log_in = async || TokenPair::of(&world.post("/v1/auth/login", &login_at(client)).await);
        let earlier = log_in().await;
        world.put_client("acme", client, json!({"proxy": {"origins": ["https://site.example"]}})).await;
        let later = log_in().await;
        world.put_client("acme", client, json!({"name": "Site"})).await;
        assert_eq!(world.get("/userinfo", &earlier.access).await.status, 200);

        world.put_client("acme", client, json!({"proxy": null})).await;
        for tokens in [&earlier, &later] {
            assert!(world.get("/v1/mfa", &tokens.access).await.status.is_client_error(), "{client}");
        }
        assert_eq!(world.refresh(&later.refresh).await.status, refresh_status, "{client}");
    }
    assert_eq!(world.get("/v1/mfa", &elsewhere.access).await.status, 200);
    world.end().await;
}

#[tokio::test]
async fn a_client_that_exchanges_tokens_takes_no_password_without_its_secret() {
    let world = World::with_apps().await;
    world.make_user(ADA, true).await;
    let (login, secret) = (login_at("server"), world.secret("acme", "server").await);
    world.put_client("acme", "server", json!({"grant_types": ["token_exchange"]})).await;
    assert_eq!(world.post("/v1/auth/login", &login).await.refusal().1, "unauthorized_client");

    let for_users_too = json!({"grant_types": ["authorization_code", "refresh_token", "token_exchange"]});
    world.put_client("acme", "server", for_users_too).await;
    assert_eq!(world.post("/v1/auth/login", &login).await.refusal(), (401, "invalid_client".to_owned()));
    let mut request = call("POST", "/v1/auth/login", None, &login.to_string());
    request.headers_mut().insert("authorization", basic("server", &secret).parse().unwrap());
    assert_eq!(world.send(request).await.status, 200);
    world.end().await;
}
