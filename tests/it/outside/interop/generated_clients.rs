//! Programs with clients that common generators write from `/openapi.json`. They are in
//! `tests/interop/generated-clients`: each language has a program `run` that generates the clients, checks the types of the
//! other programs, and runs these.

use std::process::Output;
use std::time::Duration;

use tokio::process::Command;

use super::runtimes::ProgramRuntime;
use crate::harness::cluster::ProcessCluster;
use crate::openapi::released::RELEASED_DESCRIPTIONS;

const DIRECTORY: &str = "generated-clients";
const PATIENCE: Duration = Duration::from_secs(240);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn typescript() {
    let Some(node) = ProgramRuntime::node_for(DIRECTORY).await else { return };
    succeeds(node.program("run.mjs")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn python() {
    let Some(python) = ProgramRuntime::python_for(DIRECTORY).await else { return };
    succeeds(python.program("run.py")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn typescript_from_the_released_descriptions() {
    for description in RELEASED_DESCRIPTIONS {
        let Some(node) = ProgramRuntime::node_for(DIRECTORY).await else { return };
        let mut program = node.program("run.mjs");
        program.env("DESCRIPTION", description);
        succeeds(program).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn python_from_the_released_descriptions() {
    for description in RELEASED_DESCRIPTIONS {
        let Some(python) = ProgramRuntime::python_for(DIRECTORY).await else { return };
        let mut program = python.program("run.py");
        program.env("DESCRIPTION", description);
        succeeds(program).await;
    }
}

/// Runs the program against the leader of a new cluster.
async fn succeeds(mut program: Command) {
    let cluster = ProcessCluster::start_steady().await;
    let url = cluster.url(cluster.leader().await);
    program.env("BASE_URL", url).env("TOKEN", cluster.mint_token());
    let Output { status, stdout, stderr } =
        tokio::time::timeout(PATIENCE, program.output()).await.expect("the program takes too long").unwrap();
    let (stdout, stderr) = (String::from_utf8_lossy(&stdout), String::from_utf8_lossy(&stderr));
    assert!(status.success(), "{status}\n{stdout}\n{stderr}");
}
