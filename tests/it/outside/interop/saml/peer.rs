//! The programs at the other side. All have the addresses that mod_auth_mellon has below `/saml`, and show at `/me` whom they
//! know. They read our metadata once, at their start.

use std::any::Any;
use std::path::Path;
use std::time::{Duration, Instant};

use hellojohn_crypto::x509::CertifiedKey;
use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};
use reqwest::Method;
use tokio::process::Command;

use super::fetch;
use crate::harness::api::NodeApi;
use crate::harness::install::{run, skip};
use crate::harness::memory_directory::memory_directory;
use crate::harness::process::start_group;
use crate::outside::interop::fixture::site;
use crate::outside::interop::runtimes::ProgramRuntime;

/// A directory of `tests/interop`.
const SOURCES: &str = "relying-parties/saml";
const APACHE: &str = "/usr/sbin/apache2";
const MODULES: &str = "/usr/lib/apache2/modules";
const PATIENCE: Duration = Duration::from_secs(30);

/// Python with pysaml2, which leaves signatures to xmlsec1.
pub(super) async fn python() -> Option<ProgramRuntime> {
    if let Err(reason) = run(Command::new("xmlsec1").arg("--version")).await {
        skip("pysaml2", &reason);
        return None;
    }
    ProgramRuntime::python_for(SOURCES).await
}

pub(super) async fn node() -> Option<ProgramRuntime> {
    ProgramRuntime::node_for(SOURCES).await
}

pub(super) fn has_mellon() -> bool {
    let is_there = Path::new(APACHE).exists() && Path::new(MODULES).join("mod_auth_mellon.so").exists();
    if !is_there {
        skip("mod_auth_mellon", "Apache with this module is not installed");
    }
    is_there
}

/// A program that runs until it is dropped.
pub(super) struct Peer {
    /// Also its name as a client.
    pub(super) name: &'static str,
    url: String,
    // Before its directory.
    _process: Box<dyn Any + Send + Sync>,
    _files: tempfile::TempDir,
}

impl Peer {
    /// Starts a program that trusts these files of metadata. It writes its complaints to the test's output.
    pub(super) async fn start(name: &'static str, mut program: Command, metadata: &[(&str, &str)]) -> Self {
        let (url, files) = (site(), files(name, metadata));
        let process = program.env("SITE", &url).env("FILES", files.path()).spawn().unwrap();
        Self { name, url, _process: Box::new(process), _files: files }.ready().await
    }

    pub(super) async fn start_mellon(metadata: &[(&str, &str)]) -> Self {
        let (url, files) = (site(), files("mellon", metadata));
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/interop").join(SOURCES);
        std::fs::copy(sources.join("mellon-me.shtml"), files.path().join("me")).unwrap();
        let port = url.rsplit(':').next().unwrap();
        let environment = [("FILES", files.path().to_str().unwrap()), ("PORT", port), ("MODULES", MODULES)]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into();
        let config = sources.join("mellon.conf");
        let args = ["-f", config.to_str().unwrap(), "-D", "FOREGROUND"];
        let process = start_group(APACHE, &args, &environment, &files.path().join("log"));
        Self { name: "mellon", url, _process: Box::new(process), _files: files }.ready().await
    }

    async fn ready(self) -> Self {
        let (api, deadline) = (NodeApi::new(&self.url), Instant::now() + PATIENCE);
        while api.try_send(Method::GET, "/me", &[], None).await.is_none() {
            assert!(Instant::now() < deadline, "{} does not answer", self.name);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        self
    }

    pub(super) fn at(&self, path: &str) -> String {
        format!("{}{path}", self.url)
    }

    /// Where an application begins a login, for which it insists on these signatures.
    pub(super) fn login(&self, sign: &str) -> String {
        self.at(&format!("/saml/login?ReturnTo=/me&sign={sign}"))
    }

    pub(super) fn logout(&self) -> String {
        self.at("/saml/logout?ReturnTo=/me")
    }

    pub(super) async fn metadata(&self) -> String {
        fetch(&self.at("/saml/metadata")).await
    }
}

/// A directory with a new key, its certificate, and metadata.
fn files(name: &str, metadata: &[(&str, &str)]) -> tempfile::TempDir {
    let files = memory_directory();
    let (certificate, key) = CertifiedKey::generate(name, SystemClock.now()).unwrap();
    for (file, text) in [("cert.pem", certificate.as_str()), ("key.pem", key.expose())].iter().chain(metadata)
    {
        std::fs::write(files.path().join(file), text).unwrap();
    }
    files
}
