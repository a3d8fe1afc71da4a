//! `hellojohn doctor` with real nodes and servers. The database drill runs it with Patroni and etcd.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt as _;

use hellojohn_harness::cluster::{SECRETBOX_MASTER_KEY, SIGNING_MASTER_KEY};
use serde_json::{Value, json};
use sqlx::Executor as _;
use tokio::time::Instant;

use super::outage::{ANN, linked_cluster};
use super::postgres_crash::{ask, replicated, server, socket};
use crate::cluster::members::learners::metrics_of;
use crate::cluster::snapshots::error_output;
use crate::cluster::wait_everywhere;
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::memory_directory::memory_directory;
use crate::harness::node::until;
use crate::harness::postgres::TestDb;
use crate::harness::process::run;
use crate::harness::proxies::database_link::DatabaseLink;
use crate::harness::stand_ins::silent_server::dead_port;
use crate::harness::stand_ins::smtp::SmtpSink;

/// Runs the command until it has this exit code, and its findings begin with these codes. Returns the findings.
async fn wait_for_findings(env: &BTreeMap<String, String>, exit: i32, first: &[&str]) -> Value {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let env = env.clone();
        let output = tokio::task::spawn_blocking(move || run(&["--env", "--output", "json", "doctor"], &env));
        let output = output.await.unwrap();
        assert!(!output.stdout.is_empty(), "{}", error_output(&output));
        let diagnosis: Value = serde_json::from_slice(&output.stdout).unwrap();
        let findings = diagnosis["findings"].as_array().unwrap();
        let codes: Vec<_> = findings.iter().map(|finding| finding["code"].as_str().unwrap()).collect();
        if output.status.code() == Some(exit) && codes.starts_with(first) {
            assert_eq!(exit == 0, codes.is_empty(), "{diagnosis:#}");
            return diagnosis["findings"].clone();
        }
        assert!(Instant::now() < deadline, "never {first:?} with exit code {exit}: {diagnosis:#}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn doctor_names_a_lock_a_lost_database_and_lost_nodes_until_none_runs() {
    let (mut cluster, links) = linked_cluster().await;
    let env = cluster.env(NAMES[0]);
    wait_for_findings(&env, 0, &[]).await;

    let mut blocker = cluster.db.as_ref().unwrap().connection().await;
    let pid: i32 = sqlx::query_scalar("SELECT pg_backend_pid()").fetch_one(&mut blocker).await.unwrap();
    blocker
        .execute("BEGIN; CREATE INDEX ON audit_events (action) WHERE action = 'a private value'")
        .await
        .unwrap();
    let detail = wait_for_findings(&env, 5, &["db_blocking_session"]).await[0]["detail"].to_string();
    assert!(detail.contains(&format!("PID {pid} blocks all writes to audit_events")), "{detail}");
    assert!(!detail.contains("private"), "{detail}");
    let by_api = cluster.admin(NAMES[1]).get("/v1/admin/doctor").await.expect(200).json();
    assert_eq!(by_api["findings"][0]["code"], "db_blocking_session", "{by_api:#}");
    blocker.execute("ROLLBACK").await.unwrap();

    links[0].stop();
    wait_for_findings(&env, 1, &["db_unreachable_from_here", "db_unavailable"]).await;
    links.iter().for_each(DatabaseLink::stop);
    wait_for_findings(&env, 5, &["db_host_down", "db_no_primary", "db_unavailable"]).await;
    links.iter().for_each(DatabaseLink::start);

    cluster.kill9(NAMES[2]);
    assert_eq!(wait_for_findings(&env, 1, &["node_unreachable"]).await[0]["subject"], NAMES[2]);
    cluster.kill9(NAMES[1]);
    cluster.kill9(NAMES[0]);
    assert_eq!(wait_for_findings(&env, 5, &["node_unreachable"]).await[0]["subject"], NAMES.join(", "));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn doctor_and_the_metrics_show_the_archive_and_doctor_a_lost_standby() {
    let (here, there) = (memory_directory(), memory_directory());
    let (primary, standby) = replicated(&here, &there).await;
    ask(&primary, "ALTER SYSTEM SET archive_mode = on").await;
    ask(&primary, "ALTER SYSTEM SET archive_command = 'false'").await;
    primary.stop();
    let primary = server(here.path()).await;
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set(
        "STORAGE_DSN",
        &format!("postgres:///postgres?user=postgres&host={},{}", socket(&here), socket(&there)),
    );
    cluster.set("FLAGS_MIGRATE", "1");
    cluster.start_all_steady().await;
    let env = cluster.env(NAMES[0]);
    let mark = async |name: &str, seconds_ago: u32| {
        let now = ask(&primary, "SELECT extract(epoch FROM now())::bigint").await.unwrap();
        ask(
            &primary,
            &format!("ALTER DATABASE postgres SET hellojohn.{name} = '{}'", now - i64::from(seconds_ago)),
        )
        .await;
    };

    ask(&primary, "SELECT pg_switch_wal()").await;
    mark("base_backup_began_at", 600).await;
    mark("wal_dropped_at", 60).await;
    wait_for_findings(&env, 1, &["archive_failing", "archive_gap"]).await;
    until("the metrics", || async {
        let metrics = metrics_of(&cluster, NAMES[0]).await;
        metrics.contains("hellojohn_db_archive_gap 1\n")
            && !metrics.contains("hellojohn_db_archive_failing_seconds 0\n")
    })
    .await;

    ask(&primary, "ALTER SYSTEM SET archive_command = 'true'").await;
    ask(&primary, "SELECT pg_reload_conf(), pg_switch_wal()").await;
    wait_for_findings(&env, 1, &["archive_gap"]).await;
    mark("base_backup_began_at", 0).await;
    wait_for_findings(&env, 0, &[]).await;

    standby.crash();
    wait_for_findings(&env, 5, &["db_host_down", "db_commits_wait"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn doctor_asks_the_databases_of_tenants_and_the_mail_server_and_its_bundle_has_no_secret() {
    let (cluster, _links) = linked_cluster().await;
    let (own, mut mail) = (TestDb::new().await, SmtpSink::start().await);
    let link = DatabaseLink::to(&own).await;
    let dsn = link.dsn().replace("postgres@", "postgres:planted-password@");
    let tenant = json!({"name": "Own", "settings": {"userStore": {"dsn": dsn}}});
    let index = cluster.put(&cluster.mint_token(), "/v1/admin/tenants/own", &tenant).await;
    wait_everywhere(&cluster, index).await;
    cluster.projected(NAMES[0], index).await;
    let mut env = cluster.env(NAMES[0]);
    let mut set = |name: &str, value: &str| env.insert(name.to_owned(), value.to_owned());
    set("SMTP_HOST", "127.0.0.1");
    set("SMTP_PORT", &mail.addr.port().to_string());
    set("SMTP_TLS", "none");
    set("SMTP_FROM", ANN);
    wait_for_findings(&env, 0, &[]).await;
    assert!(mail.connections() > 0 && mail.mails().is_empty());

    mail.die().await;
    link.stop();
    env.insert("POSTGRES_ETCD_URLS".to_owned(), format!("http://127.0.0.1:{}", dead_port()));
    let expected =
        ["db_host_down", "db_no_primary", "etcd_member_down", "etcd_no_quorum", "mail_server_fails"];
    assert_eq!(wait_for_findings(&env, 5, &expected).await[1]["subject"], "the database of own");

    let file = cluster.dir.path().join("bundle.json");
    let args = ["--env", "doctor", "--bundle", file.to_str().unwrap()];
    let output = tokio::task::block_in_place(|| run(&args, &env));
    let (text, bundle) = (String::from_utf8(output.stdout).unwrap(), std::fs::read_to_string(&file).unwrap());
    assert!(
        text.starts_with("1. CRITICAL db_host_down: 127.0.0.1:") && text.contains("To do: Start"),
        "{text}"
    );
    assert!(bundle.contains("applied_index") && bundle.contains("smtp.host"), "{bundle}");
    for secret in [SIGNING_MASTER_KEY, SECRETBOX_MASTER_KEY, "planted", ANN] {
        assert!(!bundle.contains(secret) && !text.contains(secret), "{secret}: {bundle}");
    }
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(
        tokio::task::block_in_place(|| run(&args, &env)).status.code(),
        Some(2),
        "no file is overwritten"
    );
}
