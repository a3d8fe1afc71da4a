//! The programs of the manual, run unchanged. A code block whose fence names a file is a program.

use std::net::Ipv4Addr;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::json;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use url::Url;

use super::fixture::{CALLBACK, NOWHERE, RelyingPartyFixture, site};
use super::runtimes::ProgramRuntime;
use crate::harness::cluster::PATIENCE;

const GUIDE: &str = concat!(
    include_str!("../../../../docs/connect/clients.md"),
    include_str!("../../../../docs/connect/login-examples.md"),
    include_str!("../../../../docs/connect/token-checks.md"),
);
/// Every program of the guide must be listed here.
const PROGRAMS: [&str; 4] = ["Api.java", "spa.mjs", "web.mjs", "web.py"];

/// The names and texts of the programs.
fn programs() -> Vec<(&'static str, &'static str)> {
    let blocks = GUIDE.split("\n```").skip(1).step_by(2);
    let named = blocks.filter_map(|block| {
        let (info, code) = block.split_once('\n')?;
        Some((info.split_once(' ')?.1, code))
    });
    named.collect()
}

/// Writes the programs of a language into a directory.
pub(super) fn write(language: &str, place: &Path) {
    let ending = match language {
        "node" => "mjs",
        "python" => "py",
        other => other,
    };
    for (name, code) in programs() {
        if name.ends_with(&format!(".{ending}")) {
            std::fs::write(place.join(name), format!("{code}\n")).unwrap();
        }
    }
}

#[test]
fn every_program_of_the_guide_is_run() {
    let mut names: Vec<_> = programs().into_iter().map(|(name, _)| name).collect();
    names.sort_unstable();
    assert_eq!(names, PROGRAMS);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_single_page_application() {
    let Some(node) = ProgramRuntime::node().await else { return };
    let stage = RelyingPartyFixture::start().await;
    let origin = Url::parse(CALLBACK).unwrap().origin().ascii_serialization();
    let client = stage.client("spa", json!({"client_type": "public", "allowed_origins": [origin]})).await;
    stage.run(node.program("spa-page.mjs"), &client).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_web_backends() {
    let stage = RelyingPartyFixture::start().await;
    if let Some(node) = ProgramRuntime::node().await {
        web_backend(&stage, "node", |_| node.program("web.mjs")).await;
    }
    if let Some(python) = ProgramRuntime::python().await {
        let flask = |port: &str| python.command(&["-m", "flask", "--app", "web.py", "run", "--port", port]);
        web_backend(&stage, "python", flask).await;
    }
}

async fn web_backend(stage: &RelyingPartyFixture, id: &str, program: impl Fn(&str) -> Command) {
    let site = site();
    let settings = json!({
        "client_type": "confidential",
        "redirect_uris": [format!("{site}/callback")],
        "post_logout_redirect_uris": [format!("{site}/")],
    });
    let client = stage.client(id, settings).await;
    let mut program = program(site.rsplit(':').next().unwrap());
    stage.set_credentials(&mut program, &client);
    let _server = serving(program.env("SITE", &site).env("SESSION_KEY", "of a test"), &site).await;
    let (email, mut person) = stage.person(&client).await;
    for (page, shown) in [("/", "stranger"), ("/login", &email), ("/", &email), ("/logout", "stranger")] {
        let arrival = person.visit(&format!("{site}{page}"), NOWHERE).await;
        assert_eq!((arrival.url.path(), arrival.text), ("/", format!("Hello {shown}")), "{id}");
    }
}

/// Starts a server and waits until it listens.
pub(super) async fn serving(program: &mut Command, site: &str) -> Child {
    let child = program.spawn().unwrap();
    let port: u16 = site.rsplit(':').next().unwrap().parse().unwrap();
    let deadline = Instant::now() + PATIENCE;
    while TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.is_err() {
        assert!(Instant::now() < deadline, "{program:?} does not listen");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    child
}
