//! The page that moves a tenant's users.

use super::ROOT;
use crate::harness::postgres::TestDb;
use crate::world::World;

const PAGE: &str = "/tenants/acme/database";

#[tokio::test]
async fn a_move_is_begun_and_cancelled() {
    let (world, own) = (World::with_console().await, TestDb::empty().await);
    let (mut root, _) = world.in_console("local", ROOT).await;
    let page = async |root: &mut crate::world::page_browser::PageBrowser<'_>| {
        root.open(&format!("https://console.example{PAGE}")).await
    };
    root.fill_in(PAGE, &[("dsn", "db.example")]).await.says(422, "postgres");
    root.fill_in(PAGE, &[("dsn", &own.dsn())]).await;
    page(&mut root).await.says(200, "The users are being copied");
    root.fill_in(PAGE, &[("do", "cancel")]).await;
    world.state.databases.run_moves().await.unwrap();
    page(&mut root).await.says(200, "it was cancelled");
    world.end().await;
}
