//! Keys are rotated while every node issues tokens, and relying parties cache the key set of one node each.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use futures::future::join_all;
use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};
use reqwest::Method;
use serde_json::{Value, json};

use crate::cluster::wait_everywhere;
use crate::harness::api::NodeApi;
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::stand_ins::relying_party::RelyingParty;

const ALGS: [&str; 3] = ["EdDSA", "ES256", "RS256"];
/// Seconds that the relying parties keep a key set.
const KEPT: u32 = 2;
/// Seconds that a token lives.
const LIFE: u32 = 4;
/// Longer than a token's life, because a node may learn late that another key signs.
const GRACE: u32 = LIFE + 2;
const JWKS: &str = "/.well-known/jwks.json";

/// Clients that request tokens all the time, and relying parties that verify them.
struct TokenTraffic {
    nodes: [NodeApi; 3],
    /// `Authorization` of a client for each algorithm.
    clients: Vec<String>,
    /// Each with the keys of its own node.
    parties: Vec<RelyingParty>,
    began: Instant,
    living: Vec<String>,
    verified: usize,
    unverified: usize,
}

impl TokenTraffic {
    async fn begin(cluster: &ProcessCluster, clients: Vec<String>) -> Self {
        let nodes = NAMES.map(|name| cluster.api(name));
        let mut parties = Vec::new();
        for (phase, api) in (1..).zip(&nodes) {
            let until = Duration::from_secs(KEPT.into()) * phase / 3;
            let set = api.get(JWKS).await.expect(200).body;
            parties.push(RelyingParty::new(Duration::from_secs(KEPT.into()), &set, until));
        }
        let began = Instant::now();
        Self { nodes, clients, parties, began, living: Vec::new(), verified: 0, unverified: 0 }
    }

    /// Every client gets a token at every node, and every relying party verifies all of them.
    async fn round(&mut self) {
        let pairs = self.nodes.iter().flat_map(|api| self.clients.iter().map(move |client| (api, client)));
        let issued = join_all(pairs.map(|(api, client)| token(api, client))).await;
        for (party, api) in self.parties.iter_mut().zip(&self.nodes) {
            // The age of a cached answer counts from its request (RFC 9111 §4.2.3).
            let asked_at = self.began.elapsed();
            if party.asks(asked_at) {
                let set = api.get(JWKS).await.expect(200).body;
                party.learn(&set, asked_at);
                // Earlier tokens are verified with the new set, too.
                self.living.retain(|token| lives(token));
                self.unverified += self.living.iter().filter(|token| !party.verifies(token)).count();
            }
            let good = issued.iter().filter(|token| party.verifies(token)).count();
            self.verified += good;
            self.unverified += issued.len() - good;
        }
        self.living.extend(issued);
    }

    /// Repeats rounds until `work` is done.
    async fn during(mut self, work: impl Future<Output = ()>) -> Self {
        let done = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&done);
        let traffic = tokio::spawn(async move {
            while !seen.load(Ordering::Relaxed) || self.verified + self.unverified <= 1000 {
                self.round().await;
            }
            self
        });
        work.await;
        done.store(true, Ordering::Relaxed);
        traffic.await.unwrap()
    }
}

async fn token(api: &NodeApi, client: &str) -> String {
    let headers = [("authorization", client), ("content-type", "application/x-www-form-urlencoded")];
    let body = Some(b"grant_type=client_credentials".to_vec());
    let answer = api.try_send(Method::POST, "/oauth2/token", &headers, body).await.unwrap().expect(200);
    answer.json()["access_token"].as_str().unwrap().to_owned()
}

fn lives(token: &str) -> bool {
    let claims = URL_SAFE_NO_PAD.decode(token.split('.').nth(1).unwrap()).unwrap();
    let claims: Value = serde_json::from_slice(&claims).unwrap();
    SystemClock.now().secs() < claims["exp"].as_i64().unwrap()
}

/// Rotates the key of each algorithm, and waits until the new ones sign. Tokens of administrators become
/// invalid with their keys, so each request has a new one.
async fn rotate(cluster: &ProcessCluster, leader: &str, prepublish: u32) {
    for alg in ALGS {
        let body = json!({"alg": alg, "prepublishSeconds": prepublish, "graceSeconds": GRACE});
        cluster.admin(leader).post("/v1/admin/keys/rotate", body).await.expect(200);
    }
    let deadline = Instant::now() + PATIENCE;
    loop {
        let keys = cluster.admin(leader).get("/v1/admin/keys").await.expect(200).json();
        if keys["items"].as_array().unwrap().iter().all(|key| key["state"] != "next") {
            return;
        }
        assert!(Instant::now() < deadline, "{keys}");
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn relying_parties_at_three_nodes_verify_every_token_through_rotations() {
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.start_all_steady().await;
    let admin = cluster.mint_token();
    cluster.put_tenant(&admin, "acme").await;
    let leader = cluster.leader().await;
    let api = cluster.api(leader).bearer(&admin);
    let mut clients = Vec::new();
    for alg in ALGS {
        let path = format!("/v1/admin/tenants/acme/clients/{alg}");
        let client = json!({"client_type": "confidential", "grant_types": ["client_credentials"],
            "access_ttl_seconds": LIFE, "access_token_signed_response_alg": alg});
        cluster.put(&admin, &path, &client).await;
        let answer = api.post(&format!("{path}/secret"), json!({})).await.expect(200);
        wait_everywhere(&cluster, answer.header("x-applied-index").unwrap().parse().unwrap()).await;
        let secret = answer.json()["client_secret"].as_str().unwrap().to_owned();
        clients.push(format!("Basic {}", STANDARD.encode(format!("{alg}:{secret}"))));
    }
    let rotations = async {
        for _ in 0..2 {
            rotate(&cluster, leader, KEPT).await;
        }
        // Until the last tokens of the old keys have expired and these keys are gone.
        tokio::time::sleep(Duration::from_secs(GRACE.into())).await;
    };
    let traffic = TokenTraffic::begin(&cluster, clients).await.during(rotations).await;
    assert_eq!(traffic.unverified, 0, "of {}", traffic.verified);
    assert!(traffic.verified > 1000, "{}", traffic.verified);

    // Shows that the test can fail: a key that signs without being published first is unknown to relying
    // parties that cache the set.
    let api = cluster.api(leader);
    let party = RelyingParty::new(PATIENCE, &api.get(JWKS).await.expect(200).body, PATIENCE);
    rotate(&cluster, leader, 0).await;
    for client in &traffic.clients {
        assert!(!party.verifies(&token(&api, client).await));
    }
}
