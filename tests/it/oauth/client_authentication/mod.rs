//! Clients that authenticate without a secret.

mod assertion;
mod spiffe;
pub(crate) mod workload;
