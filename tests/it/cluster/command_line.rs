//! The command line as real processes: `hellojohn dev`, and the client commands against it.

mod test_server;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use crate::harness::api::NodeApi;
use crate::harness::cluster::ProcessCluster;
use crate::harness::memory_directory::memory_directory;
use crate::harness::process::{BINARY, NodeProcess, free_port, pause, run, start_process};
use crate::harness::stand_ins::silent_server::dead_dsn;

const PATIENCE: Duration = Duration::from_secs(90);

/// A machine with a directory for `dev`.
struct DevMachine {
    directory: tempfile::TempDir,
    port: u16,
    starts: u32,
    /// Settings of the environment besides those of every machine.
    settings: Vec<(&'static str, String)>,
}

/// `hellojohn dev` that has told its guide.
struct DevProcess {
    process: NodeProcess,
    guide: Value,
    postgres: i32,
}

impl DevMachine {
    fn new() -> Self {
        Self { directory: memory_directory(), port: free_port(), starts: 0, settings: Vec::new() }
    }

    fn data(&self) -> PathBuf {
        self.directory.path().join("d")
    }

    /// A cluster's settings, which must not reach a machine of one node.
    fn env() -> BTreeMap<String, String> {
        [
            ("CLUSTER_MODE", "embedded"),
            ("NODE_ID", "node1"),
            ("STORAGE_DSN", dead_dsn().as_str()),
            ("ARGON2_MEMORY_KIB", "64"),
            ("PATH", "/usr/bin:/bin"),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into()
    }

    /// Starts `dev` and waits until it has told what there is.
    fn start(&mut self) -> DevProcess {
        let process = self.spawn(&[]);
        self.wait_for_guide(process)
    }

    fn spawn(&mut self, options: &[&str]) -> NodeProcess {
        self.starts += 1;
        let log = self.directory.path().join(format!("log{}", self.starts));
        let (data, port) = (self.data().display().to_string(), self.port.to_string());
        let mut args = vec!["dev", "--data", &data, "--port", &port, "--output", "json"];
        args.extend(options);
        let mut env = Self::env();
        env.extend(self.settings.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
        start_process(BINARY, &args, &env, &log)
    }

    fn wait_for_guide(&self, mut process: NodeProcess) -> DevProcess {
        let deadline = Instant::now() + PATIENCE;
        let guide = loop {
            if let Some(guide) = document(&process.log_text()) {
                break guide;
            }
            assert!(process.wait(Duration::ZERO).is_none(), "{}", process.log_text());
            assert!(Instant::now() < deadline, "{}", process.log_text());
            pause();
        };
        let postmaster = std::fs::read_to_string(self.data().join("postgres/data/postmaster.pid")).unwrap();
        let postgres = postmaster.lines().next().unwrap().trim().parse().unwrap();
        DevProcess { process, guide, postgres }
    }

    /// A client command with the variables that `dev` wrote.
    fn command(&self, args: &[&str]) -> Output {
        let env_file = self.data().join("env").display().to_string();
        let mut all = vec!["--env-file", env_file.as_str()];
        all.extend(args);
        let mut env = Self::env();
        // What the file says is for a node of its own; the environment would win over it.
        for name in ["CLUSTER_MODE", "NODE_ID", "STORAGE_DSN"] {
            env.remove(name);
        }
        run(&all, &env)
    }

    /// Standard output of a command that must succeed.
    #[track_caller]
    fn says(&self, args: &[&str]) -> String {
        let output = self.command(args);
        assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    /// As [`Self::says`], as JSON.
    #[track_caller]
    fn json(&self, args: &[&str]) -> Value {
        serde_json::from_str(&self.says(&[args, &["--output", "json"]].concat())).unwrap()
    }
}

impl DevProcess {
    fn api(&self) -> NodeApi {
        NodeApi::new(self.guide["url"].as_str().unwrap())
    }

    fn login(&self) -> Value {
        let member = |name: &str| self.guide[name].clone();
        json!({"tenant_id": member("tenant_id"), "client_id": member("client_id"),
            "email": member("email"), "password": member("password")})
    }

    /// Ends it with a signal and expects a clean end that leaves nothing.
    fn end(mut self, signal: Signal) {
        self.process.signal(signal).unwrap();
        let status = self.process.wait(PATIENCE).expect("ends");
        let text = self.process.log_text();
        assert!(status.success(), "{status}: {text}");
        assert!(!text.contains("panicked"), "{text}");
        assert!(!runs(self.postgres), "PostgreSQL is left behind: {text}");
    }
}

fn runs(pid: i32) -> bool {
    Path::new(&format!("/proc/{pid}")).exists()
}

/// The one JSON document among the notes of a log.
fn document(log: &str) -> Option<Value> {
    let begin = log.find("{\n")?;
    let end = log[begin..].find("\n}\n")? + begin + 2;
    serde_json::from_str(&log[begin..end]).ok()
}

/// `hellojohn dev` from nothing: a login works, other commands work with what it wrote, SIGTERM ends it with 0
/// and leaves no process; started again, everything is still there. A seed may name people by `sub`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dev_serves_seeds_stops_and_starts_again() {
    let mut machine = DevMachine::new();
    let dev = machine.start();
    let api = dev.api();
    let tokens = api.post("/v1/auth/login", dev.login()).await.expect(200).json();
    api.bearer(tokens["access_token"].as_str().unwrap()).get("/v1/me").await.expect(200);

    let whoami = machine.json(&["whoami"]);
    assert_eq!(whoami["user"]["email"], "admin@example.com");
    assert!(machine.says(&["admin", "ping"]).contains("ok"));
    let status = machine.json(&["cluster", "status"]);
    assert_eq!(status["nodes"][0]["readyz"]["cluster"]["role"], "single");
    assert_eq!(machine.says(&["healthcheck"]).trim(), "ok");
    control_plane_commands(&machine);
    keys_commands(&machine);
    audit_command(&machine);
    seed_with_sub(&machine, &api).await;
    break_glass(&machine, &api).await;
    let password = dev.guide["password"].clone();
    dev.end(Signal::SIGTERM);
    assert_eq!(machine.command(&["whoami"]).status.code(), Some(5));

    let dev = machine.start();
    assert_eq!(dev.guide["password"], password);
    dev.api().post("/v1/auth/login", dev.login()).await.expect(200);
    assert_eq!(machine.json(&["admin", "tenants", "get", "acme"])["name"], "Acme");
    dev.end(Signal::SIGINT);
}

#[test]
fn cluster_status_and_wait_work_on_a_single_node() {
    let mut machine = DevMachine::new();
    let url = format!("http://127.0.0.1:{}", machine.port);
    let env = BTreeMap::from([("HELLOJOHN_ADMIN_URL".to_owned(), url)]);
    let down = run(&["--env", "cluster", "wait", "--timeout", "1s"], &env);
    assert_eq!(down.status.code(), Some(5), "{down:?}");
    assert!(String::from_utf8_lossy(&down.stderr).contains("no answer"), "{down:?}");

    // The wait begins before the node listens.
    let log = machine.directory.path().join("wait.log");
    let mut waiting = start_process(BINARY, &["--env", "cluster", "wait"], &env, &log);
    let dev = machine.start();
    assert!(waiting.wait(PATIENCE).unwrap().success(), "{}", waiting.log_text());

    let status = machine.json(&["cluster", "status", "--all"]);
    assert_eq!(status["nodes"].as_array().unwrap().len(), 1, "{status}");
    let name = status["nodes"][0]["readyz"]["cluster"]["node_id"].as_str().unwrap();
    assert_eq!(machine.json(&["cluster", "wait", name])["node"]["status"], 200);
    assert_eq!(machine.command(&["cluster", "wait", "node9"]).status.code(), Some(2));

    let mut leftover = env;
    leftover.insert("CLUSTER_MODE".to_owned(), "off".to_owned());
    leftover.insert("LEADER_REDIRECTS".to_owned(), "node2=http://127.0.0.1:1".to_owned());
    let ignored = run(&["--env", "cluster", "status", "--all"], &leftover);
    assert!(ignored.status.success(), "{ignored:?}");
    dev.end(Signal::SIGTERM);
}

#[test]
fn webhooks_are_managed_by_commands() {
    let mut machine = DevMachine::new();
    let dev = machine.start();
    let run = |line: &str| {
        let output =
            machine.command(&format!("admin webhooks {line} --tenant local").split(' ').collect::<Vec<_>>());
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    let put = format!(
        "put crm --to http://127.0.0.1:{}/ --event user.*",
        crate::harness::stand_ins::silent_server::dead_port()
    );
    // A new node takes up the newest format shortly after it starts.
    let deadline = Instant::now() + PATIENCE;
    while !run(&put).contains("whsec_") {
        assert!(Instant::now() < deadline, "{}", dev.process.log_text());
        pause();
    }
    let collector = put.replace("crm", "siem").replace("--event user.*", "--format loki");
    for (line, expected) in [
        (put.as_str(), "user.*"),
        (collector.as_str(), "audit"),
        ("put siem --format splunk", "splunk"),
        ("test crm", "queued: 1"),
        ("messages crm", "webhook.test"),
        ("resend crm", "queued"),
        ("enable crm", "queued"),
        ("list", "crm"),
        ("delete crm", "removed"),
        ("test crm", "webhook_not_found"),
    ] {
        let printed = run(line);
        assert!(printed.contains(expected) && !printed.contains("whsec_"), "{line}: {printed}");
    }
}

#[test]
fn apis_and_attributes_are_managed_by_commands() {
    let mut machine = DevMachine::new();
    let dev = machine.start();
    let run = |line: &str| {
        let output = machine.command(&format!("admin {line} --tenant local").split(' ').collect::<Vec<_>>());
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    // A new node takes up the newest format shortly after it starts.
    let deadline = Instant::now() + PATIENCE;
    while !run("apis put wiki --resource https://wiki.example --scope wiki:read --allow-everybody")
        .contains("RESOURCE")
    {
        assert!(Instant::now() < deadline, "{}", dev.process.log_text());
        pause();
    }
    for (line, expected) in [
        ("scopes get", "wiki:read"),
        ("apis put wiki --allow editors", "wiki:read"),
        ("apis list", "editors"),
        ("apis delete wiki", "removed"),
        ("apis delete wiki", "has no API"),
        ("attributes put team --choice Blue --user write", "Blue"),
        ("attributes put team --kind number", "only a text or a list can have choices"),
        ("attributes list", "write"),
        ("attributes delete team", "removed"),
        ("attributes delete team", "declares no attribute"),
    ] {
        let printed = run(line);
        assert!(printed.contains(expected), "{line}: {printed}");
    }
}

#[test]
fn groups_and_access_are_managed_by_commands() {
    let mut machine = DevMachine::new();
    let dev = machine.start();
    let run = |line: &str, code: i32| {
        let output = machine.command(&line.split(' ').chain(["--tenant", "local"]).collect::<Vec<_>>());
        assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    // A new node takes up the newest format shortly after it starts.
    let deadline = Instant::now() + PATIENCE;
    while !machine.command(&["admin", "groups", "put", "--tenant", "local", "staff"]).status.success() {
        assert!(Instant::now() < deadline, "{}", dev.process.log_text());
        pause();
    }
    assert!(run("admin groups put R&D/ops --role viewer", 0).starts_with("created\n"));
    run("admin groups put R&D/ops --description Operators", 0);
    assert!(run("admin groups get R&D/ops", 0).contains("viewer"));
    assert!(run("admin groups list", 0).contains("Operators"));
    run("admin clients put box --for netbox --url https://box.example --allow viewer", 0);

    assert!(run("users invite ann+x@example.com --group staff", 0).contains("created the user"));
    assert!(run("admin groups members staff", 0).contains("ann+x@example.com"));
    assert!(
        run("users list --search ANN --member-of staff --sort name_asc", 0).contains("ann+x@example.com")
    );
    assert!(!run("admin groups list --search ops", 0).contains("staff"));
    let email = dev.guide["email"].as_str().unwrap();
    let access = format!("users access {email} --client box");
    assert!(run(&format!("admin groups add R&D/ops {email} ann+x@example.co"), 1).contains("has no user"));
    assert!(run(&access, 1).contains("reason"));
    run(&format!("admin groups add R&D/ops {email} Ann+x@example.com"), 0);
    run(&access, 0);
    let preview = format!("admin clients preview box --user {email} --scope openid --scope email");
    assert!(run(&preview, 0).contains(&format!("email: \"{email}\"")));
    assert_eq!(machine.json(&["admin", "source", "--tenant", "local", "corp"]), json!({"items": []}));
    let roles = machine.json(&["admin", "roles", "--tenant", "local"]);
    assert!(
        roles["items"]
            .as_array()
            .unwrap()
            .contains(&json!({"name": "R&D/ops", "is_group": true, "holders": 2}))
    );
    run(&format!("admin groups remove R&D/ops {email}"), 0);
    assert!(run("admin groups put all --default true", 0).contains("anybody can register"));
    let printed = run("admin clients put lab --for gitlab-saml --url https://lab.example --allow viewer", 0);
    for expected in ["/t/local/saml/sso'", "idp_cert: '-----BEGIN CERTIFICATE", "was not run against"] {
        assert!(printed.contains(expected), "{printed}");
    }
    // A preset keeps the rule.
    run("admin clients put box --for netbox --url https://box.example", 0);
    run(&access, 1);
    assert!(!run("admin clients put box --allow staff", 0).contains("warning: "));
    assert!(run("admin clients put box --allow *", 0).contains("matches no user"));
    assert!(run("admin clients put box --allow-everybody", 0).contains("anybody can register"));
    run(&access, 0);
    assert!(run("admin groups rename R&D/ops R&D/it", 0).contains("R&D/it"));
    run("admin groups rename R&D/it R&D/ops", 0);
    run("admin groups delete R&D/ops", 0);
    assert!(run("admin groups get R&D/ops", 1).contains("group_not_found"));
    dev.end(Signal::SIGTERM);
}

fn control_plane_commands(machine: &DevMachine) {
    assert!(machine.says(&["admin", "tenants", "put", "acme", "--name", "Acme"]).starts_with("created\n"));
    let mode = ["admin", "tenants", "set-issuer-mode", "--slug", "acme", "--mode", "path"];
    assert_eq!(machine.json(&mode)["settings"]["issuerMode"], "path");
    let list = machine.json(&["admin", "tenants", "list"]);
    let slugs: Vec<&str> =
        list["items"].as_array().unwrap().iter().map(|item| item["slug"].as_str().unwrap()).collect();
    assert_eq!(slugs, ["acme", "local"]);

    let put = ["admin", "clients", "put", "--tenant", "acme", "backend", "--type", "confidential"];
    let made = machine.says(&[&put[..], &["--grant-type", "client_credentials"]].concat());
    assert!(made.contains("hjs_") && made.contains("shown this once"), "{made}");
    let client = machine.json(&["admin", "clients", "get", "--tenant", "acme", "backend"]);
    assert_eq!((&client["client_type"], client.get("client_secret")), (&json!("confidential"), None));
    let rotated = machine.json(&["admin", "clients", "rotate-secret", "--tenant", "acme", "backend"]);
    assert!(rotated["client_secret"].as_str().unwrap().starts_with("hjs_"));

    application_commands(machine);

    let file = machine.directory.path().join("scopes.json");
    std::fs::write(&file, r#"[{"name": "orders:read", "description": "See orders"}]"#).unwrap();
    let file = file.display().to_string();
    let scopes = machine.says(&["admin", "scopes", "put", "--tenant", "acme", "--merge", "--file", &file]);
    assert!(scopes.contains("orders:read") && scopes.contains("openid"), "{scopes}");

    assert!(
        machine.says(&["admin", "clients", "delete", "--tenant", "acme", "backend"]).starts_with("removed")
    );
    let absent = machine.command(&["admin", "clients", "get", "--tenant", "acme", "backend"]);
    assert_eq!(absent.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&absent.stderr).contains("[client_not_found]"));
    let wrong = machine.command(&["admin", "tenants", "put", "acme", "--file", &file]);
    assert_eq!(wrong.status.code(), Some(2));
}

/// Dovecot gives the mailbox to the address that userinfo names. So that address must be confirmed, and of this tenant.
fn application_commands(machine: &DevMachine) {
    for tenant in ["acme", "local"] {
        let put = ["admin", "clients", "put", "--tenant", tenant, "mail"];
        let made =
            machine.json(&[&put[..], &["--for", "roundcube", "--url", "https://mail.example.com"]].concat());
        assert_eq!(made["require_verified_email"], true);
        let lines = made["application"]["steps"].to_string();
        let own = format!("introspection_url = http://localhost:{}/t/{tenant}/userinfo", machine.port);
        assert!(lines.contains(&own), "{lines}");
    }
}

fn keys_commands(machine: &DevMachine) {
    let rotated = machine.json(&["keys", "rotate", "--tenant", "acme", "--grace-seconds", "600"]);
    // Its keys of both algorithms are replaced.
    assert_eq!((&rotated["state"], rotated["retiring"].as_array().unwrap().len()), (&json!("active"), 2));
    let retired = machine.json(&["keys", "retire", "--retire-after", "168h", "--tenant", "acme"]);
    assert_ne!(retired["kid"], rotated["kid"]);
    let keys = machine.json(&["keys", "list", "--tenant", "acme"]);
    let in_state =
        |state: &str| keys["items"].as_array().unwrap().iter().filter(|key| key["state"] == state).count();
    assert_eq!((in_state("retiring"), in_state("active")), (4, 2), "{keys}");
    assert!(machine.says(&["keys", "list"]).contains("active"));

    let file = machine.directory.path().join("old.pem");
    std::fs::write(&file, rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap().serialize_pem())
        .unwrap();
    let import = ["keys", "import", file.to_str().unwrap(), "--kid", "-old-key-1"];
    assert_eq!(machine.command(&import).status.code(), Some(2), "the global keys are no default");
    assert_eq!(machine.json(&[&import[..], &["--tenant", "acme"]].concat())["kid"], "-old-key-1");

    let global = machine.json(&["keys", "rotate", "--all"]);
    assert!(machine.says(&["keys", "list"]).contains(global["kid"].as_str().unwrap()));
    let keys = machine.json(&["keys", "list", "--tenant", "acme"]);
    let imported = keys["items"].as_array().unwrap().iter().find(|key| key["kid"] == "-old-key-1").unwrap();
    assert_eq!(imported["state"], "retiring");
}

/// `admin audit` shows what happened, page after page.
fn audit_command(machine: &DevMachine) {
    let found =
        machine.json(&["admin", "audit", "--tenant", "local", "--action", "user.login", "--outcome", "ok"]);
    let events = found["items"].as_array().unwrap();
    assert!(!events.is_empty() && events.iter().all(|event| event["tenant_id"] == "local"), "{found}");
    assert!(machine.says(&["admin", "audit", "--tenant", "local"]).contains("user.login"));
    let first = machine.json(&["admin", "audit", "--limit", "1"]);
    let next = first["next_cursor"].as_str().unwrap();
    let second = machine.json(&["admin", "audit", "--limit", "1", "--cursor", next]);
    assert_ne!(first["items"], second["items"]);
    let wrong = machine.command(&["admin", "audit", "--from", "yesterday"]);
    assert!(!wrong.status.success() && String::from_utf8_lossy(&wrong.stderr).contains("from"));
}

/// A person of the seed file exists once, under the given id.
async fn seed_with_sub(machine: &DevMachine, api: &NodeApi) {
    let sub = "0198c0de-0000-7000-8000-000000000001";
    let file = machine.directory.path().join("seed.yaml");
    let text = format!(
        "tenants: [{{slug: beta, clients: [{{client_id: web, providers: [password], scopes: [openid]}}], \
         scopes: [{{name: 'x:read'}}], \
         users: [{{sub: {sub}, email: ann@example.com, password: correct horse battery staple}}]}}]"
    );
    std::fs::write(&file, text).unwrap();
    let file = file.display().to_string();
    let results = |report: &Value| -> Vec<String> {
        let items = report["items"].as_array().unwrap().iter();
        items.map(|item| item["result"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(results(&machine.json(&["seed", &file])), ["created"; 4]);
    assert_eq!(results(&machine.json(&["seed", &file])), ["kept"; 4]);
    let login = json!({"tenant_id": "beta", "client_id": "web", "email": "ann@example.com",
        "password": "correct horse battery staple"});
    let tokens = api.post("/v1/auth/login", login).await.expect(200).json();
    let me = api.bearer(tokens["access_token"].as_str().unwrap()).get("/v1/me").await.expect(200).json();
    assert_eq!(me["user"]["id"], sub);
}

async fn break_glass(machine: &DevMachine, api: &NodeApi) {
    let token = machine.says(&["admin", "mint-token", "--sub", "alice", "--ttl", "1m"]);
    let pong = api.bearer(token.trim()).get("/v1/admin/ping").await.expect(200).json();
    assert_eq!(pong["subject"], "alice");
}

/// The command line follows the leader by itself, and seeds through a follower.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_sent_to_a_follower_reach_the_leader() {
    let cluster = ProcessCluster::start_steady().await;
    let follower = cluster.followers().await[0];
    let mut env = cluster.env(follower);
    env.insert("HELLOJOHN_ADMIN_URL".to_owned(), cluster.url(follower));
    env.insert("HELLOJOHN_BEARER".to_owned(), cluster.mint_token());
    let says = |args: &[&str], env: &BTreeMap<String, String>| -> Value {
        let output = run(&[&["--env", "--output", "json"], args].concat(), env);
        assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice(&output.stdout).unwrap()
    };
    assert_eq!(says(&["admin", "tenants", "put", "acme", "--name", "Acme"], &env)["name"], "Acme");
    let status = says(&["cluster", "status", "--all"], &env);
    let roles = |role: &str| {
        let nodes = status["nodes"].as_array().unwrap().iter();
        nodes.filter(|node| node["readyz"]["cluster"]["role"] == role).count()
    };
    assert_eq!((roles("leader"), roles("follower")), (1, 2), "{status:#}");

    assert_eq!(says(&["migrate"], &env)["migrations_run"], 0);
    env.remove("HELLOJOHN_BEARER");
    env.insert("HELLOJOHN_PASSWORD".to_owned(), "correct horse battery staple".to_owned());
    let report = says(&["seed"], &env);
    assert_eq!(report["generated_passwords"], json!([]));
    env.insert("HELLOJOHN_EMAIL".to_owned(), "admin@example.com".to_owned());
    let again = says(&["seed"], &env);
    assert!(again["items"].as_array().unwrap().iter().all(|item| item["result"] == "kept"), "{again}");
    // A login, not a token: the administrator that the seed made may write through the follower.
    assert_eq!(
        says(&["admin", "tenants", "put", "acme", "--status", "suspended"], &env)["status"],
        "suspended"
    );
}

/// A signal before anything is up is an orderly end too.
#[test]
fn a_signal_during_the_start_of_dev_leaves_nothing() {
    let mut machine = DevMachine::new();
    machine.starts += 1;
    let log = machine.directory.path().join("log");
    let data = machine.data();
    let (argument, port) = (data.display().to_string(), machine.port.to_string());
    let args = ["dev", "--data", &argument, "--port", &port];
    let mut process = start_process(BINARY, &args, &DevMachine::env(), &log);
    let deadline = Instant::now() + PATIENCE;
    // The directory of the server is made before initdb begins.
    while !data.join("postgres").exists() {
        assert!(Instant::now() < deadline, "{}", process.log_text());
        pause();
    }
    process.signal(Signal::SIGTERM).unwrap();
    let status = process.wait(PATIENCE).expect("ends");
    assert!(status.success(), "{status}: {}", process.log_text());
    let postmaster = std::fs::read_to_string(data.join("postgres/data/postmaster.pid")).unwrap_or_default();
    let pid = postmaster.lines().next().and_then(|line| line.trim().parse().ok());
    assert!(pid.is_none_or(|pid| !runs(pid)), "{postmaster}");
}

/// A directory that is in use is refused, and the one that uses it goes on.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_dev_on_the_same_directory_is_refused() {
    let mut machine = DevMachine::new();
    let dev = machine.start();
    let (data, port) = (machine.data().display().to_string(), free_port().to_string());
    let second = run(&["dev", "--data", &data, "--port", &port], &DevMachine::env());
    assert_eq!(second.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&second.stderr).contains("in use by another process"));
    dev.api().post("/v1/auth/login", dev.login()).await.expect(200);
    let url = dev.guide["url"].as_str().unwrap().to_owned();
    assert!(std::fs::read_to_string(machine.data().join("env")).unwrap().contains(&machine.port.to_string()));
    assert!(url.ends_with(&machine.port.to_string()));
    dev.end(Signal::SIGTERM);
}

/// Applications such as kube-apiserver accept https issuers only. The certificate is signed by itself, and its name is
/// not the one by which commands reach the node.
#[test]
fn dev_serves_https_under_another_name() {
    let mut machine = DevMachine::new();
    let certified = rcgen::generate_simple_self_signed(["id.example.test".to_owned()]).unwrap();
    let file = |name: &str, text: &str| {
        let path = machine.directory.path().join(name);
        std::fs::write(&path, text).unwrap();
        path.display().to_string()
    };
    let certificate = file("cert.pem", &certified.cert.pem());
    let key = file("key.pem", &certified.signing_key.serialize_pem());
    machine.settings = vec![
        ("SERVER_PUBLIC_URL", "https://id.example.test/auth".to_owned()),
        ("SERVER_TLS_CERT_FILE", certificate),
        ("SERVER_TLS_KEY_FILE", key),
    ];
    let dev = machine.start();
    assert_eq!(dev.guide["url"], "https://id.example.test/auth");
    assert_eq!(machine.json(&["whoami"])["user"]["email"], "admin@example.com");
    let token = machine.says(&["admin", "mint-token"]);
    assert!(token.starts_with("ey"), "{token}");
    assert_eq!(machine.says(&["healthcheck", "--ready"]).trim(), "ready");
    dev.end(Signal::SIGTERM);
}

/// The node is alive and waits for its peers. An image may lack CA certificates, and plain HTTP needs none.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_healthcheck_tells_alive_from_ready_without_ca_certificates() {
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.start_node("node1");
    cluster.until("node1", "waiting", |answer| answer.json()["cluster"]["waiting"] != "starting").await;
    let nowhere = cluster.dir.path().join("nowhere").display().to_string();
    let env = BTreeMap::from([
        ("SERVER_ADDR".to_owned(), cluster.nodes["node1"].http.clone()),
        ("SSL_CERT_FILE".to_owned(), nowhere.clone()),
        ("SSL_CERT_DIR".to_owned(), nowhere),
    ]);
    let ran = |args: &[&str]| {
        let output = run(args, &env);
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    assert_eq!(ran(&["healthcheck"]), (Some(0), String::new()));
    let (code, said) = ran(&["healthcheck", "--ready"]);
    assert!(code == Some(1) && said.contains("waiting for node2, node3"), "{said}");
    let (code, said) = ran(&["cluster", "status", "--url", "https://id.example.test"]);
    assert!(code == Some(1) && said.contains("ca-certificates"), "{said}");
}
