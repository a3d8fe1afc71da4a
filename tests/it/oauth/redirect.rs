//! Redirect URIs of authorization requests.

use serde_json::json;

use super::{ASK, CALLBACK, sent, value, with};
use crate::world::World;

/// Redirect URIs are compared exactly. Errors about other ones appear on our own page.
#[tokio::test]
async fn an_unregistered_redirect_uri_gets_no_answer() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    for uri in [
        "https://app.example/CB",
        "https://APP.example/cb",
        "https://app.example/cb/",
        "https://app.example/cb?x=1",
        "https://app.example/cb#f",
        "https://app.example/cb%20",
        "https://app.example/x/../cb",
        "https://app.example/%63b",
        "https://app.example:443/cb",
        "https://sub.app.example/cb",
        "https://app.example.evil.example/cb",
        "https://user@app.example/cb",
        "https://app.example\\@evil.example/cb",
        "https://evil.example\\.app.example/cb",
        "http://app.example/cb",
        "//app.example/cb",
        "javascript:alert(1)",
        "data:text/html,x",
        "https://app.example/cb ",
        " https://app.example/cb",
        "https://app.example/cb\u{0}",
        "https://app.example/cb\r\nx: y",
    ] {
        for more in [&[][..], &[("response_type", "token")], &[("scope", "nope")], &[("prompt", "none")]] {
            let answer = world.authorize(&cookie, &with(&with(&ASK, more), &[("redirect_uri", uri)])).await;
            assert_eq!((answer.status.as_u16(), answer.header("location")), (400, None), "{uri}");
            assert!(answer.header("content-type").unwrap().starts_with("text/html"));
            assert_eq!(answer.header("x-frame-options"), Some("DENY"));
        }
    }
    world.end().await;
}

/// RFC 8252 §7.3: for loopback addresses the port may differ, and nothing else.
#[tokio::test]
async fn a_loopback_redirect_uri_may_have_any_port() {
    let world = World::with_apps().await;
    let own = "http://127.0.0.1/cb";
    for client in ["app", "server"] {
        world.put_client("acme", client, json!({"redirect_uris": [own]})).await;
    }
    let cookie = world.log_in_browser("ann@example.com").await;
    let ask = async |client: &str, uri: &str| {
        world.authorize(&cookie, &with(&ASK, &[("client_id", client), ("redirect_uri", uri)])).await
    };
    let chosen = "http://127.0.0.1:49152/cb";
    let answer = ask("app", chosen).await;
    let location = answer.header("location").unwrap();
    assert!(location.starts_with(&format!("{chosen}?code=")), "{location}");
    let code = super::query(location.split_once('?').unwrap().1)[0].1.clone();
    // RFC 6749 §4.1.3: the token request repeats the address with its port.
    assert_eq!(world.redeem(&code, &[("redirect_uri", chosen)]).await.status, 200);
    for uri in [
        "http://localhost:49152/cb",
        "http://127.0.0.2:49152/cb",
        "http://127.0.0.1:49152/other",
        "http://127.0.0.1:49152/cb?x",
        "http://127.0.0.1:x/cb",
        "http://127.0.0.1:80@evil.example/cb",
        "https://127.0.0.1:49152/cb",
    ] {
        let answer = ask("app", uri).await;
        assert_eq!((answer.status.as_u16(), answer.header("location")), (400, None), "{uri}");
    }
    assert_eq!(ask("server", chosen).await.status, 400, "a server knows its address");
    world.end().await;
}

#[tokio::test]
async fn without_a_redirect_uri_the_only_registered_one_is_used() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let ask = with(&ASK, &[("redirect_uri", "")]);
    let params = sent(&world.authorize(&cookie, &ask).await);
    // RFC 6749 §4.1.3: then the token request needs no redirect URI either.
    let code = value(&params, "code").unwrap();
    assert_eq!(world.redeem(code, &[("redirect_uri", "")]).await.status, 200);
    world.put_client("acme", "app", json!({"redirect_uris": [CALLBACK, "https://app.example/other"]})).await;
    assert_eq!(world.authorize(&cookie, &ask).await.status, 400);
    world.put_client("acme", "app", json!({"redirect_uris": []})).await;
    assert_eq!(world.authorize(&cookie, &ask).await.status, 400);
    assert_eq!(world.authorize(&cookie, &ASK).await.status, 400, "and none is learned from a request");
    world.end().await;
}

#[tokio::test]
async fn an_unknown_or_disabled_client_gets_no_answer() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    for more in [
        ("client_id", "nobody"),
        ("client_id", ""),
        ("client_id", "../x"),
        ("tenant_id", "nowhere"),
        ("tenant_id", ".."),
    ] {
        let answer = world.authorize(&cookie, &with(&ASK, &[more])).await;
        assert!(matches!(answer.status.as_u16(), 400 | 404), "{more:?}");
        assert_eq!(answer.header("location"), None);
    }
    world.put_client("acme", "app", json!({"enabled": false})).await;
    let answer = world.authorize(&cookie, &ASK).await;
    assert_eq!((answer.status.as_u16(), answer.header("location")), (403, None));
    world.put_client("acme", "app", json!({"enabled": true})).await;
    world.put_tenant("acme", json!({"status": "suspended"})).await;
    let answer = world.authorize(&cookie, &ASK).await;
    assert_eq!((answer.status.as_u16(), answer.header("location")), (403, None));
    world.end().await;
}

/// The tenant comes from the path or from the parameter; otherwise it is the only one with such a client.
#[tokio::test]
async fn the_tenant_is_named_or_the_only_one_with_the_client() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let ask = with(&ASK, &[("tenant_id", "")]);
    assert!(value(&sent(&world.authorize(&cookie, &ask).await), "code").is_some());
    world.furnish_apps("local").await;
    assert_eq!(world.authorize(&cookie, &ask).await.status, 400);
    let below = format!("/t/acme/oauth2/authorize?{}", super::encoded(&ask));
    assert!(value(&sent(&world.follow(&cookie, &below).await), "code").is_some());
    let both = format!("/t/local/oauth2/authorize?{}", super::encoded(&ASK));
    assert_eq!(world.follow(&cookie, &both).await.status, 400, "two tenants are named");
    let answer = world.follow("", &below).await;
    let location = answer.header("location").unwrap();
    assert!(
        location.starts_with("../login?") && location.contains("return_to=%2Ft%2Facme%2Foauth2%2Fauthorize")
    );
    world.end().await;
}

/// No CORS: scripts of other sites cannot read answers of this endpoint.
#[tokio::test]
async fn the_authorization_endpoint_has_no_cors() {
    let world = World::with_apps().await;
    world.put_client("acme", "app", json!({"allowed_origins": ["https://app.example"]})).await;
    let mut request =
        crate::world::call("GET", &format!("/oauth2/authorize?{}", super::encoded(&ASK)), None, "");
    request.headers_mut().insert("origin", "https://app.example".parse().unwrap());
    let answer = world.send(request).await;
    assert_eq!(answer.header("access-control-allow-origin"), None);
    world.end().await;
}
