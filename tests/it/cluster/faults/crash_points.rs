//! A node is killed at each of its steps on the disk: while it votes, appends, syncs, applies, writes and
//! removes snapshots, purges its log and writes its files.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::cluster::{strace_works, wait_for_same_state};
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster, tree};
use crate::harness::process::pause;
use crate::harness::tenant_writer::TenantWriter;

const VICTIM: &str = "node2";
/// Time limit for a step that may never come. After that it is killed wherever it is.
const COMES: Duration = Duration::from_secs(10);

/// Steps at which a node is killed.
struct Steps {
    /// System calls that make changes durable.
    calls: &'static str,
    /// If set, only calls on this file or directory of the node.
    on: Option<&'static str>,
    /// The number of the call within its thread.
    at: &'static [u32],
}

const STEPS: [Steps; 6] = [
    Steps { calls: "fdatasync", on: None, at: &[1, 2, 4, 9, 20] },
    Steps { calls: "fsync", on: None, at: &[1, 3, 8] },
    // The first sync comes when the directory is opened, the second when a snapshot gets its name.
    Steps { calls: "fsync", on: Some("raft/snapshots"), at: &[1, 2] },
    // The directory gets the name of a new tenant.
    Steps { calls: "fsync", on: Some("tenants"), at: &[1] },
    Steps { calls: "rename,renameat,renameat2", on: None, at: &[1, 2, 5, 12] },
    Steps { calls: "unlink,unlinkat", on: None, at: &[1, 3] },
];

/// Adds what the node was about to change when it was killed, according to the trace.
fn touched(trace: &Path, places: &mut BTreeSet<&'static str>) {
    let text = std::fs::read_to_string(trace).unwrap_or_default();
    // A completed call has a result.
    for line in text.lines().filter(|line| line.contains("unfinished") || line.contains("= ?")) {
        for (part, place) in [
            ("/raft/log/", "log"),
            ("/raft/snapshots>", "snapshots"),
            ("/tenants", "files"),
            ("/keys", "files"),
        ] {
            if line.contains(part) {
                places.insert(place);
            }
        }
    }
}

/// Runs the victim until it is killed at a step.
async fn killed_at(
    cluster: &mut ProcessCluster,
    token: &str,
    steps: &Steps,
    step: u32,
    trace: &Path,
) -> bool {
    let inject = format!("inject={}:signal=SIGKILL:when={step}", steps.calls);
    let filter = format!("trace={}", steps.calls);
    let out = trace.display().to_string();
    let path = steps.on.map(|on| cluster.root(VICTIM).join(on).display().to_string());
    let mut args = vec!["-f", "-y", "-o", &out, "-e", &filter, "-e", &inject];
    args.extend(path.iter().flat_map(|path| ["-P", path.as_str()]));
    cluster.start_node_below(VICTIM, "strace", &args);
    // The first call on a path always comes. On a busy machine the node needs long to catch up and write all its files.
    let is_certain = steps.on.is_some() && step == 1;
    let deadline = Instant::now() + if is_certain { PATIENCE } else { COMES };
    let mut process = cluster.processes.remove(VICTIM).unwrap();
    let mut asked = false;
    while process.wait(Duration::ZERO).is_none() {
        if Instant::now() > deadline {
            process.kill9().unwrap();
            assert!(!is_certain, "no {} on {path:?} within {PATIENCE:?}", steps.calls);
            return false;
        }
        let ready = cluster.readyz(VICTIM).await.is_some_and(|answer| answer.status == 200);
        if ready && !asked {
            // Makes the victim vote for itself and lead.
            asked = true;
            for name in NAMES.into_iter().filter(|name| *name != VICTIM) {
                let path = "/v1/admin/cluster/step-down";
                let body = Some(json!({"to": VICTIM}).to_string().into_bytes());
                drop(cluster.api(name).bearer(token).try_send(reqwest::Method::POST, path, &[], body).await);
            }
        }
        pause();
    }
    true
}

/// Each restart succeeds, everything that was acknowledged is there, and state and files equal those of the
/// others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_may_be_killed_at_any_step_on_its_disk() {
    if !strace_works() {
        println!(
            "SKIPPED: strace is missing or may not trace; a node that is killed at its steps was not tested"
        );
        return;
    }
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set("RAFT_SNAPSHOT_EVERY", "20");
    // Such tenants need no RSA key, which would take most of the time.
    cluster.set("CLIENT_DEFAULTS", "strict");
    cluster.start_all().await;
    let token = cluster.mint_token();
    let (mut places, mut killed) = (BTreeSet::new(), 0);
    cluster.stop(VICTIM);
    for (group, steps) in STEPS.iter().enumerate() {
        for step in steps.at {
            let round = format!("{group}-{step}");
            eprintln!("{} {}, number {step}", steps.calls, steps.on.unwrap_or_default());
            let trace = cluster.dir.path().join(format!("{round}.trace"));
            let prefix = round.clone();
            let writer =
                TenantWriter::start(&cluster, &token, &NAMES, move |n| format!("{prefix}-{}", n % 5));
            killed += usize::from(killed_at(&mut cluster, &token, steps, *step, &trace).await);
            touched(&trace, &mut places);
            cluster.start_node(VICTIM);
            cluster.ready(VICTIM).await;
            let written = writer.stop().await.acknowledged;
            let index = cluster.put_tenant(&token, &format!("{round}-end")).await;
            wait_for_same_state(&cluster, &token, index).await;
            for name in NAMES {
                let api = cluster.api(name).bearer(&token);
                for slug in written.iter().collect::<BTreeSet<_>>() {
                    api.get(&format!("/v1/admin/tenants/{slug}")).await.expect(200);
                }
                cluster.projected(name, index).await;
            }
            assert_eq!(tree(&cluster.root(VICTIM)), tree(&cluster.root("node1")), "{round}");
            cluster.stop(VICTIM);
        }
    }
    assert!(killed >= 8, "only {killed} steps were reached");
    assert_eq!(places, BTreeSet::from(["files", "log", "snapshots"]));
}
