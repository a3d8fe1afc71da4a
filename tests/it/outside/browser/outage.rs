//! A page tries again during an outage of PostgreSQL.

use std::time::Duration;

use crate::harness::browser::Browser;
use crate::world::{Choice, World};

const ANN: &str = "ann@example.com";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_browser_reaches_its_page_by_itself_after_the_outage() {
    let Some(browser) = Browser::start("the page of an outage did not try again").await else { return };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let choice = Choice { env: vec![("SERVER_PUBLIC_URL", url.clone())], ..Choice::default() };
    let mut world = World::new().await;
    world.register("acme", ANN).await;
    let link = world.link_database(0, &choice).await;
    let server = tokio::spawn(axum::serve(listener, world.router.clone()).into_future());
    browser.open(&format!("{url}/t/acme/login")).await;
    super::busy::submit_with_held_timer(&browser).await;
    browser.reach("Your account").await;

    link.stop();
    world.wait_for_outage_of(Duration::ZERO).await;
    browser.open(&format!("{url}/t/acme/account")).await;
    browser.reach("We are busy right now").await;
    link.start();
    browser.reach("Your account").await;
    server.abort();
    world.end().await;
}
