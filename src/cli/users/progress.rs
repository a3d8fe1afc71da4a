//! Progress of an import: a bar on a terminal, a line now and then elsewhere, nothing with JSON output.

use std::io::IsTerminal as _;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

use super::report::LineCounts;
use crate::context::CommandContext;
use crate::terminal::Output;

/// Pause between two lines where there is no terminal.
const EVERY: Duration = Duration::from_secs(10);

/// What is shown of the progress.
pub(super) enum ImportProgress {
    Bar(ProgressBar),
    Lines { last: Instant },
    Nothing,
}

impl ImportProgress {
    /// For an input of `bytes`, where that is known.
    pub(super) fn new(bytes: Option<u64>, context: &CommandContext<'_>) -> Self {
        match context.terminal.output() {
            Output::Json => Self::Nothing,
            Output::Human if !std::io::stderr().is_terminal() => Self::Lines { last: Instant::now() },
            Output::Human => {
                let (bar, form) = match bytes {
                    Some(bytes) => {
                        (ProgressBar::new(bytes), "{bar:24} {bytes}/{total_bytes}, {eta} left: {msg}")
                    }
                    None => (ProgressBar::new_spinner(), "{spinner} {bytes}, {elapsed}: {msg}"),
                };
                // The template is a constant, so this does not fail; the usual bar would do as well.
                Self::Bar(bar.with_style(
                    ProgressStyle::with_template(form).unwrap_or_else(|_| ProgressStyle::default_bar()),
                ))
            }
        }
    }

    /// Advances by the processed bytes.
    pub(super) fn at(
        &mut self,
        byte: u64,
        counts: LineCounts,
        dry_run: bool,
        context: &mut CommandContext<'_>,
    ) {
        match self {
            Self::Bar(bar) => {
                bar.set_message(counts.in_words(dry_run));
                bar.set_position(byte);
            }
            Self::Lines { last } if last.elapsed() >= EVERY => {
                *last = Instant::now();
                context.terminal.note(&format!(
                    "{} lines so far: {}",
                    counts.lines(),
                    counts.in_words(dry_run)
                ));
            }
            Self::Lines { .. } | Self::Nothing => {}
        }
    }

    /// Hides the bar while `write` writes to the terminal.
    pub(super) fn aside(&self, write: impl FnOnce()) {
        match self {
            Self::Bar(bar) => bar.suspend(write),
            Self::Lines { .. } | Self::Nothing => write(),
        }
    }

    /// Takes the bar away.
    pub(super) fn end(&self) {
        if let Self::Bar(bar) = self {
            bar.finish_and_clear();
        }
    }
}
