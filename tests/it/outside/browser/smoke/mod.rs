//! The journey that CI tries in a browser: a user has forgotten the password.

use super::app::WELCOME;
use super::{BrowserTestNode, PASSWORD};
use crate::harness::browser::Browser;

const ANN: &str = "ann@example.com";

/// The address once, the link, and the new password, which can be read while it is typed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_inputs_lead_to_the_application() {
    let Some(browser) = Browser::start("a forgotten password was not tried").await else { return };
    let site = BrowserTestNode::start().await;
    site.register(ANN).await;
    browser.open(&site.authorize(&[("scope", "openid"), ("prompt", "login")])).await;
    browser.fill("Email address", ANN).await;
    browser.follow("Forgot your password?").await;
    browser.follow("Send me a link").await;
    browser.reach("Check your email").await;
    assert!(browser.text().await.contains(ANN));

    browser.open(&site.mailed("reset").await).await;
    browser.fill("New password", &PASSWORD.to_uppercase()).await;
    for (button, kind) in [("Show", "text"), ("Hide", "password")] {
        browser.unfold(button).await;
        assert_eq!(browser.run("return document.getElementById('password').type").await, kind);
    }
    browser.follow("Change my password").await;
    browser.reach(WELCOME).await;
    site.redeem(&site.app.take().params["code"]).await;
    assert_eq!(browser.complaints().await, [""; 0]);
}
