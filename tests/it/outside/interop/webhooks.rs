//! Webhooks against the library `standardwebhooks` for Python, whose program is in `tests/interop/webhooks`.

use std::collections::BTreeMap;
use std::time::Duration;

use hellojohn_crypto::webhook_signature::new_webhook_secret;
use hellojohn_domain::runtime::rng::OsRng;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::runtimes::ProgramRuntime;
use crate::cluster::wait_everywhere;
use crate::harness::cluster::ProcessCluster;
use crate::harness::stand_ins::sms_gateway::FakeSmsGateway as FakeReceiver;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_standards_library_accepts_both_secrets_of_a_rotation() {
    let Some(python) = ProgramRuntime::python_for("webhooks").await else { return };
    let (mut cluster, receiver) = (ProcessCluster::prepare().await, FakeReceiver::start().await);
    cluster.set("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8");
    cluster.start_all().await;
    let [old, new, other] = [(); 3].map(|()| new_webhook_secret(&OsRng).expose().to_owned());
    let webhook = json!({"url": receiver.url, "secret": old, "nextSecret": new, "events": ["user.*"]});
    let (token, tenant) = (cluster.mint_token(), json!({"settings": {"webhooks": {"app": webhook}}}));
    wait_everywhere(&cluster, cluster.put(&token, "/v1/admin/tenants/acme", &tenant).await).await;
    let user = json!({"tenant_id": "acme", "email": "ann@example.test"});
    cluster.api("node1").bearer(&token).post("/v1/admin/users", user).await.expect(201);
    let deadline = Instant::now() + Duration::from_secs(60);
    while receiver.posted().is_empty() {
        assert!(Instant::now() < deadline, "no event has arrived");
        sleep(Duration::from_millis(20)).await;
    }
    let request = receiver.posted().remove(0);
    let headers: BTreeMap<_, _> =
        request.headers.iter().map(|(name, value)| (name.as_str(), value.to_str().unwrap())).collect();
    for (secret, printed) in [(old, "user.created\n"), (new, "user.created\n"), (other, "")] {
        let mut program = python.program("verify.py");
        program.env("SECRET", secret).env("BODY", &request.body).env("HEADERS", json!(headers).to_string());
        let output = program.output().await.unwrap();
        assert_eq!(output.stdout, printed.as_bytes(), "{output:?}");
    }
}
