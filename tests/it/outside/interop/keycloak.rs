//! keycloak-js, keycloak-connect and python-keycloak with their default options, against an imported realm.

use tokio::process::Command;

use super::fixture::RelyingPartyFixture;
use super::runtimes::ProgramRuntime;
use crate::cluster::wait_everywhere;
use crate::harness::install::{run, skip};
use crate::harness::process::{BINARY, free_port};

const REALM: &str = include_str!("../../../interop/keycloak/realm.json");

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keycloaks_libraries_log_in_refresh_check_a_role_and_log_out() {
    let Some(node) = ProgramRuntime::node_for("keycloak").await else { return };
    let Some(python) = ProgramRuntime::python_for("keycloak").await else { return };
    if let Err(reason) = run(Command::new("chromedriver").arg("--version")).await {
        skip("Chromium", &reason);
        return;
    }
    let (stage, directory) = (RelyingPartyFixture::start().await, tempfile::tempdir().unwrap());
    // The same listener has the realm's URLs, under another host.
    let (url, port) = (stage.front.url.replace("127.0.0.1", "localhost"), free_port().to_string());
    std::fs::write(directory.path().join("realm.json"), REALM.replace("8765", &port)).unwrap();
    let mut import = Command::new(BINARY);
    import
        .args(["import", "keycloak", "realm.json", "--compatible", "--keycloak-url", url.as_str()])
        .env("HELLOJOHN_ADMIN_URL", &stage.front.url)
        .env("HELLOJOHN_BEARER", stage.cluster.mint_token())
        .current_dir(directory.path());
    run(&mut import).await.unwrap();
    let tenant = stage.admin.get("/v1/admin/tenants/shop?consistency=linearizable").await;
    wait_everywhere(&stage.cluster, tenant.header("x-applied-index").unwrap().parse().unwrap()).await;

    for mut program in [python.program("run.py"), node.program("run.mjs")] {
        run(program.env("KEYCLOAK_URL", &url).env("APP_PORT", &port)).await.unwrap();
    }
}
