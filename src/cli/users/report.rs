//! The result of an import: counts, and each refused line with its reason.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};

use hellojohn_api::operations::import::LineProblem;
use serde::Serialize;
use serde_json::{Value, json};

use super::progress::ImportProgress;
use crate::context::CommandContext;
use crate::error::CommandError;
use crate::terminal::{Output, pairs};

#[derive(Serialize)]
struct RefusedLine<'a> {
    line: u64,
    field: &'a str,
    code: &'a str,
    message: &'a str,
}

/// Counts of lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct LineCounts {
    pub(crate) created: u64,
    pub(crate) updated: u64,
    pub(crate) unchanged: u64,
    pub(crate) refused: u64,
}

impl LineCounts {
    pub(super) fn lines(self) -> u64 {
        self.created + self.updated + self.unchanged + self.refused
    }

    pub(crate) fn in_words(self, dry_run: bool) -> String {
        let would = if dry_run { "would be " } else { "" };
        let updated =
            if self.updated == 0 { String::new() } else { format!("{} {would}updated, ", self.updated) };
        format!(
            "{} {would}created, {updated}{} unchanged, {} {would}refused",
            self.created, self.unchanged, self.refused
        )
    }
}

/// The report of one import.
pub(super) struct ImportReport {
    pub(super) counts: LineCounts,
    file: Option<(PathBuf, BufWriter<File>)>,
}

impl ImportReport {
    /// Refusals go into `file`, else to standard error.
    pub(super) fn new(file: Option<&Path>, input: &Path) -> Result<Self, CommandError> {
        let Some(path) = file else { return Ok(Self { counts: LineCounts::default(), file: None }) };
        let same = |one: &Path, other: &Path| matches!((one.canonicalize(), other.canonicalize()), (Ok(one), Ok(other)) if one == other);
        if same(path, input) {
            return Err(CommandError::usage("--report names the file that is imported"));
        }
        let file = File::create(path).map_err(|error| {
            CommandError::usage(format!("cannot write {}", path.display())).because(error.to_string())
        })?;
        Ok(Self { counts: LineCounts::default(), file: Some((path.to_owned(), BufWriter::new(file))) })
    }

    /// Tells why a line is no account.
    pub(super) fn refuse(
        &mut self,
        line: u64,
        reasons: &[LineProblem],
        progress: &ImportProgress,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        self.counts.refused += 1;
        for LineProblem { field, code, message } in reasons {
            let refusal = serde_json::to_string(&RefusedLine { line, field, code, message })
                .map_err(|error| CommandError::failed(error.to_string()))?;
            match (&mut self.file, context.terminal.output()) {
                (Some((path, file)), _) => {
                    writeln!(file, "{refusal}").map_err(|error| unwritten(path, &error))?;
                }
                (None, Output::Json) => progress.aside(|| context.terminal.note(&refusal)),
                (None, Output::Human) => {
                    let at = if field.is_empty() { String::new() } else { format!("{field}: ") };
                    progress.aside(|| context.terminal.note(&format!("line {line}: {at}{message} [{code}]")));
                }
            }
        }
        Ok(())
    }

    /// Flushes what was written so far.
    pub(super) fn flush(&mut self) -> Result<(), CommandError> {
        match &mut self.file {
            Some((path, file)) => file.flush().map_err(|error| unwritten(path, &error)),
            None => Ok(()),
        }
    }

    /// The summary.
    pub(super) fn show(
        &self,
        dry_run: bool,
        left_out: &BTreeSet<String>,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let LineCounts { created, updated, unchanged, refused } = self.counts;
        let path = self.file.as_ref().map(|(path, _)| path.display().to_string());
        let mut document = json!({
            "lines": self.counts.lines(), "created": created, "updated": updated, "unchanged": unchanged, "refused": refused,
            "dry_run": dry_run, "report": path.clone().map_or(Value::Null, Value::String),
        });
        if let Some(members) = document.as_object_mut().filter(|_| !left_out.is_empty()) {
            members.insert("columns_left_out".to_owned(), json!(left_out));
        }
        context.terminal.show(&document, || {
            let would = if dry_run { "would be " } else { "" };
            pairs(&[
                ("lines", self.counts.lines().to_string()),
                (&format!("{would}created"), created.to_string()),
                (&format!("{would}updated"), if updated == 0 { String::new() } else { updated.to_string() }),
                ("unchanged", unchanged.to_string()),
                (&format!("{would}refused"), refused.to_string()),
                ("columns left out", left_out.iter().cloned().collect::<Vec<_>>().join(", ")),
                ("report", path.unwrap_or_default()),
            ])
        })
    }
}

fn unwritten(path: &Path, error: &std::io::Error) -> CommandError {
    CommandError::failed(format!("cannot write {}", path.display())).because(error.to_string())
}
