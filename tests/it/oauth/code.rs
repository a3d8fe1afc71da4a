//! Redeeming authorization codes (RFC 6749 §4.1.3).

use std::time::Duration;

use serde_json::json;

use super::{ASK, CALLBACK, VERIFIER, basic, oauth_error, with};
use crate::world::{ISSUER, PASSWORD, TokenPair, World, slug};

const DEAD: (u16, &str) = (400, "invalid_grant");

fn is_dead(answer: &super::TestAnswer) -> bool {
    let (status, error) = oauth_error(answer);
    (status, error.as_str()) == DEAD
}

#[tokio::test]
async fn a_code_is_redeemed_for_the_granted_tokens() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &ASK).await;
    let answer = world.redeem(&code, &[]).await;
    assert_eq!(answer.header("cache-control"), Some("no-store"));
    assert_eq!(answer.header("pragma"), Some("no-cache"));
    let json = answer.json();
    assert_eq!(
        (&json["token_type"], &json["expires_in"], &json["scope"]),
        (&json!("Bearer"), &json!(900), &json!("openid profile"))
    );
    let tokens = TokenPair::of(&answer);
    let claims = tokens.claims();
    assert_eq!(
        (claims.iss.as_str(), claims.client_id.as_str(), claims.tid.as_str()),
        (ISSUER, "app", "acme")
    );
    assert_eq!(
        (claims.aud, claims.scope.as_str(), claims.amr),
        (vec!["app".to_owned()], "openid profile", vec!["pwd".to_owned()])
    );
    assert_eq!(world.get("/userinfo", &tokens.access).await.status, 200);
    let refresh = [("grant_type", "refresh_token"), ("client_id", "app"), ("refresh_token", &tokens.refresh)];
    let next = TokenPair::of(&world.form("/oauth2/token", &[], &refresh).await);
    assert_ne!(next.refresh, tokens.refresh);
    assert_eq!(next.claims().sid, claims.sid);
    world.end().await;
}

/// The second use of a code is refused and revokes the tokens of the first.
#[tokio::test]
async fn the_second_use_of_a_code_revokes_its_tokens() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &ASK).await;
    let tokens = TokenPair::of(&world.redeem(&code, &[]).await);
    assert!(is_dead(&world.redeem(&code, &[]).await));
    assert_eq!(world.get("/v1/me", &tokens.access).await.status, 401);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    let reuse = "SELECT count(*) FROM audit_events WHERE action = 'code.reuse'";
    assert_eq!(world.count(reuse).await, 1);
    assert!(is_dead(&world.redeem(&code, &[]).await));
    assert_eq!(world.count(reuse).await, 1, "there was nothing more to revoke");
    world.end().await;
}

#[tokio::test]
async fn of_a_hundred_parallel_redemptions_one_succeeds() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &ASK).await;
    let tries = (0..100).map(|_| world.redeem(&code, &[]));
    let answers = futures::future::join_all(tries).await;
    let won = answers.iter().filter(|answer| answer.status == 200).count();
    assert_eq!(won, 1);
    assert!(answers.iter().filter(|answer| answer.status != 200).all(is_dead));
    assert_eq!(
        world.count("SELECT count(*) FROM token_families WHERE grant_type = 'authorization_code'").await,
        1
    );
    world.end().await;
}

#[tokio::test]
async fn a_code_expires_after_a_minute() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let (first, second) = (world.auth_code(&cookie, &ASK).await, world.auth_code(&cookie, &ASK).await);
    world.clock.advance(Duration::from_millis(59_999));
    assert_eq!(world.redeem(&first, &[]).await.status, 200);
    world.clock.advance(Duration::from_millis(1));
    assert!(is_dead(&world.redeem(&second, &[]).await));
    world.end().await;
}

/// `redirect_uri` and `code_verifier` must match the authorization request. Otherwise the code is spent.
#[tokio::test]
async fn a_code_is_bound_to_its_request() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let other = "a".repeat(43);
    let cases: [&[(&str, &str)]; 7] = [
        &[("code_verifier", "")],
        &[("code_verifier", &other)],
        &[("code_verifier", &VERIFIER[..42])],
        &[("code_verifier", super::CHALLENGE)],
        &[("redirect_uri", "")],
        &[("redirect_uri", "https://app.example/cb/")],
        &[("redirect_uri", "https://evil.example/cb")],
    ];
    for wrong in cases {
        let code = world.auth_code(&cookie, &ASK).await;
        assert!(is_dead(&world.redeem(&code, wrong).await), "{wrong:?}");
        assert!(is_dead(&world.redeem(&code, &[]).await), "spent: {wrong:?}");
    }
    for malformed in ["", "x", "hjr_acme.x", "hjc_acme.AAAA"] {
        let answer = world.redeem(malformed, &[("tenant_id", "acme")]).await;
        assert_eq!(answer.status, 400, "{malformed}");
    }
    // Codes and refresh tokens are not interchangeable.
    let code = world.auth_code(&cookie, &ASK).await;
    let tokens = TokenPair::of(&world.redeem(&code, &[]).await);
    assert!(is_dead(&world.redeem(&tokens.refresh, &[("tenant_id", "acme")]).await));
    let code = world.auth_code(&cookie, &ASK).await;
    let refresh = [
        ("grant_type", "refresh_token"),
        ("client_id", "app"),
        ("tenant_id", "acme"),
        ("refresh_token", &code),
    ];
    assert!(is_dead(&world.form("/oauth2/token", &[], &refresh).await));
    world.end().await;
}

/// Two codes with the same challenge stay separate.
#[tokio::test]
async fn codes_with_the_same_challenge_are_separate() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let narrow = world.auth_code(&cookie, &with(&ASK, &[("scope", "openid")])).await;
    let wide = world.auth_code(&cookie, &ASK).await;
    assert_eq!(world.redeem(&narrow, &[]).await.json()["scope"], "openid");
    assert!(is_dead(&world.redeem(&narrow, &[]).await));
    assert_eq!(world.redeem(&wide, &[]).await.json()["scope"], "openid profile");
    world.end().await;
}

/// RFC 9700 §4.8.2
#[tokio::test]
async fn a_verifier_without_a_challenge_is_refused() {
    let world = World::with_apps().await;
    world.put_client("acme", "server", json!({"require_pkce": false})).await;
    let secret = world.secret("acme", "server").await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let ask = with(&ASK, &[("client_id", "server"), ("code_challenge", ""), ("code_challenge_method", "")]);
    let authorization = basic("server", &secret);
    let redeem = async |more: &[(&str, &str)]| {
        let code = world.auth_code(&cookie, &ask).await;
        let params = [("grant_type", "authorization_code"), ("redirect_uri", CALLBACK), ("code", &code)];
        world.form("/oauth2/token", &[("authorization", &authorization)], &with(&params, more)).await
    };
    assert_eq!(redeem(&[]).await.status, 200);
    assert!(is_dead(&redeem(&[("code_verifier", VERIFIER)]).await));
    world.end().await;
}

/// A client need not send a challenge, but one that was sent counts.
#[tokio::test]
async fn a_challenge_counts_where_pkce_is_not_required() {
    let world = World::with_apps().await;
    world.put_client("acme", "server", json!({"require_pkce": false})).await;
    let header = basic("server", &world.secret("acme", "server").await);
    let cookie = world.log_in_browser("ann@example.com").await;
    let redeem = async |verifier: &str| {
        let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "server")])).await;
        let params = [("grant_type", "authorization_code"), ("redirect_uri", CALLBACK), ("code", &code)];
        let params = with(&params, &[("code_verifier", verifier)]);
        world.form("/oauth2/token", &[("authorization", &header)], &params).await
    };
    assert!(is_dead(&redeem("").await));
    assert!(is_dead(&redeem(&"a".repeat(43)).await));
    assert_eq!(redeem(VERIFIER).await.status, 200);
    world.end().await;
}

/// RFC 9700 §2.1.1: a public client needs PKCE, also for the codes that it got as a confidential one.
#[tokio::test]
async fn a_client_that_becomes_public_needs_pkce_at_once() {
    let world = World::with_apps().await;
    world.put_client("acme", "server", json!({"require_pkce": false})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let plain = with(&ASK, &[("client_id", "server"), ("code_challenge", ""), ("code_challenge_method", "")]);
    let code = world.auth_code(&cookie, &plain).await;
    let grants = ["authorization_code", "refresh_token"];
    let public = json!({"client_type": "public", "require_pkce": true, "grant_types": grants});
    world.put_client("acme", "server", public).await;
    assert!(is_dead(&world.redeem(&code, &[("client_id", "server"), ("code_verifier", "")]).await));
    let refused = super::sent(&world.authorize(&cookie, &plain).await);
    assert_eq!(super::value(&refused, "error"), Some("invalid_request"));
    world.end().await;
}

/// Another client can neither redeem a code nor spend it.
#[tokio::test]
async fn a_code_works_for_its_client_only() {
    let world = World::with_apps().await;
    world
        .put_client("acme", "other", json!({"redirect_uris": [CALLBACK], "scopes": ["openid", "profile"]}))
        .await;
    world.furnish_apps("local").await;
    let secret = world.secret("acme", "server").await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "server")])).await;
    let as_server = [("client_id", "server")];
    assert_eq!(oauth_error(&world.redeem(&code, &as_server).await), (401, "invalid_client".to_owned()));
    assert!(is_dead(&world.redeem(&code, &[]).await));
    assert!(is_dead(&world.redeem(&code, &[("client_id", "other")]).await));
    // Another tenant does not know the code.
    assert!(is_dead(&world.redeem(&code, &[("tenant_id", "local")]).await));
    let renamed = code.replace("hjc_acme.", "hjc_local.");
    assert!(is_dead(&world.redeem(&renamed, &[]).await));
    let header = basic("server", &secret);
    let params = [
        ("grant_type", "authorization_code"),
        ("redirect_uri", CALLBACK),
        ("code", &code),
        ("code_verifier", VERIFIER),
    ];
    let tokens = TokenPair::of(&world.form("/oauth2/token", &[("authorization", &header)], &params).await);
    // A confidential client must also authenticate to refresh.
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    let refresh = [("grant_type", "refresh_token"), ("refresh_token", &*tokens.refresh)];
    for stranger in ["app", "other", "server"] {
        let answer = world.form("/oauth2/token", &[], &with(&refresh, &[("client_id", stranger)])).await;
        assert!(matches!(answer.status.as_u16(), 400 | 401), "{stranger}");
    }
    assert_eq!(world.form("/oauth2/token", &[("authorization", &header)], &refresh).await.status, 200);
    world.end().await;
}

/// RFC 6749 §5.2, RFC 7009 §2.2: it is the grant that is wrong, and not the client.
#[tokio::test]
async fn a_grant_of_another_tenant_is_invalid_and_its_revocation_does_nothing() {
    let world = World::with_apps().await;
    let alone = json!({"redirect_uris": [CALLBACK], "scopes": ["openid"], "client_type": "confidential"});
    world.put_client("local", "alone", alone).await;
    world.furnish_apps("local").await;
    let [alone, server] = [world.secret("local", "alone").await, world.secret("local", "server").await];
    let [alone, server] = [basic("alone", &alone), basic("server", &server)];
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &ASK).await;
    let refresh = world.tokens_for_app(&cookie).await.refresh;
    let of_code = [("grant_type", "authorization_code"), ("redirect_uri", CALLBACK), ("code", &*code)];
    let of_refresh = [("grant_type", "refresh_token"), ("refresh_token", &*refresh)];
    for (below, header) in [("", &alone), ("/t/local", &alone), ("/t/local", &server)] {
        let headers = [("authorization", header.as_str())];
        for grant in [&of_code[..], &of_refresh] {
            let answer = world.form(&format!("{below}/oauth2/token"), &headers, grant).await;
            assert!(is_dead(&answer), "{below} {header} {}", answer.text());
        }
        let answer = world.form(&format!("{below}/oauth2/revoke"), &headers, &[("token", &refresh)]).await;
        assert_eq!(answer.status, 200, "{below} {header} {}", answer.text());
    }
    assert_eq!(world.redeem(&code, &[]).await.status, 200, "both go on at home");
    assert_eq!(world.refresh(&refresh).await.status, 200);
    world.end().await;
}

/// The policy is checked again at the redemption.
#[tokio::test]
async fn the_policy_is_checked_again_when_a_code_is_redeemed() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let deaths: [(&str, &str); 3] = [
        ("UPDATE users SET status = 'disabled'", "UPDATE users SET status = 'active'"),
        ("UPDATE users SET status = 'locked'", "UPDATE users SET status = 'active'"),
        (
            "UPDATE browser_sessions SET revoked_at = now(), revoke_reason = 'logout'",
            "UPDATE browser_sessions SET revoked_at = NULL, revoke_reason = NULL",
        ),
    ];
    for (death, cure) in deaths {
        let code = world.auth_code(&cookie, &ASK).await;
        world.sql(death).await;
        assert!(is_dead(&world.redeem(&code, &[]).await), "{death}");
        world.sql(cure).await;
        assert!(is_dead(&world.redeem(&code, &[]).await), "and it is spent: {death}");
    }
    let patches = [
        json!({"providers": ["google"]}),
        json!({"grant_types": ["refresh_token"]}),
        json!({"enabled": false}),
    ];
    let cures = [json!({"providers": null}), json!({"grant_types": null}), json!({"enabled": true})];
    for (patch, cure) in patches.into_iter().zip(cures) {
        let code = world.auth_code(&cookie, &ASK).await;
        world.put_client("acme", "app", patch.clone()).await;
        assert!(matches!(world.redeem(&code, &[]).await.status.as_u16(), 400 | 401), "{patch}");
        world.put_client("acme", "app", cure).await;
        let again = world.browser("acme", "ann@example.com").await;
        assert!(world.authorize(&again, &ASK).await.header("location").unwrap().contains("code="));
    }
    let cookie = world.browser("acme", "ann@example.com").await;
    // A scope that the client has lost since is not granted.
    let code = world.auth_code(&cookie, &ASK).await;
    world.put_client("acme", "app", json!({"scopes": ["openid"]})).await;
    assert_eq!(world.redeem(&code, &[]).await.json()["scope"], "openid");
    // A client that was deleted and created again is another client.
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "openid")])).await;
    world.delete_client("acme", "app").await;
    world.put_client("acme", "app", json!({"redirect_uris": [CALLBACK], "scopes": ["openid"]})).await;
    assert!(is_dead(&world.redeem(&code, &[]).await));
    world.end().await;
}

/// A client that knows people by their address. Sessions that exist go on.
#[tokio::test]
async fn an_unconfirmed_address_gets_no_grant_and_ends_no_session() {
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    let session = world.session("acme", "ann@example.com").await;
    let cookie = world.browser("acme", "ann@example.com").await;
    let code = world.auth_code(&cookie, &ASK).await;
    for client in ["web", "app"] {
        world.put_client("acme", client, json!({"require_verified_email": true})).await;
    }
    assert_eq!(world.refresh(&session.refresh).await.status, 200);
    assert!(is_dead(&world.redeem(&code, &[]).await));
    let quiet = super::sent(&world.authorize(&cookie, &with(&ASK, &[("prompt", "none")])).await);
    assert_eq!(super::value(&quiet, "error"), Some("interaction_required"));
    let login = async |password| world.try_login("acme", "ann@example.com", password).await.refusal();
    assert_eq!(login(PASSWORD).await, (403, "email_unverified".to_owned()));
    assert_eq!(login("wrong").await, (401, "invalid_credentials".to_owned()), "strangers learn nothing");
    let bob = world.register("acme", "bob@example.com").await.json();
    assert!(bob["user"]["id"].is_string() && bob.get("access_token").is_none(), "{bob}");
    world.sql("UPDATE users SET email_verified = true").await;
    world.login("acme", "ann@example.com").await;
    world.tokens_for_app(&cookie).await;
    world.end().await;
}

/// A tenant with its own issuer issues tokens under that name. Its codes are only valid there.
#[tokio::test]
async fn a_tenant_with_its_own_issuer_issues_tokens_under_its_name() {
    let world = World::with_apps().await;
    world.put_tenant("acme", json!({"settings": {"issuerMode": "path"}})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let issuer = format!("{ISSUER}/t/acme");
    let params = super::sent(&world.authorize(&cookie, &ASK).await);
    assert_eq!(super::value(&params, "iss"), Some(issuer.as_str()));
    let code = super::value(&params, "code").unwrap();
    let params = [
        ("grant_type", "authorization_code"),
        ("client_id", "app"),
        ("redirect_uri", CALLBACK),
        ("code_verifier", VERIFIER),
        ("code", code),
    ];
    let wrong = world.form("/t/local/oauth2/token", &[], &params).await;
    assert_eq!(oauth_error(&wrong), (401, "invalid_client".to_owned()), "it has no such client");
    let tokens = TokenPair::of(&world.form("/t/acme/oauth2/token", &[], &params).await);
    assert_eq!(tokens.claims().iss, issuer);
    let own = hellojohn_control::documents::KeySet::Tenant(slug("acme"));
    assert_eq!(crate::world::part(&tokens.access, 0)["kid"], world.key(&own).kid.as_str());
    world.end().await;
}

/// OpenID Connect Core §11: a logout ends the tokens of the session, but not offline access.
#[tokio::test]
async fn offline_access_continues_after_the_logout() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world
        .sql(
            "INSERT INTO consents (tenant, user_id, client_uuid, client_id, scopes, granted_at, updated_at) \
        SELECT 'acme', id, gen_random_uuid(), 'x', ARRAY['x'], now(), now() FROM users",
        )
        .await;
    let online = world.tokens_for_app(&cookie).await;
    world.sql("UPDATE consents SET scopes = ARRAY['offline_access', 'openid', 'profile']").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "openid offline_access")])).await;
    let offline = TokenPair::of(&world.redeem(&code, &[]).await);
    assert_eq!(world.log_out_browser(&cookie).await.status, 204);
    assert_eq!(world.refresh(&online.refresh).await.status, 401);
    assert_eq!(world.get("/v1/me", &online.access).await.status, 401);
    assert_eq!(world.refresh(&offline.refresh).await.status, 200);
    world.end().await;
}
