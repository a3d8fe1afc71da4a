//! Clients that call through the proxy all the time, and record what fails.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use reqwest::{Certificate, Client, ClientBuilder, RequestBuilder, Version};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::proxies::{HOST, read};
use crate::cluster::node_clients::NodeClients;
use crate::run::DrillRun;

/// What a client asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Asks {
    Keys,
    Page,
    Write,
}

const CLIENTS: [(Asks, Version); 4] = [
    (Asks::Keys, Version::HTTP_2),
    (Asks::Page, Version::HTTP_11),
    (Asks::Write, Version::HTTP_2),
    (Asks::Write, Version::HTTP_11),
];

/// For clients that find and trust the proxy at this port.
pub(super) fn client_builder(run: &mut DrillRun, port: u16) -> Result<ClientBuilder, String> {
    let ca = read(&run.cluster.settings_mut().certificates().join("ca.pem"))?;
    let ca = Certificate::from_pem(ca.as_bytes()).map_err(|error| error.to_string())?;
    Ok(Client::builder().no_proxy().tls_certs_only([ca]).resolve(HOST, ([127, 0, 0, 1], port).into()))
}

/// A call that failed.
#[derive(Debug)]
pub(super) struct Failure {
    pub(super) began: Instant,
    /// The status, or why there is none.
    pub(super) said: String,
}

/// What came of one client's calls.
#[derive(Debug)]
pub(super) struct Calls {
    pub(super) asks: Asks,
    pub(super) version: Version,
    pub(super) done: u64,
    pub(super) failed: Vec<Failure>,
    /// The longest time without success.
    pub(super) longest: Duration,
    last_success: Instant,
}

impl Calls {
    fn none(asks: Asks, version: Version, last_success: Instant) -> Self {
        Self { asks, version, done: 0, failed: Vec::new(), longest: Duration::ZERO, last_success }
    }
}

/// The running clients. They end with this value.
#[derive(Debug)]
pub(super) struct Traffic {
    calls: Vec<Arc<Mutex<Calls>>>,
    _clients: JoinSet<()>,
}

impl Traffic {
    pub(super) fn start(run: &mut DrillRun, port: u16) -> Result<Self, String> {
        let (mut all, mut clients) = (Vec::new(), JoinSet::new());
        for (asks, version) in CLIENTS {
            let client = client_builder(run, port)?.timeout(Duration::from_secs(5));
            let client = if version == Version::HTTP_2 { client } else { client.http1_only() };
            let client = client.build().map_err(|error| error.to_string())?;
            let calls = Arc::new(Mutex::new(Calls::none(asks, version, Instant::now())));
            let nodes = Arc::clone(&run.cluster.clients);
            clients.spawn(call(move || request(&client, port, asks, &nodes), version, Arc::clone(&calls)));
            all.push(calls);
        }
        Ok(Self { calls: all, _clients: clients })
    }

    /// The calls of each client that have ended since the last look.
    pub(super) fn take(&self) -> Vec<Calls> {
        let take = |calls: &Arc<Mutex<Calls>>| {
            let mut calls = lock(calls);
            calls.longest = calls.longest.max(calls.last_success.elapsed());
            let next = Calls::none(calls.asks, calls.version, calls.last_success);
            std::mem::replace(&mut *calls, next)
        };
        self.calls.iter().map(take).collect()
    }
}

fn request(client: &Client, port: u16, asks: Asks, nodes: &NodeClients) -> RequestBuilder {
    let url = |path: &str| format!("https://{HOST}:{port}{path}");
    match asks {
        Asks::Keys => client.get(url("/.well-known/jwks.json")),
        Asks::Page => client.get(url("/openapi.json")),
        Asks::Write => client
            .put(url("/v1/admin/tenants/behind"))
            .bearer_auth(nodes.token(0))
            .json(&json!({ "name": "Behind" })),
    }
}

/// Asks one call after the other, so at most one is in flight.
async fn call(request: impl Fn() -> RequestBuilder, version: Version, calls: Arc<Mutex<Calls>>) {
    loop {
        let began = Instant::now();
        let outcome = match request().send().await {
            Ok(answer) if answer.version() != version => Err(format!("{:?}", answer.version())),
            Ok(answer) if !answer.status().is_success() => Err(answer.status().as_u16().to_string()),
            Ok(answer) => answer.bytes().await.map(drop).map_err(|_| "half an answer".to_owned()),
            Err(_) => Err("no answer".to_owned()),
        };
        record(&mut lock(&calls), began, outcome);
        sleep(Duration::from_millis(20)).await;
    }
}

fn record(calls: &mut Calls, began: Instant, outcome: Result<(), String>) {
    match outcome {
        Ok(()) => {
            calls.done += 1;
            calls.longest = calls.longest.max(calls.last_success.elapsed());
            calls.last_success = Instant::now();
        }
        Err(said) => calls.failed.push(Failure { began, said }),
    }
}

fn lock(calls: &Mutex<Calls>) -> MutexGuard<'_, Calls> {
    calls.lock().unwrap_or_else(PoisonError::into_inner)
}
