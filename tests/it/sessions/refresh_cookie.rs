//! Clients whose refresh token travels in a cookie.

use serde_json::{Value, json};

use super::logout::ENDED_WITH_DENIAL;
use crate::world::{Choice, PASSWORD, TestAnswer, TokenPair, World, call};

const APP: &str = "https://app.id.example";
/// The origin of another tenant's client, which has a refresh cookie too.
const OTHER: &str = "https://other.id.example";
const LOGIN: &str = "/v1/auth/login";
const REFRESH: &str = "/v1/auth/refresh";
const LOGOUT: &str = "/v1/auth/logout";
const CREDENTIALS: &str = "access-control-allow-credentials";

async fn world_with_cookies() -> World {
    let env = vec![("REGISTER_AUTO_LOGIN", "1".to_owned())];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.wait_for_newest_format().await;
    for (tenant, origin) in [("acme", APP), ("local", OTHER)] {
        world.put_client(tenant, "web", json!({"refresh_cookie": true, "allowed_origins": [origin]})).await;
    }
    world.services.origins.refresh(&world.plane.view());
    world
}

fn client() -> Value {
    json!({"tenant_id": "acme", "client_id": "web"})
}

fn ann() -> Value {
    json!({"tenant_id": "acme", "client_id": "web", "email": "ann@example.com", "password": PASSWORD})
}

async fn fetch(world: &World, path: &str, headers: &[(&'static str, &str)], body: &Value) -> TestAnswer {
    let mut request = call("POST", path, None, &body.to_string());
    for (name, value) in headers {
        request.headers_mut().insert(*name, value.parse().unwrap());
    }
    world.send(request).await
}

/// The cookie as a browser sends it back. The body must not have its token.
#[track_caller]
fn cookie_of(answer: &TestAnswer) -> String {
    assert!(answer.status.is_success() && answer.json()["refresh_token"].is_null(), "{}", answer.text());
    let (cookie, attributes) = answer.header("set-cookie").unwrap().split_once(';').unwrap();
    assert!(cookie.starts_with("__Host-hj_refresh.acme.web=hjr_"), "{cookie}");
    assert!(attributes.ends_with("; HttpOnly; SameSite=Strict; Secure") && !attributes.contains("Max-Age=0"));
    cookie.to_owned()
}

#[tokio::test]
async fn a_refresh_cookie_carries_a_session_from_registration_to_logout() {
    let world = world_with_cookies().await;
    cookie_of(&fetch(&world, "/v1/auth/register", &[("origin", APP)], &ann()).await);
    let first = cookie_of(&fetch(&world, LOGIN, &[("origin", APP)], &ann()).await);
    let refreshed = fetch(&world, REFRESH, &[("origin", APP), ("cookie", &first)], &client()).await;
    assert_ne!(cookie_of(&refreshed), first);
    assert_eq!(refreshed.header(CREDENTIALS), Some("true"));
    assert_eq!(fetch(&world, REFRESH, &[("origin", APP)], &client()).await.status, 401);

    let bearer = format!("Bearer {}", TokenPair::of(&refreshed).access);
    let change = json!({"current_password": PASSWORD, "new_password": "seven quiet lanterns"});
    let cookie = cookie_of(
        &fetch(&world, "/v1/me/password", &[("origin", APP), ("authorization", &bearer)], &change).await,
    );
    let page = [("origin", APP), ("cookie", cookie.as_str())];
    let logout = fetch(&world, LOGOUT, &page, &client()).await;
    assert!(
        logout.header("set-cookie").unwrap().starts_with("__Host-hj_refresh.acme.web=; Path=/; Max-Age=0;")
    );
    assert_eq!(fetch(&world, REFRESH, &page, &client()).await.refusal().1, "invalid_refresh_token");
    world.end().await;
}

#[tokio::test]
async fn a_logout_ends_the_sessions_of_the_cookie_and_the_access_token_in_one_transaction() {
    let world = world_with_cookies().await;
    let cookie = cookie_of(&fetch(&world, "/v1/auth/register", &[("origin", APP)], &ann()).await);
    let other = fetch(&world, LOGIN, &[("origin", APP)], &ann()).await;
    let bearer = format!("Bearer {}", TokenPair::of(&other).access);
    let headers = [("origin", APP), ("cookie", cookie.as_str()), ("authorization", bearer.as_str())];
    assert_eq!(fetch(&world, LOGOUT, &headers, &client()).await.status, 204);
    assert_eq!(world.count(ENDED_WITH_DENIAL).await, 2);
    world.end().await;
}

#[tokio::test]
async fn only_the_pages_of_its_client_use_or_set_a_refresh_cookie() {
    let world = world_with_cookies().await;
    let planted = fetch(&world, "/v1/auth/register", &[("origin", OTHER)], &ann()).await;
    assert_eq!((planted.status.as_u16(), planted.header("set-cookie")), (201, None));
    assert!(planted.json()["refresh_token"].is_null());
    let cookie = cookie_of(&world.post(LOGIN, &ann()).await);
    for (origin, site) in [(OTHER, "same-site"), ("null", "same-site"), (APP, "cross-site")] {
        let page = [("origin", origin), ("sec-fetch-site", site), ("cookie", cookie.as_str())];
        for (path, body) in [(LOGIN, ann()), (REFRESH, client()), (LOGOUT, client())] {
            assert_eq!(
                fetch(&world, path, &page, &body).await.refusal().1,
                "csrf_refused",
                "{origin} {path}"
            );
        }
    }
    let page = [("origin", APP), ("cookie", cookie.as_str())];
    let cookie = cookie_of(&fetch(&world, REFRESH, &page, &client()).await);
    let page = [("origin", APP), ("cookie", cookie.as_str())];
    assert_eq!(fetch(&world, "/v1/session/logout", &page, &json!({})).await.header(CREDENTIALS), None);

    // Otherwise a script could now turn the cookie into a token that it can read.
    world.put_client("acme", "web", json!({"refresh_cookie": false})).await;
    world.services.origins.refresh(&world.plane.view());
    let refused = fetch(&world, REFRESH, &page, &client()).await;
    assert_eq!(refused.errors(), ["refresh_token: required"]);
    assert_eq!(refused.header(CREDENTIALS), None);
    world.end().await;
}

#[tokio::test]
async fn a_page_with_a_refresh_cookie_cannot_use_a_trusted_device() {
    let world = world_with_cookies().await;
    let holder = world.holder("acme", "ann@example.com").await;
    let token = world.post(LOGIN, &ann()).await.json()["mfa_token"].clone();
    let proof = json!({"mfa_token": token, "code": world.next_code(&holder.secret), "remember_device": true});
    let passed = world.post("/v1/mfa/totp/challenge", &proof).await;
    cookie_of(&passed);
    let device = passed.headers.get_all("set-cookie").iter().nth(1).unwrap();
    let device = device.to_str().unwrap().split(';').next().unwrap();

    world.put_client("acme", "web", json!({"refresh_cookie": false})).await;
    assert!(fetch(&world, LOGIN, &[("cookie", device)], &ann()).await.json()["access_token"].is_string());
    let borrowed = fetch(&world, LOGIN, &[("origin", OTHER), ("cookie", device)], &ann()).await;
    assert_eq!(borrowed.json()["mfa_required"], true);
    world.end().await;
}
