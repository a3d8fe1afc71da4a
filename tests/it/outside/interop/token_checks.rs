//! The services of `hellojohn new`, and the guide's one in Java, with the tokens of real nodes.

use std::time::{Duration, Instant};

use reqwest::header::{AUTHORIZATION, WWW_AUTHENTICATE};
use serde_json::{Value, json};
use tokio::process::{Child, Command};
use url::Url;

use super::fixture::{CALLBACK, NOWHERE, RESOURCE, RegisteredClient, RelyingPartyFixture, site};
use super::generated_services::{self, GeneratedService, NAME};
use super::guide::serving;
use super::runtimes::ProgramRuntime;
use crate::cluster::wait_everywhere;
use crate::harness::cluster::{NAMES, PATIENCE};
use crate::harness::install::run;
use crate::harness::process::BINARY;

/// RFC 7636 appendix B.
const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";
const WITH_ROLES: [(&str, &str); 2] = [("scope", "openid roles"), ("resource", RESOURCE)];
const PAUSE: Duration = Duration::from_millis(500);

/// A program's name, and the runtime that has it.
type ServiceProgram = (&'static str, ProgramRuntime);

struct RunningService {
    name: &'static str,
    site: String,
    _process: Child,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_services_that_check_tokens() {
    // The builds come first, so that they starve no node and outlast no token.
    let programs =
        generated_services::build_all().await.into_iter().chain([("Api.java", ProgramRuntime::java().await)]);
    let programs: Vec<ServiceProgram> =
        programs.filter_map(|(name, runtime)| Some((name, runtime?))).collect();
    let mut stage = RelyingPartyFixture::start().await;
    put(&stage, "local", json!({"name": "Local"})).await;
    put(&stage, "acme/scopes?mode=merge", json!({"scopes": [{"name": "roles"}]})).await;
    put(&stage, "acme/groups/reader", json!({"default": true})).await;
    let settings = json!({"client_type": "public", "scopes": ["openid", "roles"], "resources": [RESOURCE]});
    let client = stage.client(NAME, settings).await;

    let good = access_token(&tokens(&stage, &client, &WITH_ROLES).await);
    let without_role = tokens(&stage, &client, &[("scope", "openid"), ("resource", RESOURCE)]).await;
    let for_client = tokens(&stage, &client, &[("scope", "openid roles")]).await;
    let (signed, signature) = good.rsplit_once('.').unwrap();
    let first = if signature.starts_with('A') { "B" } else { "A" };
    let issuer = stage.front.url.clone();
    let settings = [("ISSUER", issuer.as_str()), ("TENANT", "acme"), ("AUDIENCE", RESOURCE)];
    let services = start_all(&programs, &settings).await;
    wait_until_accepted(&services, &good).await;
    for (token, status) in [
        (access_token(&without_role), 403),
        (access_token(&for_client), 401),
        (for_client["id_token"].as_str().unwrap().to_owned(), 401),
        (format!("{signed}.{first}{}", &signature[1..]), 401),
        (format!("{signed}."), 401),
        ("x".to_owned(), 401),
    ] {
        expect_status(&services, &token, status).await;
    }

    let templates: Vec<_> = services.iter().filter(|service| service.name != "Api.java").collect();
    for alg in ["ES256", "RS256"] {
        let settings = json!({"client_type": "public", "scopes": ["openid", "roles"], "resources": [RESOURCE],
            "access_token_signed_response_alg": alg});
        let client = stage.client(&alg.to_lowercase(), settings).await;
        let token = access_token(&tokens(&stage, &client, &WITH_ROLES).await);
        assert_eq!(format!("{:?}", jsonwebtoken::decode_header(&token).unwrap().alg), alg);
        for service in &templates {
            wait_until_accepted(std::slice::from_ref(*service), &token).await;
        }
    }

    wait_until_accepted(&services, &token_after_rotation(&stage, &client, &good).await).await;
    expect_status(&services, &good, 200).await;
    drop(services);

    // The README's client has the same id in another tenant, so only `tid` tells the tokens apart.
    expect_status(&follow_readme(&stage, &programs).await, &access_token(&for_client), 401).await;

    let without_keys = start_all(&programs, &settings).await;
    for node in NAMES {
        stage.cluster.kill9(node);
    }
    expect_status(&without_keys, &good, 503).await;
}

async fn put(stage: &RelyingPartyFixture, path: &str, document: Value) {
    let cluster = &stage.cluster;
    let index = cluster.put(&cluster.mint_token(), &format!("/v1/admin/tenants/{path}"), &document).await;
    wait_everywhere(cluster, index).await;
}

async fn token_after_rotation(stage: &RelyingPartyFixture, client: &RegisteredClient, old: &str) -> String {
    let (url, bearer) = (&stage.front.url, stage.cluster.mint_token());
    let options = format!("--alg EdDSA --prepublish-seconds 0 --url {url} --bearer {bearer}");
    run_in_checkout(stage, &format!(".local/bin/hellojohn keys rotate {options}")).await;
    let deadline = Instant::now() + PATIENCE;
    loop {
        let token = access_token(&tokens(stage, client, &WITH_ROLES).await);
        if token.split('.').next() != old.split('.').next() {
            return token;
        }
        assert!(Instant::now() < deadline, "the old key still signs");
        tokio::time::sleep(PAUSE).await;
    }
}

/// Runs the commands that the READMEs of all languages share, with only their URLs changed.
async fn follow_readme(stage: &RelyingPartyFixture, programs: &[ServiceProgram]) -> Vec<RunningService> {
    let readme = GeneratedService::write("go").await.read("README.md");
    let readme = readme.replace("http://localhost:8081", &stage.front.url);
    let blocks: Vec<&str> = readme.split("```").filter_map(|block| block.strip_prefix("sh\n")).collect();
    let [register, export, _start, _test, call] = <[&str; 5]>::try_from(blocks).unwrap();
    run_in_checkout(stage, register).await;
    let settings: Vec<_> = export.split_whitespace().filter_map(|word| word.split_once('=')).collect();
    let services = start_all(programs, &settings).await;
    for service in &services {
        run_in_checkout(stage, &call.replace("http://127.0.0.1:3000", &service.site)).await;
    }
    services
}

/// Runs a script beside the files of `scripts/up`. An election or a late follower can fail it, so it is repeated.
async fn run_in_checkout(stage: &RelyingPartyFixture, script: &str) {
    let checkout = tempfile::tempdir().unwrap();
    let local = checkout.path().join(".local");
    std::fs::create_dir_all(local.join("bin")).unwrap();
    std::os::unix::fs::symlink(BINARY, local.join("bin/hellojohn")).unwrap();
    // The node's settings come from the environment here.
    std::fs::write(local.join("node1.env"), "").unwrap();
    let mut bash = Command::new("bash");
    bash.args(["-e", "-o", "pipefail", "-c", script]).current_dir(checkout.path());
    bash.env_clear().envs(stage.cluster.env(NAMES[0]));
    let deadline = Instant::now() + PATIENCE;
    while let Err(reason) = run(&mut bash).await {
        assert!(Instant::now() < deadline, "{script}: {reason}");
        tokio::time::sleep(PAUSE).await;
    }
}

async fn start_all(programs: &[ServiceProgram], settings: &[(&str, &str)]) -> Vec<RunningService> {
    let mut services = Vec::new();
    for (name, runtime) in programs {
        let (site, mut program) = (site(), runtime.program(name));
        program.env("PORT", site.rsplit(':').next().unwrap()).envs(settings.iter().copied());
        let process = serving(&mut program, &site).await;
        services.push(RunningService { name, site, _process: process });
    }
    services
}

async fn expect_status(services: &[RunningService], token: &str, status: u16) {
    for service in services {
        assert_eq!(asked(&service.site, token).await, status, "{} with {token}", service.name);
    }
}

/// A service fetches an unknown key only after its cooldown.
async fn wait_until_accepted(services: &[RunningService], token: &str) {
    for service in services {
        let deadline = Instant::now() + PATIENCE;
        while asked(&service.site, token).await != 200 {
            assert!(Instant::now() < deadline, "{} refuses {token}", service.name);
            tokio::time::sleep(PAUSE).await;
        }
    }
}

fn access_token(tokens: &Value) -> String {
    tokens["access_token"].as_str().unwrap().to_owned()
}

/// The status with which a service answers a token. A refusal must have the challenge of RFC 6750.
async fn asked(site: &str, token: &str) -> u16 {
    let request = reqwest::Client::new().get(format!("{site}/hello"));
    let answer = request.header(AUTHORIZATION, format!("Bearer {token}")).send().await.unwrap();
    let status = answer.status().as_u16();
    assert_eq!(answer.headers().contains_key(WWW_AUTHENTICATE), matches!(status, 401 | 403), "{status}");
    status
}

/// Logs in a new user, and returns the client's tokens.
async fn tokens(stage: &RelyingPartyFixture, client: &RegisteredClient, asked: &[(&str, &str)]) -> Value {
    let common = [
        ("response_type", "code"),
        ("client_id", &client.id),
        ("redirect_uri", CALLBACK),
        ("code_challenge", CHALLENGE),
        ("code_challenge_method", "S256"),
    ];
    let url = format!("{}/oauth2/authorize", stage.front.url);
    let url = Url::parse_with_params(&url, common.iter().chain(asked)).unwrap();
    let arrival = stage.person(client).await.1.visit(url.as_str(), NOWHERE).await;
    let (_, code) = arrival.url.query_pairs().find(|(name, _)| name == "code").unwrap();
    let form = [
        ("grant_type", "authorization_code"),
        ("client_id", &client.id),
        ("redirect_uri", CALLBACK),
        ("code", &code),
        ("code_verifier", VERIFIER),
    ];
    let request = reqwest::Client::new().post(format!("{}/oauth2/token", stage.front.url)).form(&form);
    request.send().await.unwrap().error_for_status().unwrap().json().await.unwrap()
}
