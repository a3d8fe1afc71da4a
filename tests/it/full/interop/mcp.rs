//! MCP's official clients and its conformance tool. The programs are in `tests/interop/mcp`.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use hellojohn_domain::applications::APPLICATIONS;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};

use super::fixture::{RegisteredClient, RelyingPartyFixture};
use super::runtimes::ProgramRuntime;
use crate::harness::cluster::ProcessCluster;
use crate::harness::install::{INSTALLED, install, run};
use crate::harness::process::free_port;

/// The conformance tool needs Node.js 22 or newer.
async fn recent_node() -> Option<PathBuf> {
    const PACKAGE: &str = "nodejs=26.10.0";
    if run(Command::new("node").args(["-e", "fs.globSync.name"])).await.is_ok() {
        return Some("node".into());
    }
    let place = install("recent-node", PACKAGE.as_bytes(), async |place| {
        let mut create = Command::new("micromamba");
        create.args(["create", "--yes", "--quiet", "--no-rc", "--override-channels"]);
        create.args(["--channel", "conda-forge", "--root-prefix"]).arg(Path::new(INSTALLED).join("conda"));
        run(create.arg("--prefix").arg(place).arg(PACKAGE)).await
    })
    .await?;
    Some(place.join("bin/node"))
}

/// Returns the server, its URL, and the URL of the metadata document.
async fn start_server(node: &ProgramRuntime, issuer: &str) -> (Child, String, String) {
    let mut server = node.program("server.mjs").env("ISSUER", issuer).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(server.stdout.take().unwrap()).lines();
    let line =
        tokio::time::timeout(Duration::from_secs(60), lines.next_line()).await.unwrap().unwrap().unwrap();
    let (resource, document) = line.split_once(' ').unwrap();
    (server, resource.to_owned(), document.to_owned())
}

async fn add_agent(stage: &RelyingPartyFixture, id: &str, mut client: Value) -> RegisteredClient {
    // The tenant's RSA key may not exist yet.
    client["id_token_signed_response_alg"] = json!("EdDSA");
    client["access_token_signed_response_alg"] = json!("EdDSA");
    stage.client(id, client).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_official_clients_and_the_conformance_tool_pass() {
    let Some(node) = ProgramRuntime::node_for("mcp").await else { return };
    let (python, recent_node) = (ProgramRuntime::python_for("mcp").await, recent_node().await);
    let (tls, certificate) = (
        rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap(),
        node.directory().join("cert.pem"),
    );
    std::fs::write(&certificate, tls.cert.pem()).unwrap();
    std::fs::write(node.directory().join("key.pem"), tls.signing_key.serialize_pem()).unwrap();
    let mut cluster = ProcessCluster::prepare().await;
    cluster.set("SSL_CERT_FILE", certificate.to_str().unwrap());
    cluster.set("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8");
    let mut stage = RelyingPartyFixture::start_on(cluster).await;
    stage.own_issuer().await;

    let (_server, resource, document) = start_server(&node, &format!("{}/t/acme", stage.front.url)).await;
    stage.put("/scopes?mode=merge", json!({"scopes": [{"name": "wiki:read"}]})).await;
    let api = json!({"resource": resource, "scopes": ["wiki:read"], "everybody": true, "agents": true});
    stage.put("", json!({"settings": {"discoveryEndpoints": "tenant", "apis": {"wiki": api}}})).await;
    let preset = APPLICATIONS.iter().find(|known| known.name == "mcp-local").unwrap();
    let registering = add_agent(&stage, "registering", preset.client("").into()).await;
    let published =
        add_agent(&stage, "published", json!({"metadata_url": document, "redirect_uris": []})).await;

    for (client, metadata_url) in [(&registering, ""), (&published, document.as_str())] {
        let of_python = python.as_ref().map(|python| python.program("client.py"));
        for mut program in [node.program("client.mjs")].into_iter().chain(of_python) {
            program.env("RESOURCE", &resource).env("METADATA_URL", metadata_url);
            stage.run(program, client).await;
        }
    }
    if let Some(recent_node) = recent_node {
        let mut tool = node.program("conformance.mjs");
        tool.env("RESOURCE", &resource).env("METADATA_URL", &document);
        tool.env("RECENT_NODE", recent_node).env("PORT", free_port().to_string());
        stage.run(tool, &published).await;
    }
}

#[tokio::test]
async fn the_mcp_programs_pass_their_linters() {
    if let Some(node) = ProgramRuntime::node_for("mcp").await {
        run(Command::new("npm").args(["run", "lint"]).current_dir(node.directory())).await.unwrap();
    }
    if let Some(python) = ProgramRuntime::python_for("mcp").await {
        run(&mut python.command(&["-m", "ruff", "check", "client.py"])).await.unwrap();
        run(&mut python.command(&["-m", "mypy", "--strict", "client.py"])).await.unwrap();
    }
}
