//! A sign-on that waits for the account sees what the holder of the lock has changed, although its statement began before.

use super::ASK;
use crate::harness::node::until;
use crate::world::World;

const WAITING: &str =
    "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()";
const DISABLE: &str = "UPDATE users SET status = 'disabled'";
const REVOKE_CONSENT: &str = "UPDATE consents SET revoked_at = '2999-01-01'";
const LOG_OUT: &str = "UPDATE browser_sessions SET revoked_at = created_at, revoke_reason = 'logout'";
const USE_CODE: &str = "UPDATE authorization_codes SET used_at = created_at";

/// Commits `change` while the request waits, and restores account, consent and session afterwards.
pub(crate) async fn overtaken_by<T>(
    world: &World,
    change: &'static str,
    request: impl Future<Output = T>,
) -> T {
    let mut holder = world.db.connection().await;
    sqlx::raw_sql("BEGIN; SELECT FROM users FOR NO KEY UPDATE").execute(&mut holder).await.unwrap();
    sqlx::raw_sql(change).execute(&mut holder).await.unwrap();
    let commit = async {
        until("the request to wait", || async { world.count(WAITING).await > 0 }).await;
        sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();
    };
    let (answer, ()) = tokio::join!(request, commit);
    world.sql("UPDATE users SET status = 'active'").await;
    world.sql("UPDATE consents SET revoked_at = NULL").await;
    world.sql("UPDATE browser_sessions SET revoked_at = NULL, revoke_reason = NULL").await;
    answer
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sign_on_that_waits_for_a_change_is_refused() {
    const CODES: &str = "SELECT count(*) FROM authorization_codes WHERE used_at IS NULL";
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.tokens_for_app(&cookie).await;
    for change in [DISABLE, REVOKE_CONSENT] {
        overtaken_by(&world, change, Box::pin(world.authorize(&cookie, &ASK))).await;
        assert_eq!(world.count(CODES).await, 0, "{change}");
    }
    for change in [DISABLE, REVOKE_CONSENT, LOG_OUT, USE_CODE] {
        let code = world.auth_code(&cookie, &ASK).await;
        let answer = overtaken_by(&world, change, Box::pin(world.redeem(&code, &[]))).await;
        assert!(answer.text().contains("invalid_grant"), "{change}: {}", answer.text());
    }
    world.end().await;
}
