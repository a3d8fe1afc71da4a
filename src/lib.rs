//! hellojohn: a multi-tenant identity provider with a replicated control plane.
//!
//! This crate is the top layer: it builds a node from the crates beside it, and joins their commands into one command line.

pub mod boot;
pub mod commands;
pub mod jobs;

use hellojohn_domain::runtime::build_info::BuildInfo;

/// This build. `build.rs` finds the commit.
pub const BUILD: BuildInfo = BuildInfo {
    version: env!("CARGO_PKG_VERSION"),
    commit: env!("BUILD_COMMIT"),
    format: hellojohn_control::FORMAT,
};
