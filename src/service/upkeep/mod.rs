pub(crate) mod access_cleanup;
pub(crate) mod audit_copy;
pub(crate) mod closed_sessions;
mod group_cleanup;
mod removed_sources;
pub(crate) mod sweep;
pub(crate) mod token_revocation;

pub use self::audit_copy::AuditCopy;
pub use self::token_revocation::{DeletedDocument, TokenCleanup};
