//! Every step of a login survives a reload, the back button and a second tab.

use std::time::Duration;

use serde_json::json;

use super::security::{codes, secret};
use crate::login::authenticator::SoftPasskey;
use crate::login::{ANN, LOGIN};
use crate::oauth::{ASK, with};
use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};
use crate::world::{PASSWORD, World};

const OFFER: &str = "Continue as ann@example.com";
const LOGGED_IN: &str = "You are logged in as ann@example.com";
const NEW: &str = "quartz lantern meadow";
const SECOND: Duration = Duration::from_secs(1);

/// Ann's login, up to the page that follows the authorization request.
async fn log_in(ann: &mut PageBrowser<'_>, ask: &[(&str, &str)]) -> (VisitedPage, VisitedPage) {
    let login = Box::pin(ann.open_login(ask)).await;
    let done = Box::pin(ann.submit_login(&login, ANN)).await;
    let asked = Box::pin(ann.go_on(&done)).await;
    (login, Box::pin(ann.follow(&asked)).await)
}

fn has_secret(page: &VisitedPage) -> bool {
    page.text().contains("class=\"key\"")
}

#[tokio::test]
async fn the_pages_before_a_login_offer_the_session_of_another_tab() {
    let mailing = Box::pin(Mailing::with_ways(json!({"logins": {"mailCode": true}}))).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    let first = ann.open_login(&with(&ASK, &[("state", "first")])).await;
    let second = ann.open_login(&with(&ASK, &[("state", "second")])).await;
    let sign_up = ann.click(&second, "Create an account").await;
    let asked = ann.submit(&second, &[("email", ANN), ("do", "mail_code")]).await;
    let code = ann.follow(&asked).await;
    let refused = ann.submit(&first, &[("email", ANN), ("password", "a wrong one")]).await;
    assert_eq!(refused.answer.status, 401);
    let again = ann.reload(&refused).await;
    again.shows(200, "value=\"ann@example.com\"");
    assert!(!again.text().contains(OFFER));

    world.clock.advance(SECOND);
    ann.submit_login(&again, ANN).await;
    world.clock.advance(SECOND);
    for (tab, state) in [(&refused, "first"), (&second, "second"), (&sign_up, "second"), (&code, "second")] {
        let page = ann.reload(tab).await;
        let sent = ann.click(&page, OFFER).await;
        assert!(sent.sent("code").is_some());
        assert_eq!(sent.sent("state").as_deref(), Some(state));
    }
    assert_eq!(ann.open(LOGIN).await.link(OFFER), "account?tenant_id=acme");
    mailing.end().await;
}

#[tokio::test]
async fn a_request_for_a_new_login_gets_no_offer() {
    let mailing = Box::pin(Mailing::with_ways(json!({}))).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    let mut tabs = Vec::new();
    for wish in [("prompt", "login"), ("max_age", "5"), ("acr_values", "loa:2")] {
        tabs.push(ann.open_login(&with(&ASK, &[wish])).await);
    }
    ann.sit(ANN).await;
    world.clock.advance(Duration::from_secs(601));
    for wish in [("prompt", "login"), ("max_age", "5")] {
        tabs.push(ann.open_login(&with(&ASK, &[wish])).await);
    }
    let consent = ann.open_login(&with(&ASK, &[("prompt", "consent")])).await;
    tabs.push(ann.click(&consent, "Not you? Use another account").await);
    let address = ann.open("/account/address").await;
    tabs.push(ann.click(&address, "Log in again").await);
    let asked_again = ann.open("/login?tenant_id=acme&prompt=login").await;
    tabs.push(ann.submit(&asked_again, &[("email", ANN), ("password", "a wrong one")]).await);
    for tab in &tabs {
        let page = ann.reload(tab).await;
        page.shows(200, "name=\"password\"");
        assert!(!page.text().contains(OFFER), "{}", tab.url);
    }
    mailing.end().await;
}

#[tokio::test]
async fn the_pages_beside_a_new_login_make_no_offer_either() {
    let mailing = Box::pin(Mailing::with_ways(json!({"logins": {"mailCode": true}}))).await;
    let mut ann = mailing.world.visitor();
    ann.sit(ANN).await;
    let login = ann.open("/login?tenant_id=acme&client_id=app&prompt=login").await;
    let sign_up = ann.click(&login, "Create an account").await;
    let asked = ann.submit(&login, &[("email", ANN), ("do", "mail_code")]).await;
    let code = ann.follow(&asked).await;
    for page in [sign_up, code] {
        assert!(page.answer.status == 200 && !page.text().contains(OFFER), "{}", page.url);
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_second_login_is_no_logout() {
    const LOGOUTS: &str = "SELECT count(*) FROM audit_events WHERE action = 'user.logout'";
    let world = World::with_apps().await;
    let mut browser = world.visitor();
    for email in [ANN, "bob@example.com"] {
        world.register("acme", email).await;
    }
    browser.sit(ANN).await;
    let mut former = browser.clone();
    browser.sit(ANN).await;
    assert!(!former.is_logged_in("acme").await);
    assert_eq!(world.count(LOGOUTS).await, 0);
    browser.sit("bob@example.com").await;
    assert_eq!(world.count(LOGOUTS).await, 1, "Ann has no session any more");
    world.end().await;
}

#[tokio::test]
async fn each_page_of_a_pending_login_leads_to_its_present_step() {
    let world = World::with_apps().await;
    let holder = world.holder("acme", ANN).await;
    world.demand_password(ANN).await;
    world.set_terms(Some("1")).await;
    let mut ann = world.visitor();
    let login = ann.open_login(&ASK).await;
    let mut sent = ann.submit_login(&login, ANN).await;
    let (wrong, right) = (world.wrong_code(&holder.secret), world.next_code(&holder.secret));
    let mut history: Vec<VisitedPage> = Vec::new();
    for (path, field, wrong, right) in [
        ("/mfa", "code", wrong.as_str(), right.as_str()),
        ("/password", "new_password", "short", NEW),
        ("/terms", "version", "0", "1"),
    ] {
        for earlier in &history {
            let back = ann.reload(earlier).await;
            assert_eq!(ann.follow(&back).await.url.path(), path);
        }
        let page = ann.follow(&sent).await;
        let refused = ann.submit(&page, &[(field, wrong)]).await;
        assert!(refused.answer.status.is_client_error(), "{path}");
        let again = ann.reload(&refused).await;
        assert_eq!((again.answer.status.as_u16(), again.url.path()), (200, path));
        sent = ann.submit(&again, &[(field, right)]).await;
        history.push(refused);
    }
    assert!(ann.go_on(&sent).await.sent("code").is_some());
    for earlier in &history {
        let back = ann.reload(earlier).await;
        ann.settle(back).await.shows(200, LOGGED_IN);
    }
    world.end().await;
}

#[tokio::test]
async fn the_totp_secret_stays_until_the_user_starts_again() {
    let mailing = Box::pin(Mailing::with_ways(json!({"logins": {"requireMfa": true}}))).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    let (_, choices) = log_in(&mut ann, &ASK).await;
    let mut stolen = ann.clone();
    let first = ann.submit(&choices, &[("do", "enrol")]).await;
    world.clock.advance(Duration::from_secs(31));
    assert_eq!(secret(&ann.reload(&first).await), secret(&first));
    assert_eq!(secret(&ann.submit(&choices, &[("do", "enrol")]).await), secret(&first));
    assert_eq!(secret(&ann.open("/account/security").await), secret(&first));

    assert!(!has_secret(&stolen.reload(&first).await), "the session's cookie is not enough");
    let mut other = world.visitor();
    other.sit(ANN).await;
    other.jar.insert("__Host-hj_totp".to_owned(), ann.jar["__Host-hj_totp"].clone());
    assert!(!has_secret(&other.reload(&first).await), "the kept value is for one session");

    let anew = ann.click(&first, "Start again").await;
    let choices = ann.follow(&anew).await;
    assert!(!has_secret(&choices));
    let second = ann.submit(&choices, &[("do", "enrol")]).await;
    assert_ne!(secret(&second), secret(&first));
    // Another browser replaces the secret, so its codes would be refused.
    let choices = other.reload(&first).await;
    let elsewhere = other.submit(&choices, &[("do", "enrol")]).await;
    assert!(!has_secret(&ann.reload(&second).await));

    // By now the session is too old to begin a set-up.
    world.clock.advance(Duration::from_secs(601));
    assert_eq!(secret(&other.reload(&elsewhere).await), secret(&elsewhere));
    world.clock.advance(Duration::from_secs(300));
    assert!(!has_secret(&other.reload(&elsewhere).await));
    mailing.end().await;
}

#[tokio::test]
async fn recovery_codes_stay_until_they_are_saved() {
    let settings = json!({"passkeys": {}, "logins": {"requireMfa": true}});
    let mailing = Box::pin(Mailing::with_ways(settings)).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    let (_, choices) = log_in(&mut ann, &ASK).await;
    let mut stolen = ann.clone();
    let shown = ann.submit(&choices, &[("passkey", &SoftPasskey::new(1).create(&choices))]).await;
    world.clock.advance(Duration::from_secs(31));
    assert_eq!(codes(&ann.reload(&shown).await), codes(&shown));
    stolen.reload(&shown).await.shows(200, LOGGED_IN);

    let mut late = ann.clone();
    let saved = ann.click(&shown, "I've saved them").await;
    let back = ann.follow(&saved).await;
    assert!(ann.follow(&back).await.sent("code").is_some());
    for earlier in [&shown, &choices] {
        ann.reload(earlier).await.shows(200, LOGGED_IN);
    }
    world.clock.advance(Duration::from_secs(900));
    late.reload(&shown).await.shows(200, LOGGED_IN);
    mailing.end().await;
}

#[tokio::test]
async fn replaced_recovery_codes_are_not_shown_again() {
    let settings = json!({"passkeys": {}, "logins": {"requireMfa": true}});
    let mailing = Box::pin(Mailing::with_ways(settings)).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    let (_, choices) = log_in(&mut ann, &ASK).await;
    let shown = ann.submit(&choices, &[("passkey", &SoftPasskey::new(1).create(&choices))]).await;
    world.clock.advance(Duration::from_secs(31));
    // As if another browser had made as many new ones.
    assert_eq!(world.sql("UPDATE recovery_codes SET code_hash = sha256(code_hash)").await, 10);
    let again = ann.reload(&shown).await;
    again.shows(200, LOGGED_IN);
    assert!(!again.text().contains(&codes(&shown)[0]));
    mailing.end().await;
}

#[tokio::test]
async fn going_back_to_the_consent_sends_the_application_nothing() {
    let world = World::with_apps().await;
    world.register("acme", ANN).await;
    let mut ann = world.visitor();
    let (login, consent) = log_in(&mut ann, &with(&ASK, &[("scope", "openid offline_access")])).await;
    let refused = ann.post(&consent.action(), &[], &[("answer", "allow")]).await;
    let again = ann.reload(&refused).await;
    assert!(ann.submit(&again, &[("answer", "allow")]).await.sent("code").is_some());
    let back = ann.reload(&consent).await;
    back.shows(200, LOGGED_IN);
    assert!(ann.click(&back, "Continue").await.sent("code").is_some());
    ann.reload(&login).await.shows(200, OFFER);
    world.end().await;
}

#[tokio::test]
async fn an_error_page_and_a_logout_leave_no_form_in_the_history() {
    let world = World::with_apps().await;
    world.register("acme", ANN).await;
    let mut ann = world.visitor();
    let (_, consent) = log_in(&mut ann, &with(&ASK, &[("prompt", "consent")])).await;
    let failed = ann.submit(&consent, &[("answer", "perhaps")]).await;
    failed.shows(400, "invalid_parameter");
    ann.reload(&failed).await.shows(200, "name=\"answer\"");

    let question = ann.open("/t/acme/oauth2/logout").await;
    let refused = ann.post(&question.action(), &[], &[("csrf_token", "stale")]).await;
    let again = ann.reload(&refused).await;
    let left = ann.submit(&again, &[]).await;
    assert!(!ann.is_logged_in("acme").await);
    assert_eq!(ann.reload(&left).await.answer.status, 200);
    world.end().await;
}

#[tokio::test]
async fn a_reset_and_an_invitation_can_be_opened_again_at_each_step() {
    let mailing = Box::pin(Mailing::with_ways(json!({}))).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    let mailed = ann.use_page("/forgot?tenant_id=acme", &[("email", ANN)]).await;
    let token = mailing.delivered(1).await.remove(0).token();
    ann.reload(&mailed).await.shows(200, "Check your email");
    let link = ann.open(&format!("/reset?token={token}")).await;
    let refused = ann.submit(&link, &[("token", &token), ("new_password", "short")]).await;
    let again = ann.reload(&refused).await;
    again.shows(200, "Choose a new password");
    let done = ann.submit(&again, &[("token", &token), ("new_password", NEW)]).await;
    ann.reload(&done).await.shows(200, "Your password has been changed");
    ann.reload(&refused).await.shows(400, OFFER);

    world.wait_for_newest_format().await;
    let token = Box::pin(world.shown_invitation_token("bob@example.com")).await;
    let mut bob = world.visitor();
    let link = bob.open(&format!("/reset?token={token}")).await;
    let refused = bob.submit(&link, &[("token", &token), ("new_password", "short")]).await;
    let again = bob.reload(&refused).await;
    bob.submit(&again, &[("token", &token), ("new_password", PASSWORD)]).await;
    bob.reload(&link).await.shows(400, "Continue as bob@example.com");
    mailing.end().await;
}
