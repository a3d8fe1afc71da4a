//! Second factors of browser sessions.

use axum::http::header;
use serde_json::json;

use super::{Enrolled, TestAnswer, TokenPair, World, mfa_token, refused};
use crate::sessions::browser::{cookie_of, credentials};

const CHALLENGE: &str = "/v1/mfa/totp/challenge";
const JSON: (&str, &str) = ("content-type", "application/json");
const TOKENS: &str = "SELECT count(*) FROM token_families";
const BROWSERS: &str = "SELECT count(*) FROM browser_sessions";

impl World {
    async fn half_browser(&self, holder: &Enrolled) -> String {
        let mut body = credentials(holder.tenant, holder.email);
        body["return_to"] = json!("/account");
        let answer = self.log_in_browser_with(&body, "").await;
        assert!(answer.header("set-cookie").is_none(), "half a login is no session");
        mfa_token(&answer)
    }

    async fn second_browser(&self, token: &str, code: &str) -> TestAnswer {
        self.browse(CHALLENGE, &[JSON], &json!({"mfa_token": token, "code": code}).to_string()).await
    }
}

/// The first step decides whether a login yields tokens or a browser session. The second step cannot change it.
#[tokio::test]
async fn a_half_login_ends_as_what_it_was_begun_for() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let tokens = world.count(TOKENS).await;
    let half = world.half_browser(&ann).await;
    let answer = world.second_browser(&half, &world.next_code(&ann.secret)).await;
    assert_eq!(answer.json(), json!({"return_to": "/account"}), "a cookie and no tokens");
    let cookie = cookie_of(&answer);
    assert_eq!(world.browser_session(&cookie).await.unwrap().amr, ["pwd", "otp", "mfa"]);
    assert_eq!((world.count(TOKENS).await, world.count(BROWSERS).await), (tokens, 1));
    let again = world.second_browser(&half, &world.next_code(&ann.secret)).await;
    assert_eq!(again.refusal(), refused("invalid_mfa_token"));

    let half = world.first_step(&ann).await;
    let answer = world.second_browser(&half, &world.next_code(&ann.secret)).await;
    assert!(answer.header("set-cookie").is_none() && !TokenPair::of(&answer).refresh.is_empty());
    assert_eq!(world.count(BROWSERS).await, 1, "tokens and no cookie");
    world.end().await;
}

#[tokio::test]
async fn a_long_return_to_survives_the_second_step() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let mut body = credentials(ann.tenant, ann.email);
    body["return_to"] = json!(format!("/account?{}", "a".repeat(8000)));
    let half = mfa_token(&world.log_in_browser_with(&body, "").await);
    let answer = world.second_browser(&half, &world.next_code(&ann.secret)).await;
    assert_eq!(answer.json()["return_to"], body["return_to"]);
    world.end().await;
}

/// The second step sets a cookie, so it checks the origin. A refused request leaves the pending login valid.
#[tokio::test]
async fn the_second_half_of_a_browser_wants_a_page_of_our_own() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let half = world.half_browser(&ann).await;
    let code = world.next_code(&ann.secret);
    let body = json!({"mfa_token": half, "code": code}).to_string();
    let evil = ("origin", "https://evil.example");
    let answer = world.browse(CHALLENGE, &[JSON, evil], &body).await;
    assert_eq!(answer.refusal(), (403, "csrf_refused".to_owned()));
    let answer = world.browse(CHALLENGE, &[("content-type", "text/plain")], &body).await;
    assert_eq!(answer.refusal(), (415, "unsupported_media_type".to_owned()));
    assert_eq!(world.count(BROWSERS).await, 0);
    cookie_of(&world.second_browser(&half, &code).await);
    // Logins for tokens accept any origin.
    let half = world.first_step(&ann).await;
    let body = json!({"mfa_token": half, "code": world.next_code(&ann.secret)}).to_string();
    TokenPair::of(&world.browse(CHALLENGE, &[evil], &body).await);
    world.end().await;
}

/// A login with a second factor also ends the browser's former session.
#[tokio::test]
async fn the_second_half_ends_the_session_that_came_with_it() {
    let world = World::new().await;
    world.register("acme", "eve@example.com").await;
    let ann = world.holder("acme", "ann@example.com").await;
    let old = world.browser("acme", "eve@example.com").await;
    let half = world.half_browser(&ann).await;
    assert!(world.browser_session(&old).await.is_some(), "half a login ends nothing");
    let body = |code: &str| json!({"mfa_token": half, "code": code}).to_string();
    let cookie = format!("hj_session={old}");
    let headers = [JSON, ("cookie", cookie.as_str())];
    let wrong = world.browse(CHALLENGE, &headers, &body(&world.wrong_code(&ann.secret))).await;
    assert_eq!(wrong.refusal(), refused("invalid_mfa_code"));
    assert!(world.browser_session(&old).await.is_some());
    let right = world.browse(CHALLENGE, &headers, &body(&world.next_code(&ann.secret))).await;
    let new = cookie_of(&right);
    assert!(world.browser_session(&old).await.is_none() && world.browser_session(&new).await.is_some());
    world.end().await;
}

/// A login in one request, with a code in the body or from a trusted device.
#[tokio::test]
async fn a_browser_shows_its_second_factor_in_one_step() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let mut body = credentials("acme", ann.email);
    body["mfa_code"] = json!(world.wrong_code(&ann.secret));
    assert_eq!(world.log_in_browser_with(&body, "").await.refusal(), refused("invalid_mfa_code"));
    body["mfa_code"] = json!(world.next_code(&ann.secret));
    let cookie = cookie_of(&world.log_in_browser_with(&body, "").await);
    assert_eq!(world.browser_session(&cookie).await.unwrap().amr, ["pwd", "otp", "mfa"]);

    let half = world.half_browser(&ann).await;
    let body = json!({"mfa_token": half, "code": world.next_code(&ann.secret), "remember_device": true});
    let answer = world.browse(CHALLENGE, &[JSON], &body.to_string()).await;
    let cookies: Vec<_> =
        answer.headers.get_all(header::SET_COOKIE).iter().map(|one| one.to_str().unwrap()).collect();
    assert_eq!(cookies.len(), 2, "the session and the device");
    let device = cookies.iter().find(|one| one.starts_with("hj_device=")).unwrap().split(';').next().unwrap();
    let plain = credentials("acme", ann.email).to_string();
    let trusted = world.browse("/v1/session/login", &[JSON, ("cookie", device)], &plain).await;
    let cookie = cookie_of(&trusted);
    assert_eq!(world.browser_session(&cookie).await.unwrap().amr, ["pwd"], "a trusted device is no factor");
    world.end().await;
}

/// Changing the second factor ends browser sessions.
#[tokio::test]
async fn a_change_of_the_second_factor_ends_browsers() {
    let world = World::new().await;
    let tokens = world.session("acme", "ann@example.com").await;
    let cookie = world.browser("acme", "ann@example.com").await;
    let answer = world.enroll(&tokens.access, &json!({})).await;
    let secret = super::text_of(&answer.json(), "secret_base32");
    assert!(world.browser_session(&cookie).await.is_some(), "a secret that waits changes nothing");
    assert_eq!(world.verify(&tokens.access, &world.code(&secret)).await.status, 200);
    assert_eq!(world.browser_session(&cookie).await, None);

    let mut body = credentials("acme", "ann@example.com");
    body["mfa_code"] = json!(world.next_code(&secret));
    let cookie = cookie_of(&world.log_in_browser_with(&body, "").await);
    let both = json!({"password": super::PASSWORD, "code": world.next_code(&secret)});
    assert_eq!(world.with_token("/v1/mfa/totp/disable", &tokens.access, &both).await.status, 204);
    assert_eq!(world.browser_session(&cookie).await, None);
    world.end().await;
}
