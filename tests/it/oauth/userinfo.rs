//! The userinfo endpoint (OpenID Connect Core §5.3, RFC 6750).

use serde_json::json;

use super::{ASK, with};
use crate::world::{TokenPair, World, call};

/// OpenID Connect Core §5.4: `sub`, and the claims of the granted scopes.
#[tokio::test]
async fn userinfo_has_the_claims_of_the_scopes() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.sql("UPDATE users SET given_name = 'Ann', family_name = 'Lee', custom = '{\"plan\": \"gold\", \"sub\": \"evil\"}'").await;
    let granted = async |scope: &str| {
        let code = world.auth_code(&cookie, &with(&ASK, &[("scope", scope)])).await;
        let tokens = TokenPair::of(&world.redeem(&code, &[]).await);
        let answer = world.get("/userinfo", &tokens.access).await;
        assert_eq!(answer.status, 200, "{}", answer.text());
        let mut json = answer.json();
        assert_eq!(json["sub"], tokens.claims().sub);
        json.as_object_mut().unwrap().remove("sub");
        json
    };
    assert_eq!(granted("openid").await, json!({}));
    assert_eq!(granted("openid email").await, json!({"email": "ann@example.com", "email_verified": false}));
    let profile = granted("openid profile").await;
    assert_eq!(
        (&profile["name"], &profile["given_name"], &profile["family_name"]),
        (&json!("Ann Lee"), &json!("Ann"), &json!("Lee"))
    );
    assert!(profile["updated_at"].is_i64() && profile.get("picture").is_none());
    // A tenant's scope gives the tenant's attributes. It cannot give standard claims another value.
    world.add_scopes("acme", json!([{"name": "plan", "claims": ["plan", "sub", "nothing"]}])).await;
    world.put_client("acme", "app", json!({"scopes": ["openid", "plan"]})).await;
    world.sql("UPDATE consents SET scopes = ARRAY['openid', 'plan']").await;
    assert_eq!(granted("openid plan").await, json!({"plan": "gold"}));
    world.end().await;
}

/// RFC 6750 §2, §3: the token comes in the header or in a form. Errors have a challenge.
#[tokio::test]
async fn userinfo_needs_a_token_as_specified() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let tokens = world.tokens_for_app(&cookie).await;
    assert_eq!(world.send(call("POST", "/userinfo", Some(&tokens.access), "")).await.status, 200);
    assert_eq!(world.form("/userinfo", &[], &[("access_token", &tokens.access)]).await.status, 200);
    assert_eq!(world.get("/t/acme/userinfo", &tokens.access).await.status, 200);
    let none = world.send(call("GET", "/userinfo", None, "")).await;
    assert_eq!(
        (none.status.as_u16(), none.header("www-authenticate")),
        (401, Some("Bearer realm=\"hellojohn\""))
    );
    let query = world.send(call("GET", &format!("/userinfo?access_token={}", tokens.access), None, "")).await;
    assert_eq!(query.status, 401, "never in a query");
    for (path, token) in
        [("/userinfo", "x"), ("/userinfo", &*tokens.refresh), ("/t/local/userinfo", &tokens.access)]
    {
        let bad = world.get(path, token).await;
        let challenge = "Bearer realm=\"hellojohn\", error=\"invalid_token\"";
        assert_eq!((bad.status.as_u16(), bad.header("www-authenticate")), (401, Some(challenge)), "{path}");
        assert_eq!(bad.json()["error"], "invalid_token");
    }
    let header = format!("Bearer {}", tokens.access);
    let twice =
        world.form("/userinfo", &[("authorization", &header)], &[("access_token", &tokens.access)]).await;
    assert_eq!((twice.status.as_u16(), twice.json()["error"].as_str()), (400, Some("invalid_request")));
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "profile")])).await;
    let plain = TokenPair::of(&world.redeem(&code, &[]).await);
    let answer = world.get("/userinfo", &plain.access).await;
    assert_eq!(answer.status, 403);
    let challenge = answer.header("www-authenticate").unwrap();
    assert_eq!(challenge, "Bearer realm=\"hellojohn\", error=\"insufficient_scope\", scope=\"openid\"");
    world.end().await;
}
