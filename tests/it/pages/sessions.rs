//! `/account/sessions`

use crate::sessions::browser::LIVE;
use crate::world::World;

const PHONE: &str =
    "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) Version/18.5 Mobile/15E148 Safari/604.1";
const FAMILIES: &str = "SELECT count(*) FROM token_families WHERE revoked_at IS NULL";

/// The page names devices. Ending one revokes its tokens, and nobody can end another person's sessions.
#[tokio::test]
async fn a_person_lists_sessions_and_ends_one() {
    let world = World::with_apps().await;
    for email in ["ann@example.com", "eve@example.com"] {
        world.register("acme", email).await;
    }
    let (mut ann, mut phone, mut eve) = (world.visitor(), world.visitor(), world.visitor());
    phone.program = PHONE;
    ann.sit("ann@example.com").await;
    phone.sit("ann@example.com").await;
    eve.sit("eve@example.com").await;
    let granted = world.tokens_for_app(&phone.jar["hj_session"]).await;
    let page = ann.open("/account/sessions").await;
    let text = page.text();
    assert!(text.contains("Firefox on Linux") && text.contains("Safari on iPhone"), "{text}");
    assert_eq!((text.matches("This browser").count(), text.matches("name=\"session\"").count()), (1, 1));
    let session = page.after("name=\"session\" value=\"");
    let session = session.as_str();
    // Another person's session looks like an ended one.
    let hers = eve.open("/account/sessions").await;
    assert!(!hers.text().contains("iPhone") && !hers.text().contains("name=\"session\""), "{}", hers.text());
    let token = eve.open("/account/profile").await.token();
    let ending = [("do", "end"), ("session", session), ("csrf_token", &token)];
    assert_eq!(eve.post(&hers.url, &[], &ending).await.answer.status, 200);
    assert_eq!((world.count(LIVE).await, world.count(FAMILIES).await), (3, 1));
    for wrong in [&[("do", "end")][..], &[("do", "end"), ("session", "x")], &[("session", session)]] {
        assert_eq!(ann.submit(&page, wrong).await.answer.status, 400, "{wrong:?}");
    }
    let ended = ann.submit(&page, &[("do", "end"), ("session", session)]).await;
    assert!(ended.text().contains("Safari on iPhone has been logged out."), "{}", ended.text());
    assert_eq!(ended.text().matches("iPhone").count(), 1);
    assert_eq!(phone.open("/account").await.answer.status, 303);
    assert_eq!(world.refresh(&granted.refresh).await.status, 401, "what was granted there is over, too");
    assert_eq!((world.count(LIVE).await, world.count(FAMILIES).await), (2, 0));
    world.end().await;
}

/// All other sessions can be ended at once.
#[tokio::test]
async fn a_person_ends_all_other_sessions() {
    let world = World::with_apps().await;
    let tokens = world.session("acme", "ann@example.com").await;
    let (mut ann, mut other) = (world.visitor(), world.visitor());
    ann.sit("ann@example.com").await;
    other.sit("ann@example.com").await;
    let page = ann.open("/account/sessions").await;
    assert!(page.text().contains("web ·"), "an application where somebody logged in: {}", page.text());
    let ended = ann.submit(&page, &[("do", "end_others")]).await;
    let text = ended.text();
    assert!(
        text.contains("have been logged out")
            && text.contains("This browser")
            && !text.contains("end_others"),
        "{text}"
    );
    assert_eq!(other.open("/account").await.answer.status, 303);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    assert_eq!((world.count(LIVE).await, world.count(FAMILIES).await), (1, 0));
    world.end().await;
}
