//! The linters and type checkers that need the packages of a program. `tests/scripts/lints` has the others.

mod new_services;

use tokio::process::Command;

use super::runtimes::ProgramRuntime;
use crate::harness::install::run;

/// `/client/events.js` and the console's scripts under the checks of `tests/interop/client-script`.
#[tokio::test]
async fn the_events_script_is_typed_and_renews_its_token() {
    let Some(node) = ProgramRuntime::node_for("client-script").await else { return };
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/api/me/events.js");
    let console_scripts = concat!(env!("CARGO_MANIFEST_DIR"), "/src/console/scripts");
    let retry = concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/pages/templates/retry.js");
    run(node.program("run.mjs").arg(script).arg(console_scripts).arg(retry)).await.unwrap();
}

#[tokio::test]
async fn the_forward_auth_program_passes_its_linters() {
    const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/interop/forward-auth/python");
    let Some(python) = ProgramRuntime::python_for("forward-auth").await else { return };
    let Some(linters) = ProgramRuntime::python_for("generated-clients").await else { return };
    let command = python.command(&[]);
    let interpreter = command.as_std().get_program().to_str().unwrap();
    for arguments in [
        &["-m", "ruff", "check", "--no-cache"][..],
        &["-m", "ruff", "format", "--check", "--no-cache"][..],
        &["-m", "mypy", "--strict", "--cache-dir=/dev/null", "--python-executable", interpreter, "."][..],
    ] {
        run(linters.command(arguments).current_dir(SOURCES)).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_keycloak_programs_pass_their_linters() {
    if let Some(node) = ProgramRuntime::node_for("keycloak").await {
        run(Command::new("npm").args(["run", "lint"]).current_dir(node.directory())).await.unwrap();
    }
    if let Some(python) = ProgramRuntime::python_for("keycloak").await {
        run(&mut python.command(&["-m", "ruff", "check", "run.py"])).await.unwrap();
        run(&mut python.command(&["-m", "mypy", "--strict", "run.py"])).await.unwrap();
    }
}

#[tokio::test]
async fn the_mcp_programs_pass_their_linters() {
    if let Some(node) = ProgramRuntime::node_for("mcp").await {
        run(Command::new("npm").args(["run", "lint"]).current_dir(node.directory())).await.unwrap();
    }
    if let Some(python) = ProgramRuntime::python_for("mcp").await {
        run(&mut python.command(&["-m", "ruff", "check", "client.py"])).await.unwrap();
        run(&mut python.command(&["-m", "mypy", "--strict", "client.py"])).await.unwrap();
    }
}
