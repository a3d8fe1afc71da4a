//! Days in the console, which are those of the browser's time zone.

use serde_json::json;

use super::ROOT;
use crate::world::World;

const ZONE_COOKIE: &str = "hj_console_zone";
/// When the clock of the tests begins, on Friday at 08:00 UTC, it is Thursday at 22:00 there.
const HONOLULU: &str = "Pacific/Honolulu";
const ANN: &str = "ann@example.com";

#[tokio::test]
async fn an_expiry_is_read_and_shown_in_the_zone_of_the_browser() {
    let world = World::with_console().await;
    world.wait_for_newest_format().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let id = world.session("acme", ANN).await.claims().sub;
    let page = format!("/tenants/acme/people/{id}");
    let stored = async || world.on_user("GET", &id, "").await.json()["user"]["expires_at"].clone();
    root.visit(&page).await.says(200, "data-zone>UTC<");
    root.jar.insert(ZONE_COOKIE.to_owned(), "Mars/Olympus".to_owned());
    root.visit(&page).await.says(200, "data-zone>UTC<");

    root.jar.insert(ZONE_COOKIE.to_owned(), HONOLULU.to_owned());
    let day = [("email", ANN), ("expires_at", "2027-01-14"), ("time.expires_at", "")];
    let saved = root.fill_in(&page, &day).await;
    assert_eq!(stored().await, "2027-01-15T09:59:59.000Z");
    for shown in ["Honolulu</small>", r#""expires_at" value="2027-01-14""#, r#""time.expires_at" value="""#] {
        saved.says(200, shown);
    }
    let time = [("email", ANN), ("expires_at", "2027-02-01"), ("time.expires_at", "17:00")];
    root.fill_in(&page, &time).await.says(200, r#""time.expires_at" value="17:00""#);
    assert_eq!(stored().await, "2027-02-02T03:00:00.000Z");
    root.fill_in(&page, &[("email", ANN), ("expires_at", ""), ("time.expires_at", "17:00")])
        .await
        .says(422, "write a day");
    drop(root);
    world.end().await;
}

#[tokio::test]
async fn a_document_takes_a_local_day_and_keeps_a_moment_that_is_untouched() {
    const LINK: &str = "/tenants/acme/setup_links/globex";
    let world = World::with_console().await;
    world.wait_for_newest_format().await;
    let link = json!({"token": "9d27c4e1b85f4a60a3e7d1c58b02f649", "domains": ["globex.example"],
        "expiresAt": "2027-01-20T12:00:30Z"});
    world.set(json!({"setupLinks": {"globex": link}})).await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    root.jar.insert(ZONE_COOKIE.to_owned(), HONOLULU.to_owned());
    let stored = async || {
        let tenant = world.get("/v1/admin/tenants/acme", &world.root()).await.json();
        tenant["settings"]["setupLinks"]["globex"]["expiresAt"].as_str().unwrap().to_owned()
    };
    root.visit(LINK).await.says(200, r#""time.expiresAt" value="02:00""#);
    root.fill_in(LINK, &[("domains", "other.example")]).await;
    assert!(stored().await.starts_with("2027-01-20T12:00:30"));
    root.fill_in(LINK, &[("expiresAt", "2027-01-21"), ("time.expiresAt", "")]).await;
    assert!(stored().await.starts_with("2027-01-22T09:59:59"));
    drop(root);
    world.end().await;
}

#[tokio::test]
async fn filters_take_whole_days_of_the_browser() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    world.session("acme", ANN).await;
    let audit = "/audit/download?tenant_id=acme&action=user.login&format=csv";
    for (zone, filter, is_found) in [
        ("UTC", "/tenants/acme/people?last_login_after=2027-01-15".to_owned(), true),
        (HONOLULU, "/tenants/acme/people?last_login_after=2027-01-15".to_owned(), false),
        ("UTC", format!("{audit}&to=2027-01-14"), false),
        (HONOLULU, format!("{audit}&from=2027-01-14&to=2027-01-14"), true),
        (HONOLULU, format!("{audit}&from=2027-01-14&time.from=23:30"), false),
    ] {
        root.jar.insert(ZONE_COOKIE.to_owned(), zone.to_owned());
        let page = root.visit(&filter).await;
        let found = page.text().contains(if filter.starts_with(audit) { "user.login" } else { ANN });
        assert_eq!((page.answer.status.as_u16(), found), (200, is_found), "{filter} in {zone}");
    }
    drop(root);
    world.end().await;
}
