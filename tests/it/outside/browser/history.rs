//! Pages that were left or open for too long, in a browser with its history and its cookies.

use std::time::Duration;

use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};
use serde_json::json;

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

/// The login page, a refusal, the set-up of TOTP, the recovery codes and the consent.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_step_survives_a_reload_the_back_button_and_a_second_tab() {
    const SET_UP: &str = "Set up MFA";
    const CONSENT: &str = "Allow Bookshop to use your account?";
    let Some(browser) = Browser::start("no step of a login was reloaded").await else { return };
    let site = BrowserTestNode::start().await;
    site.register(ANN).await;
    let settings = json!({"settings": {"logins": {"requireMfa": true}}});
    let written = async || {
        (site.admin.put("/v1/admin/tenants/acme", settings.clone()).await.status == 200).then_some(())
    };
    site.wait_for("requiring MFA", written).await;
    let read = async |selector: &str| {
        let script = format!("return document.querySelector('{selector}').textContent");
        browser.run(&script).await.as_str().unwrap().replace(' ', "")
    };

    browser.open(&site.authorize(&[("scope", "openid")])).await;
    browser.reach("Log in").await;
    let waiting_tab = browser.open_tab().await;
    browser.open(&site.authorize(&[("scope", "openid offline_access")])).await;
    browser.fill("Email address", ANN).await;
    browser.fill("Password", "a wrong one").await;
    browser.enter().await;
    browser.reach("Log in").await;
    browser.fill("Password", PASSWORD).await;
    browser.enter().await;
    browser.reach(SET_UP).await;
    browser.back().await;
    browser.reach("Log in").await;
    browser.follow("Continue as ann@example.com").await;
    browser.reach(SET_UP).await;

    browser.follow("Use an authenticator app").await;
    browser.reach(SET_UP).await;
    let secret = read(".key").await;
    browser.reload().await;
    assert_eq!(read(".key").await, secret);
    browser.fill("6-digit code", &totp(&secret, SystemClock.now())).await;
    browser.enter().await;
    browser.reach(SET_UP).await;
    let codes = read(".codes").await;
    browser.reload().await;
    assert_eq!(read(".codes").await, codes);
    browser.follow("I've saved them").await;
    browser.reach(CONSENT).await;
    browser.reload().await;
    browser.follow("Allow").await;
    browser.reach(WELCOME).await;
    site.redeem(&site.app.take().params["code"]).await;
    for _ in 0..2 {
        browser.back().await;
        browser.reach("Log in").await;
        assert!(browser.text().await.contains("You are logged in as ann@example.com"));
    }

    browser.switch_to(&waiting_tab).await;
    browser.reload().await;
    browser.follow("Continue as ann@example.com").await;
    browser.reach(WELCOME).await;
    site.redeem(&site.app.take().params["code"]).await;
}
