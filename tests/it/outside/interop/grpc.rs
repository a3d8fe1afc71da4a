//! gRPC with mutual TLS against grpcurl and against grpcio, whose program is in `tests/interop/grpc`.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use hellojohn_harness::until;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::process::Command;

use super::runtimes::ProgramRuntime;
use crate::cluster::PASSWORD;
use crate::harness::api::NodeApi;
use crate::harness::cluster::{SECRETBOX_MASTER_KEY, SIGNING_MASTER_KEY};
use crate::harness::install;
use crate::harness::node::WRITE_TIMEOUT_MS;
use crate::harness::postgres::TestDb;
use crate::harness::process::{BINARY, NodeProcess, free_port, run, start_process};
use crate::harness::programs::GRPCURL;

const PATIENCE: Duration = Duration::from_secs(60);
/// `gateway:0123456789abcdef`.
const AUTHORIZATION: &str = "Basic Z2F0ZXdheTowMTIzNDU2Nzg5YWJjZGVm";

/// A single node with the certificates in `first/`. Those in `second/` are from another CA.
struct MutualTlsNode {
    address: String,
    api: NodeApi,
    env: BTreeMap<String, String>,
    _process: NodeProcess,
    _db: TestDb,
    directory: tempfile::TempDir,
}

impl MutualTlsNode {
    async fn start() -> Self {
        let (directory, db) = (tempfile::tempdir().unwrap(), TestDb::new().await);
        let file = |name: &str| directory.path().join(name).display().to_string();
        for name in ["first", "second"] {
            let made =
                run(&["cluster", "certs", "--out", &file(name), "--node", "localhost"], &BTreeMap::new());
            assert!(made.status.success(), "{made:?}");
        }
        install_certificates(directory.path(), "first");
        let [http, address] = [free_port(), free_port()].map(|port| format!("127.0.0.1:{port}"));
        let api = NodeApi::new(&format!("http://{http}"));
        let env: BTreeMap<String, String> = [
            ("ALLOW_DEV_SHUTDOWN", "1".to_owned()),
            ("CLUSTER_MODE", "off".to_owned()),
            ("CLIENT_DEFAULTS", "strict".to_owned()),
            ("CLUSTER_WRITE_TIMEOUT_MS", WRITE_TIMEOUT_MS.to_owned()),
            ("CONTROL_PLANE_FS_ROOT", file("node")),
            ("DISABLE_DOTENV", "1".to_owned()),
            ("GRPC_ADDR", address.clone()),
            ("GRPC_TLS_CERT_FILE", file("localhost.pem")),
            ("GRPC_TLS_KEY_FILE", file("localhost-key.pem")),
            ("GRPC_TLS_CLIENT_CA_FILE", file("ca.pem")),
            ("INTROSPECT_BASIC_USER", "gateway".to_owned()),
            ("INTROSPECT_BASIC_PASS", "0123456789abcdef".to_owned()),
            ("RATE_ENABLED", "0".to_owned()),
            ("SECRETBOX_MASTER_KEY", SECRETBOX_MASTER_KEY.to_owned()),
            ("SERVER_ADDR", http),
            ("SIGNING_MASTER_KEY", SIGNING_MASTER_KEY.to_owned()),
            ("STORAGE_DSN", db.dsn()),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .into();
        let process = start_process(BINARY, &["serve", "--env"], &env, Path::new(&file("node.log")));
        let is_ready = async || {
            api.try_send(reqwest::Method::GET, "/readyz", &[], None).await.filter(|it| it.status == 200)
        };
        until("a ready node", PATIENCE, is_ready).await.unwrap();
        Self { address, api, env, _process: process, _db: db, directory }
    }

    /// grpcurl that trusts the CA in the directory `server`, and shows the certificate in `caller`.
    fn grpcurl(&self, bin: &Path, server: &str, caller: Option<&str>, what: &str) -> Command {
        let mut command = Command::new(bin.join("grpcurl"));
        command.env_clear().current_dir(self.directory.path()).kill_on_drop(true);
        command.args(["-max-time", "120", "-emit-defaults", "-authority", "localhost"]);
        command.arg(format!("-cacert={server}/ca.pem")).arg(format!("-H=authorization: {AUTHORIZATION}"));
        if let Some(caller) = caller {
            command
                .args([format!("-cert={caller}/localhost.pem"), format!("-key={caller}/localhost-key.pem")]);
        }
        command.arg(&self.address).arg(what);
        command
    }
}

fn install_certificates(directory: &Path, from: &str) {
    for name in ["ca.pem", "localhost.pem", "localhost-key.pem"] {
        std::fs::copy(directory.join(from).join(name), directory.join(name)).unwrap();
    }
}

/// The output of a command that succeeds.
async fn output_of(mut command: Command) -> Result<String, String> {
    let output = command.output().await.unwrap();
    if output.status.success() {
        Ok(String::from_utf8(output.stdout).unwrap())
    } else {
        Err(format!("{output:?}"))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn grpcio_calls_with_the_shipped_proto_file() {
    let Some(python) = ProgramRuntime::python_for("grpc").await else { return };
    let node = MutualTlsNode::start().await;
    // A node is ready a moment before its keys are on its disk.
    let mint =
        async || Some(run(&["--env", "admin", "mint-token"], &node.env)).filter(|it| it.status.success());
    let minted = until("a token", PATIENCE, mint).await.unwrap();
    let admin = node.api.bearer(String::from_utf8(minted.stdout).unwrap().trim());
    admin.put("/v1/admin/tenants/acme", json!({})).await.expect(201);
    let scopes = json!({"scopes": [{"name": "roles"}, {"name": "permissions"}]});
    admin.put("/v1/admin/tenants/acme/scopes?mode=merge", scopes).await.expect(200);
    admin
        .put("/v1/admin/tenants/acme/clients/web", json!({"scopes": ["roles", "permissions"]}))
        .await
        .expect(201);
    let mut ann = json!({"tenant_id": "acme", "email": "ann@example.test", "password": PASSWORD});
    let made = admin.post("/v1/admin/users", ann.clone()).await.expect(201).json();
    let id = made["user"]["id"].as_str().unwrap();
    admin
        .post(&format!("/v1/admin/rbac/users/{id}/roles?tenant_id=acme"), json!({"add": ["editor"]}))
        .await
        .expect(200);
    admin
        .post("/v1/admin/rbac/roles/editor/perms?tenant_id=acme", json!({"add": ["posts:write"]}))
        .await
        .expect(200);
    ann["client_id"] = json!("web");
    let tokens = node.api.post("/v1/auth/login", ann).await.expect(200).json();

    let mut program = python.program("caller.py");
    program.env("REPOSITORY", env!("CARGO_MANIFEST_DIR")).env("CERTIFICATES", node.directory.path());
    program.env("ADDRESS", &node.address).env("AUTHORIZATION", AUTHORIZATION);
    install::run(program.env("TOKEN", tokens["access_token"].as_str().unwrap())).await.unwrap();

    let metrics = String::from_utf8(node.api.get("/metrics").await.expect(200).body).unwrap();
    let refused = r#"{route="/auth.IdentityService/VerifyToken",method="POST",status="401"} 1"#;
    assert!(metrics.contains(refused), "{metrics}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn grpcurl_needs_a_certificate_of_the_present_ca_and_sees_the_node_stop() {
    let Some(bin) = GRPCURL.find().await else { return };
    let node = MutualTlsNode::start().await;
    let verify = |server: &str, caller: Option<&str>| {
        node.grpcurl(&bin, server, caller, "auth.IdentityService/VerifyToken")
    };
    assert!(output_of(verify("first", Some("first"))).await.unwrap().contains("\"active\": false"));

    install_certificates(node.directory.path(), "second");
    let renewed = async || output_of(verify("second", Some("second"))).await.ok();
    until("the new certificates", PATIENCE, renewed).await.unwrap();
    let (old, none) =
        tokio::join!(output_of(verify("second", Some("first"))), output_of(verify("second", None)));
    assert!(old.is_err() && none.is_err(), "{old:?} {none:?}");

    let mut watch = node.grpcurl(&bin, "second", Some("second"), "grpc.health.v1.Health/Watch");
    let mut watch = watch.stdout(Stdio::piped()).spawn().unwrap();
    let (mut output, mut seen) = (BufReader::new(watch.stdout.take().unwrap()), String::new());
    while !seen.contains("\"SERVING\"") {
        assert_ne!(output.read_line(&mut seen).await.unwrap(), 0, "{seen}");
    }
    node.api.post("/__dev/shutdown", json!({})).await.expect(202);
    output.read_to_string(&mut seen).await.unwrap();
    assert!(watch.wait().await.unwrap().success() && seen.contains("NOT_SERVING"), "{seen}");
}
