//! The login page tries again while the hash pool is full.

use std::time::{Duration, Instant};

use crate::harness::browser::Browser;
use crate::pages::busy::{ANN, LOGIN, fill_pool};
use crate::world::{Choice, PASSWORD, World};

/// Submits the password. The timer of a retry runs only when the test calls `timer.run()`.
pub(super) async fn submit_with_held_timer(browser: &Browser) {
    let script = format!(
        "window.setTimeout = (run, ms) => {{ if (`${{run}}`.includes('requestSubmit')) window.timer = {{ run, ms }} }};
        const {{ email, password }} = document.querySelector('[data-retry]');
        [email.value, password.value] = ['{ANN}', '{PASSWORD}'];
        email.form.requestSubmit()"
    );
    browser.run(&script).await;
}

async fn wait_for_status(browser: &Browser) {
    let deadline = Instant::now() + Duration::from_secs(60);
    let shown = "return /try again in \\d+ second/.test(document.querySelector('[aria-live]').innerText) && timer.ms >= 1000";
    while browser.run(shown).await.as_bool() != Some(true) {
        assert!(Instant::now() < deadline, "no retry is announced: {}", browser.text().await);
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_browser_tries_again_five_times_and_logs_in_when_there_is_room() {
    let Some(browser) = Browser::start("the login page did not try again").await else { return };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let env = vec![("SERVER_PUBLIC_URL", url.clone())];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.register("acme", ANN).await;
    let server = tokio::spawn(axum::serve(listener, world.router.clone()).into_future());
    let storm = fill_pool(&world);

    browser.open(&format!("{url}{LOGIN}")).await;
    submit_with_held_timer(&browser).await;
    for _ in 0..4 {
        wait_for_status(&browser).await;
        browser.run("timer.run()").await;
    }
    wait_for_status(&browser).await;
    browser.leave_by(browser.run("timer.run()")).await;
    assert!(browser.text().await.contains("very busy"));

    browser.open(&format!("{url}{LOGIN}")).await;
    submit_with_held_timer(&browser).await;
    wait_for_status(&browser).await;
    assert_eq!(
        browser.run("return localStorage.length + sessionStorage.length + document.cookie.length").await,
        0
    );
    drop(storm);
    browser.run("timer.run()").await;
    browser.reach("Your account").await;
    server.abort();
    world.end().await;
}
