//! A cluster behind a load balancer that sends each request to the next node, and helpers to create people
//! and clients.

use std::sync::atomic::{AtomicUsize, Ordering};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::SigningKey;
use serde_json::{Value, json};
use tokio::process::Command;

use super::program;
use crate::cluster::{PASSWORD, wait_everywhere};
use crate::harness::api::NodeApi;
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::process::free_port;
use crate::harness::proxies::round_robin::RoundRobin;
use crate::harness::user_agent::UserAgent;

/// The resource for which access tokens can be requested.
pub(super) const RESOURCE: &str = "https://api.example.test/orders";
/// Nothing listens here. The person's browser stops at this address and reports it.
pub(super) const NOWHERE: &str = "http://127.0.0.1:9/";
pub(super) const CALLBACK: &str = "http://127.0.0.1:9/callback";
const AFTER_LOGOUT: &str = "http://127.0.0.1:9/bye";
const SCOPE: &str = "openid profile email offline_access";

/// An address for a server of the test's own.
pub(super) fn site() -> String {
    format!("http://127.0.0.1:{}", free_port())
}

/// A client's key as JWK: the public part, and the whole key.
pub(super) fn key() -> (Value, Value) {
    let key = SigningKey::from_bytes(&[7; 32]);
    let public = URL_SAFE_NO_PAD.encode(key.verifying_key().as_bytes());
    let public = json!({"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "kid": "one", "x": public});
    let mut private = public.clone();
    private["d"] = json!(URL_SAFE_NO_PAD.encode(key.as_bytes()));
    (public, private)
}

/// Settings of a client that authenticates with its key.
pub(super) fn key_client(public: &Value) -> Value {
    json!({
        "client_type": "confidential",
        "token_endpoint_auth_method": "private_key_jwt",
        "jwks": {"keys": [public]},
    })
}

/// The cluster and the clients of one test.
pub(super) struct RelyingPartyFixture {
    pub(super) front: RoundRobin,
    pub(super) cluster: ProcessCluster,
    issuer: String,
    pub(super) admin: NodeApi,
    people: AtomicUsize,
}

/// A registered client.
#[derive(Debug)]
pub(super) struct RegisteredClient {
    pub(super) id: String,
    secret: Option<String>,
}

impl RelyingPartyFixture {
    pub(super) async fn start() -> Self {
        Self::start_on(ProcessCluster::prepare().await).await
    }

    /// With the defaults of the first release.
    pub(super) async fn start_strict() -> Self {
        let mut cluster = ProcessCluster::prepare().await;
        cluster.set("CLIENT_DEFAULTS", "strict");
        Self::start_on(cluster).await
    }

    pub(super) async fn start_on(mut cluster: ProcessCluster) -> Self {
        let front = RoundRobin::before(&mut cluster).await;
        // Administrators also use the load balancer.
        cluster.set("CLUSTER_WRITE_MODE", "forward");
        cluster.start_all_steady().await;
        let admin = NodeApi::new(&front.url).bearer(&cluster.mint_token());
        let issuer = front.url.clone();
        let stage = Self { front, cluster, issuer, admin, people: AtomicUsize::new(0) };
        stage.put("", json!({"name": "Acme"})).await;
        stage
    }

    /// Kills the leader and a follower, and waits until the last node knows that it has no quorum.
    pub(super) async fn leave_one_node(&mut self) {
        let last = self.cluster.followers().await[0];
        for name in NAMES.into_iter().filter(|name| *name != last) {
            self.cluster.kill9(name);
            self.front.take_out(name);
        }
        self.cluster.until(last, "alone", |answer| answer.json()["raft"]["quorum_ok"] == false).await;
    }

    /// Gives the tenant its own issuer and keys.
    pub(super) async fn own_issuer(&mut self) {
        self.put("", json!({"settings": {"issuerMode": "path"}})).await;
        self.issuer = format!("{}/t/acme", self.front.url);
    }

    /// Writes a document of the tenant, and waits until every node has it.
    pub(super) async fn put(&self, path: &str, document: Value) -> Value {
        let answer = self.admin.put(&format!("/v1/admin/tenants/acme{path}"), document).await;
        assert!(matches!(answer.status, 200 | 201), "{}: {}", answer.status, answer.json());
        wait_everywhere(&self.cluster, answer.header("x-applied-index").unwrap().parse().unwrap()).await;
        answer.json()
    }

    /// Registers a client with common settings, which `settings` can override.
    pub(super) async fn client(&self, id: &str, settings: Value) -> RegisteredClient {
        let mut document = json!({
            "providers": ["password"],
            "redirect_uris": [CALLBACK],
            "post_logout_redirect_uris": [CALLBACK, AFTER_LOGOUT],
            "scopes": SCOPE.split(' ').collect::<Vec<_>>(),
        });
        document.as_object_mut().unwrap().extend(settings.as_object().unwrap().clone());
        let document = self.put(&format!("/clients/{id}"), document).await;
        let secret = document["client_secret"].as_str().map(str::to_owned);
        RegisteredClient { id: id.to_owned(), secret }
    }

    /// A new person with an account and an empty browser.
    pub(super) async fn person(&self, client: &RegisteredClient) -> (String, UserAgent) {
        let email = format!("ann{}@example.test", self.people.fetch_add(1, Ordering::Relaxed));
        let body = json!({"tenant_id": "acme", "client_id": client.id, "email": email, "password": PASSWORD});
        NodeApi::new(&self.front.url).post("/v1/auth/register", body).await.expect(201);
        let user_agent = UserAgent::of(&email, PASSWORD);
        (email, user_agent)
    }

    /// Passes the issuer and the client's credentials to a program.
    pub(super) fn set_credentials(&self, program: &mut Command, client: &RegisteredClient) {
        program.env("ISSUER", &self.issuer).env("CLIENT_ID", &client.id);
        if let Some(secret) = &client.secret {
            program.env("CLIENT_SECRET", secret);
        }
    }

    /// Runs an application with a person until it ends. Each node must have served some of its requests.
    pub(super) async fn run(&self, mut program: Command, client: &RegisteredClient) {
        let (email, mut person) = self.person(client).await;
        let before = self.front.served();
        self.set_credentials(&mut program, client);
        program
            .env("REDIRECT_URI", CALLBACK)
            .env("AFTER_LOGOUT", AFTER_LOGOUT)
            .env("SCOPE", SCOPE)
            .env("EMAIL", email);
        program::converse(program, &mut person).await;
        let after = self.front.served();
        assert!(before.iter().zip(after).all(|(before, after)| after > before + 1), "{before:?} {after:?}");
    }
}
