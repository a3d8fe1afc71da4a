//! The runtimes and packages of the programs. Packages are installed into the target directory once for each
//! lock file. If one cannot be installed, its tests are skipped with a message.

use std::path::{Path, PathBuf};

use tokio::process::Command;

use super::guide;
use crate::harness::install::{INSTALLED, install, locked, run, skip};

/// A directory of `tests`.
const RELYING_PARTIES: &str = "relying-parties";
/// The JSON library for Java, as Debian installs it.
const JACKSON: [&str; 3] = ["core", "databind", "annotations"];

/// A directory of programs, including those of the guide, and the command that runs them.
pub(super) struct ProgramRuntime {
    place: tempfile::TempDir,
    runner: Vec<PathBuf>,
}

impl ProgramRuntime {
    /// Node.js with the packages of the relying parties.
    pub(super) async fn node() -> Option<Self> {
        Self::node_for(RELYING_PARTIES).await
    }

    /// Node.js with the packages of a directory of `tests`.
    pub(super) async fn node_for(directory: &str) -> Option<Self> {
        let sources = sources(directory, "node");
        let installed = install("node", &read(&sources.join("package-lock.json")), async |place| {
            copy(&sources, place);
            let flags = ["ci", "--ignore-scripts", "--no-audit", "--no-fund"];
            run(Command::new("npm").args(flags).current_dir(place)).await
        })
        .await?;
        // The packages need Node.js 20.
        if let Err(reason) = run(Command::new("node").args(["-e", "crypto.subtle"])).await {
            skip("node", &reason);
            return None;
        }
        let toolbox = Self::with(directory, "node", vec!["node".into()]);
        // Node.js looks for modules beside the program.
        let modules = toolbox.place.path().join("node_modules");
        std::os::unix::fs::symlink(installed.join("node_modules"), modules).unwrap();
        Some(toolbox)
    }

    /// Python with the packages of the relying parties.
    pub(super) async fn python() -> Option<Self> {
        Self::python_for(RELYING_PARTIES).await
    }

    /// Python with the packages of a directory of `tests`.
    pub(super) async fn python_for(directory: &str) -> Option<Self> {
        let requirements = sources(directory, "python").join("requirements.txt");
        let installed = install("python", &read(&requirements), async |place| {
            run(Command::new("python3").args(["-m", "venv"]).arg(place)).await?;
            let flags =
                ["install", "--disable-pip-version-check", "--require-hashes", "--only-binary", ":all:"];
            run(Command::new(place.join("bin/pip")).args(flags).arg("-r").arg(&requirements)).await
        })
        .await?;
        Some(Self::with(directory, "python", vec![installed.join("bin/python")]))
    }

    /// The programs in Rust. They are built in the target directory of the product.
    pub(super) async fn rust() -> Option<Self> {
        let package = Path::new(INSTALLED).join("rust");
        std::fs::create_dir_all(package.join("src/bin")).unwrap();
        let _lock = locked(&package.join("lock"));
        let sources = sources(RELYING_PARTIES, "rust");
        copy(&sources, &package);
        copy(&sources.join("src/bin"), &package.join("src/bin"));
        guide::write("rs", &package.join("src/bin"));
        let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap();
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["build", "--locked", "--quiet", "--target-dir"]).arg(target).current_dir(&package);
        if let Err(reason) = run(&mut cargo).await {
            assert!(!reason.contains("could not compile"), "{reason}");
            skip("Rust", &reason);
            return None;
        }
        let toolbox = Self { place: tempfile::tempdir().unwrap(), runner: Vec::new() };
        for program in std::fs::read_dir(package.join("src/bin")).unwrap() {
            let name = program.unwrap().path().file_stem().unwrap().to_owned();
            std::fs::copy(target.join("debug").join(&name), toolbox.place.path().join(&name)).unwrap();
        }
        Some(toolbox)
    }

    /// A JDK. It can run a source file directly.
    pub(super) async fn java() -> Option<Self> {
        let jars = JACKSON.map(|part| format!("/usr/share/java/jackson-{part}.jar"));
        if let Some(missing) = jars.iter().find(|jar| !Path::new(jar).exists()) {
            skip("Java", &format!("there is no {missing}"));
            return None;
        }
        if let Err(reason) = run(Command::new("javac").arg("-version")).await {
            skip("Java", &reason);
            return None;
        }
        Some(Self::with(RELYING_PARTIES, "java", vec!["java".into(), "-cp".into(), jars.join(":").into()]))
    }

    fn with(directory: &str, language: &str, runner: Vec<PathBuf>) -> Self {
        let place = tempfile::tempdir().unwrap();
        copy(&sources(directory, language), place.path());
        guide::write(language, place.path());
        Self { place, runner }
    }

    /// The command that starts a program of the directory.
    pub(super) fn program(&self, name: &str) -> Command {
        self.command(&[self.place.path().join(name).to_str().unwrap()])
    }

    /// The runner with these arguments.
    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        let mut words =
            self.runner.iter().map(|word| word.as_os_str()).chain(arguments.iter().map(std::ffi::OsStr::new));
        let mut command = Command::new(words.next().unwrap());
        command.args(words).current_dir(self.place.path()).kill_on_drop(true);
        command
    }
}

/// The programs in a language, and their lock file.
fn sources(directory: &str, language: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(directory).join(language)
}

/// A lock file.
fn read(path: &Path) -> Vec<u8> {
    std::fs::read(path).unwrap()
}

/// Copies the files of a directory, if it exists.
fn copy(from: &Path, to: &Path) {
    for entry in std::fs::read_dir(from).into_iter().flatten() {
        let entry = entry.unwrap();
        if entry.file_type().unwrap().is_file() {
            std::fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}
