//! Turns a file of users that another system has exported into the accounts that the import route takes. The command line
//! and the console both use it.

mod cells;
mod closed;
mod columns;
mod csv_header;
mod dry_run;
mod expiries;
mod json_records;
mod keycloak;
mod lines;
mod records;

pub use columns::{ColumnChoice, Columns};
pub use dry_run::DryRunMemory;
pub use records::{UserRecord, UserRecords};
