//! The Redis in which three nodes count is killed under load and comes back.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::cluster::{PASSWORD, make_acme, wait_everywhere};
use crate::harness::api::{NodeAnswer, NodeApi};
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::redis::TestRedis;

/// Allowed wrong passwords per account.
const LOGINS: usize = 4;
/// Allowed requests per address and route.
const REQUESTS: usize = 20;
/// People who log in again and again.
const CLIENTS: u8 = 6;

/// One request from an address.
async fn from(api: &NodeApi, address: &str, method: Method, path: &str, body: Option<Value>) -> NodeAnswer {
    let body = body.map(|body| body.to_string().into_bytes());
    api.try_send(method, path, &[("x-forwarded-for", address)], body).await.unwrap()
}

async fn log_in(api: &NodeApi, address: &str, email: &str, password: &str) -> (u16, String) {
    let body = json!({"tenant_id": "acme", "client_id": "web", "email": email, "password": password});
    let answer = from(api, address, Method::POST, "/v1/auth/login", Some(body)).await;
    (answer.status, answer.code())
}

fn wrong() -> (u16, String) {
    (401, "invalid_credentials".to_owned())
}

fn too_many() -> (u16, String) {
    (429, "too_many_requests".to_owned())
}

/// Logs in at the nodes in turn, each time from another address, until `stop`. Every login must succeed.
async fn keep_logging_in(nodes: Vec<NodeApi>, client: u8, stop: Arc<AtomicBool>, done: Arc<AtomicU64>) {
    let email = format!("client-{client}@example.test");
    for number in 0_u32.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let address = Ipv4Addr::from_bits(u32::from(client + 100) << 24 | number).to_string();
        let node = &nodes[number as usize % nodes.len()];
        let told = log_in(node, &address, &email, PASSWORD).await;
        assert_eq!(told, (200, String::new()), "login {number} of {email}");
        done.fetch_add(1, Ordering::Relaxed);
    }
}

/// Clients that keep logging in.
struct BackgroundLogins {
    stop: Arc<AtomicBool>,
    done: Arc<AtomicU64>,
    clients: Vec<JoinHandle<()>>,
}

impl BackgroundLogins {
    fn start(nodes: &[NodeApi]) -> Self {
        let (stop, done) = (Arc::default(), Arc::default());
        let start = |client| {
            tokio::spawn(keep_logging_in(nodes.to_vec(), client, Arc::clone(&stop), Arc::clone(&done)))
        };
        let clients = (0..CLIENTS).map(start).collect();
        Self { stop, done, clients }
    }

    /// Waits for this many more logins.
    async fn more(&self, logins: u64) {
        let wanted = self.done.load(Ordering::Relaxed) + logins;
        let deadline = Instant::now() + PATIENCE;
        while self.done.load(Ordering::Relaxed) < wanted {
            assert!(Instant::now() < deadline, "logins do not go on");
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
    }

    async fn end(self) {
        self.stop.store(true, Ordering::Relaxed);
        for client in self.clients {
            client.await.unwrap();
        }
    }
}

/// The remaining requests of an address under the global limit, as each node reports them; `None` where
/// nothing is counted.
async fn left(nodes: &[NodeApi], address: &str) -> Vec<Option<String>> {
    let mut left = Vec::new();
    for api in nodes {
        let answer = from(api, address, Method::GET, "/v1/me", None).await.expect(401);
        left.push(answer.header("ratelimit-remaining").map(str::to_owned));
    }
    left
}

/// Waits until every node reports this state of Redis in `/readyz` and in its metrics, and stays ready.
async fn redis_is(cluster: &ProcessCluster, up: bool) {
    for name in NAMES {
        cluster
            .until(name, "knows of Redis", |answer| {
                assert_eq!(answer.status, 200, "no reason not to serve people");
                (answer.json()["checks"]["cache"] == "ok") == up
            })
            .await;
        let figure = if up { "hellojohn_redis_up 1" } else { "hellojohn_redis_up 0" };
        let metrics = cluster.api(name).get("/metrics").await.expect(200).body;
        let metrics = String::from_utf8(metrics).unwrap();
        assert!(metrics.lines().any(|line| line == figure), "{name}: {figure}");
        assert!(up || metrics.contains("hellojohn_rate_limit_fallbacks_total{"), "{name}");
    }
}

/// How many more times each node has logged that Redis is down than that it is back. On a busy machine a late answer
/// is an outage too, so the numbers themselves are not known.
fn open_outages(cluster: &ProcessCluster) -> [usize; 3] {
    NAMES.map(|name| {
        let log = std::fs::read_to_string(cluster.log(name)).unwrap();
        let about = |what: &str| log.lines().filter(|line| line.contains(what)).count();
        about("Redis does not answer") - about("Redis answers again")
    })
}

/// Waits until the logs of all nodes have this many open outages.
async fn logged_outages(cluster: &ProcessCluster, open: usize) {
    let deadline = Instant::now() + PATIENCE;
    while open_outages(cluster) != [open; 3] {
        assert!(Instant::now() < deadline, "{:?}", open_outages(cluster));
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
}

async fn limited(redis: &TestRedis) -> ProcessCluster {
    let mut cluster = ProcessCluster::prepare().await;
    for (name, value) in [
        ("RATE_ENABLED", "1"),
        ("CACHE_KIND", "redis"),
        ("REDIS_ADDR", redis.addr().as_str()),
        // Windows that do not end during the test.
        ("RATE_WINDOW", "1d"),
        ("RATE_MAX_REQUESTS", REQUESTS.to_string().as_str()),
        ("RATE_LOGIN_WINDOW", "1d"),
        ("RATE_LOGIN_LIMIT", LOGINS.to_string().as_str()),
        // Accounts are not locked during the test.
        ("AUTH_MAX_FAILED_LOGINS", "95"),
        ("AUTH_LOCK_DURATION", "1h"),
        ("TRUSTED_PROXIES", "127.0.0.1/32"),
        ("ARGON2_MEMORY_KIB", "8"),
        ("ARGON2_ITERATIONS", "1"),
        ("ARGON2_PARALLELISM", "1"),
    ] {
        cluster.set(name, value);
    }
    cluster.start_all().await;
    cluster
}

/// Logins with the right password succeed while Redis is killed, down, and back. Without it each node counts
/// wrong passwords by itself, the global limit is off, and each outage is logged once. With it the nodes
/// count together again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn logins_go_on_and_stay_limited_when_redis_is_killed_under_load() {
    let mut redis = TestRedis::start();
    let cluster = limited(&redis).await;
    let token = cluster.mint_token();
    wait_everywhere(&cluster, make_acme(&cluster, &token).await).await;
    let nodes = NAMES.map(|name| cluster.api(name)).to_vec();
    let people = (0..CLIENTS).map(|client| format!("client-{client}@example.test"));
    for (number, email) in people.chain(["ann@example.test".into(), "carl@example.test".into()]).enumerate() {
        let body = json!({"tenant_id": "acme", "client_id": "web", "email": email, "password": PASSWORD});
        let address = format!("198.51.100.{number}");
        from(&nodes[0], &address, Method::POST, "/v1/auth/register", Some(body)).await.expect(201);
    }
    redis_is(&cluster, true).await;
    let count_together = |left: Vec<Option<String>>| {
        let expected = (1..=3).map(|used| Some((REQUESTS - used).to_string())).collect::<Vec<_>>();
        assert_eq!(left, expected);
    };
    count_together(left(&nodes, "192.0.2.1").await);
    let (ann, carl) = ("ann@example.test", "carl@example.test");
    // Two of the four allowed at the first node, one at the second.
    for node in [0, 0, 1] {
        assert_eq!(log_in(&nodes[node], "192.0.2.2", ann, "wrong wrong wrong").await, wrong());
    }

    let load = BackgroundLogins::start(&nodes);
    load.more(60).await;
    redis.kill();
    load.more(60).await;
    redis_is(&cluster, false).await;
    for _ in 0..=REQUESTS {
        assert_eq!(left(&nodes, "192.0.2.1").await, vec![None; 3], "lets through");
    }
    // Each node continues with the number that it had counted itself.
    for (api, counted) in nodes.iter().zip([2, 1, 0]) {
        for _ in counted..LOGINS {
            assert_eq!(log_in(api, "192.0.2.2", ann, "wrong wrong wrong").await, wrong());
        }
        for password in ["wrong wrong wrong", PASSWORD] {
            assert_eq!(log_in(api, "192.0.2.3", ann, password).await, too_many());
        }
    }
    logged_outages(&cluster, 1).await;

    redis.start_again();
    redis_is(&cluster, true).await;
    load.more(60).await;
    // Under load an answer of Redis may be late, and then a node counts by itself.
    load.end().await;
    redis_is(&cluster, true).await;
    count_together(left(&nodes, "192.0.2.4").await);
    for node in [0, 1, 2, 2] {
        assert_eq!(log_in(&nodes[node], "192.0.2.5", carl, "wrong wrong wrong").await, wrong());
    }
    for api in &nodes {
        assert_eq!(log_in(api, "192.0.2.6", carl, PASSWORD).await, too_many());
    }
    logged_outages(&cluster, 0).await;

    let load = BackgroundLogins::start(&nodes);
    load.more(60).await;
    redis.kill();
    redis_is(&cluster, false).await;
    load.more(60).await;
    logged_outages(&cluster, 1).await;
    load.end().await;
}
