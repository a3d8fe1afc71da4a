//! Tests for `scripts/test --all`: they take long, or need more than PostgreSQL and Redis.

#![expect(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests fail the test")]

mod applications;
mod browser;
mod chart;
mod cluster;
mod import_round_trip;
mod interop;
mod ldap;
mod pictures;
mod poolers;
mod prometheus;
