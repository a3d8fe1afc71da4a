//! The leader is killed during `hellojohn apply`.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Output;
use std::time::{Duration, Instant};

use tokio::task::JoinHandle;

use crate::harness::cluster::{PATIENCE, ProcessCluster};
use crate::harness::process::run;

const TENANTS: usize = 20;
const CLIENTS: usize = 5;

fn start_command(command: &'static str, directory: &Path, url: String, token: &str) -> JoinHandle<Output> {
    let env = BTreeMap::from([
        ("HELLOJOHN_ADMIN_URL".to_owned(), url),
        ("HELLOJOHN_BEARER".to_owned(), token.to_owned()),
    ]);
    let directory = directory.display().to_string();
    tokio::task::spawn_blocking(move || run(&[command, &directory, "--env"], &env))
}

/// An election, or the format of a new cluster, may refuse a run.
async fn run_until(
    code: i32,
    command: &'static str,
    directory: &Path,
    cluster: &ProcessCluster,
    token: &str,
) {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let output =
            start_command(command, directory, cluster.url(cluster.leader().await), token).await.unwrap();
        if output.status.code() == Some(code) {
            return;
        }
        assert!(Instant::now() < deadline, "{output:?}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_leader_leaves_no_tenant_half_applied_and_another_run_finishes() {
    let (mut cluster, files) = (ProcessCluster::start().await, tempfile::tempdir().unwrap());
    let token = cluster.mint_token();
    for tenant in 0..TENANTS {
        let directory = files.path().join(format!("shop{tenant:02}"));
        std::fs::create_dir_all(directory.join("clients")).unwrap();
        std::fs::write(directory.join("tenant.yaml"), "name: Shop\n").unwrap();
        std::fs::write(directory.join("roles.yaml"), "editor: [write]\n").unwrap();
        for client in 0..CLIENTS {
            std::fs::write(directory.join(format!("clients/app{client}.yaml")), "name: App\n").unwrap();
        }
    }
    run_until(6, "plan", files.path(), &cluster, &token).await;

    let leader = cluster.leader().await;
    let api = cluster.api(leader).bearer(&token);
    let applying = start_command("apply", files.path(), cluster.url(leader), &token);
    while !applying.is_finished() && api.get("/v1/admin/tenants/shop03").await.status != 200 {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    cluster.kill9(leader);
    applying.await.unwrap();

    let api = cluster.api(cluster.leader().await).bearer(&token);
    for tenant in 0..TENANTS {
        let answer = api.get(&format!("/v1/admin/tenants/shop{tenant:02}/clients")).await;
        if answer.status != 404 {
            assert_eq!(answer.expect(200).json()["items"].as_array().unwrap().len(), CLIENTS);
        }
    }
    run_until(0, "apply", files.path(), &cluster, &token).await;
    run_until(0, "plan", files.path(), &cluster, &token).await;

    // As the chart's Job runs it: with a node's settings, and without a token.
    let node = cluster.leader().await;
    let (directory, url) = (files.path().display().to_string(), cluster.url(node));
    let output = run(&["apply", &directory, "--env", "--mint-token", "--url", &url], &cluster.env(node));
    // 5 is an election.
    assert!(matches!(output.status.code(), Some(0 | 5)), "{output:?}");
}
