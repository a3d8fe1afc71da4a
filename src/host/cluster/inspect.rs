//! `hellojohn cluster snapshot inspect`: what is in an archive or on a disk, and whether it is whole.

use std::path::{Path, PathBuf};

use clap::Args;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cluster::offline::{Archive, Disk, DiskReport, TailEntry};
use serde_json::{Value, json};

use super::disk::{lines, refused, refused_archive, scratch, state, to_json};
use super::key_check::{check_given_master_keys, key_check_line};

/// Entries that are shown to human readers one by one.
const SHOWN: usize = 20;

/// Verify an archive or the disk of a stopped node, and show its contents
///
/// The command reads all data and changes nothing. The exit code is 1 if it finds damage. It is 2 if master keys are
/// configured that do not open an archive.
///
/// To choose the survivor after a loss of quorum, compare the last log entries of the disks. Choose the highest
/// term. If the terms are equal, choose the highest index.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn cluster snapshot inspect today.snap
  hellojohn cluster snapshot inspect /var/lib/hellojohn
  hellojohn cluster snapshot inspect today.snap --output json | jq -r .state.state_hash")]
pub struct Inspect {
    /// An archive, a file of raft/snapshots/, a CONTROL_PLANE_FS_ROOT, or a copy of raft/
    #[arg(value_name = "FILE|DIR")]
    path: PathBuf,
}

impl Inspect {
    pub(super) fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let path = context.directory.join(&self.path);
        if path.is_dir() { of_disk(&path, context) } else { of_file(&path, context) }
    }
}

fn of_file(path: &Path, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
    let file = Archive::read_file(path).map_err(refused_archive)?;
    let summary = file.archive.summary().map_err(|error| CommandError::failed(error.to_string()))?;
    let keys_checked = check_given_master_keys(&file.archive, context)?;
    let name = path.display().to_string();
    let json = json!({
        "file": name, "size": file.size, "sha256": file.sha256, "state": to_json(&summary)?,
        "master_keys_checked": keys_checked,
    });
    context.terminal.show(&json, || {
        let mut shown = vec![
            ("file", name),
            ("size", format!("{} bytes", file.size)),
            ("sha256", file.sha256),
            ("format", summary.format_version.to_string()),
            ("created", summary.created_at.to_string()),
        ];
        shown.extend(state(&summary));
        shown.push(key_check_line(keys_checked));
        lines(&shown)
    })?;
    Ok(ExitKind::Ok)
}

fn of_disk(dir: &Path, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
    let now = context.clock.now();
    let report = Disk::read(dir, &scratch(context)).and_then(|disk| disk.report(now));
    let report = report.map_err(|error| refused(&error))?;
    let mut json = to_json(&report)?;
    if let Value::Object(members) = &mut json {
        members.insert("directory".to_owned(), json!(dir.display().to_string()));
    }
    context.terminal.show(&json, || {
        let mut shown = vec![("directory", dir.display().to_string())];
        shown.extend(disk(&report));
        shown.extend(state(&report.state));
        lines(&shown) + &tail(&report.log.uncommitted)
    })?;
    let damaged = report.snapshots.iter().any(|snapshot| snapshot.damage.is_some());
    Ok(if damaged { ExitKind::Failed } else { ExitKind::Ok })
}

/// A disk, for human readers.
pub(super) fn disk(report: &DiskReport) -> Vec<(&'static str, String)> {
    let node = report.node.as_ref().map_or_else(
        || "unknown: this copy has no identity.json".to_owned(),
        |node| match report.raft_id {
            Some(raft_id) => format!("{node} (Raft id {raft_id})"),
            None => node.clone(),
        },
    );
    let mut shown = vec![("node", node)];
    for snapshot in &report.snapshots {
        shown.push((
            "snapshot",
            match (&snapshot.damage, snapshot.index) {
                (Some(damage), _) => damage.clone(),
                (None, index) => format!("{} (up to entry {})", snapshot.file, index.unwrap_or(0)),
            },
        ));
    }
    let log = &report.log;
    shown.push(("committed", format!("entry {}, as far as this disk knows", log.committed_index)));
    shown.push(("last entry", format!("{} (term {})", log.last_index, log.last_term)));
    shown
}

/// Entries that may or may not be committed, for human readers.
pub(super) fn tail(entries: &[TailEntry]) -> String {
    if entries.is_empty() {
        return String::new();
    }
    let mut shown: Vec<(&str, String)> = entries
        .iter()
        .take(SHOWN)
        .map(|entry| ("", format!("{} (term {}): {}", entry.index, entry.term, entry.does.join("; "))))
        .collect();
    let more = entries.len().saturating_sub(SHOWN);
    if more > 0 {
        shown.push(("", format!("and {more} more; --output json has them all")));
    }
    format!(
        "{} entries above the committed one, which may or may not be committed:\n{}",
        entries.len(),
        lines(&shown)
    )
}
