//! A cluster grows and shrinks under load, behind HAProxy.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde_json::json;
use tokio::task::JoinHandle;

use crate::cluster::members::learners::{grow, metrics_of};
use crate::cluster::members::node_list::{form_from_list, list_with_learners, wait_for_voters};
use crate::cluster::{login, make_acme, person, wait_everywhere};
use crate::harness::api::NodeApi;
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::node::until;
use crate::harness::process::{NodeProcess, free_port, start_process};
use crate::harness::tenant_writer::TenantWriter;

const SIX: [&str; 6] = ["node4", "node5", "node6", "node7", "node8", "node9"];

/// HAProxy before all nine nodes, with the retries and the check path of `deployments/haproxy`.
fn start_haproxy(cluster: &ProcessCluster) -> (NodeProcess, NodeApi) {
    let address = format!("127.0.0.1:{}", free_port());
    let mut lines = [
        "global",
        "maxconn 256",
        "listen everybody",
        "mode http",
        "timeout connect 500ms",
        "timeout client 75s",
        "timeout server 35s",
        "timeout check 1s",
        "retries 3",
        "option redispatch 1",
        "retry-on conn-failure",
        "balance roundrobin",
        "option httpchk GET /readyz?for=lb",
        "default-server check inter 300ms fall 2 rise 1",
    ]
    .map(str::to_owned)
    .to_vec();
    lines.push(format!("bind {address}"));
    lines.extend(cluster.nodes.iter().map(|(name, node)| format!("server {name} {}", node.http)));
    let file = cluster.dir.path().join("haproxy.cfg");
    std::fs::write(&file, lines.join("\n") + "\n").unwrap();
    let args = ["-db", "-f", file.to_str().unwrap()];
    let process = start_process("/usr/sbin/haproxy", &args, &BTreeMap::new(), &cluster.log("haproxy"));
    (process, NodeApi::new(&format!("http://{address}")))
}

/// Logs in, reads the account and writes a tenant until `stop`. No request is repeated. Returns the number of rounds.
fn start_load(front: &NodeApi, token: &str, client: usize, stop: &Arc<AtomicBool>) -> JoinHandle<usize> {
    let (front, admin, stop) = (front.clone(), front.bearer(token), Arc::clone(stop));
    tokio::spawn(async move {
        let mut rounds = 0;
        while !stop.load(Ordering::Relaxed) {
            let tokens = login(&front, &format!("user{client}@example.com")).await.json();
            front.bearer(tokens["access_token"].as_str().unwrap()).get("/v1/me").await.expect(200);
            let tenant = json!({"name": format!("round {rounds}")});
            let written = admin.put(&format!("/v1/admin/tenants/load-{client}"), tenant).await;
            assert!(matches!(written.status, 200 | 201), "{written:?}");
            rounds += 1;
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        rounds
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_grow_to_nine_and_shrink_without_a_failed_request() {
    const CLIENTS: usize = 3;
    let mut cluster = ProcessCluster::prepare().await;
    SIX.into_iter().for_each(|name| cluster.expect_node(name));
    cluster.set("CLUSTER_WRITE_MODE", "forward");
    cluster.set("HTTP_SHUTDOWN_DELAY", "2s");
    let token = form_from_list(&mut cluster, &NAMES).await;
    wait_everywhere(&cluster, make_acme(&cluster, &token).await).await;
    let (_haproxy, front) = start_haproxy(&cluster);
    for client in 0..CLIENTS {
        let user = person(&format!("user{client}@example.com"));
        cluster.api("node1").post("/v1/auth/register", user).await.expect(201);
    }
    // HAProxy takes every server for healthy until its first check.
    let log = cluster.log("haproxy");
    until("the first checks", || async {
        let text = std::fs::read_to_string(&log).unwrap_or_default();
        SIX.iter().all(|name| text.contains(&format!("{name} is DOWN")))
    })
    .await;

    let stop = Arc::new(AtomicBool::new(false));
    let load: Vec<_> = (0..CLIENTS).map(|client| start_load(&front, &token, client, &stop)).collect();
    let took = grow(&mut cluster, &SIX).await;
    for name in SIX {
        until("requests at each learner", || async {
            metrics_of(&cluster, name).await.contains("route=\"/v1/auth/login\"")
        })
        .await;
    }
    // The order is that of Kubernetes: the pods go first, and the list of the others changes later.
    SIX.into_iter().for_each(|name| cluster.stop(name));
    list_with_learners(&cluster, &NAMES, &NAMES, &[]);
    wait_for_voters(&cluster, &token, &NAMES).await;
    // The disks of removed members come back.
    let took_again = grow(&mut cluster, &SIX).await;
    stop.store(true, Ordering::Relaxed);
    for client in load {
        println!("a client made {} rounds without a failure", client.await.unwrap());
    }

    let writer = TenantWriter::start(&cluster, &token, &["node1"], |n| format!("load-{}", n % 10));
    writer.wait_for_acknowledged(10).await;
    SIX.into_iter().for_each(|name| cluster.kill9(name));
    writer.wait_for_acknowledged(300).await;
    let failed = writer.stop().await.failed;
    assert!(failed.is_empty(), "{failed:?}");
    println!(
        "six learners were ready after {took:?} with empty disks, and after {took_again:?} with old ones"
    );
    assert!(took.max(took_again) < Duration::from_secs(5));
}
