//! The statements of administrators on many accounts: search, import, export and statistics.

pub mod admin_changes;
pub mod bulk_export;
pub mod criteria;
pub mod export;
pub mod import;
pub mod import_states;
pub(super) mod last_uses;
pub mod leaver_evidence;
mod name_places;
mod reach;
pub mod search;
pub mod sorting;
pub mod stats;
pub mod summaries;
mod total;
