//! The Next.js template of `hellojohn new`, from sign-up to erasure, and a visit of support. `tests/interop/nextjs` has the story.

use std::process::Stdio;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::Command;

use crate::cluster::wait_everywhere;
use crate::harness::cluster::ProcessCluster;
use crate::harness::install::{run, skip};
use crate::harness::process::{BINARY, free_port};
use crate::harness::proxies::round_robin::RoundRobin;
use crate::harness::stand_ins::smtp::SmtpSink;
use crate::outside::interop::generated_services::{GeneratedService, nextjs_product};

const STORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/interop/nextjs/node/story.mjs");

/// Next.js without npm between, so that the process ends with the test.
fn next(product: &GeneratedService, arguments: &[&str]) -> Command {
    let mut next = Command::new("node");
    next.arg("node_modules/next/dist/bin/next").args(arguments).current_dir(product.directory());
    next.env("NEXT_TELEMETRY_DISABLED", "1").stdin(Stdio::null()).kill_on_drop(true);
    next
}

/// Writes the variables by the README's command, with only its URLs changed, and applies the tenant's files.
async fn configure(product: &GeneratedService, url: &str, cluster: &ProcessCluster, public_url: &str) {
    let readme = product.read("README.md");
    let script = readme.split("```").find_map(|block| block.strip_prefix("sh\n")).unwrap();
    let script = script.replace("http://localhost:3000", url).replace("http://localhost:8080", public_url);
    run(Command::new("bash").args(["-e", "-c", &script]).current_dir(product.directory())).await.unwrap();

    let leader = cluster.leader().await;
    let mut apply = Command::new(BINARY);
    apply.args(["--env-file", ".env.local", "apply", "identity"]).current_dir(product.directory());
    apply.env("HELLOJOHN_ADMIN_URL", cluster.url(leader)).env("HELLOJOHN_BEARER", cluster.mint_token());
    run(&mut apply).await.unwrap();
    let index = cluster.ready(leader).await["raft"]["applied_index"].as_u64().unwrap();
    wait_everywhere(cluster, index).await;
}

/// By the commands of the template's README.
async fn hire_support(product: &GeneratedService, cluster: &ProcessCluster, public_url: &str) {
    let readme = product.read("README.md");
    let mut scripts = readme.split("```").filter_map(|block| block.strip_prefix("sh\n"));
    let script = scripts.find(|script| script.contains("sys:tenant-impersonator")).unwrap();
    let mut bash = Command::new("bash");
    bash.args(["-e", "-c", &script.replace("hellojohn --env-file data/dev/env ", &format!("{BINARY} "))]);
    run(bash.env("HELLOJOHN_ADMIN_URL", public_url).env("HELLOJOHN_BEARER", cluster.mint_token()))
        .await
        .unwrap();
}

fn texts_of_mails(sink: &SmtpSink, recipient: &str) -> Value {
    let mails = sink.mails();
    let received = mails.iter().filter(|mail| mail.to.iter().any(|to| to.contains(recipient)));
    received.map(|mail| mail.part("text/plain")).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_customer_goes_from_sign_up_to_erasure_while_the_leader_dies() {
    if let Err(reason) = run(Command::new("chromedriver").arg("--version")).await {
        skip("Next.js", &reason);
        return;
    }
    let Some(product) = nextjs_product().await else { return };
    // The build comes first, so that it starves no node.
    run(&mut next(&product, &["build"])).await.unwrap();

    let (mut cluster, sink) = (ProcessCluster::prepare().await, SmtpSink::start().await);
    let front = RoundRobin::before(&mut cluster).await;
    let console = RoundRobin::before_consoles(&mut cluster).await;
    cluster.set("SMTP_HOST", "127.0.0.1");
    cluster.set("SMTP_PORT", &sink.addr.port().to_string());
    cluster.set("SMTP_TLS", "none");
    cluster.set("SMTP_FROM", "id@example.com");
    cluster.start_all_steady().await;
    let port = free_port().to_string();
    // Next.js rewrites 127.0.0.1 in the URL of a request to this name.
    let url = format!("http://localhost:{port}");
    configure(&product, &url, &cluster, &front.url).await;
    hire_support(&product, &cluster, &front.url).await;
    let _server = next(&product, &["start", "--hostname", "127.0.0.1", "--port", &port]).spawn().unwrap();

    let mut story = Command::new("node");
    story.args([STORY, &url, &console.url]).stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
    let mut story = story.spawn().unwrap();
    let mut responses = story.stdin.take().unwrap();
    let mut requests = BufReader::new(story.stdout.take().unwrap()).lines();
    // Each wait of the story has a limit.
    while let Some(request) = requests.next_line().await.unwrap() {
        let response = if let Some(recipient) = request.strip_prefix("mails ") {
            texts_of_mails(&sink, recipient)
        } else {
            assert_eq!(request, "kill the leader");
            let leader = cluster.leader().await;
            front.take_out(leader);
            console.take_out(leader);
            cluster.kill9(leader);
            json!(leader)
        };
        responses.write_all(format!("{response}\n").as_bytes()).await.unwrap();
    }
    assert!(story.wait().await.unwrap().success(), "the story has failed");
}
