//! A large backlog in each format. OpenSearch is real. The other collectors have no package, so stand-ins take their place.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::process::{Child, Command};

use crate::events::collectors::CollectorOutage;
use crate::harness::install::{INSTALLED, install, run};
use crate::harness::process::free_port;

const ROWS: i32 = 100_000;
const PACKAGE: &str = "opensearch=3.5.0";
const NOBODY: u32 = 65_534;

/// Installs OpenSearch with its Java.
async fn install_opensearch(place: &Path) -> Result<(), String> {
    let mut create = Command::new("micromamba");
    create.args(["create", "--yes", "--quiet", "--no-rc", "--override-channels"]);
    create.args(["--channel", "conda-forge", "--root-prefix"]).arg(Path::new(INSTALLED).join("conda"));
    run(create.arg("--prefix").arg(place).arg(PACKAGE)).await?;
    for missing in ["plugins", "extensions"] {
        std::fs::create_dir_all(place.join("libexec/opensearch").join(missing)).unwrap();
    }
    Ok(())
}

fn start_opensearch(place: &Path, directory: &Path, port: u16) -> Child {
    let home = place.join("libexec/opensearch");
    for file in ["log4j2.properties", "fips_java.security"] {
        std::fs::copy(home.join("config").join(file), directory.join(file)).unwrap();
    }
    let settings = format!(
        "discovery.type: single-node\nnetwork.host: 127.0.0.1\nhttp.port: {port}\ntransport.port: {0}\n\
         http.max_content_length: 100kb\ncluster.routing.allocation.disk.threshold_enabled: false\n\
         path.data: {1}/data\npath.logs: {1}/logs\n",
        free_port(),
        directory.display()
    );
    std::fs::write(directory.join("opensearch.yml"), settings).unwrap();
    std::fs::write(
        directory.join("jvm.options"),
        "-Xms512m\n-Xmx512m\n-javaagent:agent/opensearch-agent.jar\n",
    )
    .unwrap();
    let mut command = Command::new(home.join("bin/opensearch"));
    command.env_clear().env("PATH", "/usr/bin:/bin").env("OPENSEARCH_JAVA_HOME", place.join("lib/jvm"));
    command.env("OPENSEARCH_PATH_CONF", directory).env("OPENSEARCH_TMPDIR", directory);
    // It refuses to run as root.
    if nix::unistd::geteuid().is_root() {
        std::fs::set_permissions(directory, std::fs::Permissions::from_mode(0o777)).unwrap();
        command.uid(NOBODY).gid(NOBODY);
    }
    command.current_dir(directory).stdout(Stdio::null()).kill_on_drop(true).spawn().unwrap()
}

#[tokio::test]
async fn a_large_backlog_arrives_in_order_in_each_format() {
    let place =
        install("opensearch", PACKAGE.as_bytes(), async |place| install_opensearch(place).await).await;
    let (place, port) = (place.expect("OpenSearch is installed"), free_port());
    let url = format!("http://127.0.0.1:{port}");
    let outage = Box::pin(CollectorOutage::begin(ROWS, Some(&url))).await;

    let directory = tempfile::tempdir().unwrap();
    let mut server = start_opensearch(&place, directory.path(), port);
    let (client, index) =
        (reqwest::Client::builder().no_proxy().build().unwrap(), format!("{url}/hellojohn-audit"));
    // The poison's target is no number.
    let mappings = json!({"mappings": {"properties": {"target": {"type": "long"}}}});
    let ready = async {
        while !client.put(&index).json(&mappings).send().await.is_ok_and(|response| response.status() == 200)
        {
            assert!(server.try_wait().unwrap().is_none(), "OpenSearch has ended");
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(4), ready).await.unwrap();
    Box::pin(outage.recover()).await;

    client.post(format!("{index}/_refresh")).send().await.unwrap();
    let (mut targets, mut after) = (Vec::new(), json!([-1]));
    loop {
        // The index has one shard, which numbers the documents as they arrive.
        let search = json!({"size": 5000, "sort": ["_seq_no"], "search_after": after, "_source": ["target"]});
        let found = client.post(format!("{index}/_search")).json(&search).send().await.unwrap();
        let found: Value = found.json().await.unwrap();
        let hits = found["hits"]["hits"].as_array().unwrap();
        let Some(last) = hits.last() else { break };
        after = last["sort"].clone();
        targets.extend(hits.iter().map(|hit| hit["_source"]["target"].as_str().unwrap().to_owned()));
    }
    assert!(outage.is_complete(&targets), "OpenSearch has {} rows", targets.len());
    server.kill().await.unwrap();
    outage.world.end().await;
}
