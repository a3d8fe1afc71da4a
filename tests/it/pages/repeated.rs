//! The same form twice.

use std::time::Duration;

use super::security::{codes, secret, set_up};
use crate::sessions::browser::LIVE;
use crate::world::{PASSWORD, World};

const ANN: &str = "ann@example.com";

/// The second request waits for the first, and there is one account with one session.
#[tokio::test]
async fn two_registrations_at_once_get_one_answer() {
    let world = World::with_apps().await;
    let mut first = world.visitor();
    let page = first.open("/register?tenant_id=acme&client_id=app").await;
    let (mut second, action, token) = (first.clone(), page.action(), page.token());
    let form =
        [("csrf_token", token.as_str()), ("given_name", "Ann"), ("email", ANN), ("password", PASSWORD)];
    let (one, other) = tokio::join!(first.post(&action, &[], &form), second.post(&action, &[], &form));
    assert_eq!([one.answer.status, other.answer.status], [303, 303], "{}", other.text());
    assert_eq!((&first.jar, world.count(LIVE).await), (&second.jar, 1));
    // Reloading sends the cookie that the answer has set.
    assert_eq!(first.post(&action, &[], &form).await.answer.status, 303);
    // Somebody who has seen the form gets no session by it.
    let mut eve = world.visitor();
    eve.open("/login?tenant_id=acme").await;
    assert_eq!(eve.post(&action, &[], &form).await.answer.status, 403);
    assert_eq!(second.post(&action, &[("origin", "https://evil.example")], &form).await.answer.status, 403);
    world.clock.advance(Duration::from_secs(31));
    assert_eq!(first.post(&action, &[], &form).await.answer.status, 409);
    world.end().await;
}

/// A browser hangs up on the first request when it sends the second.
#[tokio::test]
async fn a_form_is_finished_when_its_sender_has_gone() {
    let world = World::with_apps().await;
    world.register("acme", ANN).await;
    let mut ann = world.visitor();
    let page = ann.open("/login?tenant_id=acme").await;
    let (action, token) = (page.action(), page.token());
    let form = [("csrf_token", token.as_str()), ("email", ANN), ("password", PASSWORD)];
    let mut lock = world.db.connection().await;
    sqlx::raw_sql("BEGIN; SELECT FROM users FOR UPDATE").execute(&mut lock).await.unwrap();
    let waits = "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()";
    tokio::select! {
        _ = ann.post(&action, &[], &form) => panic!("the login did not wait"),
        () = crate::harness::node::until("the login to wait", || async { world.count(waits).await == 1 }) => {}
    }
    sqlx::raw_sql("ROLLBACK").execute(&mut lock).await.unwrap();
    crate::harness::node::until("the login to end", || async { world.count(LIVE).await == 1 }).await;
    assert_eq!(ann.post(&action, &[], &form).await.answer.status, 303);
    assert!(ann.is_logged_in("acme").await);
    assert_eq!(world.count("SELECT count(*) FROM browser_sessions").await, 1);
    world.end().await;
}

/// Recovery codes are shown again until the user has saved them; later the page says how to get new ones.
#[tokio::test]
async fn nobody_misses_the_recovery_codes() {
    let world = World::with_apps().await;
    world.register("acme", ANN).await;
    let mut ann = world.visitor();
    ann.sit(ANN).await;
    let page = set_up(&mut ann).await;
    let (action, token, code) = (page.action(), page.token(), world.next_code(&secret(&page)));
    let began = page.after("name=\"began\" value=\"");
    let hidden = [("began", began.as_str()), ("do", "verify")];
    // After a wrong code the page has the same picture.
    let wrong = ann.submit(&page, &[hidden.as_slice(), &[("code", "1")]].concat()).await;
    assert_eq!((wrong.answer.status.as_u16(), secret(&wrong)), (401, secret(&page)));
    let form = [hidden.as_slice(), &[("csrf_token", &token), ("code", &code)]].concat();
    let shown = ann.post(&action, &[], &form).await;
    let kept = codes(&shown);
    assert_eq!(codes(&ann.post(&action, &[], &form).await), kept);
    assert!(kept[0].len() == 14 && shown.after("href=\"data:").contains(&kept[9]), "{}", shown.text());
    let unreadable = "SELECT count(*) FROM form_answers WHERE position('<li>'::bytea IN sealed) = 0";
    assert_eq!(world.count(unreadable).await, world.count("SELECT count(*) FROM form_answers").await);
    world.clock.advance(Duration::from_secs(31));
    assert_eq!(codes(&ann.post(&action, &[], &form).await), kept);
    ann.click(&shown, "I've saved them").await;
    world.clock.advance(Duration::from_secs(31));
    let late = ann.post(&action, &[], &form).await.text();
    assert!(late.contains("is already on") && !late.contains(&kept[0]), "{late}");

    let mut elsewhere = world.visitor();
    let login = elsewhere.open("/login?tenant_id=acme").await;
    let half = elsewhere.submit_login(&login, ANN).await;
    let page = elsewhere.follow(&half).await;
    let wrong = elsewhere.submit(&page, &[("recovery_code", "1111 2222 333")]).await.text();
    assert!(
        wrong.contains("<details open>") && wrong.contains("value=\"1111 2222 333\" autofocus"),
        "{wrong}"
    );
    elsewhere.submit(&page, &[("recovery_code", &kept[3].replace('-', " "))]).await;
    assert!(elsewhere.is_logged_in("acme").await);
    world.end().await;
}

#[tokio::test]
async fn a_refusal_is_not_kept() {
    let world = World::with_apps().await;
    let mut eve = world.visitor();
    let page = eve.open("/login?tenant_id=acme").await;
    assert_eq!(eve.submit_login(&page, ANN).await.answer.status, 401);
    // Strangers get these answers without a limit of their own.
    for path in ["/oauth2/logout", "/account"] {
        let url = page.url.join(&format!("{path}?tenant_id=acme")).unwrap();
        assert!(eve.post(&url, &[], &[("csrf_token", &page.token())]).await.answer.status.as_u16() < 400);
    }
    assert_eq!(world.count("SELECT count(*) FROM form_answers").await, 0);
    world.end().await;
}

/// The style is most of the page that leads on from a login.
#[tokio::test]
async fn a_repeated_login_gets_the_same_page_although_its_style_is_not_stored() {
    let world = World::with_apps().await;
    world.register("acme", ANN).await;
    for theme in ["auto", "light", "dark"] {
        world.wait_for_newest_format().await;
        world.set(serde_json::json!({"branding": {"theme": theme}})).await;
        let mut ann = world.visitor();
        let page = ann.open_login(&crate::oauth::ASK).await;
        let (action, token) = (page.action(), page.token());
        let form = [("csrf_token", token.as_str()), ("email", ANN), ("password", PASSWORD)];
        let (first, again) = (ann.post(&action, &[], &form).await, ann.post(&action, &[], &form).await);
        assert!(first.goes_to().contains("authorize") && first.text().len() > 15_000);
        assert_eq!(first.text(), again.text());
        for name in ["content-security-policy", "set-cookie"] {
            assert_eq!(first.answer.header(name), again.answer.header(name));
        }
    }
    assert_eq!(world.count("SELECT count(*) FROM form_answers WHERE length(sealed) < 3000").await, 3);
    world.end().await;
}
