//! What `hellojohn new` writes, with its own tests and linters. `token_checks` runs it against nodes.

use std::path::{Path, PathBuf};

use tokio::process::Command;

use super::runtimes::{ProgramRuntime, RustPackage, copy};
use crate::harness::install::run;
use crate::harness::process::BINARY;
use crate::harness::programs::GO;

pub(super) const NAME: &str = "orders";

/// A new service in a temporary directory.
pub(super) struct GeneratedService(tempfile::TempDir);

impl GeneratedService {
    pub(super) async fn write(language: &str) -> Self {
        let parent = tempfile::tempdir().unwrap();
        run(Command::new(BINARY).args(["new", NAME, "--lang", language]).current_dir(parent.path()))
            .await
            .unwrap();
        Self(parent)
    }

    pub(super) fn directory(&self) -> PathBuf {
        self.0.path().join(NAME)
    }

    pub(super) fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.directory().join(file)).unwrap()
    }
}

async fn go_in(runtime: &ProgramRuntime, programs: &Path, arguments: &[&str]) {
    let mut go = Command::new(programs.join("go"));
    // Without a proxy, only the standard library can be imported.
    go.envs([("GOPROXY", "off"), ("CGO_ENABLED", "0")]);
    // The first build compiles the standard library. These settings shorten that, and leave a core to other tests.
    go.envs([("GOFLAGS", "-buildvcs=false -p=1 '-gcflags=all=-N -l -dwarf=false'"), ("GOGC", "400")]);
    run(go.args(arguments).current_dir(runtime.directory())).await.unwrap();
}

/// Copies a new service to where the packages of its language are.
async fn add_service(runtime: ProgramRuntime, language: &str) -> ProgramRuntime {
    copy(&GeneratedService::write(language).await.directory(), runtime.directory());
    runtime
}

async fn node_service() -> Option<ProgramRuntime> {
    let template_packages = ProgramRuntime::node_for("../../configs/services").await?;
    Some(add_service(template_packages.without_programs(), "node").await)
}

async fn python_service() -> Option<ProgramRuntime> {
    Some(add_service(ProgramRuntime::python().await?.without_programs(), "python").await)
}

/// Makes the service a program of the relying parties' package, so that its dependencies are built only once.
async fn rust_service() -> RustPackage {
    let (service, package) = (GeneratedService::write("rust").await, RustPackage::lock());
    package.add_program(NAME, &service.directory().join("src"));
    package
}

/// The program of each service, and the runtime that starts it. A language that this machine lacks has none.
pub(super) async fn build_all() -> [(&'static str, Option<ProgramRuntime>); 4] {
    let mut go = None;
    if let Some(programs) = GO.find().await {
        let runtime = add_service(ProgramRuntime::native(), "go").await;
        go_in(&runtime, &programs, &["build", "-o", "orders-go"]).await;
        go = Some(runtime);
    }
    let rust = rust_service().await.build(NAME).await;
    [("orders-go", go), ("main.js", node_service().await), ("app.py", python_service().await), (NAME, rust)]
}

#[tokio::test]
async fn the_go_service_passes_its_tests_and_linters() {
    let Some(programs) = GO.find().await else { return };
    let service = add_service(ProgramRuntime::native(), "go").await;
    go_in(&service, &programs, &["test", "-vet=all"]).await;
    let format =
        Command::new(programs.join("gofmt")).arg("-d").arg(service.directory()).output().await.unwrap();
    assert_eq!(String::from_utf8_lossy(&format.stdout), "");
}

#[tokio::test]
async fn the_node_service_passes_its_tests_and_linters() {
    let Some(service) = node_service().await else { return };
    for script in ["test", "lint"] {
        run(Command::new("npm").args(["run", script]).current_dir(service.directory())).await.unwrap();
    }
}

#[tokio::test]
async fn the_python_service_passes_its_tests_and_linters() {
    let Some(service) = python_service().await else { return };
    // Without an index, this only checks that the tested versions meet the requirements.
    run(&mut service.command(&["-m", "pip", "install", "--no-index", "-r", "requirements.txt"]))
        .await
        .unwrap();
    let mut tests = service.command(&["-m", "unittest"]);
    run(&mut tests).await.unwrap();
    let Some(linters) = ProgramRuntime::python_for("generated-clients").await else { return };
    let python = tests.as_std().get_program().to_str().unwrap();
    for arguments in [
        &["-m", "ruff", "check"][..],
        &["-m", "ruff", "format", "--check"][..],
        &["-m", "mypy", "--strict", "--python-executable", python, "."][..],
    ] {
        run(linters.command(arguments).current_dir(service.directory())).await.unwrap();
    }
}

#[tokio::test]
async fn the_rust_service_passes_its_tests_and_linters() {
    let service = GeneratedService::write("rust").await;
    // This also reads the manifest, which the build below does not use.
    run(Command::new(env!("CARGO")).args(["fmt", "--check"]).current_dir(service.directory())).await.unwrap();
    let built = dependencies(include_str!("../../../interop/relying-parties/rust/Cargo.toml"));
    let built: Vec<_> = built.filter(|line| !line.starts_with("openidconnect ")).collect();
    let manifest = service.read("Cargo.toml");
    assert_eq!(dependencies(&manifest).collect::<Vec<_>>(), built);
    let package = rust_service().await;
    if package.build(NAME).await.is_none() {
        return;
    }
    // Clippy compiles the tests, because `cargo clippy` would check every dependency again.
    let clippy = [("RUSTC_WORKSPACE_WRAPPER", "clippy-driver"), ("CLIPPY_ARGS", "-Dwarnings")];
    run(package.cargo("test", NAME).envs(clippy)).await.unwrap();
}

fn dependencies(manifest: &str) -> impl Iterator<Item = &str> {
    manifest.lines().skip_while(|line| *line != "[dependencies]").take_while(|line| !line.is_empty())
}
