//! What waiting requests cost during an outage of PostgreSQL.

use std::time::Duration;

use futures::StreamExt as _;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::json;

use crate::cluster::databases::outage::{ANN, linked_cluster, wait_for_statuses};
use crate::cluster::{login, person, wait_everywhere};
use crate::harness::cluster::NAMES;
use crate::harness::postgres::TestDb;
use crate::harness::proxies::database_link::DatabaseLink;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn five_thousand_requests_take_little_memory_and_no_place_of_another_tenant() {
    const REQUESTS: usize = 5000;
    const PLACES: usize = 1024;
    let files = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files }).unwrap();
    let ((cluster, links), own) = (linked_cluster().await, TestDb::new().await);
    let (token, name) = (cluster.mint_token(), NAMES[0]);
    cluster
        .put(&token, "/v1/admin/tenants/other", &json!({"settings": {"userStore": {"dsn": own.dsn()}}}))
        .await;
    let index =
        cluster.put(&token, "/v1/admin/tenants/other/clients/web", &json!({"scopes": ["openid"]})).await;
    wait_everywhere(&cluster, index).await;
    let session = login(&cluster.api(name), ANN).await.json();
    let access_token = session["access_token"].as_str().unwrap();
    links.iter().for_each(DatabaseLink::stop);
    wait_for_statuses(&cluster, "/readyz", [503; 3]).await;

    // The harness's client gives a connection less time than so many need.
    let client = reqwest::Client::builder().no_proxy().timeout(Duration::from_secs(200)).build().unwrap();
    let ask = |_| {
        let sent = client.get(cluster.url(name) + "/userinfo").bearer_auth(access_token).send();
        tokio::spawn(async { sent.await.map(|response| response.status()) })
    };
    // On a busy machine, a client that opens all connections first sends its headers too late.
    let mut requests = futures::stream::iter(0..REQUESTS).map(ask).buffer_unordered(PLACES + 100);
    for _ in PLACES..REQUESTS {
        assert_eq!(requests.next().await.unwrap().unwrap().unwrap(), 503);
    }
    let (api, mut elsewhere) = (cluster.api(name), person(ANN));
    elsewhere["tenant_id"] = "other".into();
    api.post("/v1/auth/register", elsewhere).await.expect(201);
    let metrics = String::from_utf8(api.get("/metrics").await.body).unwrap();
    assert!(metrics.contains(&format!("\nhellojohn_db_waiting_requests {PLACES}\n")), "{metrics}");

    links.iter().for_each(DatabaseLink::start);
    while let Some(status) = requests.next().await {
        assert_eq!(status.unwrap().unwrap(), 200);
    }
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.processes[name].pid())).unwrap();
    let peak: u64 =
        status.split_once("VmHWM:").unwrap().1.split_whitespace().next().unwrap().parse().unwrap();
    assert!(peak * 1024 < 400_000_000, "{peak} KiB");
}
