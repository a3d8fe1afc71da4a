//! The dead database of one tenant never delays another tenant.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hellojohn_store::PoolSettings;
use serde_json::{Value, json};

use crate::cluster::{PASSWORD, login, make_acme, person, wait_everywhere};
use crate::harness::api::{NodeAnswer, NodeApi};
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::process::free_port;
use crate::harness::stand_ins::silent_server::SilentServer;

/// Clients of each dead tenant at each node.
const CLIENTS: usize = 10;
/// How often a person of the healthy tenant uses each node meanwhile.
const ROUNDS: usize = 8;

/// Creates a tenant whose user database is at this port.
async fn make_dead(cluster: &ProcessCluster, token: &str, tenant: &str, port: u16) -> u64 {
    let path = format!("/v1/admin/tenants/{tenant}");
    let dsn = format!("postgres://app:planted-password@127.0.0.1:{port}/people?sslmode=disable");
    let settings = json!({"settings": {"userStore": {"dsn": dsn}}});
    cluster.put(token, &format!("{path}?force=1"), &settings).await;
    cluster.put(token, &format!("{path}/clients/web"), &json!({"scopes": ["openid"]})).await
}

/// Tries to log in to a dead tenant until `stop`. Returns one answer of each kind and their number.
async fn hammer(
    api: NodeApi,
    tenant: &'static str,
    stop: Arc<AtomicBool>,
) -> BTreeMap<(u16, String), (NodeAnswer, u64)> {
    let mut told = BTreeMap::new();
    let body =
        json!({"tenant_id": tenant, "client_id": "web", "email": "a@example.test", "password": PASSWORD});
    while !stop.load(Ordering::Relaxed) {
        let answer = api.post("/v1/auth/login", body.clone()).await;
        told.entry((answer.status, answer.code())).or_insert((answer, 0)).1 += 1;
        // A person who is refused waits a moment before the next attempt.
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    told
}

/// Registers, logs in, refreshes and reads the profile, all at one node.
async fn lives_a_day(api: &NodeApi, email: &str) {
    api.post("/v1/auth/register", person(email)).await.expect(201);
    let session = login(api, email).await.json();
    let text = |body: &Value, member: &str| body[member].as_str().unwrap().to_owned();
    let exchanged = json!({"refresh_token": text(&session, "refresh_token")});
    let refreshed = api.post("/v1/auth/refresh", exchanged).await.expect(200).json();
    api.bearer(&text(&refreshed, "access_token")).get("/v1/me").await.expect(200);
}

/// One database accepts connections and never answers, one refuses them, and clients of both use every node.
/// People of the healthy tenant are not delayed, and every node stays ready. The dead databases get no more
/// connections than their pools allow, and their people are told when to try again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_databases_of_two_tenants_do_not_affect_a_third() {
    let silence = SilentServer::start().await;
    let mut cluster = ProcessCluster::prepare().await;
    cluster.set("POSTGRES_FAILOVER_WAIT", "2s");
    cluster.start_all_steady().await;
    let token = cluster.mint_token();
    make_acme(&cluster, &token).await;
    make_dead(&cluster, &token, "silent", silence.port).await;
    wait_everywhere(&cluster, make_dead(&cluster, &token, "refused", free_port()).await).await;

    let stop = Arc::new(AtomicBool::new(false));
    let mut hammers = Vec::new();
    for name in NAMES {
        for tenant in ["silent", "refused"] {
            for _ in 0..CLIENTS {
                hammers.push(tokio::spawn(hammer(cluster.api(name), tenant, Arc::clone(&stop))));
            }
        }
    }
    for name in NAMES {
        // Waits until the pool of the silent database is in use at this node.
        let api = cluster.api(name);
        let body = json!({"tenant_id": "silent", "client_id": "web", "email": "b@c.test", "password": "x"});
        api.post("/v1/auth/login", body).await.expect(503);
    }
    for round in 0..ROUNDS {
        for name in NAMES {
            let api = cluster.api(name);
            lives_a_day(&api, &format!("{name}-{round}@example.test")).await;
            let ready = api.get("/readyz").await.expect(200).json();
            assert_eq!(ready["checks"]["db"], "ok", "{ready}");
        }
    }
    stop.store(true, Ordering::Relaxed);

    for hammer in hammers {
        let told = hammer.await.unwrap();
        assert!(!told.is_empty());
        for ((status, code), (answer, times)) in told {
            assert_eq!((status, code.as_str()), (503, "storage_unavailable"), "{times} times: {answer:?}");
            assert!(answer.header("retry-after").is_some(), "{answer:?}");
            let body = String::from_utf8(answer.body).unwrap();
            assert!(!body.contains("planted-password") && !body.contains("127.0.0.1"), "{body}");
        }
    }
    // The connections of a pool, that of its watcher, and one that checks whether the database is back.
    let each = usize::try_from(PoolSettings::default().tenant_max_open).unwrap() + 2;
    let most = silence.most();
    assert!((1..=NAMES.len() * each).contains(&most), "{most} connections at the same time");
}
