//! What a task knows without an argument, and how work runs in the background.
//!
//! [`TaskContext`] is the only task-local value. [`KeyedTasks`] runs the work that jobs leave to the background. The
//! store, the cluster, the services and HTTP all use this crate, so it uses none of them.

mod context;
mod keyed_tasks;

pub use context::{ErasedRequestScope, TaskContext};
pub use keyed_tasks::{KeyClaim, KeyedTasks};
