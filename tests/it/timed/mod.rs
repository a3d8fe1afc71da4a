//! Tests that measure time. They need a quiet machine, and run one at a time.

#![expect(clippy::unwrap_used, reason = "helpers of tests fail the test")]

mod learners;
mod organizations;
mod predictions;
