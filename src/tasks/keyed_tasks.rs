//! Work in the background, with at most one running task for each key.

use std::collections::HashSet;
use std::fmt::Debug;
use std::hash::Hash;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::FutureExt as _;
use tokio_util::task::TaskTracker;

use crate::TaskContext;

/// Tasks that serve all tenants, at most one for each key. A panic frees the key, and is logged.
///
/// The owner's job must await [`Self::shutdown`] when the node stops.
#[derive(Debug)]
pub struct KeyedTasks<K>(Arc<KeyedTasksParts<K>>);

#[derive(Debug)]
struct KeyedTasksParts<K> {
    busy: Mutex<HashSet<K>>,
    tracker: TaskTracker,
}

/// The right to run the task of a key. The key is free again when this is dropped.
#[derive(Debug)]
pub struct KeyClaim<K: Eq + Hash> {
    tasks: Arc<KeyedTasksParts<K>>,
    key: K,
}

impl<K> Default for KeyedTasks<K> {
    fn default() -> Self {
        Self(Arc::new(KeyedTasksParts { busy: Mutex::default(), tracker: TaskTracker::new() }))
    }
}

impl<K: Clone + Eq + Hash> KeyedTasks<K> {
    /// `None` while the key is busy.
    pub fn claim(&self, key: K) -> Option<KeyClaim<K>> {
        let is_free = self.0.lock_busy().insert(key.clone());
        is_free.then(|| KeyClaim { tasks: Arc::clone(&self.0), key })
    }

    /// Whether the key is claimed, or its task is running.
    pub fn is_busy(&self, key: &K) -> bool {
        self.0.lock_busy().contains(key)
    }

    /// Whether the shutdown has begun. A task should then begin no further work.
    pub fn is_stopping(&self) -> bool {
        self.0.tracker.is_closed()
    }

    /// Waits until no task runs. The caller cancels the tasks first, or limits the time.
    pub async fn shutdown(&self) {
        self.0.tracker.close();
        self.0.tracker.wait().await;
    }
}

impl<K> KeyedTasksParts<K> {
    fn lock_busy(&self) -> MutexGuard<'_, HashSet<K>> {
        self.busy.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<K: Clone + Debug + Eq + Hash + Send + 'static> KeyClaim<K> {
    /// The claimed key.
    pub fn key(&self) -> &K {
        &self.key
    }

    /// Runs `work` in a new task, and then frees the key.
    pub fn spawn(self, work: impl Future<Output = ()> + Send + 'static) {
        self.spawn_then(work, |(), claim| drop(claim));
    }

    /// Runs `work` in a new task, and gives its output and this claim to `finish`. That can spawn again, or choose the
    /// moment at which the key becomes free.
    pub fn spawn_then<T: Send + 'static>(
        self,
        work: impl Future<Output = T> + Send + 'static,
        finish: impl FnOnce(T, Self) + Send + 'static,
    ) {
        let (tracker, key) = (self.tasks.tracker.clone(), self.key.clone());
        // Boxed, because each wrapper would copy the whole future.
        let work = Box::pin(work);
        let run = async move {
            let output = work.await;
            finish(output, self);
        };
        tracker.spawn(TaskContext::all_tenants().enter(async move {
            if AssertUnwindSafe(run).catch_unwind().await.is_err() {
                tracing::error!(?key, "a background task panicked");
            }
        }));
    }
}

impl<K: Eq + Hash> Drop for KeyClaim<K> {
    fn drop(&mut self) {
        self.tasks.lock_busy().remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::pin::pin;

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn a_key_has_one_task_and_the_shutdown_waits_for_it() {
        let tasks = KeyedTasks::<&str>::default();
        let (release, released) = oneshot::channel::<()>();
        tasks.claim("acme").unwrap().spawn(async move { released.await.unwrap() });
        assert!(tasks.claim("acme").is_none());
        assert!(tasks.is_busy(&"acme"));
        drop(tasks.claim("other").unwrap());
        assert!(!tasks.is_busy(&"other"));

        let mut shutdown = pin!(tasks.shutdown());
        assert!(futures::poll!(&mut shutdown).is_pending());
        assert!(tasks.is_stopping());
        release.send(()).unwrap();
        shutdown.await;
        assert!(!tasks.is_busy(&"acme"));
    }

    #[tokio::test]
    async fn a_panic_frees_the_key() {
        fn fail() {
            panic!("planted");
        }
        let tasks = KeyedTasks::<&str>::default();
        tasks.claim("work").unwrap().spawn(async { fail() });
        tasks.claim("finish").unwrap().spawn_then(ready(()), |(), _claim| fail());
        tasks.shutdown().await;
        assert!(!tasks.is_busy(&"work") && !tasks.is_busy(&"finish"));
    }

    #[tokio::test]
    async fn a_task_sees_all_tenants_and_can_pass_its_key_on() {
        let tasks = KeyedTasks::<&str>::default();
        let (send, mut received) = oneshot::channel();
        tasks.claim("acme").unwrap().spawn_then(async { TaskContext::host_slug() }, move |host, claim| {
            claim.spawn(async move { send.send(host).unwrap() });
        });
        tasks.shutdown().await;
        assert_eq!(received.try_recv().unwrap(), None);
    }
}
