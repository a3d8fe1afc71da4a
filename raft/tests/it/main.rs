//! Tests of the public interface of the replication crate.

mod cluster;
mod faults;
mod harness;
mod learners;
mod links;
mod log;
mod log_types;
mod projection;
mod snapshot;
