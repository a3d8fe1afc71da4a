//! What a task knows without an argument, and how work runs in the background.
//!
//! [`TaskContext`] is the only task-local value. The store, the cluster, the services and HTTP all use this crate, so it
//! uses none of them.

mod context;

pub use context::{ErasedRequestScope, TaskContext};
