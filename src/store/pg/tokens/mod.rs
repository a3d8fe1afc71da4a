//! Whether an access token is still valid. It has no row, so these read its session and the revocations.

pub mod client_revocations;
pub mod denied_jtis;
pub mod status;
pub mod status_with_roles;
