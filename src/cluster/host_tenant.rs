//! The tenant at whose own domain the running task was asked for.
//!
//! [`ControlPlane::view`](crate::ControlPlane::view) shows such a task no other tenant. Every use case finds its tenant
//! there, whether a path, a body, a cookie or a token names it. So none of them needs a check of its own.

use std::sync::Arc;

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;

tokio::task_local! {
    static CURRENT: Option<Arc<Tenant>>;
}

/// Runs `work` at the domain of this tenant. A request that goes on in another task must pass [`current`] on.
pub fn scope<F: Future>(tenant: Option<Arc<Tenant>>, work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(tenant, work)
}

/// `None` at any other host, and in a job.
pub fn current() -> Option<Arc<Tenant>> {
    CURRENT.try_with(Clone::clone).ok().flatten()
}

/// The slug of [`current`].
pub fn slug() -> Option<Slug> {
    current().map(|tenant| tenant.slug.clone())
}
