//! Keys, secrets and certificates in a running cluster.

mod certificates;
mod master_keys;
mod rotation;
mod secrets;
