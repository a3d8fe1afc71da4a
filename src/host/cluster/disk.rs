//! Shared by the commands that work on disks and archives: errors, and the summary of a state.

use std::path::PathBuf;

use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cli::terminal::pairs;
use hellojohn_cluster::offline::{ArchiveError, ArchiveSummary, OfflineError};
use serde_json::{Value, json};

/// A temporary directory for copies of files that are only read.
pub fn scratch(context: &CommandContext<'_>) -> PathBuf {
    let named = context.env.get("TMPDIR").map(|dir| dir.trim()).filter(|dir| !dir.is_empty());
    context.directory.join(named.unwrap_or("/tmp"))
}

/// The error for a refused operation on a disk. Its text names the file and the remedy.
pub(crate) fn refused(error: &OfflineError) -> CommandError {
    let exit = match error {
        OfflineError::NoNode { .. } | OfflineError::NoLog { .. } => ExitKind::Usage,
        OfflineError::Occupied { .. }
        | OfflineError::NotTheOwner { .. }
        | OfflineError::WrongCluster { .. }
        | OfflineError::NotAMember { .. }
        | OfflineError::Replaced { .. }
        | OfflineError::Formed { .. }
        | OfflineError::Identity(_)
        | OfflineError::Archive(ArchiveError::Exists { .. }) => ExitKind::Conflict,
        OfflineError::Archive(_)
        | OfflineError::Log(_)
        | OfflineError::Snapshots(_)
        | OfflineError::Io { .. }
        | OfflineError::Hole { .. }
        | OfflineError::Apply { .. }
        | OfflineError::Image(_)
        | OfflineError::Refound(_) => ExitKind::Failed,
    };
    CommandError::new(exit, error.to_string())
}

/// The same for an archive.
pub(super) fn refused_archive(error: ArchiveError) -> CommandError {
    refused(&error.into())
}

/// As JSON.
pub(super) fn to_json(value: &impl serde::Serialize) -> Result<Value, CommandError> {
    serde_json::to_value(value)
        .map_err(|error| CommandError::failed(format!("cannot write the output: {error}")))
}

/// A state, for human readers.
pub(super) fn state(state: &ArchiveSummary) -> Vec<(&'static str, String)> {
    let members: Vec<String> = state
        .members
        .iter()
        .map(|member| match member.raft_id {
            Some(raft_id) => {
                let learner = if member.voter { "" } else { ", no vote" };
                format!("{} (Raft id {raft_id}{learner})", member.name)
            }
            None => format!("{} (expected)", member.name),
        })
        .collect();
    vec![
        ("cluster", state.cluster_id.clone().unwrap_or_default()),
        ("index", format!("{} (term {})", state.index, state.term)),
        ("members", members.join(", ")),
        ("holds", format!("{} tenants, {} clients, {} keys", state.tenants, state.clients, state.keys)),
        ("state hash", state.state_hash.clone()),
    ]
}

/// Names and values in aligned lines.
pub(super) fn lines(lines: &[(&str, String)]) -> String {
    pairs(lines)
}

/// Tells which file was written.
pub(super) fn wrote(
    file: &str,
    size: usize,
    summary: &ArchiveSummary,
) -> Result<(Value, String), CommandError> {
    let mut shown = vec![("wrote", file.to_owned()), ("size", format!("{size} bytes"))];
    shown.extend(state(summary));
    Ok((json!({ "file": file, "size": size, "state": to_json(summary)? }), lines(&shown)))
}
