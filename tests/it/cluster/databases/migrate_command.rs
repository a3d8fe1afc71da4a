//! `hellojohn migrate` on the host of a node.

use serde_json::{Value, json};

use crate::harness::cluster::ProcessCluster;
use crate::harness::postgres::TestDb;
use crate::harness::process::run;

/// Exit code, output and errors of `migrate` with the settings of node1.
fn migrate(cluster: &ProcessCluster, options: &[&str]) -> (Option<i32>, String, String) {
    let ran = run(&[&["--env", "migrate"], options].concat(), &cluster.env("node1"));
    (ran.status.code(), String::from_utf8(ran.stdout).unwrap(), String::from_utf8(ran.stderr).unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn migrate_covers_the_databases_of_tenants_and_goes_on_after_a_dead_one() {
    let mut cluster = ProcessCluster::start().await;
    let token = cluster.mint_token();
    let (dead, empty) = (TestDb::new().await, TestDb::empty().await);
    cluster.put_tenant(&token, "shared").await;
    for (slug, db) in [("acme", &dead), ("beta", &empty)] {
        let tenant = json!({"settings": {"userStore": {"dsn": db.dsn()}}});
        let index = cluster.put(&token, &format!("/v1/admin/tenants/{slug}"), &tenant).await;
        cluster.projected("node1", index).await;
    }
    cluster.stop("node1");

    let (code, plan, _) = migrate(&cluster, &["--dry-run"]);
    assert_eq!(code, Some(0));
    let current = "the schema is up to date\n";
    let global = format!("global database: {current}");
    assert!(plan.starts_with(&format!("{global}tenant acme: {current}tenant beta: would run ")), "{plan}");
    assert!(plan.contains("\n  20261226130000_index_audit_targets\n") && !plan.contains("shared"), "{plan}");
    let pending = empty.database().pending_migrations().await.unwrap().len();
    assert_eq!(plan.lines().count(), 3 + pending);

    dead.refuse_connections().await;
    assert_eq!(migrate(&cluster, &["--global-only"]), (Some(0), global, String::new()));
    let (code, report, errors) = migrate(&cluster, &["--output", "json"]);
    assert!(code == Some(1) && errors.contains("these tenants failed: acme"), "{code:?} {errors}");
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!(report["migrations_run"], 0);
    assert!(report["tenants"][0]["error"]["remedy"].as_str().unwrap().contains("settings.userStore.dsn"));
    assert_eq!(report["tenants"][1], json!({"slug": "beta", "migrations_run": pending, "pending": []}));
    assert_eq!(empty.database().pending_migrations().await.unwrap(), Vec::<String>::new());
}
