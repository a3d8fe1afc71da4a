//! Runs a task on many databases, some of which may be down.

use std::time::Duration;

use futures::StreamExt as _;

use crate::{Error, Result};

/// Number of databases at the same time.
const AT_ONCE: usize = 16;
/// Time limit for one database. The next run continues.
const LIMIT: Duration = Duration::from_secs(60);

/// Runs `work` for each of `items`, several at once, so that a slow one does not delay the others.
///
/// # Errors
/// The error of the first item that failed, after all were tried, so that repeated runs return the same error.
pub(super) async fn run_on_each<T, F>(items: impl IntoIterator<Item = T>, work: impl Fn(T) -> F) -> Result<()>
where
    F: Future<Output = Result<()>>,
{
    let started = items.into_iter().enumerate().map(|(place, item)| {
        let run = tokio::time::timeout(LIMIT, work(item));
        async move { (place, run.await.unwrap_or_else(|_| Err(too_long()))) }
    });
    let mut done = futures::stream::iter(started).buffer_unordered(AT_ONCE);
    let mut first: Option<(usize, Error)> = None;
    while let Some((place, result)) = done.next().await {
        if let Err(error) = result
            && first.as_ref().is_none_or(|(earlier, _)| place < *earlier)
        {
            first = Some((place, error));
        }
    }
    first.map_or(Ok(()), |(_, error)| Err(error))
}

fn too_long() -> Error {
    Error::storage_unavailable(format_args!("a job was not done with a database within {LIMIT:?}"))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_hanging_database_delays_no_other_and_the_first_error_is_returned() {
        let (done, now, most) = (AtomicUsize::new(0), AtomicUsize::new(0), AtomicUsize::new(0));
        let result = run_on_each(0..100, |item: usize| {
            let (done, now, most) = (&done, &now, &most);
            async move {
                most.fetch_max(now.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
                if item == 2 {
                    // Like a database behind a firewall, which never answers.
                    return std::future::pending().await;
                }
                let pause = Duration::from_secs(if item == 1 { 10 } else { 1 });
                tokio::time::sleep(pause).await;
                now.fetch_sub(1, Ordering::Relaxed);
                done.fetch_add(1, Ordering::Relaxed);
                if item == 1 || item == 50 { Err(Error::internal(item)) } else { Ok(()) }
            }
        });
        let began = tokio::time::Instant::now();
        assert_eq!(result.await.unwrap_err().private_context(), Some("1"));
        assert_eq!((done.load(Ordering::Relaxed), most.load(Ordering::Relaxed)), (99, AT_ONCE));
        assert_eq!(began.elapsed().as_secs(), LIMIT.as_secs());
    }
}
