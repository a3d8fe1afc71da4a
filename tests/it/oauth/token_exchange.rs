//! Token exchange (RFC 8693).

use std::time::Duration;

use hellojohn_control::documents::KeySet;
use hellojohn_control::documents::client::EXCHANGE_GRANT;
use hellojohn_crypto::jwt::KeyConfirmation;
use hellojohn_service::oauth::ACCESS_TOKEN_TYPE;
use serde_json::{Value, json};

use super::{ASK, basic, oauth_error, with};
use crate::tokens::dpop::TestDpopKey;
use crate::world::{TestAnswer, TokenPair, World, call, payload, text_of};

const ORDERS: &str = "https://orders.example";
pub(crate) const BILLING: &str = "https://billing.example";

/// A confidential client that exchanges tokens.
pub(crate) struct TestActor(String);

impl TestActor {
    /// Gives the client a new secret.
    pub(crate) async fn of(world: &World, name: &str) -> Self {
        Self(basic(name, &world.secret("acme", name).await))
    }

    pub(crate) async fn exchange(
        &self,
        world: &World,
        token: &str,
        target: &str,
        more: &[(&str, &str)],
    ) -> TestAnswer {
        let params = [
            ("grant_type", EXCHANGE_GRANT),
            ("subject_token_type", ACCESS_TOKEN_TYPE),
            ("subject_token", token),
            ("resource", target),
        ];
        let headers = [("authorization", self.0.as_str())];
        Box::pin(world.form("/t/acme/oauth2/token", &headers, &with(&params, more))).await
    }

    async fn token(&self, world: &World, token: &str, target: &str) -> String {
        let response = self.exchange(world, token, target, &[]).await;
        assert_eq!(response.status, 200, "{}", response.text());
        text_of(&response.json(), "access_token")
    }

    async fn introspect(&self, world: &World, token: &str) -> Value {
        let (headers, params) = ([("authorization", self.0.as_str())], [("token", token)]);
        Box::pin(world.form("/t/acme/oauth2/introspect", &headers, &params)).await.json()
    }
}

/// Two APIs whose clients may call both, and Ann's tokens for the first.
pub(crate) async fn with_two_apis() -> (World, [TestActor; 2], TokenPair) {
    let world = World::with_apps().await;
    world
        .add_scopes(
            "acme",
            json!([{"name": "read"}, {"name": "write"}, {"name": "pay"}, {"name": "account"}]),
        )
        .await;
    let api = |url: &str, client: &str| json!({"resource": url, "scopes": ["read", "write", "pay"], "everybody": true, "clients": [client]});
    let apis = json!({"orders": api(ORDERS, "orders"), "billing": api(BILLING, "billing")});
    world.put_tenant("acme", json!({"settings": {"apis": apis}})).await;
    for name in ["orders", "billing"] {
        let client = json!({"client_type": "confidential", "grant_types": [EXCHANGE_GRANT, "client_credentials"],
            "scopes": ["read", "write", "account"], "resources": [ORDERS, BILLING, "https://other.example"]});
        world.put_client("acme", name, client).await;
    }
    world.put_client("acme", "app", json!({"resources": [ORDERS], "first_party": true})).await;
    let actors = [TestActor::of(&world, "orders").await, TestActor::of(&world, "billing").await];
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "read"), ("resource", ORDERS)])).await;
    let tokens = TokenPair::of(&world.redeem(&code, &[]).await);
    world.clock.advance(Duration::from_secs(10));
    (world, actors, tokens)
}

#[tokio::test]
async fn a_chain_of_exchanges_names_its_actors_and_ends_with_any_of_them_or_with_the_session() {
    let (world, [orders, billing], tokens) = Box::pin(with_two_apis()).await;
    let response =
        orders.exchange(&world, &tokens.access, "", &[("audience", "https://billing.example/")]).await.json();
    assert_eq!(response["issued_token_type"], ACCESS_TOKEN_TYPE, "{response}");
    assert_eq!((&response["scope"], response.get("refresh_token")), (&json!("read write"), None));
    let first = text_of(&response, "access_token");
    let (old, new) = (payload(&tokens.access), payload(&first));
    for claim in ["sub", "sid", "amr", "exp"] {
        assert_eq!(new[claim], old[claim], "{claim}");
    }
    assert_eq!((&new["aud"], &new["client_id"]), (&json!(BILLING), &json!("orders")));
    assert_eq!(billing.introspect(&world, &first).await["act"], json!({"sub": "orders"}));
    assert_eq!(world.get("/userinfo", &first).await.status, 401);

    let second = billing.token(&world, &first, ORDERS).await;
    assert_eq!(payload(&second)["act"], json!({"sub": "billing", "act": {"sub": "orders"}}));
    let third = orders.token(&world, &second, BILLING).await;
    assert_eq!(oauth_error(&billing.exchange(&world, &third, ORDERS, &[]).await).1, "invalid_request");
    let audited = "SELECT count(*) FROM audit_events WHERE action = 'token.exchange' AND outcome = 'ok'";
    assert_eq!(world.count(audited).await, 3);

    for is_enabled in [false, true] {
        assert_eq!(billing.introspect(&world, &second).await["active"], !is_enabled);
        world.clock.advance(Duration::from_secs(1));
        world.put_client("acme", "orders", json!({"enabled": is_enabled})).await;
    }
    assert_eq!(billing.introspect(&world, &second).await["active"], false);

    world.clock.advance(Duration::from_secs(1));
    let fresh = orders.token(&world, &tokens.access, BILLING).await;
    assert_eq!(billing.introspect(&world, &fresh).await["active"], true);
    world.form("/oauth2/revoke", &[], &[("client_id", "app"), ("token", &tokens.refresh)]).await;
    assert_eq!(billing.introspect(&world, &fresh).await["active"], false);
    assert_eq!(
        oauth_error(&orders.exchange(&world, &tokens.access, BILLING, &[]).await).1,
        "invalid_request"
    );
    world.end().await;
}

#[tokio::test]
async fn an_exchange_never_drops_a_dpop_binding() {
    let (world, [orders, _], tokens) = Box::pin(with_two_apis()).await;
    let (key, other) = (TestDpopKey(1), TestDpopKey(2));
    let mut claims = tokens.claims();
    claims.cnf = Some(KeyConfirmation { jkt: key.jkt() });
    let bound = world.forge(&KeySet::Global, &claims);
    let refused = orders.exchange(&world, &bound, BILLING, &[]).await;
    assert!(refused.status == 400 && refused.text().contains("require_dpop"), "{}", refused.text());

    world.put_client("acme", "orders", json!({"require_dpop": true})).await;
    assert_eq!(oauth_error(&orders.exchange(&world, &bound, BILLING, &[]).await).1, "invalid_dpop_proof");
    let proof = other.proof(&world, "POST", "/t/acme/oauth2/token", &json!({}));
    let headers = [("authorization", orders.0.as_str()), ("dpop", proof.as_str())];
    let form = [
        ("grant_type", EXCHANGE_GRANT),
        ("subject_token_type", ACCESS_TOKEN_TYPE),
        ("subject_token", bound.as_str()),
        ("resource", BILLING),
    ];
    other.bound(&world.form("/t/acme/oauth2/token", &headers, &form).await);
    assert_eq!(
        oauth_error(&world.form("/t/acme/oauth2/token", &headers, &form).await).1,
        "invalid_dpop_proof"
    );
    world.end().await;
}

#[tokio::test]
async fn an_exchange_gives_only_what_the_client_and_the_api_allow() {
    let (world, [orders, billing], tokens) = Box::pin(with_two_apis()).await;
    let own = [("grant_type", "client_credentials"), ("scope", "read")];
    let of_service = text_of(&billing.exchange(&world, "", ORDERS, &own).await.json(), "access_token");
    assert!(!of_service.is_empty());
    for (more, error) in [
        (("subject_token", of_service.as_str()), "invalid_request"),
        (("subject_token", tokens.refresh.as_str()), "invalid_request"),
        (("subject_token_type", ""), "invalid_request"),
        (("actor_token", of_service.as_str()), "invalid_request"),
        (("requested_token_type", "urn:ietf:params:oauth:token-type:refresh_token"), "invalid_request"),
        (("resource", ""), "invalid_request"),
        (("resource", "https://other.example"), "invalid_target"),
        (("audience", ORDERS), "invalid_target"),
        (("scope", "pay"), "invalid_scope"),
        (("scope", "account"), "invalid_scope"),
    ] {
        let response = orders.exchange(&world, &tokens.access, BILLING, &[more]).await;
        assert_eq!(oauth_error(&response), (400, error.to_owned()), "{more:?}");
    }
    assert_eq!(
        oauth_error(&billing.exchange(&world, &tokens.access, BILLING, &[]).await).1,
        "invalid_request"
    );
    assert_eq!(payload(&orders.token(&world, &tokens.access, ORDERS).await)["scope"], "read");

    let token = orders.token(&world, &tokens.access, BILLING).await;
    world.put_client("acme", "orders", json!({"scopes": ["read"]})).await;
    assert_eq!(billing.introspect(&world, &token).await["scope"], "read");
    for is_open in [false, true] {
        world.put_tenant("acme", json!({"settings": {"apis": {"billing": {"everybody": is_open}}}})).await;
        assert_eq!(billing.introspect(&world, &token).await["active"], is_open);
        assert_eq!(orders.exchange(&world, &tokens.access, BILLING, &[]).await.status == 200, is_open);
    }
    let refused = "SELECT count(*) FROM audit_events WHERE action = 'token.exchange' AND outcome = 'refused'";
    assert_eq!(world.count(refused).await, 1);
    for (patch, error) in [
        (json!({"resources": [ORDERS]}), "invalid_target"),
        (json!({"resources": [BILLING], "grant_types": ["client_credentials"]}), "unauthorized_client"),
    ] {
        world.put_client("acme", "orders", patch).await;
        assert_eq!(billing.introspect(&world, &token).await["active"], false, "{error}");
        assert_eq!(oauth_error(&orders.exchange(&world, &tokens.access, BILLING, &[]).await).1, error);
    }

    world.put_tenant("acme", json!({"settings": {"issuerMode": "path"}})).await;
    let discovery =
        world.send(call("GET", "/t/acme/.well-known/openid-configuration", None, "")).await.json();
    assert_eq!(discovery["grant_types_supported"][4], EXCHANGE_GRANT);
    world.end().await;
}

#[tokio::test]
async fn the_rules_of_every_acting_client_apply_to_the_user() {
    let (world, [orders, billing], tokens) = Box::pin(with_two_apis()).await;
    world.set(json!({"organizations": {}})).await;
    world.give_role("sales").await;
    let first = orders.token(&world, &tokens.access, BILLING).await;
    let second = billing.token(&world, &first, ORDERS).await;
    for (field, closed, open) in [
        ("access", json!({"allow": ["board"]}), json!({"allow": ["sales"]})),
        ("access", json!({"allow": []}), Value::Null),
        ("require", json!({"level": "mfa", "roles": ["sales"]}), Value::Null),
        ("two_factor_roles", json!(["sales"]), json!([])),
        ("organizations", json!("required"), json!("optional")),
    ] {
        for (value, is_open) in [(closed, false), (open, true)] {
            world.put_client("acme", "orders", json!({field: value})).await;
            let response = orders.exchange(&world, &tokens.access, BILLING, &[]).await;
            assert_eq!(response.status == 200, is_open, "{field}: {}", response.text());
            assert_eq!(billing.introspect(&world, &second).await["active"], is_open, "{field}");
        }
    }
    world.end().await;
}

#[tokio::test]
async fn a_caller_that_requires_a_verified_email_address_gets_no_new_token_without_one() {
    let (world, [orders, billing], tokens) = Box::pin(with_two_apis()).await;
    let first = orders.token(&world, &tokens.access, BILLING).await;
    for client in ["app", "orders"] {
        world.put_client("acme", client, json!({"require_verified_email": true})).await;
    }
    let refused = orders.exchange(&world, &tokens.access, BILLING, &[]).await;
    assert_eq!(oauth_error(&refused), (400, "invalid_target".to_owned()));
    // The grants that exist stay.
    billing.token(&world, &first, ORDERS).await;
    world.sql("UPDATE users SET email_verified = true").await;
    orders.token(&world, &tokens.access, BILLING).await;
    world.end().await;
}

#[tokio::test]
async fn an_exchanged_api_key_gives_no_scope_that_the_key_lacks() {
    let (world, [orders, billing], _) = Box::pin(with_two_apis()).await;
    world.put_client("acme", "web", json!({"resources": [ORDERS], "api_key_max_days": 90})).await;
    let access = world.login("acme", "ann@example.com").await.access;
    let (_, key) = Box::pin(world.make_api_key(&access, json!({"scopes": ["read"]}))).await;
    let first = orders.token(&world, &key, BILLING).await;
    let second = billing.token(&world, &first, ORDERS).await;
    assert_eq!((&payload(&first)["scope"], &payload(&second)["scope"]), (&json!("read"), &json!("read")));
    let wider = orders.exchange(&world, &key, BILLING, &[("scope", "write")]).await;
    assert_eq!(oauth_error(&wider).1, "invalid_scope");
    let (_, key) = Box::pin(world.make_api_key(&access, json!({"scopes": ["pay"]}))).await;
    assert_eq!(oauth_error(&orders.exchange(&world, &key, BILLING, &[]).await).1, "invalid_scope");
    world.end().await;
}

#[tokio::test]
async fn an_exchanged_api_key_keeps_its_organization_and_ends_with_the_key() {
    let world = World::new().await;
    Box::pin(world.offer_api_keys()).await;
    let billing = json!({"resource": BILLING, "everybody": true, "require": {"maxAgeSeconds": 60}});
    world.put_tenant("acme", json!({"settings": {"organizations": {}, "apis": {"billing": billing}}})).await;
    world.put_client("acme", "web", json!({"organizations": "optional"})).await;
    let server = json!({"grant_types": ["token_exchange"], "resources": [BILLING]});
    world.put_client("acme", "orders-server", server).await;
    let server = TestActor::of(&world, "orders-server").await;
    let ann = world.session("acme", "ann@example.com").await.claims().sub;
    let globex = world.add_organization_named("globex").await;
    world.give_membership("globex", &ann, "member").await;
    let access = world.login("acme", "ann@example.com").await.access;
    let (id, key) = Box::pin(world.make_api_key(&access, json!({}))).await;

    // The age of the login does not count for a key.
    world.clock.advance(Duration::from_secs(120));
    let token = server.token(&world, &key, BILLING).await;
    let state = server.introspect(&world, &token).await;
    assert_eq!((&state["org_id"], &state["urn:hellojohn:api_key"]), (&json!(globex), &json!(id)), "{state}");
    assert_eq!(payload(&token)["org_id"], globex);
    assert!(state["exp"].as_i64().unwrap() - state["iat"].as_i64().unwrap() <= 3600, "{state}");

    world.ask("DELETE", &format!("/v1/me/keys/{id}"), &access, Value::Null).await;
    assert_eq!(server.introspect(&world, &token).await["active"], false);
    assert_eq!(oauth_error(&server.exchange(&world, &key, BILLING, &[]).await).1, "invalid_request");
    world.end().await;
}
