//! Where a task is found: the side bar, and the places of the settings.

use super::ROOT;
use crate::world::World;

#[tokio::test]
async fn events_and_changes_are_two_tabs_of_one_entry() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    for (path, current) in [("/audit?tenant_id=acme", "Events"), ("/changes?tenant_id=acme", "Changes")] {
        let html = root.visit(path).await.text().replace("&#x2f;", "/");
        let (side_bar, main) = html.split_once("</aside>").unwrap();
        assert!(side_bar.contains(r#"href="/audit?tenant_id=acme" aria-current="page""#), "{side_bar}");
        assert!(!side_bar.contains("href=\"/changes"), "{side_bar}");
        assert!(main.contains(&format!(r#"href="{path}" aria-current="page">{current}<"#)), "{main}");
    }
    world.end().await;
}
