//! The turns of jobs, and the deletion of expired rows.

pub mod expired_rows;
pub mod jobs;
pub(super) mod unknown_tenants;
