//! Tells the program which commit it is made of. Only the top crate knows it, so that a commit rebuilds little.

#![expect(clippy::disallowed_methods, reason = "a build script has no other input than its environment")]

use std::path::Path;
use std::process::Command;

/// Names the commit where the sources are no git checkout.
const VARIABLE: &str = "HELLOJOHN_COMMIT";

fn main() {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let commit = std::env::var(VARIABLE).ok().filter(|commit| !commit.is_empty()).or_else(checked_out_commit);
    println!("cargo::rustc-env=BUILD_COMMIT={}", commit.as_deref().unwrap_or("unknown"));
}

fn checked_out_commit() -> Option<String> {
    // Unpacked sources may lie inside the checkout of something else.
    if !Path::new(".git").exists() {
        return None;
    }
    // One of these changes whenever HEAD moves. cargo would take a missing file for a change at every build.
    for file in ["HEAD", "logs/HEAD"] {
        if let Some(path) = git(&["rev-parse", "--git-path", file]).filter(|path| Path::new(path).exists()) {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output =
        Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
