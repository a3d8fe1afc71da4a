//! `/register`

use crate::oauth::{ASK, with};
use crate::sessions::browser::LIVE;
use crate::world::{Choice, PASSWORD, World};

const USERS: &str = "SELECT count(*) FROM users";

/// A registration starts a session and leads back to the client.
#[tokio::test]
async fn a_person_registers_and_comes_back_to_the_client() {
    let world = World::with_apps().await;
    let mut ann = world.visitor();
    let page = ann.open_login(&with(&ASK, &[("prompt", "create")])).await;
    assert_eq!((page.answer.status.as_u16(), page.url.path()), (200, "/register"));
    let done = ann.submit_login(&page, "ann@example.com").await;
    assert_eq!(world.count(USERS).await, 1);
    let back = ann.go_on(&done).await;
    assert!(back.sent("code").unwrap().starts_with("hjc_acme."));
    world.end().await;
}

/// One transaction creates the account and its session, with one password hash.
#[tokio::test]
async fn an_account_and_its_session_are_created_together() {
    let world = World::with_apps().await;
    let mut visitor = world.visitor();
    let page = visitor.open("/register?tenant_id=acme&client_id=app").await;
    world.sql("ALTER TABLE browser_sessions ADD CONSTRAINT nobody CHECK (false) NOT VALID").await;
    let failed = visitor.submit_login(&page, "ann@example.com").await;
    assert!(failed.answer.status.is_server_error(), "{}", failed.text());
    assert_eq!(world.count(USERS).await, 0);
    world.sql("ALTER TABLE browser_sessions DROP CONSTRAINT nobody").await;
    let hashed = world.hashes.begun();
    let done = visitor.submit_login(&page, "ann@example.com").await;
    assert_eq!(
        done.answer.header("location"),
        Some("account?tenant_id=acme&client_id=app"),
        "{}",
        done.text()
    );
    assert_eq!(world.hashes.begun() - hashed, 1);
    assert_eq!((world.count(USERS).await, world.count(LIVE).await), (1, 1));
    // The registration ends the previous person's session in this browser.
    let before = visitor.jar["hj_session"].clone();
    visitor.submit_login(&page, "eve@example.com").await;
    assert!(world.browser_session(&before).await.is_none() && world.count(LIVE).await == 1);
    world.end().await;
}

/// Errors appear beside their fields, and nothing is created.
#[tokio::test]
async fn registration_errors_appear_beside_their_fields() {
    let world = World::with_apps().await;
    let mut visitor = world.visitor();
    let page = visitor.open("/register?tenant_id=acme&client_id=app").await;
    let cases = [
        ("no address", PASSWORD, "id=\"wrong-email\"", "id=\"wrong-password\""),
        ("ann@example.com", "short", "id=\"wrong-password\"", "id=\"wrong-email\""),
        ("ann@example.com", "", "id=\"wrong-password\"", "id=\"wrong-email\""),
    ];
    for (email, password, said, not_said) in cases {
        let again = visitor.submit(&page, &[("email", email), ("password", password)]).await;
        assert_eq!(again.answer.status, 422, "{}", again.text());
        let text = again.text();
        assert!(text.contains(said) && !text.contains(not_said), "{text}");
        assert!(text.contains("aria-describedby=\"wrong-") && !text.contains("id=\"alert\""), "{text}");
        assert!(text.contains(&format!("value=\"{email}\"")), "{text}");
    }
    assert_eq!((world.count(USERS).await, world.count(LIVE).await), (0, 0));
    world.register("acme", "ann@example.com").await;
    let taken = visitor.submit_login(&page, "ann@example.com").await;
    assert_eq!(taken.answer.status, 409);
    assert!(taken.text().contains("already an account with this"), "{}", taken.text());
    // A registration needs a client.
    assert_eq!(visitor.open("/register?tenant_id=acme").await.answer.status, 400);
    let login = visitor.open("/login?tenant_id=acme").await;
    assert!(!login.text().contains("register?"), "{}", login.text());
    world.end().await;
}

/// Applications show people by their name.
#[tokio::test]
async fn the_form_asks_for_a_name() {
    let world = World::with_apps().await;
    let mut ann = world.visitor();
    let page = ann.open("/register?tenant_id=acme&client_id=app").await;
    let fields = |given: &'static str, family: &'static str| {
        [("given_name", given), ("family_name", family), ("email", "ann@example.com"), ("password", PASSWORD)]
    };
    for (given, family, wrong) in
        [("", "Lee", "given_name"), (" ", "Lee", "given_name"), ("Ann", "a\u{0}b", "family_name")]
    {
        let again = ann.submit(&page, &fields(given, family)).await;
        assert_eq!(again.answer.status, 422, "{}", again.text());
        let text = again.text();
        assert!(
            text.contains(&format!("id=\"wrong-{wrong}\"")) && text.matches("id=\"wrong-").count() == 1,
            "{text}"
        );
        assert!(text.contains("value=\"ann@example.com\""), "{text}");
    }
    assert_eq!(world.count(USERS).await, 0);
    let done = ann.submit(&page, &fields("Ann", "Lee")).await;
    assert_eq!(done.answer.status, 303, "{}", done.text());
    let tokens = world.tokens_for_app(&ann.jar["hj_session"]).await;
    assert_eq!(world.get("/userinfo", &tokens.access).await.json()["name"], "Ann Lee");
    world.end().await;
}

/// With enumeration-safe registration the answer does not tell whether the account exists.
#[tokio::test]
async fn an_enumeration_safe_registration_gives_one_answer() {
    let env = vec![
        ("REGISTER_ENUMERATION_SAFE", "1".to_owned()),
        ("SMTP_HOST", "127.0.0.1".to_owned()),
        ("SMTP_FROM", "id@example.com".to_owned()),
    ];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.furnish_apps("acme").await;
    let mut visitor = world.visitor();
    let page = visitor.open("/register?tenant_id=acme&client_id=app").await;
    let first = visitor.submit_login(&page, "ann@example.com").await;
    let second = visitor.submit_login(&page, "ann@example.com").await;
    assert_eq!(first.answer.status, 200, "{}", first.text());
    assert!(first.text().contains("Check your email"), "{}", first.text());
    assert_eq!(first.text(), second.text());
    assert_eq!((world.count(USERS).await, world.count(LIVE).await), (1, 0));
    world.end().await;
}

#[tokio::test]
async fn the_page_names_the_rule_against_predictable_passwords() {
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    world
        .put_tenant("acme", serde_json::json!({"settings": {"passwordPolicy": {"refusePredictable": true}}}))
        .await;
    let mut ann = world.visitor();
    let page = ann.open("/register?tenant_id=acme&client_id=app").await;
    assert!(page.text().contains("Avoid sequences"), "{}", page.text());
    let refused = ann.submit(&page, &[("email", "ann@example.com"), ("password", "Password123!")]).await;
    assert!(
        refused.answer.status == 422 && refused.text().contains("it is a sequence"),
        "{}",
        refused.text()
    );
    world.register("acme", "ann@example.com").await;
    world.end().await;
}
