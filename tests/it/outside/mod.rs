//! Tests with the programs of other projects. CI runs the folders named `smoke` and `linters`.

#![expect(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests fail the test")]

mod applications;
mod browser;
mod deployments;
mod interop;
mod ldap;
mod storage;
