//! The command line.

#![expect(clippy::unwrap_used, clippy::panic, reason = "helpers of tests fail the test")]

mod files;
pub(crate) mod import;
pub(crate) mod import_round_trip;
mod login;
mod presets;
mod recommended;
mod seed;
mod usernames;
