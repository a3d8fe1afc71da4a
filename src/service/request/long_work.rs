//! Keeps the parsing of large messages from outside off the threads that answer requests.

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;

/// A smaller message takes about a millisecond, and waits for no large one.
const LARGE_BYTES: usize = 32 * 1024;
/// Large messages in work at a time. The time limit of its request ends the wait of another.
static TURNS: Semaphore = Semaphore::const_new(2);

/// Runs `work` on a message of this many bytes.
pub(crate) async fn parse_message<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes < LARGE_BYTES || Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread {
        return work();
    }
    let _turn = TURNS.acquire().await;
    tokio::task::block_in_place(work)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_beside_a_large_message() {
        let parsing = tokio::spawn(parse_message(LARGE_BYTES, || {
            let (send, receive) = mpsc::channel();
            let _other = tokio::spawn(async move { send.send(()) });
            receive.recv_timeout(Duration::from_secs(30))
        }));
        assert_eq!(parsing.await.unwrap(), Ok(()));
    }
}
