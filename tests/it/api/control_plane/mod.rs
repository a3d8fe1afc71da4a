//! Administration, discovery and health of one node.

mod attack;
mod cleanup;
mod clients;
mod health;
mod idempotency;
mod keys;
mod process;
mod snapshot;
mod tenants;
mod well_known;
