//! Pages that were left or open for too long, in a browser with its history and its cookies.

use std::time::Duration;

use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};

use super::app::WELCOME;
use super::{BrowserTestNode, PASSWORD};
use crate::harness::browser::Browser;
use crate::harness::totp::totp;

const ANN: &str = "ann@example.com";

/// A client that wants a new login gets one after the next right password, though the browser has forgotten the page's
/// cookies. The back button neither repeats a login nor holds people here.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_pages_lead_on() {
    let Some(browser) = Browser::start("pages that were open too long were not tried").await else { return };
    let site = BrowserTestNode::start().await;
    site.register(ANN).await;
    let (secret, _) = site.secure(ANN).await;

    browser.open(&site.authorize(&[("scope", "openid"), ("prompt", "login")])).await;
    browser.reach("Log in").await;
    browser.forget_cookies().await;
    browser.fill("Email address", ANN).await;
    browser.fill("Password", PASSWORD).await;
    browser.enter().await;
    browser.reach("Log in").await;
    assert!(browser.text().await.contains("open for too long"));
    browser.fill("Password", PASSWORD).await;
    browser.enter().await;
    browser.reach("One more step").await;
    // As it is pasted from an authenticator. The current code was used to confirm the factor.
    let code = totp(&secret, SystemClock.now().plus(Duration::from_secs(30)));
    browser.fill("6-digit code", &format!("{} {}", &code[..3], &code[3..])).await;
    browser.enter().await;
    browser.reach(WELCOME).await;
    site.redeem(&site.app.take().params["code"]).await;

    browser.back().await;
    browser.reach("Log in").await;
    assert!(browser.text().await.contains("You are logged in as ann@example.com"));
}
