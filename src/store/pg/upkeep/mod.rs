//! The turns of jobs, the progress of bulk changes, and the deletion of expired rows.
//!
//! `DeletionClock` in `src/service/health/` gives the time by which rows count as expired.

pub mod bulk_actions;
pub mod bulk_changes;
pub mod bulk_tasks;
pub(super) mod due_work;
pub mod expired_rows;
pub mod jobs;
pub(super) mod unknown_tenants;
pub(super) mod with_tokens;
