//! Hedged calls: two connections to one peer, for calls that may be carried out twice.
//!
//! A lost packet delays everything behind it on its connection until the kernel sends it again: 200 ms at
//! first, and twice as long each further time. So a call that takes longer than usual is repeated over the
//! other connection, and the first answer counts, whichever request it belongs to. The first request is not
//! abandoned: a peer whose disk stalls still gets the whole time limit to answer it. See [`super::retry_timer`]
//! for the delay.
//!
//! The peer may carry out the requests of the two connections in either order. Appends allow that: within a
//! term a leader's log only grows, so a late append names entries that the follower has or can take, and an
//! append of an older term is refused.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, timeout_at};

use super::client::{PeerCallError, PeerClient};
use super::metrics::count_repeated;
use super::retry_timer::RetryTimer;
use super::rpc::RpcKind;

/// Makes hedged calls; see the module.
#[derive(Debug)]
pub(super) struct HedgedClient {
    connections: [PeerClient; 2],
    state: Mutex<HedgeState>,
}

#[derive(Debug, Default)]
struct HedgeState {
    patience: RetryTimer,
    /// Whether the next call starts with the second connection: the last answer came over it, or a call that
    /// started with the first got none.
    second: bool,
}

impl HedgedClient {
    /// Two clients of the same peer. Does not connect; the second does when it is first needed.
    pub(super) fn new(connections: [PeerClient; 2]) -> Self {
        Self { connections, state: Mutex::default() }
    }

    pub(super) fn name(&self) -> &str {
        let [first, _] = &self.connections;
        first.name()
    }

    /// Whether answers come in, however late they are.
    pub(super) fn gets_answers(&self) -> bool {
        self.connections.iter().any(PeerClient::gets_answers)
    }

    /// Sends one request, repeats it if the answer is late, and waits at most `within` for the first answer.
    pub(super) async fn call(
        &self,
        kind: RpcKind,
        payload: Bytes,
        within: Duration,
    ) -> Result<Bytes, PeerCallError> {
        let deadline = Instant::now() + within;
        let (mut second, mut wait) = self.with(|state| {
            let begin = state.second;
            state.second = !begin;
            (begin, state.patience.wait(payload.len()))
        });
        let mut asked = FuturesUnordered::new();
        loop {
            asked.push(self.ask(second, kind, payload.clone(), deadline));
            let again = deadline.min(Instant::now() + wait);
            while let Ok(Some(result)) = timeout_at(again, asked.next()).await {
                // After a failure the other requests may still be answered.
                if result.is_ok() || asked.is_empty() {
                    return result;
                }
            }
            if Instant::now() >= deadline {
                return Err(PeerCallError::Timeout);
            }
            self.with(|state| state.patience.record_timeout());
            count_repeated(kind);
            (second, wait) = (!second, wait.saturating_mul(2));
        }
    }

    async fn ask(
        &self,
        second: bool,
        kind: RpcKind,
        payload: Bytes,
        deadline: Instant,
    ) -> Result<Bytes, PeerCallError> {
        let asked = Instant::now();
        let [first_connection, second_connection] = &self.connections;
        let connection = if second { second_connection } else { first_connection };
        let result = connection.call(kind, payload, deadline.saturating_duration_since(asked)).await;
        if result.is_ok() {
            self.with(|state| {
                state.patience.record_answer(asked.elapsed());
                state.second = second;
            });
        }
        result
    }

    fn with<T>(&self, change: impl FnOnce(&mut HedgeState) -> T) -> T {
        change(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
