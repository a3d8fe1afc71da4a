//! The context of the running task: the tenants that it sees, and the request that it serves.
//!
//! A spawned task inherits no context. It declares that it serves [all tenants](TaskContext::all_tenants), or its request
//! [carries](TaskContext::carry) its own context into it. Otherwise it panics when it asks for its tenants.
//!
//! Code outside any task is the process itself, and sees all tenants. That is the future of `main` or of a test, and a
//! plain thread. The closure of `spawn_blocking` is a task.

use std::any::Any;
use std::sync::Arc;

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use tokio::task::JoinHandle;
use tracing::Instrument as _;

tokio::task_local! {
    static CURRENT: TaskContext;
}

/// The content of the store's `RequestScope`, which this crate cannot name.
pub type ErasedRequestScope = Arc<dyn Any + Send + Sync>;

/// What a task knows without an argument. Cheap to clone.
#[derive(Debug, Clone)]
pub struct TaskContext {
    tenants: VisibleTenants,
    correlation_id: Option<Arc<str>>,
    request_scope: Option<ErasedRequestScope>,
}

#[derive(Debug, Clone)]
enum VisibleTenants {
    /// The task has no context. Entering another field must not give it any tenant.
    Undeclared,
    All,
    Host(Arc<Tenant>),
}

impl TaskContext {
    /// The context of a job, and of a request before its host is known.
    pub fn all_tenants() -> Self {
        Self::outside_request(VisibleTenants::All)
    }

    /// A copy of the running context. Enter it in the same expression, because it does not follow later changes.
    pub fn current() -> Self {
        CURRENT.try_with(Self::clone).unwrap_or_else(|_| Self::outside_request(VisibleTenants::by_default()))
    }

    fn outside_request(tenants: VisibleTenants) -> Self {
        Self { tenants, correlation_id: None, request_scope: None }
    }

    /// The same at the domain of this tenant. `None` stands for any other host, which shows all tenants.
    #[must_use]
    pub fn with_host_tenant(self, tenant: Option<Arc<Tenant>>) -> Self {
        Self { tenants: tenant.map_or(VisibleTenants::All, VisibleTenants::Host), ..self }
    }

    /// The same with this correlation id.
    #[must_use]
    pub fn with_correlation_id(self, id: Arc<str>) -> Self {
        Self { correlation_id: Some(id), ..self }
    }

    /// For the store's `RequestScope`.
    #[must_use]
    pub fn with_request_scope(self, request_scope: Option<ErasedRequestScope>) -> Self {
        Self { request_scope, ..self }
    }

    /// Keeps only the tenants, for work that goes on after the response.
    #[must_use]
    pub fn without_request(self) -> Self {
        Self::outside_request(self.tenants)
    }

    /// Runs `work` in this context.
    pub fn enter<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }

    /// Runs `work` in a new task with this context.
    pub fn spawn<F>(self, work: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        tokio::spawn(self.enter(work))
    }

    /// Gives `work` the running context and span, for a request that goes on in another task.
    pub fn carry<F: Future>(work: F) -> impl Future<Output = F::Output> {
        Self::current().enter(work).in_current_span()
    }

    /// The tenant at whose own domain the request arrived. `None` at any other host, and in a job.
    ///
    /// `ControlPlane::view` shows such a request no other tenant. Every use case finds its tenant there, whether a path, a
    /// body, a cookie or a token names it. So none of them needs a check of its own.
    ///
    /// # Panics
    /// In a task without a context.
    #[expect(clippy::panic, reason = "any other result would show a tenant's request all tenants, or none")]
    pub fn host_tenant() -> Option<Arc<Tenant>> {
        let tenants = CURRENT.try_with(|context| context.tenants.clone());
        match tenants.unwrap_or_else(|_| VisibleTenants::by_default()) {
            VisibleTenants::All => None,
            VisibleTenants::Host(tenant) => Some(tenant),
            VisibleTenants::Undeclared => panic!(
                "this task has no TaskContext, so its tenants are unknown; wrap its future in `TaskContext::carry(..)` if \
                 it continues a request, or in `TaskContext::all_tenants().enter(..)` if it is a job"
            ),
        }
    }

    /// The slug of [`Self::host_tenant`].
    pub fn host_slug() -> Option<Slug> {
        Self::host_tenant().map(|tenant| tenant.slug.clone())
    }

    /// The id that the request's events, audit rows and writes to the control plane carry. `None` in a job.
    pub fn correlation_id() -> Option<Arc<str>> {
        CURRENT.try_with(|context| context.correlation_id.clone()).ok().flatten()
    }

    /// The correlation id, for records that have the request id already.
    pub fn correlation_id_other_than(request_id: &str) -> Option<String> {
        Self::correlation_id().filter(|id| **id != *request_id).map(|id| id.to_string())
    }

    /// For the store's `RequestScope`. `None` in a job.
    pub fn read_request_scope<T>(read: impl FnOnce(&ErasedRequestScope) -> Option<T>) -> Option<T> {
        CURRENT.try_with(|context| context.request_scope.as_ref().and_then(read)).ok().flatten()
    }
}

impl VisibleTenants {
    /// What code sees that has entered no context.
    fn by_default() -> Self {
        if tokio::task::try_id().is_some() { Self::Undeclared } else { Self::All }
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_control::Timestamp;

    use super::*;

    type Fields = (Option<Slug>, Option<Arc<str>>, Option<u8>);

    fn acme() -> Slug {
        Slug::parse("acme").unwrap()
    }

    fn request_at_acme() -> TaskContext {
        TaskContext::all_tenants()
            .with_host_tenant(Some(Arc::new(Tenant::new(acme(), Timestamp::default()))))
            .with_correlation_id("order-7".into())
            .with_request_scope(Some(Arc::new(7_u8)))
    }

    fn read_fields() -> Fields {
        let scope = TaskContext::read_request_scope(|scope| scope.downcast_ref::<u8>().copied());
        (TaskContext::host_slug(), TaskContext::correlation_id(), scope)
    }

    #[tokio::test]
    async fn the_process_and_its_jobs_see_all_tenants() {
        assert_eq!(read_fields(), (None, None, None));
        assert_eq!(std::thread::spawn(read_fields).join().unwrap(), (None, None, None));
        for context in [TaskContext::all_tenants(), TaskContext::current()] {
            assert_eq!(context.spawn(async { read_fields() }).await.unwrap(), (None, None, None));
        }
    }

    #[tokio::test]
    async fn a_task_without_a_context_gets_no_tenants() {
        let spawning = async {
            let plain = tokio::spawn(async { read_fields() });
            let blocking = tokio::task::spawn_blocking(read_fields);
            let with_one_field = tokio::spawn(async {
                TaskContext::current().with_request_scope(None).enter(async { read_fields() }).await
            });
            [plain, blocking, with_one_field]
        };
        for task in request_at_acme().enter(spawning).await {
            assert!(task.await.unwrap_err().is_panic());
        }
        assert_eq!(tokio::spawn(async { TaskContext::correlation_id() }).await.unwrap(), None);
    }

    #[tokio::test]
    async fn a_request_takes_its_context_into_another_task() {
        let request = async {
            let carried = tokio::spawn(TaskContext::carry(async { read_fields() }));
            assert_eq!(carried.await.unwrap(), (Some(acme()), Some("order-7".into()), Some(7)));
            let later = TaskContext::current().without_request().spawn(async { read_fields() });
            assert_eq!(later.await.unwrap(), (Some(acme()), None, None));
            assert_eq!(TaskContext::correlation_id_other_than("order-7"), None);
            assert_eq!(TaskContext::correlation_id_other_than("other").as_deref(), Some("order-7"));
        };
        request_at_acme().enter(request).await;
    }
}
