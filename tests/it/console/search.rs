//! The search field.

use super::ROOT;
use crate::roles::tenant_roles::SUPPORT;
use crate::world::World;

const SEARCH: &str = "/search?tenant_id=acme";

#[tokio::test]
async fn one_field_finds_names_and_explains_tokens_and_request_ids() {
    let world = World::with_console().await;
    // This email address begins as a JWT does.
    let eyal = world.session("acme", "eyal.cohen@example.com").await;
    let (id, refused) =
        (eyal.claims().sub, world.try_login("acme", "ben@example.com", "not his password").await);
    let (mut root, home) = world.in_console("local", ROOT).await;
    for (text, words) in [
        ("eyal.cohen@example.com", id.as_str()),
        (id.as_str(), "eyal.cohen@example.com"),
        ("WE", "/tenants/acme/applications/web"),
        ("acm", "<span>acme</span>"),
        (refused.header("x-request-id").unwrap(), "invalid_credentials"),
        ("ben@example.com", "Nothing was found"),
        ("two words", "Nothing was found"),
        ("word", "Nothing was found"),
    ] {
        root.send_to(SEARCH, &home, &[("q", text)]).await.says(200, words);
    }
    for token in [eyal.access.as_str(), eyal.refresh.as_str()] {
        let page = root.send_to(SEARCH, &home, &[("q", token)]).await;
        page.says(200, "accepted now");
        assert!(!page.text().contains(token));
    }

    world.holder_of(SUPPORT).await;
    let (mut support, home) = world.in_console("acme", "sys.tenant-support@example.com").await;
    for (text, words) in [("eyal", id.as_str()), ("web", "Nothing was found"), ("local", "Nothing was found")]
    {
        support.send_to(SEARCH, &home, &[("q", text)]).await.says(200, words);
    }
    assert_eq!(support.send_to("/search?tenant_id=local", &home, &[("q", "root")]).await.answer.status, 403);
    world.end().await;
}
