//! The whole way from the application through the pages and back, with the keyboard alone.

use std::time::Duration;

use axum::http::Method;
use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};

use super::app::WELCOME;
use super::{BrowserTestNode, PASSWORD};
use crate::harness::browser::Browser;
use crate::harness::totp::totp;

const ANN: &str = "ann@example.com";

impl Browser {
    async fn log_in(&self) {
        self.reach("Log in").await;
        self.fill("Email address", ANN).await;
        self.fill("Password", PASSWORD).await;
        self.enter().await;
    }
}

/// Registration, consent, logout, login and second factor need neither mouse nor script, and load nothing from
/// other sites.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_page_works_with_the_keyboard_and_without_scripts() {
    let Some(browser) = Browser::start("the pages were not tried with a keyboard alone").await else {
        return;
    };
    let site = BrowserTestNode::start().await;
    browser.forbid_scripts().await;

    browser.open(&site.authorize(&[("scope", "openid email offline_access")])).await;
    browser.reach("Log in").await;
    browser.follow("Create an account").await;
    browser.reach("Create an account").await;
    browser.fill("First name", "Ann").await;
    browser.fill("Email address", ANN).await;
    browser.fill("Password", PASSWORD).await;
    browser.enter().await;
    browser.reach("Allow Bookshop to use your account?").await;
    browser.follow("Allow").await;
    browser.reach(WELCOME).await;
    let sent = site.app.take();
    assert_eq!((sent.method, sent.params["state"].as_str()), (Method::GET, "a state"));
    assert_eq!(sent.params["iss"], site.api.base());
    let tokens = site.redeem(&sent.params["code"]).await;
    assert!(tokens["id_token"].is_string() && tokens["refresh_token"].is_string(), "{tokens}");

    // With a session and a consent the browser returns at once.
    browser.open(&site.authorize(&[("scope", "openid email")])).await;
    browser.reach(WELCOME).await;
    site.app.take();
    browser.open(&site.at("/account?tenant_id=acme")).await;
    browser.follow("Log out").await;
    browser.reach("You are logged out").await;

    let (secret, recovery) = site.secure(ANN).await;
    let posted = site.authorize(&[("scope", "openid"), ("response_mode", "form_post")]);
    browser.open(&posted).await;
    browser.log_in().await;
    browser.reach("One more step").await;
    // The current code was used to confirm the factor.
    let next = SystemClock.now().plus(Duration::from_secs(30));
    browser.fill("6-digit code", &totp(&secret, next)).await;
    browser.enter().await;
    browser.arrive("/oauth2/authorize").await;
    browser.follow("Continue").await;
    browser.reach(WELCOME).await;
    let sent = site.app.take();
    assert_eq!(sent.method, Method::POST);
    site.redeem(&sent.params["code"]).await;

    browser.open(&site.authorize(&[("scope", "openid"), ("prompt", "login")])).await;
    browser.log_in().await;
    browser.reach("One more step").await;
    browser.unfold("I don't have my device").await;
    browser.fill("Recovery code", &recovery).await;
    browser.enter().await;
    browser.reach(WELCOME).await;
    site.redeem(&site.app.take().params["code"]).await;

    assert_eq!(browser.complaints().await, [""; 0]);
    let requests = browser.requests().await;
    assert!(requests.len() > 20 && requests.iter().all(|url| site.owns(url)), "{requests:?}");
}

/// The only script of the pages submits the answer of `response_mode=form_post`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn form_post_submits_itself() {
    let Some(browser) = Browser::start("an answer as a form was not posted").await else { return };
    let site = BrowserTestNode::start().await;
    site.register(ANN).await;
    browser.open(&site.authorize(&[("scope", "openid"), ("response_mode", "form_post")])).await;
    browser.log_in().await;
    browser.reach(WELCOME).await;
    let sent = site.app.take();
    assert_eq!(sent.method, Method::POST);
    site.redeem(&sent.params["code"]).await;
    assert_eq!(browser.complaints().await, [""; 0]);
}
