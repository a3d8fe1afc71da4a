//! Turns the errors of the store into those of a command. Both types belong to other crates, which rules out `From`.

use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_store::StoreError;

pub(crate) trait OrFail<T> {
    fn or_fail(self) -> Result<T, CommandError>;
}

impl<T> OrFail<T> for Result<T, StoreError> {
    fn or_fail(self) -> Result<T, CommandError> {
        self.map_err(|error| store_failure(&error))
    }
}

pub(crate) fn store_failure(error: &StoreError) -> CommandError {
    let exit = if error.reason().is_some() { ExitKind::Unavailable } else { ExitKind::Failed };
    CommandError::new(exit, error.with_detail())
}
