//! A node whose files cannot be written reports it.

use nix::sys::signal::Signal;

use super::{wait_everywhere, with_acme};
use crate::harness::cluster::{NAMES, tree};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_that_cannot_be_written_shows_as_fs_degraded_and_heals() {
    let (cluster, token) = with_acme().await;
    let root = cluster.root("node3");
    let (tenants, aside) = (root.join("tenants"), root.join("aside"));
    // The node is stopped during both swaps, because it would create a missing `tenants/` anew.
    cluster.processes["node3"].signal(Signal::SIGSTOP).unwrap();
    std::fs::rename(&tenants, &aside).unwrap();
    // A file in the way would be moved to the quarantine, so that is blocked, too.
    let quarantine = root.join("quarantine");
    std::fs::write(&quarantine, "in the way").unwrap();
    std::fs::write(&tenants, "in the way").unwrap();
    cluster.processes["node3"].signal(Signal::SIGCONT).unwrap();
    let index = cluster.put_tenant(&token, "while-degraded").await;
    wait_everywhere(&cluster, index).await;
    cluster.until("node3", "degraded", |answer| answer.json()["fs_degraded"] == true).await;
    cluster.readyz("node3").await.unwrap().expect(200);
    cluster.processes["node3"].signal(Signal::SIGSTOP).unwrap();
    std::fs::remove_file(&tenants).unwrap();
    std::fs::remove_file(&quarantine).unwrap();
    std::fs::rename(&aside, &tenants).unwrap();
    cluster.processes["node3"].signal(Signal::SIGCONT).unwrap();
    cluster.until("node3", "well again", |answer| answer.json()["fs_degraded"] == false).await;
    for name in NAMES {
        cluster.projected(name, index).await;
    }
    assert_eq!(tree(&root), tree(&cluster.root("node1")));
}
