//! The code by email that follows the password of a user without a second factor.

use serde_json::{Value, json};

use super::ANN;
use crate::oauth::{ASK, encoded};
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, TestAnswer, TokenPair, World};

async fn switch_on(world: &World) {
    world.wait_for_newest_format().await;
    world.set(json!({"logins": {"mailCodeAfterPassword": true}})).await;
}

async fn begin(world: &World, email: &str) -> Value {
    world.try_login("acme", email, PASSWORD).await.json()
}

async fn finish(world: &World, pending: &Value, code: &str) -> TestAnswer {
    let body = json!({"mfa_token": pending["mfa_token"], "mail_code": code, "remember_device": true});
    world.post("/v1/mfa/totp/challenge", &body).await
}

#[tokio::test]
async fn a_code_after_the_password_works_once_and_is_no_second_factor() {
    let mailing = Mailing::with_ways(json!({})).await;
    let world = &mailing.world;
    switch_on(world).await;
    let (guessed, first, second) =
        (begin(world, ANN).await, begin(world, ANN).await, begin(world, ANN).await);
    assert_eq!(first["methods"], json!(["mail_code"]));
    let code = mailing.delivered(1).await[0].code();
    for _ in 0..5 {
        assert_eq!(finish(world, &guessed, "0000-0000").await.refusal().1, "invalid_mfa_code");
    }
    assert_eq!(finish(world, &guessed, &code).await.refusal().1, "invalid_mfa_token");

    let passed = finish(world, &first, &code.to_lowercase()).await;
    let tokens = TokenPair::of(&passed);
    assert_eq!(tokens.claims().amr, ["pwd"]);
    assert_eq!(tokens.claims().acr.as_deref(), Some("loa:1"));
    assert_eq!(passed.header("set-cookie"), None);
    assert_eq!(world.count("SELECT count(*) FROM trusted_devices").await, 0);
    assert_eq!(finish(world, &second, &code).await.refusal().1, "invalid_mfa_code");

    world.give_role("finance").await;
    for logins in [json!({"twoFactorRoles": ["finance"]}), json!({"twoFactorRoles": [], "requireMfa": true})]
    {
        world.set(json!({"logins": logins})).await;
        assert_eq!(begin(world, ANN).await["code"], "unmet_authentication_requirements");
        assert_eq!(finish(world, &second, &code).await.refusal().1, "unmet_authentication_requirements");
        assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    }
    mailing.end().await;
}

#[tokio::test]
async fn the_hosted_page_asks_for_the_code_after_the_password() {
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    switch_on(world).await;
    let page = ann.reach_second_step().await;
    page.shows(200, "Enter the code we sent to ann@example.com");
    assert!(!page.text().contains("Recovery code") && !ann.is_logged_in("acme").await);
    let code = mailing.delivered(1).await[0].code();
    ann.submit(&page, &[("mail_code", "0000-0000")]).await.shows(401, "This code isn't right");
    assert_eq!(ann.submit(&page, &[("mail_code", &code)]).await.answer.status, 303);
    assert_eq!(world.id_token_of(&mut ann).await["amr"], json!(["pwd"]));

    world.set(json!({"logins": {"requireMfa": true}})).await;
    let silent = ann.open(&format!("/oauth2/authorize?{}&prompt=none", encoded(&ASK))).await;
    assert_eq!(silent.sent("error").as_deref(), Some("login_required"));
    mailing.end().await;
}

#[tokio::test]
async fn a_user_with_a_second_factor_gets_no_code_after_the_password() {
    let mailing = Mailing::with_ways(json!({})).await;
    let world = &mailing.world;
    switch_on(world).await;
    let earlier = begin(world, ANN).await;
    let code = mailing.delivered(1).await[0].code();
    // A number is a factor although this tenant sends no SMS. The statement leaves the code and its login in place.
    world.sql("INSERT INTO phone_numbers SELECT tenant, id, '+34600123456', true, now() FROM users").await;
    let later = begin(world, ANN).await;
    assert_eq!(later["methods"], json!(["recovery_code"]));
    for pending in [earlier, later] {
        assert_eq!(finish(world, &pending, &code).await.refusal().1, "invalid_mfa_code");
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_registration_logs_in_without_a_code_after_the_password() {
    let mailing = Mailing::with(&[("REGISTER_AUTO_LOGIN", "1")]).await;
    let world = &mailing.world;
    switch_on(world).await;
    assert!(world.register("acme", ANN).await.json()["access_token"].is_string());
    assert_eq!(begin(world, ANN).await["methods"], json!(["mail_code"]));
    mailing.end().await;
}
