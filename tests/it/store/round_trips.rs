//! The number of statements that frequent requests send to PostgreSQL, with BEGIN and COMMIT.

use tracing::Instrument as _;

use crate::events::audit::capture_all;
use crate::oauth::ASK;
use crate::world::{TokenPair, World, text_of};

const ANN: &str = "ann@example.com";

/// Runs a request and checks the number of its statements. Those of background jobs are outside its span.
async fn with_statements<T>(expected: usize, request: impl Future<Output = T>) -> T {
    let (captured, _guard) = capture_all();
    let answer = request.instrument(tracing::info_span!("counted")).await;
    let statements: Vec<String> = captured
        .lines()
        .iter()
        .filter(|line| {
            line["message"] == "new" && matches!(line["span"]["name"].as_str(), Some("db" | "db.batched"))
        })
        .filter(|line| line["spans"][0]["name"] == "counted")
        .map(|line| text_of(&line["span"], "operation"))
        .collect();
    assert_eq!(statements.len(), expected, "{statements:?}");
    answer
}

#[tokio::test]
async fn logins_sign_ons_and_refreshes_take_a_fixed_number_of_statements() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser(ANN).await;
    // The first sign-on also stores the consent and the username.
    world.tokens_for_app(&cookie).await;

    let tokens = with_statements(6, world.login("acme", ANN)).await;
    TokenPair::of(&with_statements(2, world.refresh(&tokens.refresh)).await);
    // The last use of a session is stored once a minute.
    world.sql("UPDATE browser_sessions SET last_used_at = expires_at").await;
    let code = with_statements(2, world.auth_code(&cookie, &ASK)).await;
    TokenPair::of(&with_statements(4, world.redeem(&code, &[])).await);
    world.end().await;
}
