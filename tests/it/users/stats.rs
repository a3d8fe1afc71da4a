//! The statistics of a tenant. The world's clock starts on 15 January 2027 at 08:00 UTC.

use std::time::Duration;

use serde_json::{Value, json};

use crate::cli::import::{ran_with, serve};
use crate::harness::node::until;
use crate::harness::postgres::TestDb;
use crate::world::answer::send;
use crate::world::{Choice, World, call, context, slug};

const STATS: &str = "/v1/admin/stats?tenant_id=acme";
const HOUR: Duration = Duration::from_secs(3600);

async fn stats(world: &World) -> Value {
    world.get(STATS, &world.root()).await.json()
}

#[tokio::test]
async fn a_small_tenant_is_counted_at_once() {
    let world = World::new().await;
    world.session("local", "eve@example.com").await;
    world.session("acme", "cy@example.com").await;
    world.clock.advance(HOUR * 24);
    world.session("acme", "ben@example.com").await;
    world.clock.advance(HOUR * 24 * 6);
    world.session("acme", "ann@example.com").await;
    world.login("acme", "ann@example.com").await;
    world.try_login("acme", "ann@example.com", "not her password").await;
    world.sql("INSERT INTO totp_factors SELECT tenant, id, id, 'GCMV1-MFA:', 0, now() FROM users WHERE email > 'c'").await;

    let found = stats(&world).await;
    let users =
        json!({"total": 3, "with_mfa": 1, "active_today": 1, "active_7_days": 2, "active_30_days": 3});
    assert_eq!(found["users"], users);
    let today = json!({"start": "2027-01-22T00:00:00.000Z", "logins": 2, "authorizations": 0, "refusals": 1});
    assert_eq!(found["days"][29], today);
    assert_eq!(
        found["clients"],
        json!([{"client_id": "web", "logins": 4, "authorizations": 0, "refusals": 1}])
    );
    assert_eq!(found["reasons"], json!([{"reason": "wrong_password", "refusals": 1}]));
    assert_eq!(world.count("SELECT count(*) FROM tenant_stats").await, 0);

    let ((url, _), root) = (serve(world.router.clone(), &[]).await, world.root());
    let command = "hellojohn --env admin stats --tenant acme";
    let run = ran_with(&url, &std::env::temp_dir(), command, &[("HELLOJOHN_BEARER", root.as_str())]).await;
    assert!(run.out.contains("wrong_password"), "{}{}", run.out, run.err);

    world.state.control_plane.delete_tenant(&context(), &slug("acme")).await.unwrap();
    world.clock.advance(HOUR);
    world.put_tenant("acme", json!({})).await;
    assert_eq!(stats(&world).await["days"][29]["logins"], 0, "the events of the deleted tenant");
    world.end().await;
}

#[tokio::test]
async fn a_tenant_is_counted_in_its_own_database() {
    let (world, own) = (World::new().await, TestDb::new().await);
    world.put_tenant("acme", json!({"settings": {"userStore": {"dsn": own.dsn()}}})).await;
    world.session("acme", "ann@example.com").await;
    assert_eq!(stats(&world).await["days"][29]["logins"], 1);
    world.end().await;
}

#[tokio::test]
async fn nodes_count_each_login_of_a_large_tenant_once_even_if_it_is_late() {
    let world = World::new().await;
    let (_services, twin) = world.twin(&Choice::default());
    let is_fresh = || async {
        let at_twin = Box::pin(send(&twin, call("GET", STATS, Some(&world.root()), "")));
        let (here, there) = tokio::join!(Box::pin(stats(&world)), at_twin);
        here["stale"] == false && there.json() == here
    };
    let logins_of_yesterday = async || {
        until("both nodes have new figures", &is_fresh).await;
        stats(&world).await["days"][28]["logins"].clone()
    };
    let crowd = "INSERT INTO audit_events (tenant, at, id, action, outcome, request_id) \
        SELECT 'acme', to_timestamp(1800000000 + n * 10), md5(n::text)::uuid, 'user.login', 'ok', '' FROM generate_series(0, 5099) n";
    world.sql(crowd).await;
    world.clock.advance(HOUR * 16);
    assert_eq!(stats(&world).await["counted_at"], Value::Null);
    assert_eq!(logins_of_yesterday().await, 5100);

    let late = "INSERT INTO audit_events (tenant, at, id, action, outcome, request_id) \
        VALUES ('acme', '2027-01-15T23:59:59Z', md5('late')::uuid, 'user.login', 'ok', 'late')";
    world.sql(late).await;
    assert_eq!(logins_of_yesterday().await, 5100, "fresh figures are served as they are");
    world.clock.advance(HOUR);
    assert_eq!(logins_of_yesterday().await, 5101);

    world.sql("DELETE FROM audit_events WHERE request_id = 'late'").await;
    world.clock.advance(HOUR);
    assert_eq!(logins_of_yesterday().await, 5101, "a closed day is not read again");
    world.end().await;
}
