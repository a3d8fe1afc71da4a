//! The search field, by keyboard.

use super::ANN;
use super::walk::ConsoleWalk;

const CONTROL: char = '\u{E009}';
const ESCAPE: &str = "\u{E00C}";
const DOWN: &str = "\u{E015}";

async fn read_focus(walk: &ConsoleWalk<'_>) -> serde_json::Value {
    walk.browser.run("return document.activeElement.id").await
}

pub(super) async fn find_by_keyboard(walk: &mut ConsoleWalk<'_>) {
    walk.begin().await;
    walk.browser.press("/").await;
    assert_eq!(read_focus(walk).await, "search-all");
    assert_eq!(walk.read("#search-all").await, "");
    walk.browser.press(ESCAPE).await;
    assert_eq!(read_focus(walk).await, "");
    walk.browser.press_with(CONTROL, 'k').await;
    assert_eq!(read_focus(walk).await, "search-all");
    walk.fill("Find a user", ANN).await;
    walk.watch_for("#search-options [data-url]").await;
    walk.browser.press(DOWN).await;
    walk.browser.enter().await;
    walk.see(ANN).await;
    assert!(walk.browser.url().await.contains("/people/"));

    walk.search("smtp").await;
    walk.judge("Results for “smtp”").await;
    walk.click("Host name").await;
    walk.browser.reach("Settings").await;
    walk.browser.back().await;
    walk.browser.reach("Results for “smtp”").await;
}

pub(super) async fn paste_a_token(walk: &mut ConsoleWalk<'_>) {
    let token = walk.cluster.mint_token();
    walk.begin().await;
    walk.fill("Find a user", &token).await;
    walk.watch_for("#search-options [aria-disabled]").await;
    walk.browser.enter().await;
    walk.browser.reach("Search").await;
    walk.see("Nothing you paste is stored").await;
    walk.click("Webhooks").await;
    walk.browser.reach("Webhooks").await;
    // The history has a GET in place of the form.
    walk.browser.back().await;
    walk.browser.reach("Search").await;
    assert_eq!(walk.read("#search-all").await, "");
    assert!(walk.browser.requests().await.iter().all(|url| !url.contains(&token)));
}
