//! All nodes are restored from copies of their disks that were made one after the other.

use crate::cluster::{wait_everywhere, wait_for_same_state};
use crate::harness::api::NodeAnswer;
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::process::copy_dir;

/// Stops a node, copies its disk and starts it again.
async fn back_up(cluster: &mut ProcessCluster, name: &'static str) {
    cluster.stop(name);
    copy_dir(&cluster.root(name), &cluster.dir.path().join(format!("{name}.copy")));
    cluster.start_node(name);
    cluster.ready(name).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_another_state_after_a_restore_reports_it_and_is_repaired() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    back_up(&mut cluster, "node1").await;
    back_up(&mut cluster, "node2").await;
    for slug in ["old-a", "old-b"] {
        let index = cluster.put_tenant(&token, slug).await;
        wait_everywhere(&cluster, index).await;
    }
    back_up(&mut cluster, "node3").await;

    for name in NAMES {
        cluster.stop(name);
    }
    for name in NAMES {
        std::fs::remove_dir_all(cluster.root(name)).unwrap();
        copy_dir(&cluster.dir.path().join(format!("{name}.copy")), &cluster.root(name));
    }
    cluster.start_node("node1");
    cluster.start_node("node2");
    cluster.put_tenant(&token, "new-a").await;
    cluster.put_tenant(&token, "new-b").await;
    cluster.start_node("node3");
    let differs = |answer: &NodeAnswer| answer.status == 503 && answer.json()["code"] == "state_differs";
    let said = cluster.until("node3", "says that it differs", differs).await;
    assert!(
        said["cluster"]["state_differs"].as_str().unwrap().contains("docs/operate/recovery.md"),
        "{said}"
    );
    let whole = |answer: &NodeAnswer| answer.status == 200 && answer.json()["cluster"]["voter"] == true;
    cluster.until("node3", "serves again with a vote", whole).await;

    let index = cluster.put_tenant(&token, "new-c").await;
    wait_for_same_state(&cluster, &token, index).await;
    cluster.admin("node3").get("/v1/admin/tenants/new-b").await.expect(200);
    cluster.admin("node3").get("/v1/admin/tenants/old-b").await.expect(404);
}
