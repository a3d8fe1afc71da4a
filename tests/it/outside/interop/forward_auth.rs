//! Two https sites behind each proxy, which asks a node through each shipped load balancer. The program is in
//! `tests/interop/forward-auth`.

use tokio::process::Command;

use super::runtimes::ProgramRuntime;
use crate::harness::install::{run, skip};
use crate::harness::process::BINARY;
use crate::harness::programs::{CADDY, TRAEFIK};

const DEPLOYMENTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/deployments");

async fn check_pairs(options: &[&str]) {
    let (Some(traefik), Some(caddy)) = (TRAEFIK.find().await, CADDY.find().await) else { return };
    #[expect(clippy::disallowed_methods, reason = "where the programs of this machine are")]
    let inherited = std::env::var("PATH").unwrap();
    let path = format!("{}:{}:{inherited}:/usr/sbin", traefik.display(), caddy.display());
    for (program, option) in [("nginx", "-v"), ("haproxy", "-v"), ("chromedriver", "--version")] {
        if let Err(reason) = run(Command::new(program).arg(option).env("PATH", &path)).await {
            skip("forward auth", &reason);
            return;
        }
    }
    let Some(python) = ProgramRuntime::python_for("forward-auth").await else { return };
    let mut matrix = python.program("matrix.py");
    let output = matrix.args([BINARY, DEPLOYMENTS]).args(options).env("PATH", &path).output().await.unwrap();
    let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{report}");
}

#[tokio::test]
async fn each_proxy_and_each_load_balancer_protects_two_sites() {
    check_pairs(&[]).await;
}

#[tokio::test]
async fn each_proxy_behind_each_load_balancer_protects_two_sites() {
    check_pairs(&["--all"]).await;
}
