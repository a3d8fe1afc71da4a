//! "Stay logged in on this device".

use std::time::Duration;

use crate::world::page_browser::PageBrowser;
use crate::world::{Choice, PASSWORD, World};

const ANN: &str = "ann@example.com";
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

async fn log_in(
    browser: &mut PageBrowser<'_>,
    tenant: &str,
    stay: &str,
) -> crate::world::page_browser::VisitedPage {
    let page = browser.open(&format!("/login?tenant_id={tenant}")).await;
    browser.submit(&page, &[("email", ANN), ("password", PASSWORD), ("stay", stay)]).await
}

/// Only the session for which the box was ticked outlasts the browser, also after a new password.
#[tokio::test]
async fn a_session_stays_for_thirty_days() {
    let world = World::with_apps().await;
    let mut ann = world.visitor();
    for (tenant, stay) in [("acme", "1"), ("local", "")] {
        world.register(tenant, ANN).await;
        let done = log_in(&mut ann, tenant, stay).await;
        let cookies = done.answer.headers.get_all("set-cookie");
        let lasts =
            cookies.iter().any(|cookie| cookie.to_str().unwrap().contains("Max-Age=2592000; HttpOnly"));
        assert_eq!(lasts, stay == "1");
    }
    let page = ann.open("/t/acme/account/password").await;
    let changed = ann.submit(&page, &[("password", PASSWORD), ("new_password", "another long phrase")]).await;
    assert_eq!(changed.answer.status, 200, "{}", changed.text());
    ann.jar.remove("hj_session");
    assert_eq!((ann.is_logged_in("acme").await, ann.is_logged_in("local").await), (true, false));
    world.clock.advance(29 * DAY);
    assert!(ann.is_logged_in("acme").await);
    world.clock.advance(DAY);
    assert!(!ann.is_logged_in("acme").await);
    world.end().await;
}

#[tokio::test]
async fn the_wish_passes_the_second_factor_and_ends_with_a_logout() {
    let world = World::with_apps().await;
    let holder = world.holder("acme", ANN).await;
    let mut ann = world.visitor();
    let half = log_in(&mut ann, "acme", "1").await;
    let page = ann.follow(&half).await;
    ann.submit(&page, &[("code", &world.next_code(&holder.secret))]).await;
    ann.jar.remove("hj_session");
    let mut copy = ann.clone();
    let page = ann.open("/account").await;
    ann.submit(&page, &[("do", "log_out")]).await;
    assert!(!ann.jar.contains_key("hj_session_stay") && !copy.is_logged_in("acme").await);
    world.end().await;
}

#[tokio::test]
async fn an_operator_who_limits_sessions_gets_no_longer_ones() {
    let world =
        World::with(Choice { env: vec![("AUTH_SESSION_TTL", "1h".to_owned())], ..Choice::default() }).await;
    world.wait_for_newest_format().await;
    world.register("acme", ANN).await;
    let mut ann = world.visitor();
    assert!(!ann.open("/login?tenant_id=acme").await.text().contains("name=\"stay\""));
    log_in(&mut ann, "acme", "1").await;
    assert!(ann.is_logged_in("acme").await && !ann.jar.contains_key("hj_session_stay"));
    world.clock.advance(Duration::from_secs(3600));
    assert!(!ann.is_logged_in("acme").await);
    world.end().await;
}
