//! An application behind Apache's mod_auth_openidc, and three nodes behind a load balancer.

use std::path::Path;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use reqwest::Method;
use serde_json::{Value, json};
use url::form_urlencoded::byte_serialize;

use super::app::HEAD;
use super::{PASSWORD, PATIENCE};
use crate::harness::api::NodeApi;
use crate::harness::browser::Browser;
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::memory_directory::memory_directory;
use crate::harness::process::{NodeProcess, free_port, start_group};
use crate::harness::proxies::round_robin::RoundRobin;

const PROGRAM: &str = "/usr/sbin/apache2";
const MODULES: &str = "/usr/lib/apache2/modules";
const EMAIL: &str = "ann@example.com";

/// The application. It knows its visitors only through mod_auth_openidc.
struct Intranet {
    url: String,
    port: u16,
    // Before its directory.
    process: Option<NodeProcess>,
    root: tempfile::TempDir,
}

impl Intranet {
    /// It starts later: the node needs its address first.
    fn prepare() -> Self {
        let (root, port) = (memory_directory(), free_port());
        for (file, heading) in [("index.html", "Intranet"), ("bye.html", "Good bye")] {
            std::fs::write(root.path().join(file), format!("{HEAD}<h1>{heading}</h1>")).unwrap();
        }
        // Browsers request an icon if the page names none.
        std::fs::write(root.path().join("favicon.ico"), "").unwrap();
        Self { url: format!("http://localhost:{port}"), port, process: None, root }
    }

    async fn start(&mut self, issuer: &str, secret: &str) {
        let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/outside/browser/apache.conf");
        let environment = [
            ("ROOT", self.root.path().to_str().unwrap()),
            ("PORT", &self.port.to_string()),
            ("MODULES", MODULES),
            ("ISSUER", issuer),
            ("CLIENT_SECRET", secret),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into();
        let args = ["-f", config.to_str().unwrap(), "-D", "FOREGROUND"];
        let mut process = start_group(PROGRAM, &args, &environment, &self.root.path().join("log"));
        let (api, deadline) = (NodeApi::new(&self.url), Instant::now() + PATIENCE);
        while api.try_send(Method::GET, "/bye.html", &[], None).await.is_none() {
            let ended = process.wait(Duration::ZERO);
            assert!(ended.is_none() && Instant::now() < deadline, "{}", process.log_text());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        self.process = Some(process);
    }

    fn address(&self, path: &str) -> String {
        format!("{}{path}", self.url)
    }

    /// A new browser.
    async fn log_in(&self, browser: &Browser) {
        browser.open(&self.address("/")).await;
        browser.reach("Log in").await;
        browser.fill("Email address", EMAIL).await;
        browser.fill("Password", PASSWORD).await;
        browser.enter().await;
    }

    /// The claims that the module has about the visitor.
    async fn info(&self, browser: &Browser) -> Value {
        browser.open(&self.address("/callback?info=json")).await;
        let text = browser.run("return document.body.innerText").await;
        serde_json::from_str(text.as_str().unwrap()).unwrap()
    }
}

fn encoded(text: &str) -> String {
    byte_serialize(text.as_bytes()).collect()
}

/// Discovery, login by code with PKCE, an ID token with RS256, userinfo, refresh, and logout from either side. Each
/// request meets another node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mod_auth_openidc_works_with_three_nodes() {
    const UNTESTED: &str = "mod_auth_openidc was not tried";
    if !Path::new(MODULES).join("mod_auth_openidc.so").exists() {
        println!("SKIPPED: Apache with mod_auth_openidc is not installed; {UNTESTED}");
        return;
    }
    let Some(browser) = Browser::start(UNTESTED).await else { return };
    let mut cluster = ProcessCluster::prepare().await;
    let balancer = RoundRobin::before(&mut cluster).await;
    cluster.start_all_steady().await;
    let mut intranet = Intranet::prepare();
    let secret = furnish(&cluster, &intranet).await;
    intranet.start(&balancer.url, &secret).await;

    intranet.log_in(&browser).await;
    browser.reach("Allow Intranet to use your account?").await;
    browser.follow("Allow").await;
    browser.reach("Intranet").await;

    let first = intranet.info(&browser).await;
    assert_eq!(
        (&first["id_token"]["iss"], &first["id_token"]["aud"]),
        (&json!(balancer.url), &json!("intranet"))
    );
    assert_eq!(
        (&first["userinfo"]["email"], &first["userinfo"]["sub"]),
        (&json!(EMAIL), &first["id_token"]["sub"])
    );
    let signed = first["session"]["state"]["idt"].as_str().unwrap();
    let head = URL_SAFE_NO_PAD.decode(signed.split('.').next().unwrap()).unwrap();
    assert_eq!(serde_json::from_slice::<Value>(&head).unwrap()["alg"], "RS256");

    let (back, token) = (encoded(&intranet.address("/")), encoded(first["access_token"].as_str().unwrap()));
    browser.open(&intranet.address(&format!("/callback?refresh={back}&access_token={token}"))).await;
    browser.reach("Intranet").await;
    let second = intranet.info(&browser).await;
    for renewed in ["access_token", "refresh_token"] {
        assert!(second[renewed].is_string() && second[renewed] != first[renewed], "{renewed}: {second}");
    }

    // Logs out of the application and of the session here.
    let bye = encoded(&intranet.address("/bye.html"));
    browser.open(&intranet.address(&format!("/callback?logout={bye}"))).await;
    browser.reach("Good bye").await;
    intranet.log_in(&browser).await;
    browser.reach("Intranet").await;

    // Logs out here. The application is told.
    browser.open(&format!("{}/account?tenant_id=acme", balancer.url)).await;
    browser.follow("Log out").await;
    browser.reach("You are logged out").await;
    let deadline = Instant::now() + PATIENCE;
    loop {
        browser.open(&intranet.address("/")).await;
        if browser.url().await.starts_with(&balancer.url) {
            break;
        }
        assert!(Instant::now() < deadline, "the application did not hear of the logout");
    }
    browser.reach("Log in").await;

    assert_eq!(browser.complaints().await, [""; 0]);
    assert!(balancer.served().iter().all(|requests| *requests > 0), "{:?}", balancer.served());
}

/// Registers the application and a person. Returns the client's secret.
async fn furnish(cluster: &ProcessCluster, intranet: &Intranet) -> String {
    let token = cluster.mint_token();
    cluster.put_tenant(&token, "acme").await;
    let path = "/v1/admin/tenants/acme/clients/intranet";
    let client = json!({"name": "Intranet", "client_type": "confidential", "id_token_signed_response_alg": "RS256",
        "grant_types": ["authorization_code", "refresh_token"],
        "scopes": ["openid", "profile", "email", "offline_access"],
        "redirect_uris": [intranet.address("/callback")],
        "post_logout_redirect_uris": [intranet.address("/bye.html")],
        "backchannel_logout_uri": intranet.address("/callback?logout=backchannel")});
    cluster.put(&token, path, &client).await;
    let leader = cluster.admin(cluster.leader().await);
    let made = leader.post(&format!("{path}/secret"), json!({})).await.expect(200);
    // Waits until every node has the client.
    for name in NAMES {
        cluster.projected(name, made.header("x-applied-index").unwrap().parse().unwrap()).await;
    }
    let person = json!({"tenant_id": "acme", "client_id": "intranet", "email": EMAIL, "password": PASSWORD});
    leader.post("/v1/auth/register", person).await.expect(201);
    made.json()["client_secret"].as_str().unwrap().to_owned()
}
