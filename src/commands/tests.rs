//! The command line as a whole: its tree, its help, and what a run writes and ends with.

use std::collections::BTreeMap;

use clap::{Command, CommandFactory as _};

use super::tree::Cli;
use super::*;

/// The commands that can be run, with their words.
fn leaves(command: &Command, words: &str) -> Vec<(String, Command)> {
    let mut found = Vec::new();
    let subcommands: Vec<&Command> = command.get_subcommands().filter(|c| c.get_name() != "help").collect();
    if !command.is_subcommand_required_set() {
        found.push((words.to_owned(), command.clone()));
    }
    for subcommand in subcommands {
        found.extend(leaves(subcommand, &format!("{words} {}", subcommand.get_name())));
    }
    found
}

fn tree() -> Command {
    let mut command = Cli::command().term_width(100);
    command.build();
    command
}

struct CommandResult {
    code: u8,
    out: String,
    err: String,
}

fn ran(line: &str, env: &[(&str, &str)]) -> CommandResult {
    let directory = tempfile::tempdir().unwrap();
    let env: BTreeMap<String, String> =
        env.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let args = line.split(' ').map(OsString::from);
    let code = run(args, env, directory.path().to_owned(), &mut out, &mut err);
    CommandResult { code, out: String::from_utf8(out).unwrap(), err: String::from_utf8(err).unwrap() }
}

#[test]
fn the_tree_passes_claps_own_assertions() {
    Cli::command().debug_assert();
}

#[test]
fn every_command_teaches_by_an_example() {
    let leaves = leaves(&tree(), "hellojohn");
    assert!(leaves.len() > 25, "{}", leaves.len());
    for (words, mut command) in leaves {
        let help = command.render_long_help().to_string();
        let examples = help.split("Examples:\n").nth(1).unwrap_or_default();
        assert!(examples.contains("hellojohn"), "{words} has no example");
        assert!(command.get_about().is_some(), "{words} says nothing of itself");
        let after = command.get_after_long_help().unwrap().to_string();
        for line in after.lines() {
            assert!(line.len() <= 99, "{words}: an example that is wrapped cannot be copied: {line}");
        }
    }
}

/// Options and arguments as a command line has them.
fn written(argument: &clap::Arg) -> String {
    let values =
        argument.get_value_names().filter(|_| argument.get_action().takes_values()).unwrap_or_default();
    let name = argument.get_long().map(|name| format!("--{name}"));
    let values = values.iter().map(ToString::to_string);
    name.into_iter().chain(values).collect::<Vec<_>>().join(" ")
}

/// Scripts use these names, so a change of them is seen in review. A new command joins the snapshot before its release.
#[test]
fn commands_keep_their_options() {
    let mut options = String::new();
    let recorded = include_str!("snapshots/hellojohn__commands__tests__options.snap");
    let is_recording =
        hellojohn_config::env::process().get("INSTA_UPDATE").is_some_and(|when| when == "always");
    for (words, command) in leaves(&tree(), "hellojohn") {
        let words = &words["hellojohn ".len()..];
        if !is_recording && !recorded.contains(&format!("\n{words}:")) {
            continue;
        }
        let own = command.get_arguments().filter(|argument| !argument.is_global_set());
        let own = own.filter(|argument| argument.get_id() != "help" && argument.get_id() != "version");
        let mut own: Vec<String> = own.map(written).collect();
        own.sort_unstable();
        options.push_str(&format!("{words}: {}\n", own.join(" ")).replace(": \n", ":\n"));
    }
    insta::assert_snapshot!("options", options);
}

#[test]
fn options_with_values_before_the_command_are_known() {
    assert_eq!(tree::value_options(), ["--config", "--env-file", "--set", "--output"]);
}

#[test]
fn mistakes_on_the_command_line_are_usage_errors_on_standard_error() {
    for line in [
        "hellojohn nonsense",
        "hellojohn admin tenants get ../x",
        "hellojohn admin mint-token --ttl 1h",
        "hellojohn keys retire",
        "hellojohn keys rotate --activate later",
        "hellojohn dev --port 0",
        "hellojohn --set nonsense config check",
        "hellojohn whoami --url nonsense",
        "hellojohn admin clients put --tenant a w --for nonsense --url https://a.example",
        "hellojohn admin clients put --tenant a w --for gitea",
        "hellojohn admin scopes put --tenant a",
        "hellojohn admin groups get --tenant a ..",
        "hellojohn admin groups add --tenant a staff",
        "hellojohn admin clients put --tenant a w --allow staff --allow-everybody",
    ] {
        let ran = ran(line, &[]);
        assert_eq!(ran.code, 2, "{line}: {}", ran.err);
        assert!(ran.out.is_empty() && ran.err.starts_with("error: "), "{line}: {}", ran.err);
    }
}

#[test]
fn help_and_version_are_output() {
    let help = ran("hellojohn --help", &[]);
    assert_eq!((help.code, help.err.as_str()), (0, ""));
    assert!(help.out.contains("Exit codes:"));
    let version = ran("hellojohn --version", &[]);
    let (number, commit, format) =
        (env!("CARGO_PKG_VERSION"), env!("BUILD_COMMIT"), hellojohn_control::FORMAT);
    assert_eq!(
        (version.code, version.out),
        (0, format!("hellojohn {number} (commit {commit}, format {format})\n"))
    );
}

/// No subcommand means `serve`; a node without its master keys does not start and says why.
#[test]
fn serve_is_the_default_and_names_what_is_missing() {
    for line in ["hellojohn", "hellojohn -env", "hellojohn serve --env"] {
        let ran = ran(line, &[]);
        assert_eq!(ran.code, 2, "{line}");
        for part in ["SIGNING_MASTER_KEY", "openssl rand"] {
            assert!(ran.err.contains(part), "{line}: {}", ran.err);
        }
    }
}

#[test]
fn errors_are_json_when_output_is() {
    let ran = ran("hellojohn whoami --output json", &[]);
    assert_eq!(ran.code, 3);
    let error: serde_json::Value = serde_json::from_str(&ran.err).unwrap();
    assert_eq!(error["error"]["exit_code"], 3);
    assert!(error["error"]["remedy"].as_str().unwrap().contains("HELLOJOHN_EMAIL"));
}

#[test]
fn a_seed_file_with_an_unknown_key_is_refused_before_anything_is_asked() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("seed.yaml");
    std::fs::write(&file, "tenants: [{slug: a, plan: x}]").unwrap();
    let ran = ran(&format!("hellojohn seed {}", file.display()), &[]);
    assert_eq!(ran.code, 2);
    assert!(ran.err.contains("unknown field `plan`"), "{}", ran.err);
}

/// A node that does not run is unavailable, and the credentials are not printed.
#[test]
fn a_dead_node_is_exit_5_and_no_credential_is_shown() {
    let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let url = format!("http://127.0.0.1:{port}");
    let env = [
        ("HELLOJOHN_ADMIN_URL", url.as_str()),
        ("HELLOJOHN_EMAIL", "admin@example.com"),
        ("HELLOJOHN_PASSWORD", "planted-password"),
    ];
    for line in ["hellojohn whoami", "hellojohn admin ping", "hellojohn keys list --output json"] {
        let ran = ran(line, &env);
        assert_eq!(ran.code, 5, "{line}: {}", ran.err);
        assert!(ran.err.contains(&url) && !ran.err.contains("planted"), "{}", ran.err);
    }
    let bearer = [("HELLOJOHN_ADMIN_URL", url.as_str()), ("HELLOJOHN_BEARER", "planted.token")];
    let ran = ran("hellojohn admin tenants list", &bearer);
    assert!(ran.code == 5 && !ran.err.contains("planted"), "{}", ran.err);
}

#[test]
fn the_status_of_a_dead_node_is_a_row_and_exit_5() {
    let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let ran = ran(&format!("hellojohn cluster status --url http://127.0.0.1:{port}/"), &[]);
    assert_eq!((ran.code, ran.err.as_str()), (5, ""));
    assert!(ran.out.starts_with("NODE") && ran.out.contains("unreachable"), "{}", ran.out);
}

#[test]
fn certificates_are_made_where_they_were_asked_for() {
    let directory = tempfile::tempdir().unwrap();
    let line = format!("hellojohn cluster certs --out {} --node node1", directory.path().display());
    let first = ran(&line, &[]);
    assert_eq!(first.code, 0, "{}", first.err);
    assert!(directory.path().join("node1-key.pem").is_file() && first.out.contains("node1.pem"));
    let again = ran(&line, &[]);
    assert_eq!(again.code, 4, "{}", again.err);
    assert!(again.err.contains("--overwrite"));
}

#[test]
fn completions_know_the_commands() {
    for shell in ["bash", "zsh", "fish", "powershell", "elvish"] {
        let ran = ran(&format!("hellojohn completions {shell}"), &[]);
        assert_eq!(ran.code, 0);
        assert!(ran.out.contains("mint-token"), "{shell}");
    }
}

#[test]
fn every_command_has_a_manual_page_with_its_examples() {
    let directory = tempfile::tempdir().unwrap();
    let pages = directory.path().join("man1");
    assert_eq!(ran(&format!("hellojohn man {}", pages.display()), &[]).code, 0);
    assert!(pages.join("hellojohn.1").is_file());
    for (words, _) in leaves(&tree(), "hellojohn") {
        let page = std::fs::read_to_string(pages.join(format!("{}.1", words.replace(' ', "-")))).unwrap();
        assert!(page.contains("Examples:"), "{words}");
    }
}

/// Container engines know the codes 0 and 1 only.
#[test]
fn a_healthcheck_asks_its_own_node_and_fails_with_1() {
    let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let line = format!("hellojohn healthcheck --set server.addr=127.0.0.1:{port}");
    let dead = ran(&line, &[("HELLOJOHN_ADMIN_URL", "http://127.0.0.1:1")]);
    assert!(dead.code == 1 && dead.err.contains(&format!("127.0.0.1:{port}")), "{}", dead.err);
    let wrong = ran("hellojohn healthcheck", &[("SERVER_ADDR", "nonsense")]);
    assert!(wrong.code == 1 && wrong.err.contains("SERVER_ADDR"), "{}", wrong.err);
}

#[test]
fn config_commands_are_wired() {
    let keys = [
        ("SIGNING_MASTER_KEY", "0123456789abcdef0123456789abcdef"),
        ("SECRETBOX_MASTER_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="),
    ];
    let check = ran("hellojohn config check --set server.addr=127.0.0.1:9000", &keys);
    assert_eq!(check.code, 0, "{}", check.err);
    assert!(check.out.starts_with("the configuration is valid"));
    let print = ran("hellojohn --set server.addr=127.0.0.1:9000 config print", &keys);
    assert!(print.out.contains("127.0.0.1:9000") && print.out.contains("flag"), "{}", print.out);
    assert!(!print.out.contains(keys[0].1));
    assert_eq!(ran("hellojohn config check", &[]).code, 2);
    assert!(ran("hellojohn config example", &[]).out.contains("CLUSTER_MODE"));
}

fn exit_code_of_new(directory: &std::path::Path, name: &str, language: &str) -> u8 {
    let args = ["hellojohn", "new", name, "--lang", language].map(OsString::from);
    run(args, BTreeMap::new(), directory.to_owned(), &mut io::sink(), &mut io::sink())
}

#[test]
fn a_new_service_has_its_name_and_replaces_nothing() {
    let directory = tempfile::tempdir().unwrap();
    assert_eq!(exit_code_of_new(directory.path(), "orders", "rust"), 0);
    assert_eq!(exit_code_of_new(directory.path(), "orders", "go"), 4);
    let read = |path: &str| std::fs::read_to_string(directory.path().join(path)).unwrap();
    assert!(read("orders/Cargo.toml").contains("name = \"orders\""));
    assert!(read("orders/README.md").contains("cargo run"));
    assert_eq!(exit_code_of_new(directory.path(), "shop", "nextjs"), 0);
    assert!(read("shop/identity/shop/tenant.yaml").starts_with("name: shop\n"));
}

#[test]
fn a_name_that_no_package_can_have_writes_nothing() {
    let directory = tempfile::tempdir().unwrap();
    for name in ["", ".", "a/b", "a b", "a\"", "Orders", "1st", "a-"] {
        assert_eq!(exit_code_of_new(directory.path(), name, "node"), 2, "{name}");
    }
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
}
