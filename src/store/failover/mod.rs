//! Carries requests over a failover of PostgreSQL.
//!
//! A watcher for each database in use commits probes, finds the primary and publishes the database's status. A request
//! that an outage interrupts waits for that status, and runs again unless it has had an effect.
//!
//! 1. `watcher` commits a probe every second. When that fails, it searches the DSN's hosts, and the pool refuses connections
//!    until one of them commits.
//! 2. The store notes in the task's `RequestScope` whether an outage interrupted the request, and whether it has committed.
//! 3. `src/http/server/middleware/failover.rs` lets an interrupted request without an effect wait, and runs it again.
//! 4. `src/store/pg/databases/commit_probes.rs` turns the gaps between probes into a longer overlap for refresh tokens.
//!
//! `docs/operate/database-failover.md` has the limits.
//!
//! `src/service/health/` notices a new primary that lacks commits.

mod primary_search;
mod queue;
mod request_scope;
mod site_lag;
mod status;
mod waiting_line;
mod watcher;

pub use queue::{FailoverSettings, RepetitionTurn};
pub use request_scope::RequestScope;
pub use status::DatabaseWatch;
