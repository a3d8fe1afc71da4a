//! The bulk changes that follow from writes to the control plane: what they read, and how they are continued.

use std::time::Duration;

use hellojohn_control::ClientId;
use hellojohn_control::documents::ClientPatch;
use hellojohn_service::control_plane::{ControlPlaneParts, ControlPlaneService};
use hellojohn_service::upkeep::{BulkWorker, UpkeepParts, UpkeepService};
use hellojohn_service::{Code, Error};
use serde_json::{Value, json};

use crate::access::ADA;
use crate::access::restricted_clients::{make_member, restrict};
use crate::harness::postgres::TestDb;
use crate::roles::groups::put_group;
use crate::world::{Choice, World, context, slug};

pub(crate) const LIVE: &str =
    "SELECT count(*) FROM token_families WHERE tenant = 'acme' AND revoked_at IS NULL";
pub(crate) const RUNNING: &str = "SELECT count(*) FROM bulk_changes WHERE due_at IS NOT NULL";
/// The most sessions that one transaction has ended.
pub(crate) const LARGEST_PORTION: &str = "SELECT max(ended) FROM (SELECT count(*) AS ended FROM token_families \
    WHERE revoked_at IS NOT NULL GROUP BY xmin::text) portions";
const READ: &str = "SELECT coalesce(sum(done), 0)::bigint FROM bulk_changes";
const COPY_SESSION: &str = "INSERT INTO token_families \
    (id, tenant, user_id, client_uuid, client_id, amr, auth_time, created_at, expires_at, organization) \
    SELECT md5(n::text)::uuid, f.* FROM generate_series(1, 1200) n, \
    (SELECT tenant, user_id, client_uuid, client_id, amr, auth_time, created_at, expires_at, organization \
    FROM token_families WHERE tenant = 'acme' AND revoked_at IS NULL LIMIT 1) f";

/// Adds 1,200 copies of a live session of `acme`, which makes three portions.
pub(crate) async fn multiply_sessions(world: &World) {
    assert_eq!(world.sql(COPY_SESSION).await, 1200);
}

/// A service whose requests stop after the first full portion, where they may.
pub(crate) fn impatient_control_plane(world: &World) -> ControlPlaneService {
    let parts = ControlPlaneParts::clone(&world.state.control_plane);
    let upkeep = UpkeepService::new(UpkeepParts {
        bulk: BulkWorker { patience: Duration::ZERO, ..parts.upkeep.bulk.clone() },
        ..UpkeepParts::clone(&parts.upkeep)
    });
    ControlPlaneService::new(ControlPlaneParts { upkeep, ..parts })
}

async fn change_web_impatiently(world: &World, patch: Value) -> Result<(), Error> {
    let patch: ClientPatch = serde_json::from_value(patch).unwrap();
    let (service, context) = (impatient_control_plane(world), context());
    let (acme, web) = (slug("acme"), ClientId::parse("web").unwrap());
    Box::pin(service.put_client(&context, &acme, &web, patch, None)).await.map(drop)
}

/// Only `finance` may use `web`, where its member Ada has 1,201 sessions.
async fn world_with_large_client() -> World {
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    restrict(&world, "web").await;
    make_member(&world, ADA).await;
    world.login("acme", ADA).await;
    multiply_sessions(&world).await;
    world
}

#[tokio::test]
async fn a_write_reads_only_the_sessions_that_it_concerns() {
    let world = Box::pin(world_with_large_client()).await;
    put_group(&world, "sales", json!({})).await;
    for allow in [json!(["finance"]), json!(["finance", "sales"]), json!(["sales"])] {
        world.put_client("acme", "app", json!({"access": {"allow": allow}})).await;
    }
    world.put_client("acme", "web", json!({"name": "Shop"})).await;
    world.put_tenant("acme", json!({"name": "Acme Inc."})).await;
    world.set(json!({"logins": {"mailCode": false}})).await;
    let (new_leader, _) = world.twin(&Choice::default());
    Box::pin(new_leader.upkeep.revoke_lost_access()).await.unwrap();
    assert_eq!(world.count(READ).await, 0);

    world.put_client("acme", "web", json!({"access": {"allow": ["finance", "sales"]}})).await;
    assert_eq!(world.count(READ).await, 1201);
    world.sql("UPDATE bulk_changes SET done = 0").await;
    Box::pin(new_leader.upkeep.revoke_lost_access()).await.unwrap();
    assert_eq!((world.count(READ).await, world.count(LIVE).await), (0, 1201));
    world.end().await;
}

#[tokio::test]
async fn a_repeated_opening_continues_the_change_and_revives_nothing() {
    let world = Box::pin(world_with_large_client()).await;
    change_web_impatiently(&world, json!({"enabled": false})).await.unwrap();
    assert_eq!(world.count(LIVE).await, 701);
    let refused = change_web_impatiently(&world, json!({"enabled": true})).await.unwrap_err();
    assert_eq!(refused.code(), Code::Busy);
    assert!(
        refused.public_text().contains("of about 1201 records are done. Nothing was reopened."),
        "{refused:?}"
    );
    assert_eq!(refused.private_context(), Some("close_client of acme is still running"));
    assert!(world.count(LIVE).await < 701);
    Box::pin(world.services.upkeep.continue_bulk_changes()).await.unwrap();
    change_web_impatiently(&world, json!({"enabled": true})).await.unwrap();
    assert_eq!((world.count(LIVE).await, world.count(RUNNING).await), (0, 0));
    world.end().await;
}

#[tokio::test]
async fn an_opening_ends_a_session_that_the_running_change_has_passed() {
    // As if a login had run during the closing, or at a node that lags.
    const STORE_LATE: &str = "UPDATE token_families SET revoked_at = NULL, revoke_reason = NULL \
        WHERE id = (SELECT id FROM token_families WHERE revoked_at IS NOT NULL ORDER BY id LIMIT 1)";
    let world = Box::pin(world_with_large_client()).await;
    change_web_impatiently(&world, json!({"enabled": false})).await.unwrap();
    assert_eq!((world.sql(STORE_LATE).await, world.count(RUNNING).await), (1, 1));
    world.put_client("acme", "web", json!({"enabled": true})).await;
    assert_eq!(world.count(LIVE).await, 0);
    world.end().await;
}

#[tokio::test]
async fn a_check_that_the_job_has_finished_counts_for_the_repeated_write_only() {
    let world = Box::pin(world_with_large_client()).await;
    let widen = json!({"access": {"allow": ["finance", "sales"]}});
    assert_eq!(change_web_impatiently(&world, widen.clone()).await.unwrap_err().code(), Code::Busy);
    Box::pin(world.services.upkeep.continue_bulk_changes()).await.unwrap();
    change_web_impatiently(&world, widen).await.unwrap();
    let open = change_web_impatiently(&world, json!({"access": null})).await;
    assert_eq!(open.unwrap_err().code(), Code::Busy);
    assert_eq!(world.count(LIVE).await, 1201);
    world.end().await;
}

#[tokio::test]
async fn a_large_change_logs_its_start_and_its_end() {
    let world = Box::pin(world_with_large_client()).await;
    let (logs, _guard) = crate::harness::logs::capture();
    change_web_impatiently(&world, json!({"enabled": false})).await.unwrap();
    Box::pin(world.services.upkeep.continue_bulk_changes()).await.unwrap();
    let text = logs.text();
    for message in ["bulk change started", "bulk change finished"] {
        assert_eq!(text.matches(message).count(), 1, "{text}");
    }
    world.end().await;
}

#[tokio::test]
async fn a_failed_portion_is_repeated_with_half_of_the_rows() {
    let world = Box::pin(world_with_large_client()).await;
    change_web_impatiently(&world, json!({"enabled": false})).await.unwrap();
    world.sql("UPDATE bulk_changes SET portion = 500").await;
    world.sql("ALTER TABLE token_families ADD CONSTRAINT refusal CHECK (revoked_at IS NULL) NOT VALID").await;
    Box::pin(world.services.upkeep.continue_bulk_changes()).await.unwrap_err();
    assert_eq!(world.count("SELECT portion FROM bulk_changes WHERE due_at IS NOT NULL").await, 250);
    world.sql("ALTER TABLE token_families DROP CONSTRAINT refusal").await;
    world.sql("UPDATE bulk_changes SET due_at = now() WHERE due_at IS NOT NULL").await;
    Box::pin(world.services.upkeep.continue_bulk_changes()).await.unwrap();
    assert_eq!(world.count(LIVE).await, 0);
    world.end().await;
}

#[tokio::test]
async fn a_deleted_tenant_keeps_no_running_change() {
    const NEEDS_TENANT: &str = r#"INSERT INTO bulk_changes
        (tenant, kind, subject, task, after_id, portion, started_at, progressed_at, due_at)
        VALUES ('acme', 'check_tenant', '', '{"kind": "check_tenant"}', gen_random_uuid(), 500, now(), now(), now())
        ON CONFLICT (tenant, kind, subject) DO UPDATE SET due_at = now()"#;
    let world = Box::pin(world_with_large_client()).await;
    world.sql(NEEDS_TENANT).await;
    Box::pin(impatient_control_plane(&world).delete_tenant(&context(), &slug("acme"))).await.unwrap();
    Box::pin(world.services.upkeep.continue_bulk_changes()).await.unwrap();
    assert_eq!((world.count(LIVE).await, world.count(RUNNING).await), (0, 0));
    world.end().await;
}

#[tokio::test]
async fn sessions_that_a_deletion_leaves_in_an_own_database_do_not_revive() {
    let (world, own) = (World::new().await, TestDb::new().await);
    world.wait_for_newest_format().await;
    let store = json!({"settings": {"userStore": {"dsn": own.dsn()}}});
    world.put_tenant("acme", store.clone()).await;
    let old = world.session("acme", ADA).await;
    let mut connection = own.connection().await;
    sqlx::raw_sql(COPY_SESSION).execute(&mut connection).await.unwrap();
    Box::pin(impatient_control_plane(&world).delete_tenant(&context(), &slug("acme"))).await.unwrap();
    let live: i64 = sqlx::query_scalar(LIVE).fetch_one(&mut connection).await.unwrap();
    let running: i64 = sqlx::query_scalar(RUNNING).fetch_one(&mut connection).await.unwrap();
    assert_eq!((live > 0, running), (true, 0));

    world.clock.advance(Duration::from_secs(1));
    world.put_tenant("acme", store).await;
    world.put_client("acme", "web", json!({})).await;
    assert!(!world.accepts(&old.access).await);
    assert_ne!(world.refresh(&old.refresh).await.status, 200);
    drop(connection);
    world.end().await;
}
