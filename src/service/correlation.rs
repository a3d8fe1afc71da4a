//! The correlation id of the running request. Its events and its writes to the control plane carry it.

use std::sync::Arc;

tokio::task_local! {
    static CURRENT: Option<Arc<str>>;
}

/// Runs `work` with this correlation id.
pub fn scope<F: Future>(id: Option<Arc<str>>, work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(id, work)
}

/// `None` in a job.
pub fn current() -> Option<Arc<str>> {
    CURRENT.try_with(Clone::clone).ok().flatten()
}
