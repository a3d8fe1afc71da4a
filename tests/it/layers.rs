//! Checks the rules of docs/develop/architecture.md that the manifests cannot hold: which file may name what.

mod folders;
mod planted;
mod service_order;
mod source;
mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use source::SourceFile;

/// The modules that share a crate. They name each other in one direction only.
const SIBLINGS: &[&str] = &["boot", "commands", "jobs", "mail", "outbound", "providers", "saml"];

/// The only places that may name a crate or path, as prefixes from the workspace root.
const HOMES: &[(&str, &[&str])] = &[
    ("hellojohn_raft", &["src/cluster/", "src/boot/"]),
    ("openraft", &["raft/src/"]),
    ("sled", &["raft/src/log/"]),
    ("serde_yaml", &["src/config/", "raft/src/projection/"]),
    // A private server is asked whether it answers before the store knows of it.
    ("sqlx", &["src/store/", "src/boot/private_postgres"]),
    ("axum", &["src/http/", "src/console/", "src/boot/"]),
    ("tokio::task_local", &["src/tasks/"]),
    ("redis", &["src/store/limiter/"]),
    ("object_store", &["src/connectors/outbound/s3/"]),
    ("lettre", &["src/connectors/mail/"]),
    ("jiff", &["src/domain/values/typed_time"]),
    ("minijinja", &["src/connectors/mail/", "src/http/pages/", "src/console/", "src/http/api/openapi/"]),
];

/// Names that a part of the tree must not use.
const NEVER: &[(&str, &[&str])] = &[
    (
        "raft/control/src/",
        &[
            "tokio",
            "openraft",
            "sled",
            "rand",
            "hellojohn",
            "hellojohn_raft",
            "std::fs",
            "std::net::TcpListener",
            "std::net::TcpStream",
            "std::net::ToSocketAddrs",
            "std::net::UdpSocket",
            "std::env",
            "std::process",
            "std::thread",
            "std::time::SystemTime",
            "std::time::Instant",
            "time::OffsetDateTime::now_utc",
            "OffsetDateTime::now_utc",
            "uuid::Uuid::new_v4",
            "uuid::Uuid::now_v7",
            "Uuid::new_v4",
            "Uuid::now_v7",
        ],
    ),
    ("src/service/", &["hyper", "tower", "tower_http", "reqwest"]),
    ("src/service/", SPAWNS),
    ("src/http/", SPAWNS),
    ("src/console/", SPAWNS),
    ("src/import/", &["std::fs", "std::net", "std::process"]),
    ("src/api/", &["tokio", "std::fs", "std::process", "reqwest"]),
    ("src/domain/", &["tokio", "std::fs", "std::net", "std::process", "reqwest", "hyper"]),
];

/// These start a task without a `TaskContext`. `hellojohn-tasks` has the functions that give it one.
const SPAWNS: &[&str] = &["tokio::spawn", "tokio::task::spawn", "tokio::task::JoinSet"];

/// What opens a connection. In the services and their connectors, only [`EXITS`] may name one of these.
const CONNECTS: &[&str] =
    &["reqwest::Client", "TcpStream::connect", "UdpSocket", "AsyncSmtpConnection::connect_tokio1"];

/// All their calls pass the `CallSwitch`, except that the last reads the installation's own servers.
const EXITS: &[&str] = &[
    "src/connectors/mail/smtp.rs",
    "src/connectors/outbound/call.rs",
    "src/connectors/outbound/egress/",
    "src/connectors/outbound/s3/transport.rs",
    "src/connectors/providers/directory/transport.rs",
    "src/connectors/status_page.rs",
];

/// Crates that make a machine impure, as dependencies of `hellojohn-control`.
const IMPURE_CRATES: &[&str] = &["tokio", "openraft", "sled", "rand", "hellojohn-raft", "futures", "mio"];

/// Calls that write to a file system.
const WRITES: &[&str] = &[
    "fs::write",
    "fs::rename",
    "fs::remove_file",
    "fs::remove_dir_all",
    "fs::create_dir",
    "fs::create_dir_all",
    "fs::copy",
    "File::create",
    "File::create_new",
    "OpenOptions::new",
];

/// Every rule that the sources break, one line each.
fn violations(sources: &[SourceFile]) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for source in sources {
        found.extend(homes(source));
        found.extend(never(source));
        found.extend(unknown_exit(source));
        found.extend(writers_of_projected_files(source));
        found.extend(makers_of_write_contexts(source));
    }
    found.extend(sibling_cycles(sources));
    found.extend(second_homes_of_yaml(sources));
    found.extend(doubled_type_names(sources));
    found
}

fn homes(source: &SourceFile) -> impl Iterator<Item = String> {
    HOMES
        .iter()
        .filter(|(name, homes)| source.uses(name) && !homes.iter().any(|home| source.path.starts_with(home)))
        .map(|(name, homes)| format!("{}: only {} may name {name}", source.path, homes.join(", ")))
}

fn never(source: &SourceFile) -> impl Iterator<Item = String> {
    NEVER.iter().filter(|(place, _)| source.path.starts_with(place)).flat_map(move |(place, names)| {
        let named = names.iter().filter(|name| source.uses(name));
        named.map(move |name| format!("{}: {place} must not name {name}", source.path))
    })
}

/// A copy of production must call nobody, so a new way out needs the switch too.
fn unknown_exit(source: &SourceFile) -> Option<String> {
    let is_in = |places: &[&str]| places.iter().any(|place| source.path.starts_with(place));
    let serves_users = is_in(&["src/connectors/", "src/service/", "src/http/", "src/console/", "src/jobs/"]);
    let connects = CONNECTS.iter().any(|name| source.uses(name) || source.uses_suffix(name));
    (serves_users && connects && !is_in(EXITS)).then(|| {
        format!("{}: use OutboundClient, or ask the CallSwitch and add the file to EXITS", source.path)
    })
}

/// Only `raft/src/projection` writes under `tenants/` and `keys/`.
fn writers_of_projected_files(source: &SourceFile) -> Option<String> {
    let names_the_trees = source.literals.iter().any(|text| {
        ["tenants", "keys"].iter().any(|tree| text == tree || text.starts_with(&format!("{tree}/")))
    });
    let writes = WRITES.iter().any(|call| source.uses_suffix(call));
    let allowed = source.path.starts_with("raft/src/projection/");
    (names_the_trees && writes && !allowed)
        .then(|| format!("{}: only raft/src/projection writes under tenants/ and keys/", source.path))
}

/// A `WriteContext` proves that the leader gate let the request through, so only the gate makes one.
fn makers_of_write_contexts(source: &SourceFile) -> Option<String> {
    let allowed =
        ["src/http/server/route.rs", "src/service/request/write_context.rs"].contains(&source.path.as_str());
    (source.uses_suffix("WriteContext::after_gate") && !allowed)
        .then(|| format!("{}: only the leader gate makes a WriteContext", source.path))
}

fn sibling_cycles(sources: &[SourceFile]) -> Vec<String> {
    let mut edges: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for source in sources {
        let Some(own) = source.module().first().copied().filter(|own| SIBLINGS.contains(own)) else {
            continue;
        };
        let named = source.own_modules().filter_map(|path| path.first().copied());
        let siblings = named.filter(|other| *other != own && SIBLINGS.contains(other));
        edges.entry(own.to_owned()).or_default().extend(siblings.map(str::to_owned));
    }
    let reaches = |from: &str, to: &str| {
        let (mut open, mut seen) = (vec![from.to_owned()], BTreeSet::new());
        while let Some(at) = open.pop() {
            for next in edges.get(&at).into_iter().flatten() {
                if next == to {
                    return true;
                }
                if seen.insert(next.clone()) {
                    open.push(next.clone());
                }
            }
        }
        false
    };
    let modules = edges.keys().filter(|module| reaches(module, module));
    modules.map(|module| format!("{module}: modules of one crate name each other in a circle")).collect()
}

/// One module for each crate, so that replacing the library changes one file.
fn second_homes_of_yaml(sources: &[SourceFile]) -> Vec<String> {
    ["src/", "raft/src/"]
        .iter()
        .filter_map(|root| {
            let inside = |source: &&SourceFile| source.path.starts_with(root) && source.uses("serde_yaml");
            let files: Vec<&str> = sources.iter().filter(inside).map(|source| source.path.as_str()).collect();
            (files.len() > 1)
                .then(|| format!("{root}: serde_yaml in more than one module: {}", files.join(", ")))
        })
        .collect()
}

/// A type name has one meaning in the whole product.
fn doubled_type_names(sources: &[SourceFile]) -> Vec<String> {
    let mut files: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for source in sources {
        for name in &source.types {
            files.entry(name).or_default().insert(&source.path);
        }
    }
    let doubled = files.into_iter().filter(|(_, files)| files.len() > 1);
    doubled.map(|(name, files)| format!("{name} is the name of several types: {files:?}")).collect()
}

fn read_tree(root: &Path, dir: &Path, into: &mut Vec<SourceFile>) {
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            read_tree(root, &path, into);
        } else if path.extension().is_some_and(|ext| ext == "rs") {
            let name = path.strip_prefix(root).unwrap().to_str().unwrap().replace('\\', "/");
            into.push(SourceFile::read(&name, &fs::read_to_string(&path).unwrap()));
        }
    }
}

fn workspace() -> Vec<SourceFile> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut sources = Vec::new();
    for dir in ["src", "raft/src", "raft/control/src"] {
        read_tree(root, &root.join(dir), &mut sources);
    }
    sources
}

#[test]
fn the_layers_hold() {
    let sources = workspace();
    assert!(sources.iter().any(|s| s.path == "src/http/server/route.rs" && s.uses("axum::extract::Request")));
    let found: Vec<String> = violations(&sources).into_iter().collect();
    assert!(found.is_empty(), "\n{}\n", found.join("\n"));
}

/// A plain semaphore lets one tenant take every place. These files of `src/service/` have a reason for one.
const PLAIN_SEMAPHORES: &[(&str, &str)] = &[
    ("control_plane/cluster/mod.rs", "an archive has no tenant"),
    ("control_plane/keys/mod.rs", "keys are made in turn"),
    ("request/waiting_reads.rs", "a wait for an index has no tenant"),
    ("events/fan_out.rs", "each tenant has its own"),
    ("events/mod.rs", "a tenant gets one turn and an eighth of the long polls"),
    ("events/webhooks/collecting.rs", "a turn lasts for one portion"),
    ("events/webhooks/sender.rs", "it limits only receivers that do not respond"),
    ("health/mod.rs", "it serves no tenant"),
    ("pictures/mod.rs", "only uploads with a place wait for the decoder"),
    ("request/long_work.rs", "it orders work on the processor and refuses none"),
    ("user_store/mod.rs", "a count without a permit starts at a later request"),
    ("user_store/visits.rs", "a tenant has one visit at a time"),
];

#[test]
fn a_limit_in_a_service_has_a_share_for_each_tenant() {
    for source in workspace().iter().filter(|source| source.uses("tokio::sync::Semaphore")) {
        let Some(file) = source.path.strip_prefix("src/service/") else { continue };
        let has_reason = PLAIN_SEMAPHORES.iter().any(|(listed, _)| *listed == file);
        assert!(has_reason, "{}: use SharedLimit, or list the file with a reason", source.path);
    }
}

/// A standby gets such a write later or never, so it must revoke nothing. These files have one, and this is what they write.
const UNCONFIRMED_WRITES: &[(&str, &str)] = &[
    ("service/audit/mod.rs", "an audit event without a change"),
    ("service/federation/state.rs", "a login that has only begun"),
    ("service/login/directory/watch.rs", "that a user was looked up"),
    ("service/provisioning/sender.rs", "the progress of outbound SCIM"),
    ("service/sessions/api_keys.rs", "the last use"),
    ("service/sources/provider_checks.rs", "a count of failed logins"),
    ("service/users/stats.rs", "statistics"),
    ("store/pg/audit/mod.rs", "an audit event without a change"),
    ("store/pg/databases/commit_probes.rs", "the deletion of old probes"),
    ("store/pg/login/form_answers.rs", "the response to a form"),
    ("store/pg/sessions/browser_lookup.rs", "the last use"),
    ("store/pg/sessions/browser_sessions.rs", "the last use"),
    ("store/unit_of_work.rs", "it offers them"),
];

#[test]
fn no_new_write_goes_around_the_standbys() {
    let is_unconfirmed = |source: &SourceFile| {
        let turns_off =
            |text: &String| text.contains("synchronous_commit = off") || text.contains("commit', 'off'");
        source.members.iter().any(|name| name == "commit_without_waiting_for_disk")
            || source.literals.iter().any(turns_off)
    };
    let sources = workspace();
    let found = sources
        .iter()
        .filter(|source| is_unconfirmed(source))
        .filter_map(|source| source.path.strip_prefix("src/"));
    assert_eq!(found.collect::<BTreeSet<_>>(), UNCONFIRMED_WRITES.iter().map(|(file, _)| *file).collect());
}

/// With stale statistics PostgreSQL repeats such a subquery for each row. `= ANY(ARRAY(SELECT …))` runs it once.
#[test]
fn no_statement_takes_its_portion_with_in() {
    for source in workspace().iter().filter(|source| source.path.starts_with("src/store/")) {
        let text = source.literals.join(" ").replace('\\', " ");
        let sql = text.split_whitespace().collect::<Vec<_>>().join(" ").replace("( ", "(");
        for (start, _) in sql.match_indices(" IN (SELECT ") {
            let mut depth = 0;
            let is_inside = |c: &char| {
                depth += i32::from(*c == '(') - i32::from(*c == ')');
                depth > 0
            };
            let subquery: String = sql[start + " IN ".len()..].chars().take_while(is_inside).collect();
            let is_portion = [" LIMIT ", " FOR UPDATE"].iter().any(|words| subquery.contains(words));
            assert!(!is_portion, "{}: use = ANY(ARRAY(…)) in place of IN {subquery})", source.path);
        }
    }
}

#[test]
fn commands_and_the_console_take_their_paths_from_the_contract() {
    let callers = ["src/cli/", "src/client/", "src/commands/", "src/host/", "src/console/"];
    for source in workspace().iter().filter(|source| callers.iter().any(|root| source.path.starts_with(root)))
    {
        let path = source.literals.iter().find(|text| text.starts_with("/v1/"));
        assert_eq!(path, None, "{}: call an operation of src/api/operations", source.path);
    }
}

/// Calls outside the store, and the only places in `src/service/` that may make them.
const GUARDED_CALLS: &[(&[&str], &[&str])] = &[
    (&[".users().insert", ".imports().insert"], &["accounts/creation.rs"]),
    (&[".users().set_email("], &["accounts/email.rs"]),
    (
        &[".set_password_hash(", ".replace_password_hash(", ".drop_password(", ".mail_tokens().reset("],
        &["accounts/password.rs"],
    ),
    (&[".revoke_all_of_user(", ".revoke_others_of_user("], &["accounts/logins.rs"]),
    (
        &[
            ".totp().activate(",
            ".passkeys().insert(",
            ".phone_numbers().set(",
            ".delete_unproven(",
            ".delete_confined(",
            "remove_second_factors(work,",
        ],
        &["accounts/factors.rs"],
    ),
    (&[".passkeys().import("], &["users/import/passkeys.rs"]),
    // No commit may skip its duties.
    (&["::with_commit_duties("], &["delivery/commit_duties.rs"]),
    // Only a login creates a grant. Everything else derives one.
    (&["Grant::of_login("], &["access/", "sessions/start.rs"]),
    // Each kind of factor has its part of `remove_second_factors`.
    (
        &[".totp().delete(", ".passkeys().delete(", ".phone_numbers().delete("],
        &["accounts/factors.rs", "factors/"],
    ),
];

#[test]
fn each_change_of_an_account_has_one_home() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut unseen: BTreeSet<&str> =
        GUARDED_CALLS.iter().flat_map(|(calls, _)| calls.iter().copied()).collect();
    for source in workspace().into_iter().filter(|source| !source.path.starts_with("src/store/")) {
        let text: String = fs::read_to_string(root.join(&source.path)).unwrap().split_whitespace().collect();
        for (calls, homes) in GUARDED_CALLS {
            let is_home = homes.iter().any(|home| source.path.starts_with(&format!("src/service/{home}")));
            for call in calls.iter().filter(|call| text.contains(**call)) {
                assert!(is_home, "{}: only {homes:?} may call {call}", source.path);
                unseen.remove(call);
            }
        }
    }
    assert!(unseen.is_empty(), "the list names calls that nobody makes: {unseen:?}");
}

fn dependencies_in(manifest: &str) -> Vec<&str> {
    let section = manifest.split("[dependencies]").nth(1).unwrap();
    section
        .lines()
        .take_while(|line| !line.starts_with('['))
        .filter_map(|line| line.split(['.', ' ', '=']).next().filter(|name| !name.is_empty()))
        .collect()
}

/// The rule holds for each of these crates, so none of them brings the services, the store or Raft along.
#[test]
fn the_command_line_is_only_a_client_of_the_api() {
    let allowed = ["cli", "client", "api", "import", "connectors", "config", "crypto", "domain", "texts"];
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for name in allowed {
        let manifest = fs::read_to_string(root.join(format!("src/{name}/Cargo.toml"))).unwrap();
        for dependency in dependencies_in(&manifest) {
            let is_allowed = match dependency.strip_prefix("hellojohn-") {
                Some(own) => own == "control" || allowed.contains(&own),
                None => !["axum", "sqlx"].contains(&dependency),
            };
            assert!(is_allowed, "src/{name} must not depend on {dependency}");
        }
    }
}

#[test]
fn the_control_machine_depends_on_nothing_impure() {
    let dependencies = dependencies_in(include_str!("../../raft/control/Cargo.toml"));
    assert!(dependencies.contains(&"serde"), "{dependencies:?}");
    let impure: Vec<_> = dependencies.iter().filter(|name| IMPURE_CRATES.contains(*name)).collect();
    assert!(impure.is_empty(), "{impure:?}");
}
