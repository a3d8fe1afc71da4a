//! The control plane is saved to a file and restored into a new cluster.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Output;

use reqwest::Method;
use serde_json::{Value, json};

use super::{make_acme, wait_everywhere};
use crate::harness::api::NodeAnswer;
use crate::harness::cluster::{NAMES, ProcessCluster, tree};
use crate::harness::process::{BINARY, run, start_process};
use crate::harness::stand_ins::silent_server::dead_dsn;

/// The key sets that relying parties fetch.
pub(super) const JWKS: [&str; 2] = ["/.well-known/jwks.json", "/.well-known/jwks/acme.json"];

/// A cluster with a tenant that has its own keys, a client and rotated keys, known to every node. Returns an
/// administrator's token, too.
pub(super) async fn with_catalogue(mut cluster: ProcessCluster) -> (ProcessCluster, String) {
    cluster.start_all().await;
    let token = cluster.mint_token();
    make_acme(&cluster, &token).await;
    let leader = cluster.api(cluster.leader().await).bearer(&token);
    let path_mode = json!({"settings": {"issuerMode": "path"}});
    leader.put("/v1/admin/tenants/acme", path_mode).await.expect(200);
    leader.post("/v1/admin/tenants/acme/keys/rotate", json!({"graceSeconds": 3600})).await.expect(200);
    leader.post("/v1/admin/keys/rotate", json!({"graceSeconds": 3600})).await.expect(200);
    let index = cluster.put_tenant(&token, "beta").await;
    wait_everywhere(&cluster, index).await;
    for name in NAMES {
        cluster.projected(name, index).await;
    }
    (cluster, token)
}

/// The bytes of the key sets that a node publishes.
pub(super) async fn jwks(cluster: &ProcessCluster, name: &str) -> Vec<Vec<u8>> {
    let mut sets = Vec::new();
    for path in JWKS {
        sets.push(cluster.api(name).get(path).await.expect(200).body);
    }
    sets
}

/// Runs `cluster …` without the settings of a node.
pub(crate) fn cluster_command(args: &[&str]) -> Output {
    run(&[&["cluster"], args].concat(), &BTreeMap::new())
}

/// The JSON output of a command that must succeed.
#[track_caller]
pub(crate) fn json_output(output: &Output) -> Value {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

pub(super) fn error_output(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn inspect(path: &Path) -> Output {
    cluster_command(&["snapshot", "inspect", &path.display().to_string(), "--output", "json"])
}

/// Saves the applied state of a running node.
pub(super) fn save(cluster: &ProcessCluster, name: &str, token: &str, file: &Path) -> Value {
    let mut env = cluster.env(name);
    env.insert("HELLOJOHN_BEARER".to_owned(), token.to_owned());
    let file = file.display().to_string();
    json_output(&run(&["--env", "cluster", "snapshot", "save", &file, "--output", "json"], &env))
}

pub(super) fn restore(file: &Path, data: &Path, node: &str) -> Output {
    let (file, data) = (file.display().to_string(), data.display().to_string());
    let args =
        ["snapshot", "restore", file.as_str(), "--data", data.as_str(), "--node", node, "--output", "json"];
    cluster_command(&args)
}

/// Starts a node of the cluster on another data directory, with some settings changed.
fn start_on(cluster: &mut ProcessCluster, name: &'static str, data: &Path, changed: &[(&str, &str)]) {
    let mut env = cluster.env(name);
    env.insert("CONTROL_PLANE_FS_ROOT".to_owned(), data.display().to_string());
    for (name, value) in changed {
        env.insert((*name).to_owned(), (*value).to_owned());
    }
    let process = start_process(BINARY, &["serve", "--env"], &env, &cluster.log(name));
    cluster.processes.insert(name, process);
}

fn kill_all(cluster: &mut ProcessCluster) {
    for name in NAMES {
        if cluster.processes.contains_key(name) {
            cluster.kill9(name);
        }
    }
}

fn marker(data: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(data.join("raft/identity.json")).unwrap()).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inspect_and_restore_refuse_master_keys_that_do_not_open_the_archive() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let with_secret = json!({"settings": {"userStore": {"dsn": dead_dsn()}}});
    let index = cluster.put(&token, "/v1/admin/tenants/acme?force=1", &with_secret).await;
    wait_everywhere(&cluster, index).await;
    let [file, data] = ["keys.snap", "new"].map(|name| cluster.dir.path().join(name).display().to_string());
    let mut env = cluster.env("node1");
    env.insert("HELLOJOHN_BEARER".to_owned(), token);
    let snapshot = |args: &[&str], env: &BTreeMap<String, String>| {
        run(&[&["--env", "--output", "json", "cluster", "snapshot"], args].concat(), env)
    };
    json_output(&snapshot(&["save", &file, "--without-quorum"], &env));
    kill_all(&mut cluster);

    assert_eq!(json_output(&inspect(Path::new(&file)))["master_keys_checked"], false);
    assert_eq!(json_output(&snapshot(&["inspect", &file], &env))["master_keys_checked"], true);
    for setting in ["SIGNING_MASTER_KEY", "SECRETBOX_MASTER_KEY"] {
        let mut wrong = env.clone();
        wrong.insert(setting.to_owned(), "YW5vdGhlciBtYXN0ZXIga2V5LCAzMiBieXRlcyBsb24=".to_owned());
        let inspected = snapshot(&["inspect", &file], &wrong);
        // The keys are checked although the other settings are incomplete.
        wrong.remove("CLUSTER_NODES");
        for refused in [inspected, snapshot(&["restore", &file, "--data", &data], &wrong)] {
            let error = error_output(&refused);
            assert_eq!(refused.status.code(), Some(2), "{error}");
            assert!(error.contains(&format!("{setting} does not open")), "{error}");
        }
    }
    assert!(!Path::new(&data).exists());
}

/// The restored cluster has the same bytes in JWKS and files, but a new cluster id. It leads alone and takes
/// writes, also after a restart, both as the first member of a cluster and as a single node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_archive_restored_into_a_new_cluster_has_the_same_keys_and_documents() {
    let (mut cluster, token) = with_catalogue(ProcessCluster::prepare_without_database()).await;
    let follower = cluster.followers().await[0];
    let file = cluster.dir.path().join("online.snap");
    let saved = save(&cluster, follower, &token, &file);
    let ready = cluster.readyz(follower).await.unwrap().json();
    let old = ready["cluster"]["cluster_id"].clone();
    assert_eq!(saved["state"]["cluster_id"], old);
    assert_eq!(saved["state"]["index"], ready["raft"]["applied_index"]);
    let members: Vec<_> = saved["state"]["members"].as_array().unwrap().iter().map(|m| &m["name"]).collect();
    assert_eq!(members, NAMES);
    assert_eq!((&saved["state"]["tenants"], &saved["state"]["clients"]), (&json!(2), &json!(1)));
    let inspected = json_output(&inspect(&file));
    assert_eq!(inspected["state"], saved["state"]);
    let (keys, files) = (jwks(&cluster, follower).await, tree(&cluster.root(follower)));
    kill_all(&mut cluster);

    // A save from the stopped node's disk has the same state.
    let offline = cluster.dir.path().join("offline.snap");
    let root = cluster.root(follower).display().to_string();
    let from_disk = ["snapshot", "save", &offline.display().to_string(), "--data", &root, "--output", "json"];
    let from_disk = json_output(&cluster_command(&from_disk));
    assert_eq!(from_disk["state"]["state_hash"], saved["state"]["state_hash"]);

    let modes = [("node1", &file, "embedded"), ("node2", &offline, "off")];
    for (name, archive, mode) in modes {
        let data = cluster.dir.path().join(format!("restored-{name}"));
        let restored = json_output(&restore(archive, &data, name));
        assert_ne!(restored["cluster_id"], old);
        assert_eq!(marker(&data)["raft_id"], restored["raft_id"]);
        assert!(restored["raft_id"].as_u64() > Some(3), "{restored}");
        for start in 0..2 {
            start_on(&mut cluster, name, &data, &[("CLUSTER_MODE", mode)]);
            // It is ready before it leads: people do not need a leader.
            cluster.ready(name).await;
            let leads = |answer: &NodeAnswer| answer.json()["cluster"]["leader_id"] == name;
            let ready = cluster.until(name, "leading", leads).await;
            assert_eq!(ready["cluster"]["cluster_id"], restored["cluster_id"], "{name} {ready}");
            assert_eq!(ready["cluster"]["voter"], true, "{name} {ready}");
            assert_eq!(jwks(&cluster, name).await, keys, "{name}");
            let index = ready["raft"]["applied_index"].as_u64().unwrap();
            cluster.projected(name, index).await;
            if start == 0 {
                assert_eq!(tree(&data), files, "{name}");
            }
            // Tokens of the old cluster stay valid, because keys and issuer are the same.
            let api = cluster.api(name).bearer(&token);
            let tenant = format!("/v1/admin/tenants/after-{start}");
            api.put(&tenant, json!({"name": "After"})).await.expect(201);
            cluster.kill9(name);
        }
    }
}

/// Archives with flipped, missing or additional bytes or another version are refused with their path, and
/// nothing is changed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_archive_is_refused_before_anything_is_changed() {
    let (mut cluster, token) = with_catalogue(ProcessCluster::prepare_without_database()).await;
    let file = cluster.dir.path().join("whole.snap");
    let name = cluster.leader().await;
    save(&cluster, name, &token, &file);
    let whole = std::fs::read(&file).unwrap();
    let mut damaged: Vec<(String, Vec<u8>)> = Vec::new();
    for at in [0, 7, 9, 40, whole.len() / 2, whole.len() - 1] {
        let mut flipped = whole.clone();
        flipped[at] ^= 0x20;
        damaged.push((format!("flip-{at}"), flipped));
    }
    for length in [0, 5, 30, whole.len() / 2, whole.len() - 1] {
        damaged.push((format!("cut-{length}"), whole[..length].to_vec()));
    }
    damaged.push(("trailing".to_owned(), [whole.as_slice(), b"\n"].concat()));
    let used = cluster.dir.path().join("used");
    json_output(&restore(&file, &used, "node1"));
    let before = all_files(&used);
    for (what, bytes) in damaged {
        let path = cluster.dir.path().join(format!("{what}.snap"));
        std::fs::write(&path, bytes).unwrap();
        let new = cluster.dir.path().join(format!("new-{what}"));
        for output in [inspect(&path), restore(&path, &new, "node1")] {
            assert_eq!(output.status.code(), Some(1), "{what}: {}", error_output(&output));
            assert!(
                error_output(&output).contains(&format!("{what}.snap")),
                "{what}: {}",
                error_output(&output)
            );
            assert!(output.stdout.is_empty(), "{what}");
        }
        assert!(!new.exists(), "{what}");
        assert_eq!(restore(&path, &used, "node1").status.code(), Some(1));
    }
    // An undamaged archive is not restored over an existing node, whether it runs or not.
    assert_eq!(restore(&file, &used, "node1").status.code(), Some(4));
    assert_eq!(all_files(&used), before);
    let busy = restore(&file, &cluster.root(name), name);
    assert!(error_output(&busy).contains("in use"), "{}", error_output(&busy));
    assert_eq!(busy.status.code(), Some(4));
    let root = cluster.root(name).display().to_string();
    let args =
        ["snapshot", "save", &cluster.dir.path().join("x.snap").display().to_string(), "--data", &root];
    let busy = cluster_command(&args);
    assert_eq!(busy.status.code(), Some(4), "{}", error_output(&busy));
    // An existing file is not replaced.
    let mut env = cluster.env(name);
    env.insert("HELLOJOHN_BEARER".to_owned(), token);
    let again = run(&["--env", "cluster", "snapshot", "save", &file.display().to_string()], &env);
    assert_eq!(again.status.code(), Some(4), "{}", error_output(&again));
    assert_eq!(std::fs::read(&file).unwrap(), whole);
    kill_all(&mut cluster);
}

fn all_files(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut files = BTreeMap::new();
    crate::harness::cluster::walk(dir, dir, &mut files);
    files
}

/// `CLUSTER_MODE=off` on a disk with several voters reports how to create a single node from a copy of
/// `raft/`. The copy is not changed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_is_made_from_a_copy_of_a_members_raft_directory() {
    let (mut cluster, token) = with_catalogue(ProcessCluster::prepare_without_database()).await;
    let (keys, files) = (jwks(&cluster, "node3").await, tree(&cluster.root("node3")));
    kill_all(&mut cluster);
    let root = cluster.root("node3");
    for (mode, exit, words) in [("embedded", 0, "is valid"), ("off", 2, "a cluster of node1, node2, node3")] {
        let mut env = cluster.env("node3");
        env.insert("CLUSTER_MODE".to_owned(), mode.to_owned());
        let checked = run(&["--env", "config", "check"], &env);
        assert_eq!(checked.status.code(), Some(exit), "{checked:?}");
        assert!(String::from_utf8_lossy(&checked.stdout).contains(words), "{checked:?}");
    }
    // An operator who tries a copy on a single node usually sets no name.
    for name in ["node3", ""] {
        let mut env = cluster.env("node3");
        env.extend(
            [("CLUSTER_MODE", "off"), ("NODE_ID", name)].map(|(name, value)| (name.into(), value.into())),
        );
        let refused = run(&["--env", "serve"], &env);
        let said = String::from_utf8_lossy(&refused.stderr);
        assert!(said.contains("cluster snapshot restore --from-dir DIR --data NEW"), "{refused:?}");
    }

    let copy: PathBuf = cluster.dir.path().join("copy");
    let copied =
        std::process::Command::new("cp").arg("-r").arg(root.join("raft")).arg(&copy).status().unwrap();
    assert!(copied.success());
    let before = all_files(&copy);
    let new = cluster.dir.path().join("alone");
    let (from, to) = (copy.display().to_string(), new.display().to_string());
    json_output(&cluster_command(&[
        "snapshot",
        "restore",
        "--from-dir",
        &from,
        "--data",
        &to,
        "--node",
        "node3",
        "--output",
        "json",
    ]));
    assert_eq!(all_files(&copy), before, "reading changes nothing");
    start_on(&mut cluster, "node3", &new, &[("CLUSTER_MODE", "off")]);
    let ready = cluster.ready("node3").await;
    assert_eq!(ready["cluster"]["role"], "single", "{ready}");
    assert_eq!(jwks(&cluster, "node3").await, keys);
    cluster.projected("node3", ready["raft"]["applied_index"].as_u64().unwrap()).await;
    assert_eq!(tree(&new), files);
    // It is ready before it has elected itself.
    cluster.until("node3", "leading", |answer| answer.json()["cluster"]["leader_id"] == "node3").await;
    let api = cluster.api("node3").bearer(&token);
    api.send(Method::DELETE, "/v1/admin/tenants/beta", None).await.expect(204);
}

/// A node that lost its `raft/` but has its files names the restore command, which works in the same
/// directory. Files that the archive does not have go to the quarantine.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_that_lost_its_raft_is_restored_in_place() {
    let mut cluster = ProcessCluster::prepare_without_database();
    let root = cluster.root("node1");
    let alone = [("CLUSTER_MODE", "off")];
    start_on(&mut cluster, "node1", &root, &alone);
    let ready = cluster.ready("node1").await;
    cluster.projected("node1", ready["raft"]["applied_index"].as_u64().unwrap()).await;
    let token = cluster.mint_token();
    let api = cluster.api("node1").bearer(&token);
    api.put("/v1/admin/tenants/saved", json!({})).await.expect(201);
    let file = cluster.dir.path().join("a.snap");
    let saved = save(&cluster, "node1", &token, &file);
    let late = api.put("/v1/admin/tenants/late", json!({})).await.expect(201);
    cluster.projected("node1", late.header("x-applied-index").unwrap().parse().unwrap()).await;
    cluster.kill9("node1");
    std::fs::remove_dir_all(root.join("raft")).unwrap();

    start_on(&mut cluster, "node1", &root, &alone);
    let mut orphaned = cluster.processes.remove("node1").unwrap();
    assert!(orphaned.wait(crate::harness::cluster::PATIENCE).is_some());
    assert!(orphaned.log_text().contains("cluster snapshot restore"));
    json_output(&restore(&file, &root, "node1"));
    start_on(&mut cluster, "node1", &root, &alone);
    let index = cluster.ready("node1").await["raft"]["applied_index"].as_u64().unwrap();
    assert!(index >= saved["state"]["index"].as_u64().unwrap(), "ready at {index} after {saved}");
    cluster.projected("node1", index).await;
    let files = tree(&root);
    assert!(files.contains_key("tenants/saved/tenant.yaml"), "{:?}", files.keys());
    assert!(!files.keys().any(|name| name.contains("late")), "{:?}", files.keys());
    assert!(
        all_files(&root.join("quarantine")).keys().any(|name| name.ends_with("tenants/late/tenant.yaml"))
    );
}
