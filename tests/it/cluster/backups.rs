//! `hellojohn backup` and `restore`, with the programs of PostgreSQL.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::{Command, Output};
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};
use serde_json::{Value, json};

use super::account_at_every_node::{EMAIL, text};
use super::snapshots::{error_output, json_output};
use super::{PASSWORD, wait_everywhere, wait_for_same_state};
use crate::harness::api::NodeApi;
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::node::until;
use crate::harness::postgres::TestDb;
use crate::harness::process::{BINARY, run, start_process};
use crate::harness::totp::totp;

const UNIT: &str = include_str!("../../../deployments/systemd/hellojohn-backup.service");
const OTHER_KEY: &str = "YW5vdGhlciBtYXN0ZXIga2V5LCAzMiBieXRlcyBsb24=";
/// The last frame of an archive: a length, a nonce and a tag.
const EMPTY_FRAME: usize = 4 + 12 + 16;

/// Runs a command with the settings of node1, and these instead.
pub(crate) fn command(cluster: &ProcessCluster, args: &[&str], changed: &[(&str, &str)]) -> Output {
    let mut env = cluster.env("node1");
    env.extend(changed.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    run(&[&["--env", "--output", "json"], args].concat(), &env)
}

#[track_caller]
pub(crate) fn assert_refused(output: &Output, code: i32, reason: &str) {
    let error = error_output(output);
    assert!(output.status.code() == Some(code) && error.contains(reason), "{}: {error}", output.status);
}

pub(super) fn path_in(cluster: &ProcessCluster, name: &str) -> String {
    cluster.dir.path().join(name).display().to_string()
}

/// Runs the unit's command line on a host that has a node's settings, but neither a token nor a node's disk.
fn run_timer(cluster: &ProcessCluster) {
    let (mut env, file) = (cluster.env("node2"), path_in(cluster, "node.env"));
    env.remove("DISABLE_DOTENV");
    env.insert("CONTROL_PLANE_FS_ROOT".to_owned(), path_in(cluster, "no-disk"));
    let lines: Vec<String> = env.iter().map(|(name, value)| format!("{name}='{value}'\n")).collect();
    fs::write(&file, lines.concat()).unwrap();
    let line = UNIT.lines().find_map(|line| line.strip_prefix("ExecStart=hellojohn ")).unwrap();
    let args =
        line.split(' ').map(|word| if word == "/etc/hellojohn/node.env" { file.as_str() } else { word });
    let output = run(&args.collect::<Vec<_>>(), &BTreeMap::new());
    assert!(output.status.success(), "{}", error_output(&output));
}

/// A running cluster with these tenants. Each has the client `web`, and some have their own database.
pub(crate) async fn start_with(tenants: &[(&str, Option<&TestDb>)]) -> ProcessCluster {
    let mut cluster = ProcessCluster::prepare().await;
    let (location, direct) = (path_in(&cluster, "backups"), cluster.db.as_ref().unwrap().direct_dsn());
    cluster.set("BACKUP_LOCATION", &location);
    cluster.set("BACKUP_DSN", &direct);
    cluster.start_all().await;
    let token = cluster.mint_token();
    for (slug, db) in tenants {
        let tenant =
            db.map_or_else(|| json!({}), |db| json!({"settings": {"userStore": {"dsn": db.direct_dsn()}}}));
        cluster.put(&token, &format!("/v1/admin/tenants/{slug}"), &tenant).await;
        let client = json!({"client_type": "public", "redirect_uris": ["http://localhost:3000/cb"]});
        let index = cluster.put(&token, &format!("/v1/admin/tenants/{slug}/clients/web"), &client).await;
        wait_everywhere(&cluster, index).await;
    }
    cluster
}

pub(crate) async fn destroy_disks_and_global_database(cluster: &mut ProcessCluster) {
    for name in NAMES {
        cluster.kill9(name);
        fs::remove_dir_all(cluster.root(name)).unwrap();
    }
    cluster.db.as_ref().unwrap().replace_by_empty().await;
}

/// What a user holds from before the disaster.
struct UserWithMfa {
    credentials: Value,
    totp_secret: String,
    recovery_code: Value,
    tokens: Value,
}

impl UserWithMfa {
    async fn register(api: &NodeApi, tenant: &str) -> Self {
        let credentials =
            json!({"tenant_id": tenant, "client_id": "web", "email": EMAIL, "password": PASSWORD});
        api.post("/v1/auth/register", credentials.clone()).await.expect(201);
        let login = api.post("/v1/auth/login", credentials.clone()).await.expect(200);
        let session = api.bearer(&text(&login, "access_token"));
        let totp_secret =
            text(&session.post("/v1/mfa/totp/enroll", json!({})).await.expect(200), "secret_base32");
        let code = json!({"code": totp(&totp_secret, SystemClock.now())});
        let verified = session.post("/v1/mfa/totp/verify", code).await.expect(200).json();
        Self {
            credentials,
            totp_secret,
            recovery_code: verified["recovery_codes"][0].clone(),
            tokens: login.json(),
        }
    }

    async fn goes_on_at(&self, api: &NodeApi) {
        api.bearer(self.tokens["access_token"].as_str().unwrap()).get("/v1/me").await.expect(200);
        api.post("/v1/auth/refresh", json!({"refresh_token": self.tokens["refresh_token"]}))
            .await
            .expect(200);
        // The enrolment may have used the code of this step.
        let code = totp(&self.totp_secret, SystemClock.now().plus(Duration::from_secs(30)));
        for mut proof in [json!({"code": code}), json!({"recovery_code": self.recovery_code})] {
            let first = api.post("/v1/auth/login", self.credentials.clone()).await.expect(200);
            proof["mfa_token"] = json!(text(&first, "mfa_token"));
            api.post("/v1/mfa/totp/challenge", proof).await.expect(200);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_timers_backup_brings_back_a_cluster_that_lost_all_disks_and_databases() {
    let (shared, lost, elsewhere) = (TestDb::new().await, TestDb::new().await, TestDb::empty().await);
    let tenants = [("acme", None), ("beta", Some(&shared)), ("moved", Some(&lost)), ("twin", Some(&shared))];
    let mut cluster = start_with(&tenants).await;
    let mut users = Vec::new();
    for tenant in ["acme", "beta", "moved"] {
        users.push(UserWithMfa::register(&cluster.api("node1"), tenant).await);
    }
    run_timer(&cluster);

    destroy_disks_and_global_database(&mut cluster).await;
    shared.replace_by_empty().await;
    lost.refuse_connections().await;

    // As in init containers: the same command on every node.
    let dsn_file = path_in(&cluster, "moved.dsn");
    fs::write(&dsn_file, elsewhere.direct_dsn()).unwrap();
    let moved = format!("moved={dsn_file}");
    let restore = ["restore", "--at-start", "--keep-sessions", "--tenant-dsn-file", moved.as_str()];
    let (args, log) = ([&["--env"], restore.as_slice()].concat(), cluster.dir.path().join("waiting.log"));
    let mut waiting = start_process(BINARY, &args, &cluster.env("node2"), &log);
    let report = json_output(&command(&cluster, &restore, &[]));
    let all =
        ["the global database", "the database of beta, twin", "the database of moved", "the control plane"];
    assert_eq!(report["restored"], json!(all));
    assert_eq!(json_output(&command(&cluster, &restore, &[]))["restored"], json!([]));
    assert!(!waiting.has_ended(), "{}", waiting.log_text());
    cluster.start_node("node1");
    cluster.ready("node1").await;
    assert!(waiting.wait(PATIENCE).unwrap().success(), "{}", waiting.log_text());
    cluster.start_node("node2");
    cluster.start_node("node3");

    for (name, user) in NAMES.into_iter().zip(&users) {
        cluster
            .until(name, "a vote", |answer| answer.status == 200 && answer.json()["cluster"]["voter"] == true)
            .await;
        user.goes_on_at(&cluster.api(name)).await;
    }
    cluster.projected("node1", report["state"]["index"].as_u64().unwrap()).await;
    let token = cluster.mint_token();
    wait_for_same_state(&cluster, &token, cluster.put_tenant(&token, "later").await).await;

    let made_at: Timestamp = report["backup"]["made_at"].as_str().unwrap().parse().unwrap();
    let line = format!("hellojohn_backup_last_success_timestamp_seconds {}\n", made_at.secs());
    until("the time of the backup in the metrics", || async {
        let mut metrics = Vec::new();
        for name in NAMES {
            metrics.extend(cluster.api(name).get("/metrics").await.body);
        }
        String::from_utf8_lossy(&metrics).contains(&line)
    })
    .await;

    // A node that loses its disk later must join, and not begin a second cluster.
    cluster.kill9("node1");
    fs::remove_dir_all(cluster.root("node1")).unwrap();
    assert_eq!(json_output(&command(&cluster, &restore, &[]))["restored"], json!([]));
    assert_refused(&command(&cluster, &["restore"], &[]), 4, "is running");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_changes_nothing_unless_archive_keys_and_all_databases_are_right() {
    let own = TestDb::new().await;
    let mut cluster = start_with(&[("beta", Some(&own))]).await;
    let streamed = command(&cluster, &["backup", "--to", "-"], &[]);
    assert!(streamed.status.success(), "{}", error_output(&streamed));
    let good = streamed.stdout;
    assert!(!String::from_utf8_lossy(&good).contains("CREATE TABLE"));
    destroy_disks_and_global_database(&mut cluster).await;

    // Each fault lies behind the whole dump of the global database.
    let (file, end) = (path_in(&cluster, "given"), good.len());
    let mut flipped = good.clone();
    flipped[end - EMPTY_FRAME - 1] ^= 1;
    for (bytes, reason) in [
        (flipped, "it is damaged"),
        (good[..end - EMPTY_FRAME].to_vec(), "its end is missing"),
        ([good.as_slice(), b"x".as_slice()].concat(), "bytes were added"),
    ] {
        fs::write(&file, bytes).unwrap();
        assert_refused(&command(&cluster, &["restore", &file, "--missing-only"], &[]), 1, reason);
    }
    fs::write(&file, &good).unwrap();
    for setting in ["SIGNING_MASTER_KEY", "SECRETBOX_MASTER_KEY"] {
        for args in [["backup", "verify", file.as_str()], ["restore", "--missing-only", file.as_str()]] {
            let refused = command(&cluster, &args, &[(setting, OTHER_KEY)]);
            assert_refused(&refused, 2, &format!("{setting} does not open"));
        }
    }
    assert_refused(&command(&cluster, &["restore", &file], &[]), 4, "the database of beta has tables");

    // Both are restored now, so all attempts above have left them empty.
    let mut piped = Command::new(BINARY);
    piped
        .args(["--env", "--output", "json", "restore", "-", "--missing-only"])
        .env_clear()
        .envs(cluster.env("node1"));
    let report = json_output(&piped.stdin(fs::File::open(&file).unwrap()).output().unwrap());
    assert_eq!(report["restored"], json!(["the global database", "the control plane"]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_good_backup_counts_and_replaces_older_ones() {
    let own = TestDb::new().await;
    let mut cluster = start_with(&[("beta", Some(&own))]).await;
    cluster.set("BACKUP_KEEP", "2");
    let quick = [("BACKUP_DATABASES", "0")];
    let by_hand = path_in(&cluster, "backups/hellojohn-by-hand.backup");
    json_output(&command(&cluster, &["backup", "--to", &by_hand], &quick));
    assert_refused(&command(&cluster, &["backup", "--to", &by_hand], &quick), 4, "exists already");
    let left = path_in(&cluster, "backups/hellojohn-2020-01-01T00-00-00.000Z.backupAb12Cd.unfinished");
    fs::write(&left, "").unwrap();
    let [first, second, third] = [(); 3].map(|()| json_output(&command(&cluster, &["backup"], &quick)));
    assert_eq!(first["deleted"], json!([left]));
    assert_eq!((&second["deleted"], &third["deleted"]), (&json!([]), &json!([first["place"]])));

    assert_refused(&command(&cluster, &["backup"], &[("SECRETBOX_MASTER_KEY", OTHER_KEY)]), 3, "SECRETBOX");
    let pooled = own.direct_dsn() + "&pgbouncer=true";
    assert_refused(&command(&cluster, &["backup"], &[("BACKUP_DSN", pooled.as_str())]), 2, "behind a pooler");
    own.refuse_connections().await;
    assert_refused(&command(&cluster, &["backup"], &[]), 1, "lacks the users of beta");
    assert_eq!(command(&cluster, &["backup", "verify"], &[]).status.code(), Some(1));
    assert_refused(&command(&cluster, &["restore", "--missing-only"], &[]), 1, "lacks the users of beta");

    let global = cluster.db.as_ref().unwrap().database();
    assert_eq!(json!(global.last_backup().await.unwrap()), third["backup"]["made_at"]);
    let records = global.backups().await.unwrap();
    assert_eq!(
        records.iter().map(|record| record.is_complete).collect::<Vec<_>>(),
        [false, true, true, true]
    );
    assert!(records.iter().all(|record| Path::new(&record.place).exists() && record.key_ids.len() == 2));
    assert_eq!(fs::read_dir(path_in(&cluster, "backups")).unwrap().count(), 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_archives_of_a_cluster_outlive_those_of_its_successor() {
    let mut cluster = start_with(&[("acme", None)]).await;
    let [earlier, last] = [(); 2].map(|()| json_output(&command(&cluster, &["backup"], &[])));
    cluster.set("BACKUP_KEEP", "1");
    for name in NAMES {
        cluster.kill9(name);
        fs::remove_dir_all(cluster.root(name)).unwrap();
    }
    json_output(&command(&cluster, &["restore", "--missing-only"], &[]));
    cluster.start_node("node1");
    cluster.ready("node1").await;
    command(&cluster, &["backup", "--skip", "_global"], &[]);
    let taken = command(&cluster, &["restore", "--missing-only"], &[]);
    assert!(String::from_utf8_lossy(&taken.stderr).contains("has made no complete archive"), "{taken:?}");
    let [first, second] = [(); 2].map(|()| json_output(&command(&cluster, &["backup"], &[])));
    let (place, id) = (last["place"].as_str().unwrap(), last["state"]["cluster_id"].as_str().unwrap());
    let kept = [place, earlier["place"].as_str().unwrap()]
        .map(|place| format!("{place}, an archive of cluster {id}"));
    assert_eq!(second["kept"], json!(kept));
    assert_eq!(second["deleted"], json!([first["place"]]));

    fs::rename(place, path_in(&cluster, "backups/hellojohn-2999-01-01T00-00-00.000Z.backup")).unwrap();
    let verified = command(&cluster, &["backup", "verify"], &[]);
    assert!(String::from_utf8_lossy(&verified.stderr).contains("is dated in the future"), "{verified:?}");

    fs::write(path_in(&cluster, "backups/hellojohn-3000-01-01T00-00-00.000Z.backup"), "of another cluster")
        .unwrap();
    let refused = String::from_utf8(command(&cluster, &["backup", "verify"], &[]).stderr).unwrap();
    assert!(refused.contains("hellojohn-3000") && refused.contains("one that opens"), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_restore_of_the_disks_new_changes_come_first_and_undone_ones_are_marked() {
    let mut cluster = start_with(&[("acme", None)]).await;
    let file = cluster.root("node1").join("raft/databases.json");
    until("the identity on the disk", || async { file.exists() }).await;
    json_output(&command(&cluster, &["backup"], &[]));
    let (token, global) = (cluster.mint_token(), cluster.db.as_ref().unwrap().database());
    for slug in ["lost-1", "lost-2"] {
        cluster.put_tenant(&token, slug).await;
    }
    until("the copy of the changes", || async {
        json!(global.changes(&Default::default(), 9).await.unwrap()).to_string().contains("lost-2")
    })
    .await;
    let empty = TestDb::empty().await;
    assert_refused(&command(&cluster, &["migrate"], &[("STORAGE_DSN", &empty.dsn())]), 4, "databases accept");
    for name in NAMES {
        cluster.kill9(name);
        fs::remove_dir_all(cluster.root(name)).unwrap();
    }
    json_output(&command(&cluster, &["restore", "--missing-only"], &[]));
    cluster.start_node("node1");
    cluster.ready("node1").await;
    cluster.put_tenant(&token, "new").await;
    let changes = cluster.api("node1").bearer(&token).get("/v1/admin/changes").await.expect(200).json();
    let shown = changes["items"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|item| item["action"] == "tenant.put" || item["action"] == "backup.restore");
    let shown: Vec<_> =
        shown.map(|item| (item["tenant_id"].as_str().unwrap(), item["undone"] == true)).collect();
    assert_eq!(
        shown[..5],
        [("new", false), ("_system", false), ("lost-2", true), ("lost-1", true), ("acme", false)]
    );
}
