//! The correlation id of the running request. Its events, its audit rows and its writes to the control plane carry it.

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

/// For records that have the request id already.
pub(crate) fn unless_request_id(request_id: &str) -> Option<String> {
    current().filter(|id| **id != *request_id).map(|id| id.to_string())
}
