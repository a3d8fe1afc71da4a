//! One node with TLS, a tenant and a person, for applications on this machine. Everything about clients is done with
//! the command line, as an operator does it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use reqwest::{Certificate, Client, Method};
use serde_json::{Value, json};

use crate::harness::cluster::{PATIENCE, SECRETBOX_MASTER_KEY, SIGNING_MASTER_KEY};
use crate::harness::memory_directory::memory_directory;
use crate::harness::node::WRITE_TIMEOUT_MS;
use crate::harness::postgres::TestDb;
use crate::harness::process::{BINARY, NodeProcess, free_port, run, start_process};
use crate::harness::user_agent::UserAgent;

pub(super) const EMAIL: &str = "ann@example.com";
pub(super) const PASSWORD: &str = "correct horse battery staple";

/// The node and what belongs to it.
pub(super) struct ProviderNode {
    pub(super) issuer: String,
    client: Client,
    authority: Certificate,
    environment: BTreeMap<String, String>,
    _process: NodeProcess,
    _db: TestDb,
    pub(super) directory: tempfile::TempDir,
}

impl ProviderNode {
    /// A node with the tenant `acme` and Ann, who has these roles.
    pub(super) async fn start(roles: &[&str]) -> Self {
        Self::start_with(roles, &[]).await
    }

    /// The same with further settings.
    pub(super) async fn start_with(roles: &[&str], settings: &[(&str, &str)]) -> Self {
        let (directory, db, port) = (memory_directory(), TestDb::new().await, free_port());
        let file = |name: &str| directory.path().join(name).display().to_string();
        let made =
            run(&["cluster", "certs", "--out", &file("certs"), "--node", "localhost"], &BTreeMap::new());
        assert!(made.status.success(), "{made:?}");
        let url = format!("https://localhost:{port}");
        let mut environment: BTreeMap<String, String> = [
            ("CLUSTER_MODE", "off".to_owned()),
            ("CLUSTER_WRITE_TIMEOUT_MS", WRITE_TIMEOUT_MS.to_owned()),
            ("CONTROL_PLANE_FS_ROOT", file("node")),
            ("DISABLE_DOTENV", "1".to_owned()),
            ("HELLOJOHN_ADMIN_URL", url.clone()),
            ("JWT_ISSUER", url.clone()),
            ("SECRETBOX_MASTER_KEY", SECRETBOX_MASTER_KEY.to_owned()),
            ("SERVER_ADDR", format!("127.0.0.1:{port}")),
            ("SERVER_PUBLIC_URL", url.clone()),
            ("SERVER_TLS_CERT_FILE", file("certs/localhost.pem")),
            ("SERVER_TLS_KEY_FILE", file("certs/localhost-key.pem")),
            ("SIGNING_MASTER_KEY", SIGNING_MASTER_KEY.to_owned()),
            ("SSL_CERT_FILE", file("certs/ca.pem")),
            ("STORAGE_DSN", db.dsn()),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .into();
        environment.extend(settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        let authority = Certificate::from_pem(&std::fs::read(file("certs/ca.pem")).unwrap()).unwrap();
        let client =
            Client::builder().tls_certs_merge([authority.clone()]).timeout(PATIENCE).build().unwrap();
        let process = start_process(BINARY, &["serve", "--env"], &environment, Path::new(&file("node.log")));
        let issuer = format!("{url}/t/acme");
        let mut node = Self { issuer, client, authority, environment, _process: process, _db: db, directory };
        node.answers(&format!("{url}/readyz"), None).await;
        node.log_in_as_administrator().await;
        let settings = json!({"settings": {"issuerMode": "path"}});
        std::fs::write(node.file("tenant.json"), settings.to_string()).unwrap();
        node.administer(&["tenants", "put", "acme", "--file", node.file("tenant.json").to_str().unwrap()]);
        let person = json!({"tenant_id": "acme", "email": EMAIL, "password": PASSWORD, "email_verified": true,
            "given_name": "Ann", "family_name": "Lee"});
        let made = node.ask_as_administrator("/v1/admin/users", &person).await;
        let path =
            format!("/v1/admin/rbac/users/{}/roles?tenant_id=acme", made["user"]["id"].as_str().unwrap());
        node.ask_as_administrator(&path, &json!({ "add": roles })).await;
        node
    }

    /// Mints a token as soon as the node has written its keys.
    async fn log_in_as_administrator(&mut self) {
        let deadline = Instant::now() + PATIENCE;
        let token = loop {
            let minted = run(&["--env", "admin", "mint-token"], &self.environment);
            if minted.status.success() {
                break String::from_utf8(minted.stdout).unwrap().trim().to_owned();
            }
            assert!(Instant::now() < deadline, "{minted:?}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        };
        self.environment.insert("HELLOJOHN_BEARER".to_owned(), token);
    }

    /// Runs `hellojohn` as the administrator, with JSON output.
    pub(super) fn command(&self, args: &[&str]) -> std::process::Output {
        run(&[&["--env", "--output", "json"], args].concat(), &self.environment)
    }

    /// The variables with which a script runs `hellojohn` as the administrator.
    pub(super) fn administrator_variables(&self) -> [(&str, &str); 3] {
        ["DISABLE_DOTENV", "HELLOJOHN_ADMIN_URL", "HELLOJOHN_BEARER"]
            .map(|name| (name, self.environment[name].as_str()))
    }

    /// Runs `hellojohn admin` with these arguments.
    pub(super) fn administer(&self, args: &[&str]) -> Value {
        let ran = self.command(&[&["admin"], args].concat());
        assert!(ran.status.success(), "{args:?}: {}", String::from_utf8_lossy(&ran.stderr));
        serde_json::from_slice(&ran.stdout).unwrap()
    }

    async fn ask_as_administrator(&self, path: &str, body: &Value) -> Value {
        let url = format!("{}{path}", self.environment["HELLOJOHN_ADMIN_URL"]);
        let (status, answer) =
            self.ask(Method::POST, &url, Some(&self.environment["HELLOJOHN_BEARER"]), Some(body)).await;
        assert!(status < 300, "{path}: {status} {answer}");
        answer
    }

    /// Registers a confidential client by name and return address alone, and gives its secret.
    pub(super) fn register(&self, name: &str, redirect_uri: &str) -> String {
        let client = ["--type", "confidential", "--redirect-uri", redirect_uri];
        let made = self.administer(&[&["clients", "put", "--tenant", "acme", name][..], &client].concat());
        made["client_secret"].as_str().unwrap().to_owned()
    }

    /// Completes the client by `--for`. Gives the lines that are to be entered there, step by step.
    pub(super) fn complete(&self, name: &str, url: &str, secret: &str) -> Vec<String> {
        let put = ["clients", "put", "--tenant", "acme", name, "--for", name, "--url", url];
        let made = self.administer(&put);
        let steps = made["application"]["steps"].as_array().unwrap().iter();
        steps.map(|step| step["lines"].as_str().unwrap().replace("YOUR-SECRET", secret)).collect()
    }

    /// Ann's browser.
    pub(super) fn browser(&self) -> UserAgent {
        self.browser_of(EMAIL)
    }

    pub(super) fn browser_of(&self, email: &str) -> UserAgent {
        UserAgent::trusting(std::slice::from_ref(&self.authority), email, PASSWORD)
    }

    /// The environment for an application: these variables and trust in the node.
    pub(super) fn variables(&self, more: &[(&str, &str)]) -> BTreeMap<String, String> {
        let home = self.directory.path().display().to_string();
        let common = [("SSL_CERT_FILE", self.environment["SSL_CERT_FILE"].as_str()), ("HOME", &home)];
        common.iter().chain(more).map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    /// A file for an application.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Runs lines in a shell that finds the programs in `place`.
    pub(super) fn shell(&self, place: &Path, lines: &str, more: &[(&str, &str)]) -> String {
        let path = format!("{}:/usr/local/bin:/usr/bin:/bin", place.display());
        let environment = self.variables(&[more, &[("PATH", path.as_str())]].concat());
        let mut shell = std::process::Command::new("sh");
        let ran = shell.args(["-euc", lines]).env_clear().envs(environment).output().unwrap();
        let [out, err] = [ran.stdout, ran.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
        assert!(ran.status.success(), "{lines}\n{out}{err}");
        out
    }

    /// Starts lines in a shell; `exec` makes the application the process itself.
    pub(super) fn serve(&self, place: &Path, lines: &str, more: &[(&str, &str)], log: &str) -> NodeProcess {
        let path = format!("{}:/usr/local/bin:/usr/bin:/bin", place.display());
        let environment = self.variables(&[more, &[("PATH", path.as_str())]].concat());
        start_process("/bin/sh", &["-euc", lines], &environment, &self.file(log))
    }

    /// A request with a bearer token.
    pub(super) async fn ask(
        &self,
        method: Method,
        url: &str,
        bearer: Option<&str>,
        body: Option<&Value>,
    ) -> (u16, Value) {
        let mut request = self.client.request(method, url);
        if let Some(bearer) = bearer {
            request = request.bearer_auth(bearer);
        }
        if let Some(body) = body {
            request = request.json(body);
        }
        let answer = request.send().await.unwrap();
        (answer.status().as_u16(), answer.json().await.unwrap_or_default())
    }

    /// The answer to a form.
    pub(super) async fn post_form(&self, url: &str, form: &[(&str, &str)]) -> Value {
        self.client.post(url).form(form).send().await.unwrap().json().await.unwrap()
    }

    /// Waits until an address answers with success.
    pub(super) async fn answers(&self, url: &str, bearer: Option<&str>) {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let request = self.client.get(url);
            let request = match bearer {
                Some(bearer) => request.bearer_auth(bearer),
                None => request,
            };
            let answer = request.send().await;
            if answer.as_ref().is_ok_and(|answer| answer.status().is_success()) {
                return;
            }
            assert!(Instant::now() < deadline, "{url}: {answer:?}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}
