//! hellojohn: a multi-tenant identity provider with a replicated control plane.
//!
//! This crate is the top layer: it builds a node from the crates beside it, and has the command line.

pub mod boot;
pub mod cli;
pub mod jobs;
