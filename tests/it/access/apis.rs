//! The tenant's APIs: their scopes, and who may use them.

use serde_json::json;

use super::ADA;
use crate::oauth::{ASK, basic, encoded, oauth_error, sent, value, with};
use crate::world::{PASSWORD, TokenPair, World, part, text_of};

pub(super) const WIKI: (&str, &str) = ("resource", "https://wiki.example");
const MAIL: (&str, &str) = ("resource", "https://mail.example/v1");
const READ: (&str, &str) = ("scope", "wiki:read");

async fn world_with_apis() -> World {
    let world = World::with_apps().await;
    world.add_scopes("acme", json!([{"name": "wiki:read"}])).await;
    let wiki =
        json!({"resource": WIKI.1, "displayName": "Acme Wiki", "scopes": ["wiki:read"], "allow": ["staff"]});
    let mail = json!({"resource": MAIL.1, "everybody": true});
    world.set(json!({"groups": {"staff": {}}, "apis": {"wiki": wiki, "mail": mail}})).await;
    // Another spelling of the URL must not get past the API's rule.
    world.put_client("acme", "app", json!({"resources": ["https://wiki.example/", MAIL.1]})).await;
    world
}

#[tokio::test]
async fn only_an_allowed_user_gets_and_keeps_tokens_for_an_api() {
    let world = world_with_apis().await;
    let (id, mut ada) = (world.make_user(ADA, true).await, world.visitor());
    ada.sit(ADA).await;
    let with_slash = ("resource", "https://wiki.example/");
    let ask = format!("/oauth2/authorize?{}", encoded(&with(&ASK, &[with_slash, READ])));
    assert_eq!(ada.open(&ask).await.sent("error").as_deref(), Some("access_denied"));
    let refusals = world.get("/v1/admin/audit?tenant_id=acme&outcome=refused", &world.root()).await;
    assert!(refusals.text().contains("api_not_allowed"), "{}", refusals.text());

    world.change_role(&world.root(), &id, json!({"add": ["staff"]})).await;
    let asked = ada.open(&ask).await;
    let consent = ada.follow(&asked).await;
    assert!(consent.text().contains("use Acme Wiki on your behalf"), "{}", consent.text());
    let code = ada.submit(&consent, &[("answer", "allow")]).await.sent("code").unwrap();
    let tokens = TokenPair::of(&world.redeem(&code, &[with_slash]).await);
    let tokens = TokenPair::of(&world.refresh(&tokens.refresh).await);
    assert_eq!(tokens.claims().aud, [WIKI.1]);
    assert_eq!(tokens.claims().scope, READ.1);

    world.set(json!({"apis": {"wiki": {"scopes": []}, "mail": {"scopes": ["wiki:read"]}}})).await;
    let tokens = TokenPair::of(&world.refresh(&tokens.refresh).await);
    assert_eq!(tokens.claims().scope, "");
    world.change_role(&world.root(), &id, json!({"remove": ["staff"]})).await;
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    drop(ada);
    world.end().await;
}

#[tokio::test]
async fn the_rule_of_an_api_stays_while_a_client_lists_its_url() {
    let world = world_with_apis().await;
    for wiki in [json!(null), json!({"resource": "https://moved.example"})] {
        let answer = world.try_set(json!({"apis": {"wiki": wiki}})).await;
        assert_eq!(answer.json()["errors"][0]["code"], "api_in_use", "{}", answer.text());
    }
    world.set(json!({"apis": {"mail": null, "wiki": null, "renamed": {"resource": WIKI.1}}})).await;
    world.put_client("acme", "app", json!({"resources": []})).await;
    world.set(json!({"apis": {"renamed": null}})).await;
    world.end().await;
}

#[tokio::test]
async fn the_scopes_of_an_api_come_only_with_that_api() {
    let world = world_with_apis().await;
    let cookie = world.log_in_browser(ADA).await;
    for more in [&[READ][..], &[READ, MAIL]] {
        let answer = sent(&world.authorize(&cookie, &with(&ASK, more)).await);
        assert_eq!(value(&answer, "error"), Some("invalid_scope"), "{more:?}");
    }
    let server = basic("server", &world.secret("acme", "server").await);
    let grant = async || {
        world
            .form(
                "/oauth2/token",
                &[("authorization", &server)],
                &[("grant_type", "client_credentials"), WIKI],
            )
            .await
    };
    assert_eq!(oauth_error(&grant().await).1, "invalid_target");
    world.put_client("acme", "server", json!({"resources": [WIKI.1], "scopes": []})).await;
    assert_eq!(grant().await.json()["scope"], READ.1);
    world.end().await;
}

/// Every user may use the wiki, which has a second scope.
async fn world_with_writable_wiki() -> World {
    let world = world_with_apis().await;
    world.wait_for_newest_format().await;
    world.add_scopes("acme", json!([{"name": "wiki:write"}])).await;
    let wiki = json!({"scopes": ["wiki:read", "wiki:write"], "allow": [], "everybody": true});
    world.set(json!({"apis": {"wiki": wiki}})).await;
    world
}

#[tokio::test]
async fn a_service_with_only_listed_scopes_gets_and_keeps_no_other() {
    let world = Box::pin(world_with_writable_wiki()).await;
    world.put_client("acme", "server", json!({"resources": [WIKI.1], "scopes": [READ.1]})).await;
    let server = basic("server", &world.secret("acme", "server").await);
    let headers = [("authorization", server.as_str())];
    let grant = [("grant_type", "client_credentials"), WIKI];
    let before = world.form("/oauth2/token", &headers, &grant).await.json();
    assert_eq!(before["scope"], "wiki:read wiki:write");

    world.put_client("acme", "server", json!({"only_listed_scopes": true})).await;
    assert_eq!(world.form("/oauth2/token", &headers, &grant).await.json()["scope"], READ.1);
    let refused = world.form("/oauth2/token", &headers, &with(&grant, &[("scope", "wiki:write")])).await;
    assert_eq!(oauth_error(&refused).1, "invalid_scope");
    let token = text_of(&before, "access_token");
    let state = world.form("/oauth2/introspect", &headers, &[("token", token.as_str())]).await.json();
    assert_eq!(state["scope"], READ.1, "{state}");
    world.end().await;
}

#[tokio::test]
async fn a_users_tokens_keep_only_listed_scopes() {
    let world = Box::pin(world_with_writable_wiki()).await;
    world.put_client("acme", "app", json!({"scopes": [READ.1], "first_party": true})).await;
    let cookie = world.log_in_browser(ADA).await;
    let ask = with(&ASK, &[WIKI, ("scope", "wiki:read wiki:write")]);
    let before = TokenPair::of(&world.redeem(&world.auth_code(&cookie, &ask).await, &[]).await);
    assert_eq!(before.claims().scope, "wiki:read wiki:write");
    let code = world.auth_code(&cookie, &ask).await;

    world.put_client("acme", "app", json!({"only_listed_scopes": true})).await;
    assert_eq!(value(&sent(&world.authorize(&cookie, &ask).await), "error"), Some("invalid_scope"));
    assert_eq!(TokenPair::of(&world.redeem(&code, &[]).await).claims().scope, READ.1);
    assert_eq!(TokenPair::of(&world.refresh(&before.refresh).await).claims().scope, READ.1);

    let web = json!({"resources": [WIKI.1], "scopes": [READ.1], "only_listed_scopes": true});
    world.put_client("acme", "web", web).await;
    let login = json!({"tenant_id": "acme", "client_id": "web", "email": ADA, "password": PASSWORD, "resource": WIKI.1});
    assert_eq!(TokenPair::of(&world.post("/v1/auth/login", &login).await).claims().scope, READ.1);
    world.end().await;
}

#[tokio::test]
async fn an_api_has_no_reserved_scope_and_no_ambiguous_rule() {
    let world = world_with_apis().await;
    for (settings, code) in [
        (json!({"apis": {"wiki": {"scopes": ["sys:admin"]}}}), "reserved"),
        (json!({"apis": {"wiki": {"agents": true}}}), "invalid_value"),
        (json!({"apis": {"wiki": {"everybody": true}}}), "invalid_value"),
        (json!({"apis": {"wiki": {"allow": ["a,b"]}}}), "invalid_name"),
        (json!({"apis": {"twin": {"resource": "https://wiki.example/"}}}), "duplicate"),
        (json!({"apis": {"twin": {"resource": "https://Mail.example:443/v1/"}}}), "duplicate"),
        (json!({"groups": {"staff": null}}), "group_in_use"),
    ] {
        let answer = world.try_set(settings).await;
        assert_eq!(answer.json()["errors"][0]["code"], code, "{}", answer.text());
    }
    world.end().await;
}

#[tokio::test]
async fn a_client_stays_while_an_api_names_it() {
    const SERVER: &str = "/v1/admin/tenants/acme/clients/server";
    let world = world_with_apis().await;
    world.set(json!({"apis": {"wiki": {"clients": ["server"]}}})).await;
    let refused = world.ask("DELETE", SERVER, &world.root(), json!(null)).await;
    assert_eq!(refused.json()["errors"][0]["code"], "client_in_use", "{}", refused.text());
    world.set(json!({"apis": {"wiki": {"clients": []}}})).await;
    assert!(world.ask("DELETE", SERVER, &world.root(), json!(null)).await.status.is_success());
    world.end().await;
}

#[tokio::test]
async fn no_spelling_of_an_api_counts_as_an_open_resource() {
    let world = world_with_apis().await;
    world.wait_for_newest_format().await;
    let cookie = world.log_in_browser(ADA).await;
    let listed = ["https://WIKI.example", "https://wiki.example:443", "https://Mail.example/v1/"];
    world.put_client("acme", "app", json!({"resources": listed})).await;
    for url in [WIKI.1, listed[0], listed[1], "HTTPS://wiki.example/"] {
        let response = sent(&world.authorize(&cookie, &with(&ASK, &[("resource", url)])).await);
        assert_eq!(value(&response, "error"), Some("access_denied"), "{url}");
    }
    let code = world.auth_code(&cookie, &with(&ASK, &[("resource", "HTTPS://MAIL.example/v1")])).await;
    let tokens = TokenPair::of(&world.redeem(&code, &[("resource", "https://mail.example:443/v1/")]).await);
    assert_eq!(tokens.claims().aud, [MAIL.1]);
    let removed = world.try_set(json!({"apis": {"wiki": null}})).await;
    assert_eq!(removed.json()["errors"][0]["code"], "api_in_use", "{}", removed.text());
    world.end().await;
}

#[tokio::test]
async fn an_api_names_the_algorithm_of_its_tokens() {
    let world = world_with_apis().await;
    world.wait_for_newest_format().await;
    world.put_client("acme", "server", json!({"resources": [WIKI.1, MAIL.1]})).await;
    world.set(json!({"issuerMode": "path", "apis": {"wiki": {"signingAlg": "ES256"}}})).await;
    // The first round publishes the new key, and the second activates it.
    world.tend_keys().await;
    world.tend_keys().await;
    let server = basic("server", &world.secret("acme", "server").await);
    let grant = async |resources: &[(&str, &str)]| {
        let params = with(&[("grant_type", "client_credentials")], resources);
        world.form("/t/acme/oauth2/token", &[("authorization", &server)], &params).await
    };
    for (resources, alg) in [(vec![WIKI], "ES256"), (vec![MAIL, WIKI], "ES256"), (vec![MAIL], "EdDSA")] {
        let token = text_of(&grant(&resources).await.json(), "access_token");
        assert_eq!(part(&token, 0)["alg"], alg, "{resources:?}");
    }
    world.set(json!({"apis": {"mail": {"signingAlg": "EdDSA"}}})).await;
    assert_eq!(oauth_error(&grant(&[WIKI, MAIL]).await).1, "invalid_target");
    world.end().await;
}
