//! What a client's `exceptions` allow, and the response mode `fragment`.

mod audience;
mod former_subject;

use std::time::Duration;

use hellojohn_control::ClientId;
use hellojohn_http::server::edge::Connection;
use hellojohn_service::{Code, IdempotencyKey};
use serde_json::{Value, json};

use super::{ASK, CALLBACK, basic, encoded, query, value, with};
use crate::world::{Choice, TestAnswer, World, call, context, slug};

const SERVER: &str = "/v1/admin/tenants/acme/clients/server";
const SHORT: &str = "secret";
const HOME: &str = "192.0.2.1";

fn short_secret(allowed: bool) -> Value {
    json!({"exceptions": {"short_secret": allowed}})
}

async fn write(world: &World, admin: &str, method: &str, path: &str, body: &Value) -> TestAnswer {
    world.send(call(method, path, Some(admin), &body.to_string())).await
}

/// The status of a token request of the client `server`, from this IP address.
async fn token_status(world: &World, tenant: &str, ip: &str, secret: &str) -> u16 {
    let form = encoded(&[("grant_type", "client_credentials"), ("tenant_id", tenant)]);
    let mut request = call("POST", "/oauth2/token", None, &form);
    request.headers_mut().insert("authorization", basic("server", secret).parse().unwrap());
    request.headers_mut().insert("content-type", "application/x-www-form-urlencoded".parse().unwrap());
    request.extensions_mut().insert(Connection { peer: format!("{ip}:1").parse().unwrap(), tls: false });
    world.send(request).await.status.as_u16()
}

fn location(answer: &TestAnswer) -> &str {
    assert_eq!(answer.status, 303, "{}", answer.text());
    answer.header("location").unwrap()
}

/// The code among the parameters that follow `start` in the redirect.
fn code_after(answer: &TestAnswer, start: &str) -> String {
    let location = location(answer);
    let params = query(location.strip_prefix(start).unwrap_or_else(|| panic!("{location}")));
    value(&params, "code").unwrap_or_else(|| panic!("{location}")).to_owned()
}

#[tokio::test]
async fn the_digest_of_a_secret_is_refused_with_and_without_the_exception() {
    const DIGEST: &str = "$pbkdf2-sha512$310000$c8p78n7pUMln0jzvd4aK4Q$9f86d081884c7d659a2feaa0c55ad015";
    let world = World::with_apps().await;
    let (admin, brought) = (world.admin().await, json!({"client_secret": DIGEST}));
    let rotation = format!("{SERVER}/secret");
    for allows_short in [false, true] {
        world.put_client("acme", "server", short_secret(allows_short)).await;
        for (method, path) in [("PUT", SERVER), ("POST", rotation.as_str())] {
            let refused = write(&world, &admin, method, path, &brought).await;
            assert_eq!(refused.errors(), ["client_secret: invalid_value"], "{method}");
        }
        assert_eq!(token_status(&world, "acme", HOME, DIGEST).await, 401);
    }
    world.end().await;
}

#[tokio::test]
async fn a_short_secret_works_only_with_its_exception() {
    let world = World::with_apps().await;
    let admin = world.admin().await;
    let (route, brought) = (format!("{SERVER}/secret"), json!({"client_secret": SHORT}));
    assert_eq!(
        write(&world, &admin, "POST", &route, &brought).await.errors(),
        ["client_secret: out_of_range"]
    );
    world.put_client("acme", "server", short_secret(true)).await;
    assert_eq!(write(&world, &admin, "POST", &route, &brought).await.status, 200);
    assert!(
        world.plane.view().tenant(&slug("acme")).unwrap().clients.get("server").unwrap().secrets[0]
            .hash
            .is_slow()
    );
    assert_eq!(write(&world, &admin, "PUT", SERVER, &brought).await.status, 200, "it is the stored one");
    assert_eq!(token_status(&world, "acme", HOME, SHORT).await, 200);
    assert_eq!(token_status(&world, "acme", HOME, "Secret").await, 401);

    world.put_client("acme", "server", short_secret(false)).await;
    assert_eq!(token_status(&world, "acme", HOME, SHORT).await, 401);
    assert_eq!(write(&world, &admin, "PUT", SERVER, &brought).await.status, 422);

    world.put_client("acme", "server", short_secret(true)).await;
    let (generated, hashed) = (world.secret("acme", "server").await, world.hashes.begun());
    assert_eq!(token_status(&world, "acme", HOME, &generated).await, 200);
    assert_eq!(token_status(&world, "acme", HOME, SHORT).await, 401);
    assert_eq!(world.hashes.begun(), hashed, "a generated secret needs no slow hash");
    world.end().await;
}

#[tokio::test]
async fn wrong_short_secrets_are_limited_and_the_application_goes_on() {
    let env = vec![("RATE_ENABLED", "1".to_owned()), ("RATE_LOGIN_LIMIT", "2".to_owned())];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.wait_for_newest_format().await;
    let client = json!({"client_type": "confidential", "grant_types": ["client_credentials"],
        "exceptions": {"short_secret": true}, "client_secret": SHORT});
    assert_eq!(write(&world, &world.admin().await, "PUT", SERVER, &client).await.status, 201);
    assert_eq!(token_status(&world, "acme", HOME, SHORT).await, 200);
    for stranger in ["192.0.2.2", "192.0.2.3"] {
        assert_eq!(token_status(&world, "acme", stranger, "guess").await, 401);
    }
    let hashed = world.hashes.begun();
    for guess in ["guess", SHORT] {
        assert_eq!(token_status(&world, "acme", "192.0.2.4", guess).await, 429, "{guess}");
    }
    assert_eq!(token_status(&world, "acme", HOME, SHORT).await, 200);
    // An attacker at the application's IP address cannot tell the right guess either.
    for guess in ["guess", SHORT] {
        assert_eq!(token_status(&world, "acme", HOME, guess).await, 429, "{guess}");
    }
    assert_eq!(world.hashes.begun(), hashed, "nothing is hashed");
    world.clock.advance(Duration::from_secs(15 * 60));
    assert_eq!(token_status(&world, "acme", HOME, SHORT).await, 200);
    world.end().await;
}

#[tokio::test]
async fn the_fingerprint_of_a_request_with_a_short_secret_is_slow() {
    let world = World::with_apps().await;
    world.put_client("acme", "server", short_secret(true)).await;
    let (acme, server) = (slug("acme"), ClientId::parse("server").unwrap());
    let rotate = async |secret: Option<&str>| {
        let [key, method, path, body_hash] = ["k", "POST", "/", "fast"].map(str::to_owned);
        let context = context().with_idempotency_key(Some(IdempotencyKey::new(key, method, path, body_hash)));
        let service = &world.state.control_plane;
        let rotated = service.rotate_client_secret(&context, &acme, &server, 0, secret.map(Into::into)).await;
        rotated.map(|_| context.was_replayed()).map_err(|error| error.code())
    };
    assert_eq!(rotate(Some(SHORT)).await, Ok(false));
    assert_eq!(rotate(Some(SHORT)).await, Ok(true));
    // Without a short secret the fast hash is compared, and the cluster does not have it.
    assert_eq!(rotate(None).await, Err(Code::IdempotencyKeyReused));
    world.end().await;
}

#[tokio::test]
async fn files_with_a_short_secret_are_applied_once() {
    let world = World::with_apps().await;
    let admin = world.admin().await;
    let files = |allowed: bool| {
        json!({"clients": {"server": {"client_type": "confidential", "grant_types": ["client_credentials"],
            "exceptions": {"short_secret": allowed}, "client_secret": SHORT}}})
    };
    let route = "/v1/admin/tenants/shop/apply";
    let refused = write(&world, &admin, "POST", route, &json!({"files": files(false)})).await;
    assert_eq!(refused.errors(), ["files.clients.server.client_secret: out_of_range"]);
    let applied = write(&world, &admin, "POST", route, &json!({"files": files(true)})).await;
    assert_eq!(applied.status, 204, "{}", applied.text());
    assert_eq!(token_status(&world, "shop", HOME, SHORT).await, 200);

    let plans =
        write(&world, &admin, "POST", "/v1/admin/plan", &json!({"tenants": {"shop": files(true)}})).await;
    let plan = plans.json()["items"][0].clone();
    assert_eq!((&plan["changes"], &plan["problems"]), (&json!([]), &json!([])));
    let secrets = || world.plane.view().tenant(&slug("shop")).unwrap().clients["server"].secrets.clone();
    let before = secrets();
    assert_eq!(write(&world, &admin, "POST", route, &json!({"files": files(true)})).await.status, 204);
    assert_eq!(secrets(), before);
    world.end().await;
}

#[tokio::test]
async fn a_code_goes_below_a_prefix_or_to_an_own_scheme_and_nowhere_else() {
    let world = World::with_apps().await;
    let patterns = ["https://app.example/shop/*", "myapp://callback"];
    world.put_client("acme", "app", json!({"exceptions": {"redirect_uris": patterns}})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    for (uri, joint) in [("https://app.example/shop/cart?item=7", '&'), ("myapp://callback", '?')] {
        let answer = world.authorize(&cookie, &with(&ASK, &[("redirect_uri", uri)])).await;
        let code = code_after(&answer, &format!("{uri}{joint}"));
        assert_eq!(world.redeem(&code, &[("redirect_uri", uri)]).await.status, 200, "{uri}");
    }
    for uri in [
        "https://app.example/shop/../admin",
        "https://app.example/shopping",
        "https://app.example:8443/shop/",
        "https://evil.example/shop/",
        "myapp://callback/other",
    ] {
        let answer = world.authorize(&cookie, &with(&ASK, &[("redirect_uri", uri)])).await;
        assert_eq!((answer.status.as_u16(), answer.header("location")), (400, None), "{uri}");
    }
    world.end().await;
}

#[tokio::test]
async fn a_logout_returns_below_a_prefix() {
    let world = World::with_apps().await;
    let exceptions = json!({"post_logout_redirect_uris": ["https://app.example/shop/*"]});
    world.put_client("acme", "app", json!({"exceptions": exceptions})).await;
    let log_out = async |uri: &str| {
        let params =
            [("client_id", "app"), ("tenant_id", "acme"), ("post_logout_redirect_uri", uri), ("state", "s")];
        world.visitor().open(&format!("/oauth2/logout?{}", encoded(&params))).await.answer
    };
    assert_eq!(
        location(&log_out("https://app.example/shop/bye").await),
        "https://app.example/shop/bye?state=s"
    );
    for uri in ["https://app.example/shop/../bye", "https://evil.example/shop/bye"] {
        assert_eq!(log_out(uri).await.header("location"), None, "{uri}");
    }
    world.end().await;
}

/// OAuth 2.0 Multiple Response Type Encoding Practices §2.1.
#[tokio::test]
async fn a_response_is_in_the_fragment_if_the_client_lists_that_mode() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let ask = async |uri: &str| {
        world.authorize(&cookie, &with(&ASK, &[("response_mode", "fragment"), ("redirect_uri", uri)])).await
    };
    let refused = ask(CALLBACK).await;
    assert!(location(&refused).contains("error=invalid_request"), "{}", location(&refused));

    let patch = json!({"response_modes": ["query", "fragment"],
        "exceptions": {"redirect_uris": ["https://app.example/shop/*"]}});
    world.put_client("acme", "app", patch).await;
    for (uri, joint) in [(CALLBACK, '#'), ("https://app.example/shop/#/orders", '&')] {
        let code = code_after(&ask(uri).await, &format!("{uri}{joint}"));
        assert_eq!(world.redeem(&code, &[("redirect_uri", uri)]).await.status, 200, "{uri}");
    }
    world.end().await;
}
