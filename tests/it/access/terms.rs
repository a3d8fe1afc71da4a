//! Users accept the tenant's terms in the login.

use std::time::Duration;

use serde_json::json;

use crate::cli::import::{ran_with, serve};
use crate::login::ANN;
use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};
use crate::world::{PASSWORD, TestAnswer, TokenPair, World, text_of};

const URL: &str = "https://acme.example/terms";
const NEW: &str = "quartz lantern meadow";
const ACCEPTANCES: &str = "SELECT count(*) FROM terms_acceptances";

impl World {
    pub(crate) async fn set_terms(&self, version: Option<&str>) {
        self.wait_for_newest_format().await;
        self.set(json!({"terms": version.map(|version| json!({"version": version, "url": URL}))})).await;
    }

    /// Logs in with the usual password, up to the terms.
    pub(super) async fn terms_token(&self, email: &str) -> String {
        token_in(&self.try_login("acme", email, PASSWORD).await)
    }

    pub(super) async fn answer_terms(&self, token: &str, version: &str) -> TestAnswer {
        self.post("/v1/auth/terms", &json!({"terms_token": token, "terms_version": version})).await
    }
}

fn token_in(response: &TestAnswer) -> String {
    assert_eq!(response.refusal(), (403, "terms_required".to_owned()));
    assert_eq!(response.json()["terms_url"], URL);
    text_of(&response.json(), "terms_token")
}

/// Follows `sent` to the terms, and accepts them.
async fn accept_page(browser: &mut PageBrowser<'_>, sent: &VisitedPage) {
    let page = browser.follow(sent).await;
    assert!(page.text().contains("Read the terms (version 1)"), "{}", page.text());
    assert!(!browser.is_logged_in("acme").await);
    assert_eq!(browser.submit(&page, &[("version", "0")]).await.answer.status, 409);
    browser.submit(&page, &[("version", "1")]).await;
    assert!(browser.is_logged_in("acme").await);
}

#[tokio::test]
async fn each_version_of_the_terms_is_accepted_once_and_stored() {
    let world = World::new().await;
    let id = world.make_user(ANN, true).await;
    let before = world.login("acme", ANN).await;
    world.set_terms(Some("1")).await;
    assert_eq!(world.get("/v1/me", &before.access).await.status, 200, "a running session continues");

    let token = world.terms_token(ANN).await;
    let password = json!({"password_token": token, "new_password": NEW});
    assert_eq!(world.post("/v1/auth/new-password", &password).await.refusal().1, "invalid_mfa_token");
    assert_eq!(token_in(&world.answer_terms(&token, "0").await), token);
    assert_eq!(world.count(ACCEPTANCES).await, 0);
    let tokens = TokenPair::of(&world.answer_terms(&token, "1").await);
    assert!(world.get("/v1/me/export", &tokens.access).await.text().contains(URL));
    assert_eq!(world.answer_terms(&token, "1").await.refusal().1, "invalid_mfa_token");
    world.login("acme", ANN).await;

    world.set_terms(Some("2")).await;
    let expired = world.terms_token(ANN).await;
    world.clock.advance(Duration::from_secs(301));
    assert_eq!(world.answer_terms(&expired, "2").await.refusal().1, "invalid_mfa_token");
    let listed = world.on_user("GET", &id, "/terms").await.json();
    assert_eq!((&listed["pending_version"], &listed["items"][0]["version"]), (&json!("2"), &json!("1")));
    let (url, _) = serve(world.router.clone(), &[]).await;
    let (directory, bearer) = (tempfile::tempdir().unwrap(), world.root());
    let command = format!("hellojohn users terms --tenant acme {ANN}");
    let run = ran_with(&url, directory.path(), &command, &[("HELLOJOHN_BEARER", bearer.as_str())]).await;
    assert!(run.out.contains(URL) && run.err.contains("version 2"), "{}{}", run.out, run.err);
    for (action, rows) in [
        ("SELECT count(*) FROM audit_events WHERE action = 'user.terms_accept'", 1),
        ("SELECT count(*) FROM audit_events WHERE action = 'user.terms_required'", 2),
    ] {
        assert_eq!(world.count(action).await, rows, "{action}");
    }
    world.end().await;
}

#[tokio::test]
async fn the_terms_come_after_the_second_factor_and_a_demanded_password() {
    let world = World::new().await;
    world.make_user(ANN, true).await;
    let secret = world.enrol_totp(&world.login("acme", ANN).await.access).await;
    world.demand_password(ANN).await;
    world.set_terms(Some("1")).await;
    let mfa_token = text_of(&world.try_login("acme", ANN, PASSWORD).await.json(), "mfa_token");
    assert_eq!(world.answer_terms(&mfa_token, "1").await.refusal().1, "invalid_mfa_token");
    let challenge = json!({"mfa_token": mfa_token, "code": world.next_code(&secret)});
    let token = text_of(&world.post("/v1/mfa/totp/challenge", &challenge).await.json(), "password_token");
    assert_eq!(world.answer_terms(&token, "1").await.refusal().1, "invalid_mfa_token");
    let token = token_in(&world.set_new_password(&token, NEW).await);
    let tokens = TokenPair::of(&world.answer_terms(&token, "1").await);
    assert_eq!(tokens.claims().amr, ["pwd", "otp", "mfa"]);
    world.end().await;
}

#[tokio::test]
async fn a_registration_and_an_invitation_end_with_the_terms() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    world.set_terms(Some("1")).await;
    let mut browser = world.visitor();
    let fields = [("email", ANN), ("password", PASSWORD), ("given_name", "Ann")];
    let sent = browser.use_page("/register?tenant_id=acme&client_id=web", &fields).await;
    Box::pin(accept_page(&mut browser, &sent)).await;

    let token = Box::pin(world.shown_invitation_token("bob@example.com")).await;
    browser = world.visitor();
    let fields = [("token", token.as_str()), ("new_password", NEW)];
    let sent = browser.use_page(&format!("/reset?token={token}"), &fields).await;
    Box::pin(accept_page(&mut browser, &sent)).await;
    assert_eq!(world.count(ACCEPTANCES).await, 2);
    drop(browser);
    mailing.end().await;
}

#[tokio::test]
async fn a_device_is_trusted_in_a_login_with_terms_and_does_not_skip_them() {
    let world = World::with_apps().await;
    let ann = world.holder("acme", ANN).await;
    world.set_terms(Some("1")).await;
    let mfa_token = text_of(&world.try_login("acme", ANN, PASSWORD).await.json(), "mfa_token");
    let proof =
        json!({"mfa_token": mfa_token, "code": world.next_code(&ann.secret), "remember_device": true});
    let answer = world.post("/v1/mfa/totp/challenge", &proof).await;
    token_in(&answer);
    assert!(answer.header("set-cookie").is_some_and(|cookie| cookie.contains("hj_device=")));

    let mut browser = world.visitor();
    let login = browser.open("/t/acme/login").await;
    let sent = browser.submit_login(&login, ANN).await;
    let page = browser.follow(&sent).await;
    browser.submit(&page, &[("code", &world.next_code(&ann.secret)), ("remember_device", "1")]).await;
    // The next login needs no code, but still the terms.
    let login = browser.open("/t/acme/login").await;
    let sent = browser.submit_login(&login, ANN).await;
    Box::pin(accept_page(&mut browser, &sent)).await;
    drop(browser);
    world.end().await;
}
