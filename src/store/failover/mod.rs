//! Carries requests over a failover of PostgreSQL.
//!
//! A watcher for each database in use commits probes, finds the primary and publishes the database's status. A request
//! that an outage interrupts waits for that status, and runs again unless it has had an effect.

mod primary_search;
mod queue;
mod request_scope;
mod status;
mod waiting_line;
mod watcher;

pub use queue::{FailoverSettings, RepetitionTurn};
pub use request_scope::RequestScope;
pub use status::DatabaseWatch;
