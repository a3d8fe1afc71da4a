mod administration;
mod identities;
pub(crate) mod last_backup;
mod move_job;
mod moves;
mod replaced_secrets;
mod restore_tenant;

pub use self::last_backup::LastBackup;
