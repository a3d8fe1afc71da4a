//! The fields of an organization in claims, and the list of a user's organizations.

use serde_json::{Value, json};

use crate::access::ADA;
use crate::access::forward_auth::SITE;
use crate::oauth::{ASK, sent, value, with};
use crate::world::{PASSWORD, World, payload, text_of};

/// Ada is a member of `globex` and `initech`. Returns her id and her browser session.
async fn world_with_member() -> (World, String, String) {
    let world = World::with_apps().await;
    world.set(json!({"organizations": {}})).await;
    world.put_client("acme", "app", json!({"organizations": "required", "first_party": true})).await;
    let ada = world.make_user(ADA, true).await;
    for slug in ["globex", "initech"] {
        world.add_organization_named(slug).await;
        world.give_membership(slug, &ada, "member").await;
    }
    let cookie = world.browser("acme", ADA).await;
    (world, ada, cookie)
}

async fn log_in_to_globex(world: &World, cookie: &str, scope: &str) -> Value {
    let code = world.auth_code(cookie, &with(&ASK, &[("organization", "globex"), ("scope", scope)])).await;
    world.redeem(&code, &[]).await.json()
}

/// The claims of the ID token, and those of userinfo.
async fn user_claims(world: &World, tokens: &Value) -> [Value; 2] {
    [
        payload(&text_of(tokens, "id_token")),
        world.get("/userinfo", &text_of(tokens, "access_token")).await.json(),
    ]
}

async fn refresh(world: &World, tokens: &Value, more: &[(&str, &str)]) -> Value {
    let token = text_of(tokens, "refresh_token");
    let grant = [("grant_type", "refresh_token"), ("client_id", "app"), ("refresh_token", token.as_str())];
    let answer = world.form("/oauth2/token", &[], &with(&grant, more)).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    answer.json()
}

#[tokio::test]
async fn the_plan_and_the_name_of_an_organization_reach_the_application() {
    let (world, ada, cookie) = Box::pin(world_with_member()).await;
    let fields = json!({"name": "Globex Inc.", "custom": {"plan": "pro", "notes": "x".repeat(3000)}});
    assert_eq!(world.at_organizations("PATCH", "/globex", fields).await.status, 200);
    let claims =
        json!({"plan": "org_custom.plan", "notes": "org_custom.notes", "company": "org_display_name"});
    world.put_client("acme", "app", json!({"claims": claims})).await;
    let sourced = |claims: &Value| json!([claims["plan"], claims["notes"], claims["company"]]);

    let tokens = Box::pin(log_in_to_globex(&world, &cookie, "openid")).await;
    let [id, userinfo] = user_claims(&world, &tokens).await;
    for claims in [id, userinfo, payload(&text_of(&tokens, "access_token"))] {
        assert_eq!(sourced(&claims), json!(["pro", null, "Globex Inc."]));
    }
    let switched = refresh(&world, &tokens, &[("organization", "initech")]).await;
    assert_eq!(sourced(&payload(&text_of(&switched, "access_token"))), json!([null, null, "initech"]));

    world.set(json!({"saml": {}})).await;
    let saml = json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"], "attributes": {"plan": "org_custom.plan"}});
    world.put_client("acme", "wiki", json!({"saml": saml, "organizations": "required"})).await;
    let preview = world.preview(&ada, "client_id=wiki&organization=globex").await;
    assert_eq!(preview["saml_attributes"]["plan"], json!(["pro"]), "{preview}");
    let proxy = json!({"origins": [SITE], "headers": {"X-Plan": "org_custom.plan"}});
    world.put_client("acme", "app", json!({"proxy": proxy})).await;
    let preview = world.preview(&ada, "client_id=app&organization=globex").await;
    assert_eq!(preview["headers"]["X-Plan"], "pro", "{preview}");
    world.end().await;
}

#[tokio::test]
async fn keycloaks_scope_names_the_organization() {
    let (world, _, cookie) = Box::pin(world_with_member()).await;
    let custom = json!({"custom": {"keycloak_alias": "Globex_Inc", "keycloak_id": "7"}});
    assert_eq!(world.at_organizations("PATCH", "/globex", custom).await.status, 200);
    world.add_scopes("acme", json!([{"name": "organization"}, {"name": "account"}])).await;
    let sources = json!({"organization": "keycloak.organization", "ids": "keycloak.organization_with_id"});
    let client = json!({"keycloak_profile": true, "organizations": "optional",
        "scopes": ["openid", "organization", "account"], "claim_sources": {"organization": sources}});
    world.put_client("acme", "app", client).await;

    for scope in ["openid organization", "openid organization:*", "openid account"] {
        let response = world.authorize(&cookie, &with(&ASK, &[("scope", scope), ("prompt", "none")])).await;
        assert_eq!(value(&sent(&response), "error"), Some("interaction_required"), "{scope}");
    }
    for (scope, aliases, id) in [
        ("openid", Value::Null, None),
        ("openid organization:initech", json!(["initech"]), None),
        ("openid organization:globex", json!(["Globex_Inc"]), Some("7")),
    ] {
        let code = world.auth_code(&cookie, &with(&ASK, &[("scope", scope)])).await;
        let tokens = refresh(&world, &world.redeem(&code, &[]).await.json(), &[]).await;
        let [of_id_token, userinfo] = user_claims(&world, &tokens).await;
        for claims in [of_id_token, userinfo, payload(&text_of(&tokens, "access_token"))] {
            assert_eq!(claims["organization"], aliases, "{scope}");
            assert_eq!(claims["ids"]["Globex_Inc"]["id"].as_str(), id, "{scope}");
        }
    }

    let selecting = with(&ASK, &[("scope", "openid organization:globex"), ("prompt", "select_account")]);
    let response = world.authorize(&cookie, &selecting).await;
    assert!(response.header("location").is_some_and(|to| to.contains("login?")), "{response:?}");

    world.put_client("acme", "app", json!({"exceptions": {"password_grant": true}})).await;
    let login = [
        ("grant_type", "password"),
        ("client_id", "app"),
        ("username", ADA),
        ("password", PASSWORD),
        ("scope", "openid organization:initech"),
    ];
    let granted = world.form("/t/acme/oauth2/token", &[], &login).await;
    assert_eq!(granted.status, 200, "{}", granted.text());
    assert_eq!(payload(&text_of(&granted.json(), "access_token"))["organization"], json!(["initech"]));
    world.end().await;
}

#[tokio::test]
async fn the_refusal_of_a_scope_that_the_tenant_lacks_names_the_remedy() {
    let world = World::with_apps().await;
    let client = json!({"scopes": ["openid", "organizations"]});
    let refused = world.ask("PUT", "/v1/admin/tenants/acme/clients/app", &world.root(), client).await;
    assert_eq!(refused.status, 422);
    assert!(refused.text().contains("admin scopes put"), "{}", refused.text());
    world.end().await;
}

fn slugs_in(claims: &Value) -> Option<Vec<&str>> {
    Some(claims["organizations"].as_array()?.iter().map(|item| item["slug"].as_str().unwrap()).collect())
}

async fn world_with_scope() -> (World, String, Value) {
    let (world, ada, cookie) = Box::pin(world_with_member()).await;
    world.add_scopes("acme", json!([{"name": "organizations"}])).await;
    world.put_client("acme", "app", json!({"scopes": ["openid", "organizations"]})).await;
    let unasked = Box::pin(log_in_to_globex(&world, &cookie, "openid")).await;
    assert_eq!(slugs_in(&payload(&text_of(&unasked, "id_token"))), None);
    let tokens = Box::pin(log_in_to_globex(&world, &cookie, "openid organizations")).await;
    (world, ada, tokens)
}

#[tokio::test]
async fn the_scope_organizations_lists_those_that_the_login_opens() {
    let (world, ada, tokens) = Box::pin(world_with_scope()).await;
    let access = payload(&text_of(&tokens, "access_token"));
    assert_eq!(slugs_in(&access), None);
    let preview = world.preview(&ada, "client_id=app&organization=globex").await;
    let [id, userinfo] = user_claims(&world, &tokens).await;
    for claims in [&id, &userinfo, &preview["id_token"], &preview["userinfo"]] {
        assert_eq!(slugs_in(claims).unwrap(), ["globex", "initech"]);
        let globex = json!({"id": access["org_id"], "slug": "globex", "name": "globex", "roles": ["member"]});
        assert_eq!(claims["organizations"][0], globex);
    }

    let hooli = world.add_organization_named("hooli").await;
    world.give_membership("hooli", &ada, "member").await;
    world.at_organizations("PATCH", "/initech", json!({"status": "disabled"})).await;
    assert_eq!(slugs_in(&user_claims(&world, &tokens).await[1]).unwrap(), ["globex", "hooli"]);
    let provider = json!({"kind": "oidc", "issuer": "https://op.example", "clientId": "x", "clientSecret": "y",
        "organization": hooli, "trustedEmailDomains": ["hooli.example"], "ssoOnly": true});
    world.set(json!({"socialProviders": {"hooli": provider}})).await;
    for claims in user_claims(&world, &refresh(&world, &tokens, &[]).await).await {
        assert_eq!(slugs_in(&claims).unwrap(), ["globex"]);
    }
    world.end().await;
}

#[tokio::test]
async fn the_scope_organizations_tells_a_third_party_no_other_and_yields_to_the_tenants_own() {
    let (world, _, tokens) = Box::pin(world_with_scope()).await;
    world.put_client("acme", "app", json!({"first_party": false})).await;
    let tokens = refresh(&world, &tokens, &[]).await;
    for claims in user_claims(&world, &tokens).await {
        assert_eq!(slugs_in(&claims).unwrap(), ["globex"]);
    }
    world.add_scopes("acme", json!([{"name": "organizations", "claims": ["department"]}])).await;
    for claims in user_claims(&world, &refresh(&world, &tokens, &[]).await).await {
        assert_eq!(slugs_in(&claims), None);
    }
    world.end().await;
}

#[tokio::test]
async fn a_long_list_of_organizations_is_only_at_userinfo() {
    let (world, ada, tokens) = Box::pin(world_with_scope()).await;
    for number in 0..10 {
        let slug = format!("o{number}");
        let made = world.at_organizations("POST", "", json!({"slug": slug, "name": "é".repeat(80)})).await;
        assert_eq!(made.status, 201, "{}", made.text());
        world.give_membership(&slug, &ada, "member").await;
    }
    let [id, userinfo] = user_claims(&world, &refresh(&world, &tokens, &[]).await).await;
    assert_eq!((slugs_in(&id), slugs_in(&userinfo).unwrap().len()), (None, 12));
    world.end().await;
}
