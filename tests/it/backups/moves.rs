//! The copy of a tenant's rows, and the fence in their database. `cluster::databases::tenant_moves` has load and a killed leader.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;

use hellojohn_store::Outage;
use hellojohn_store::maintenance::{TenantCopy, TenantFence, all_tables, tenant_tables};
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Executor as _};

use super::{ACME, ANN, count, execute};
use crate::harness::postgres::TestDb;
use crate::world::{TokenPair, World, slug};

async fn texts(db: &TestDb, query: &str) -> BTreeSet<String> {
    sqlx::query_scalar(AssertSqlSafe(query))
        .fetch_all(&mut db.connection().await)
        .await
        .unwrap()
        .into_iter()
        .collect()
}

/// The target numbers pending events anew.
async fn rows_of_acme(db: &TestDb) -> BTreeSet<String> {
    let of_table = |name| {
        format!("SELECT '{name}' || (to_jsonb(t) - 'position')::text FROM {name} t WHERE tenant = 'acme'")
    };
    texts(db, &tenant_tables().map(of_table).collect::<Vec<_>>().join(" UNION ALL ")).await
}

/// Asks for a move, runs the leader's job, and returns the state of the move.
pub(super) async fn move_to(world: &World, dsn: Option<String>) -> Value {
    let path = format!("{ACME}/move");
    let begun = world.ask("POST", &path, &world.root(), json!({"dsn": dsn})).await;
    assert_eq!(begun.json()["phase"], "copying", "{}", begun.text());
    world.state.databases.run_moves().await.unwrap();
    world.get(&path, &world.root()).await.json()
}

#[tokio::test]
async fn every_table_is_in_the_lists_of_backups_and_copies_after_those_that_it_refers_to() {
    let db = TestDb::new().await;
    let columns = "SELECT table_name::text FROM information_schema.columns WHERE table_schema = 'public'";
    assert_eq!(
        texts(&db, columns).await,
        all_tables().map(str::to_owned).collect(),
        "see src/store/maintenance/tables.rs"
    );
    let copied = tenant_tables().chain(["tenant_moves", "move_changes"]).map(str::to_owned).collect();
    assert_eq!(texts(&db, &format!("{columns} AND column_name = 'tenant'")).await, copied);
    let place = |name| tenant_tables().position(|table| table == name).unwrap();
    for pair in &texts(
        &db,
        "SELECT concat(conrelid::regclass, ' ', confrelid::regclass) FROM pg_constraint WHERE contype = 'f'",
    )
    .await
    {
        let (child, parent) = pair.split_once(' ').unwrap();
        assert!(place(parent.to_owned()) <= place(child.to_owned()), "{pair}");
    }
}

#[tokio::test]
async fn writes_during_the_copy_arrive_and_the_fence_stops_later_ones() {
    let (world, target, acme, rows) =
        (World::new().await, TestDb::new().await, slug("acme"), AtomicU64::new(0));
    world.wait_for_newest_format().await;
    world.put_tenant("acme", json!({"settings": {"events": {"enabled": true}}})).await;
    let session = world.session("acme", ANN).await;
    world.holder("acme", "ben@example.com").await;
    let connect = async |db: &TestDb| db.database().maintenance().await.unwrap();
    let mut fence = TenantFence::new(connect(&world.db).await, &acme, 2);
    fence.claim().await.unwrap();
    fence.track_writes().await.unwrap();
    let mut copy =
        TenantCopy::begin(&acme, connect(&world.db).await, connect(&target).await, &rows).await.unwrap();
    copy.copy_rows().await.unwrap();

    assert_eq!(world.refresh(&session.refresh).await.status, 200);
    world.sql("DELETE FROM users WHERE email = 'ben@example.com'").await;
    world.sql(r#"UPDATE users SET email_key = 'new@example.com', given_name = E'"(\\\n\t,é', family_name = '', custom = '{"a": null}'"#).await;
    world.holder("acme", ANN).await;
    // As in a database with another encoding, or in a dump of one.
    world.sql("UPDATE users SET name_order = 'folded otherwise'").await;
    // So that the statements of every table run.
    for name in tenant_tables() {
        execute(
            &world.db,
            &format!("INSERT INTO move_changes (tenant, table_name, key) VALUES ('acme', '{name}', '{{}}')"),
        )
        .await;
    }
    copy.compare().await.unwrap();
    world.sql("UPDATE users SET search_words = ''").await;

    let mut writer = world.db.connection().await;
    writer.execute("BEGIN; UPDATE users SET locale = 'es'").await.unwrap();
    let commit_late = async {
        crate::harness::node::until("the fence waits", || async {
            count(&world.db, "pg_locks WHERE locktype = 'advisory' AND NOT granted").await > 0
        })
        .await;
        writer.execute("COMMIT").await.unwrap();
    };
    tokio::join!(fence.close(), commit_late).0.unwrap();
    TenantFence::new(connect(&world.db).await, &acme, 1).open().await.unwrap();
    assert_eq!(
        world.try_register("acme", "late@example.com").await.status,
        503,
        "an older attempt opens nothing"
    );
    assert_eq!(world.try_register("local", "late@example.com").await.status, 201);
    copy.catch_up().await.unwrap();
    copy.commit().await.unwrap();
    assert_eq!(rows_of_acme(&target).await, rows_of_acme(&world.db).await);
    assert_eq!(count(&target, "users WHERE tenant <> 'acme'").await, 0);
    world.end().await;
}

#[tokio::test]
async fn a_tenant_moves_out_and_back_through_a_pooler_and_a_failed_move_leaves_it_open() {
    let (world, own) = (World::new().await, TestDb::empty().await.behind_pgbouncer("transaction"));
    world.wait_for_newest_format().await;
    let failed = move_to(&world, Some(world.db.dsn())).await;
    assert!(failed["reason"].as_str().unwrap().contains("uses already"), "{failed}");
    let session = world.session("acme", ANN).await;
    world.set(json!({"organizations": {}})).await;
    world.put_globex_with_owner(&session.claims().sub).await;
    let successor = TokenPair::of(&world.refresh(&session.refresh).await).refresh;
    let lagging = world.state.stores.generation(&world.plane.view().tenant(&slug("acme")).unwrap().tenant);
    world.db.database().note_generation(&slug("acme"), &lagging).await.unwrap();
    let before = rows_of_acme(&world.db).await;

    assert_eq!(move_to(&world, Some(own.dsn())).await["reason"], Value::Null);
    assert_eq!((rows_of_acme(&own).await, rows_of_acme(&world.db).await.len()), (before.clone(), 0));
    assert_eq!(count(&world.db, "pg_trigger WHERE tgname = 'track_move'").await, 0);
    let refused = world.db.database().check_generation(&slug("acme"), &lagging).await.unwrap_err();
    assert_eq!(refused.reason(), Some(Outage::TenantClosed));

    let copies = r#"INSERT INTO pending_audit (owner, webhook, item, expires_at)
        SELECT unnest('{acme,local,stranger}'::text[]), 'siem', '{"tenant_id": "acme"}', now()"#;
    execute(&own, copies).await;
    assert_eq!(move_to(&world, None).await["reason"], Value::Null);
    assert_eq!(Vec::from_iter(texts(&world.db, "SELECT owner FROM pending_audit").await), ["acme", "local"]);
    assert_eq!((rows_of_acme(&world.db).await, rows_of_acme(&own).await.len()), (before, 0));
    assert_eq!(TokenPair::of(&world.refresh(&session.refresh).await).refresh, successor, "a retry");
    assert_eq!(world.refresh(&successor).await.status, 200);
    let admins =
        world.ask("POST", "/v1/admin/tenants/local/move", &world.root(), json!({"dsn": own.dsn()})).await;
    assert!(admins.text().contains("admin_tenant"), "{}", admins.text());
    world.end().await;
}

#[tokio::test]
async fn only_force_opens_a_tenant_that_a_restore_has_closed() {
    let (world, own, path) = (World::new().await, TestDb::empty().await, format!("{ACME}/move"));
    world.wait_for_newest_format().await;
    world.sql("INSERT INTO tenant_moves VALUES ('acme', 'fenced', 1)").await;
    assert_eq!(world.ask("POST", &path, &world.root(), json!({"dsn": own.dsn()})).await.status, 412);
    for (query, closed) in [("", 1), ("?force=1", 0)] {
        world.ask("DELETE", &format!("{path}{query}"), &world.root(), Value::Null).await;
        world.state.databases.run_moves().await.unwrap();
        assert_eq!(count(&world.db, "tenant_moves").await, closed);
    }
    world.end().await;
}

#[tokio::test]
async fn a_tenant_whose_move_was_undone_is_refused_until_it_gets_its_users_back() {
    let (mut world, own) = (World::new().await, TestDb::new().await);
    world.wait_for_newest_format().await;
    assert_eq!(move_to(&world, Some(own.dsn())).await["phase"], Value::Null);
    world.register("acme", ANN).await;
    assert_eq!(move_to(&world, None).await["phase"], Value::Null);
    world.login("acme", ANN).await;
    // Before the move, the global database knew nothing of the tenant, or that it had left.
    for mark in ["INSERT INTO tenant_moves VALUES ('acme', 'moved', 1, 2)", "DELETE FROM tenant_moves"] {
        execute(
            &world.db,
            &format!("DELETE FROM users; DELETE FROM tenant_lives WHERE tenant = 'acme'; {mark}"),
        )
        .await;
        world.use_pools(world.db.pools(), &Default::default());
        assert_eq!(world.try_register("acme", ANN).await.status, 503);
    }
    world.put_tenant("acme", json!({"name": "Renamed"})).await;
    assert_eq!(world.try_register("acme", ANN).await.status, 503);
    assert_eq!(world.try_register("local", ANN).await.status, 201);
    let back = json!({"settings": {"userStore": {"dsn": own.dsn()}}});
    assert_eq!(world.ask("PUT", ACME, &world.root(), back).await.status, 200);
    assert_eq!(world.try_register("acme", ANN).await.status, 201);
    world.end().await;
}
