//! Errors at the start name the setting and the remedy.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::time::Duration;

use crate::harness::api::NodeApi;
use crate::harness::cluster::{PATIENCE, SECRETBOX_MASTER_KEY, SIGNING_MASTER_KEY};
use crate::harness::node::until;
use crate::harness::postgres::TestDb;
use crate::harness::process::{BINARY, NodeProcess, free_port, run, start_process};
use crate::harness::stand_ins::silent_server::dead_port;

pub(super) struct SingleNode {
    dir: tempfile::TempDir,
    env: BTreeMap<String, String>,
}

impl SingleNode {
    pub(super) fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let env = [
            ("SIGNING_MASTER_KEY", SIGNING_MASTER_KEY.to_owned()),
            ("SECRETBOX_MASTER_KEY", SECRETBOX_MASTER_KEY.to_owned()),
            ("CONTROL_PLANE_FS_ROOT", dir.path().join("data").display().to_string()),
            ("SERVER_ADDR", format!("127.0.0.1:{}", free_port())),
            ("DISABLE_DOTENV", "1".to_owned()),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .into();
        Self { dir, env }
    }

    pub(super) fn with(mut self, name: &str, value: &str) -> Self {
        self.env.insert(name.to_owned(), value.to_owned());
        self
    }

    pub(super) fn start(&self) -> NodeProcess {
        start_process(BINARY, &["serve", "--env"], &self.env, &self.dir.path().join("log"))
    }

    /// Runs `config check`, which must refuse the settings with these words.
    #[track_caller]
    fn assert_check_refuses(&self, words: &str) {
        let checked = run(&["--env", "config", "check"], &self.env);
        assert_eq!(checked.status.code(), Some(2), "{checked:?}");
        assert!(String::from_utf8_lossy(&checked.stdout).contains(words), "{checked:?}");
    }

    /// Starts the node, which must fail, and returns its log.
    fn fails(&self) -> String {
        let mut process = self.start();
        let status = process.wait(PATIENCE).expect("ends");
        let text = process.log_text();
        assert!(!status.success(), "{text}");
        assert!(!text.contains("panicked"), "{text}");
        text
    }
}

#[test]
fn settings_that_cannot_work_are_named_with_the_remedy() {
    let cluster = |node: SingleNode| node.with("CLUSTER_MODE", "embedded").with("RAFT_ADDR", "127.0.0.1:1");
    let cases = [
        (SingleNode::new().with("SIGNING_MASTER_KEY", ""), vec!["SIGNING_MASTER_KEY", "openssl"]),
        (SingleNode::new().with("SIGNING_MASTER_KEY", "short"), vec!["SIGNING_MASTER_KEY", "32"]),
        (SingleNode::new().with("SECRETBOX_MASTER_KEY", "c2hvcnQ="), vec!["SECRETBOX_MASTER_KEY", "32"]),
        (SingleNode::new().with("CLUSTER_MODE", "maybe"), vec!["CLUSTER_MODE", "embedded", "off"]),
        (
            cluster(SingleNode::new()).with("NODE_ID", "node9").with("CLUSTER_NODES", "node1=127.0.0.1:8201"),
            vec!["NODE_ID", "node9", "CLUSTER_NODES"],
        ),
        (SingleNode::new().with("STORAGE_DRIVER", "mysql"), vec!["STORAGE_DRIVER", "postgres"]),
        (
            cluster(SingleNode::new())
                .with("NODE_ID", "a")
                .with("CLUSTER_NODES", "a=10.1.2.3:8201,b=10.1.2.4:8201"),
            vec!["RAFT_TLS_ENABLE"],
        ),
        (
            cluster(SingleNode::new())
                .with("NODE_ID", "a")
                .with("CLUSTER_NODES", "a=127.0.0.1:8201")
                .with("ADMIN_ENFORCE", "0"),
            vec!["ADMIN_ENFORCE"],
        ),
    ];
    for (node, parts) in cases {
        let text = node.fails();
        for part in parts {
            assert!(text.contains(part), "{part:?} not in {text}");
        }
        assert!(!text.contains(SIGNING_MASTER_KEY) && !text.contains(SECRETBOX_MASTER_KEY), "{text}");
    }
}

#[test]
fn a_port_in_use_is_named_with_its_setting() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let addr = taken.local_addr().unwrap().to_string();
    let text = SingleNode::new().with("SERVER_ADDR", &addr).fails();
    assert!(text.contains("SERVER_ADDR") && text.contains(&addr), "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_database_leaves_the_control_plane_and_says_so() {
    let dsn = format!("postgres://hj:secret-of-the-dsn@127.0.0.1:{}/none", dead_port());
    let node = SingleNode::new().with("STORAGE_DSN", &dsn);
    let mut process = node.start();
    let api = NodeApi::new(&format!("http://{}", node.env["SERVER_ADDR"]));
    let deadline = std::time::Instant::now() + PATIENCE;
    loop {
        let answer = api.try_send(reqwest::Method::GET, "/readyz", &[], None).await;
        if let Some(answer) = answer
            && answer.status == 503
            && answer.json()["checks"]["keystore"] == "ok"
        {
            assert_ne!(answer.json()["checks"]["db"], "ok");
            break;
        }
        assert!(std::time::Instant::now() < deadline, "{}", process.log_text());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    api.get("/livez").await.expect(200);
    api.get("/.well-known/jwks.json").await.expect(200);
    api.get("/.well-known/openid-configuration").await.expect(200);
    while !process.log_text().contains("STORAGE_DSN") {
        assert!(std::time::Instant::now() < deadline, "{}", process.log_text());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let text = process.log_text();
    assert!(!text.contains("secret-of-the-dsn"), "{text}");
    process.kill9().unwrap();
}

/// Waits until the node's `/readyz` has this status and contains `part`.
async fn ready_says(node: &SingleNode, process: &NodeProcess, status: u16, part: &str) {
    let api = NodeApi::new(&format!("http://{}", node.env["SERVER_ADDR"]));
    let deadline = std::time::Instant::now() + PATIENCE;
    loop {
        let answer = api.try_send(reqwest::Method::GET, "/readyz", &[], None).await;
        if answer.is_some_and(|a| a.status == status && a.json().to_string().contains(part)) {
            return;
        }
        assert!(std::time::Instant::now() < deadline, "{}", process.log_text());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_is_not_ready_while_it_migrates() {
    let db = TestDb::empty().await;
    let mut other_run = db.connection().await;
    sqlx::migrate::Migrate::lock(&mut other_run).await.unwrap();
    let node = SingleNode::new().with("STORAGE_DSN", &db.dsn()).with("FLAGS_MIGRATE", "1");
    let process = node.start();
    // With its keys, the node lacks only the schema.
    ready_says(&node, &process, 503, r#""keystore":"ok""#).await;
    ready_says(&node, &process, 503, "db_unavailable").await;
    sqlx::migrate::Migrate::unlock(&mut other_run).await.unwrap();
    ready_says(&node, &process, 200, "ready").await;
    assert_eq!(db.database().migration_state().await.unwrap(), hellojohn_store::MigrationState::Current);
}

async fn until_there(file: &std::path::Path, process: &NodeProcess) {
    let deadline = std::time::Instant::now() + PATIENCE;
    while !file.exists() {
        assert!(std::time::Instant::now() < deadline, "{}", process.log_text());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn config_check_refuses_what_the_next_start_would_refuse() {
    let node = SingleNode::new();
    let check = |changed: &[(&str, &str)], exit: i32, words: &str| {
        let mut env = node.env.clone();
        env.extend(changed.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        let checked = run(&["--env", "config", "check"], &env);
        assert_eq!(checked.status.code(), Some(exit), "{checked:?}");
        assert!(String::from_utf8_lossy(&checked.stdout).contains(words), "{checked:?}");
    };
    check(&[], 0, "is valid");
    let root = node.dir.path().join("data");
    assert!(!root.exists());

    let mut process = node.start();
    ready_says(&node, &process, 200, "ready").await;
    until_there(&root.join("raft/master-keys.json"), &process).await;
    check(&[], 0, "is valid");
    for other in [
        ("SIGNING_MASTER_KEY", "another-signing-key-of-thirty-two-bytes"),
        ("SECRETBOX_MASTER_KEY", "YW5vdGhlci1zZWNyZXRib3gta2V5LW9mLTMyLWJ5dGU="),
        ("NODE_ID", "another"),
    ] {
        check(&[other], 2, other.0);
    }
    process.kill9().unwrap();
    std::fs::remove_file(root.join("raft/identity.json")).unwrap();
    check(&[], 2, "identity.json is missing");
}

#[test]
fn config_check_and_the_start_refuse_the_same_hosts() {
    let (port, empty) = (free_port(), tempfile::tempdir().unwrap());
    let https = format!("https://127.0.0.1:{}", dead_port());
    let without_authorities = || {
        SingleNode::new()
            .with("SSL_CERT_FILE", "/dev/null")
            .with("SSL_CERT_DIR", empty.path().to_str().unwrap())
    };
    let one_port = SingleNode::new()
        .with("SERVER_ADDR", &format!("127.0.0.1:{port}"))
        .with("UI_SERVER_ADDR", &format!(":{port}"));
    let bucket = without_authorities()
        .with("PICTURES_STORE", "s3")
        .with("PICTURES_S3_ENDPOINT", &https)
        .with("PICTURES_S3_BUCKET", "pictures")
        .with("PICTURES_S3_ACCESS_KEY_ID", "key")
        .with("PICTURES_S3_SECRET_ACCESS_KEY", "secret");
    for (node, words) in [
        (one_port, "UI_SERVER_ADDR"),
        // Without an interface, no machine can listen on a link-local address.
        (SingleNode::new().with("METRICS_ADDR", "[fe80::1]:9100"), "METRICS_ADDR: cannot listen"),
        (without_authorities().with("TRACES_URL", &https), "TRACES_URL"),
        (bucket, "no CA certificates"),
    ] {
        node.assert_check_refuses(words);
        let log = node.fails();
        assert!(log.contains(words), "{log}");
    }
}

#[tokio::test]
async fn config_check_refuses_a_schema_of_another_build() {
    let db = TestDb::new().await;
    let alter = "UPDATE _sqlx_migrations SET checksum = 'other'";
    sqlx::query(alter).execute(&mut db.connection().await).await.unwrap();
    SingleNode::new().with("STORAGE_DSN", &db.dsn()).assert_check_refuses("migration");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn config_check_refuses_a_member_without_its_log() {
    let node = SingleNode::new();
    let mut process = node.start();
    ready_says(&node, &process, 200, "ready").await;
    // A node writes its files only after it has become a member.
    until_there(&node.dir.path().join("data/keys/_global"), &process).await;
    process.kill9().unwrap();
    std::fs::remove_dir_all(node.dir.path().join("data/raft/log")).unwrap();
    node.assert_check_refuses("the log was lost");
}

/// Other nodes could not open what a node with another master key seals.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_master_key_than_before_is_refused_and_named() {
    let node = SingleNode::new();
    let noted = node.dir.path().join("data/raft/master-keys.json");
    let mut process = node.start();
    ready_says(&node, &process, 200, "ready").await;
    until_there(&noted, &process).await;
    let text = std::fs::read_to_string(&noted).unwrap();
    assert!(!text.contains(SIGNING_MASTER_KEY) && !text.contains(SECRETBOX_MASTER_KEY), "{text}");
    // The command reads the keys from the files, which follow the log.
    let deadline = std::time::Instant::now() + PATIENCE;
    let token = loop {
        let minted = run(&["--env", "admin", "mint-token", "--ttl", "10m"], &node.env);
        if minted.status.success() {
            break String::from_utf8(minted.stdout).unwrap();
        }
        assert!(std::time::Instant::now() < deadline, "{minted:?}");
    };
    process.kill9().unwrap();

    let others = [
        ("SIGNING_MASTER_KEY", "another-signing-key-of-thirty-two-bytes"),
        ("SECRETBOX_MASTER_KEY", "YW5vdGhlci1zZWNyZXRib3gta2V5LW9mLTMyLWJ5dGU="),
    ];
    let with = |(setting, value): (&str, &str)| {
        let mut env = node.env.clone();
        env.insert(setting.to_owned(), value.to_owned());
        env
    };
    let start = |env: &BTreeMap<String, String>| {
        start_process(BINARY, &["serve", "--env"], env, &node.dir.path().join("log"))
    };
    for other in others {
        let mut process = start(&with(other));
        let status = process.wait(PATIENCE).expect("ends");
        let text = process.log_text();
        assert!(!status.success(), "{text}");
        assert!(
            text.contains(other.0) && text.contains("master-keys.json") && !text.contains(other.1),
            "{text}"
        );
    }

    // A disk of an older release without the record. Nothing is recorded before a key of the catalogue shows
    // which master key is right.
    std::fs::remove_file(&noted).unwrap();
    let mut process = start(&with(others[0]));
    ready_says(&node, &process, 503, "keystore_failed").await;
    let api = NodeApi::new(&format!("http://{}", node.env["SERVER_ADDR"])).bearer(token.trim());
    let rotate = || api.post("/v1/admin/keys/rotate", serde_json::json!({}));
    // The node can find its key wrong before it has elected itself.
    until("the lead", || async { rotate().await.expect(503).code() != "no_leader" }).await;
    assert_eq!(rotate().await.expect(503).code(), "node_failed", "nobody else would open the new key");
    process.kill9().unwrap();
    assert!(!noted.exists());
    let mut process = node.start();
    ready_says(&node, &process, 200, "ready").await;
    until_there(&noted, &process).await;
    process.kill9().unwrap();
}

/// The catalogue has no sealed value yet, but the database has second factors: a restored disk that was given
/// another key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_key_than_that_of_the_second_factors_is_not_ready_and_not_noted() {
    let db = TestDb::new().await;
    let factor = "SET session_replication_role = replica; \
        INSERT INTO totp_factors (tenant, user_id, id, secret, last_step, created_at) \
        VALUES ('acme', gen_random_uuid(), gen_random_uuid(), 'GCMV1-MFA:0123456789abcdef:c2VhbGVk', 0, now())";
    sqlx::raw_sql(factor).execute(&mut db.connection().await).await.unwrap();
    let node = SingleNode::new().with("STORAGE_DSN", &db.dsn());
    let noted = node.dir.path().join("data/raft/master-keys.json");
    let mut process = node.start();
    ready_says(&node, &process, 503, "keystore_failed").await;
    assert!(!noted.exists());
    sqlx::raw_sql("DELETE FROM totp_factors").execute(&mut db.connection().await).await.unwrap();
    ready_says(&node, &process, 200, "ready").await;
    until_there(&noted, &process).await;
    process.kill9().unwrap();
}
