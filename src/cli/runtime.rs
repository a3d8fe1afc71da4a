//! The runtime of a command.

use crate::error::{CommandError, ExitKind};

/// Runs a command to its end. Call it in the command's own crate: a future is compiled in the crate that polls it.
pub fn block_on(
    command: impl Future<Output = Result<ExitKind, CommandError>>,
) -> Result<ExitKind, CommandError> {
    runtime()?.block_on(command)
}

/// A small runtime for a command.
pub fn runtime() -> Result<tokio::runtime::Runtime, CommandError> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(|error| CommandError::failed(format!("threads cannot be started: {error}")))
}
