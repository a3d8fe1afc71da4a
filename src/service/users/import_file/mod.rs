//! Turns a file of people that another system has exported into the accounts that the import route takes. The command line
//! and the console both use it.

mod answer;
mod cells;
mod closed;
mod columns;
mod csv_header;
mod dry_run;
mod json_records;
mod keycloak;
mod lines;
mod records;

pub use answer::{ImportAnswer, LineResult, LineStatus};
pub use columns::{ColumnChoice, Columns};
pub use dry_run::DryRunMemory;
pub use records::{UserRecord, UserRecords};
use serde::{Deserialize, Serialize};

/// Why a line was refused, as the server or this program says it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LineProblem {
    pub field: String,
    pub code: String,
    pub message: String,
}

impl LineProblem {
    /// A problem of the whole line.
    pub fn of_line(code: &str, message: &str) -> Self {
        Self { field: String::new(), code: code.to_owned(), message: message.to_owned() }
    }
}
