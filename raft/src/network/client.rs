//! A client of one peer: connects when first needed, and makes calls with deadlines.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::connection::PeerConnection;
use super::dial::{DialConfig, DialTarget, Dialer};
use super::hello::{Hello, PeerRefusal};
use super::metrics::CallTimer;
use super::rpc::{RpcFailure, RpcKind};

/// Why a call has no answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PeerCallError {
    /// No connection; the request was not carried out.
    #[error("{reason}")]
    Unreachable { reason: String },
    /// One side refused the connection; the request was not carried out.
    #[error("refused: {0}")]
    Refused(PeerRefusal),
    /// The deadline passed; the request may have been carried out.
    #[error("no answer in time")]
    Timeout,
    /// The connection ended before the answer; the request may have been carried out.
    #[error("the connection ended before the answer: {reason}")]
    Disconnected { reason: String },
    /// The peer answered with a failure.
    #[error(transparent)]
    Remote(RpcFailure),
    /// The request does not fit into a frame; nothing was sent.
    #[error("request of {size} bytes where {limit} are allowed")]
    TooLarge { size: usize, limit: usize },
    /// The answer does not decode. The peer has carried out the request.
    #[error("the answer does not decode: {0}")]
    BadAnswer(String),
}

impl PeerCallError {
    /// The value of the `reason` label in metrics.
    pub(super) fn label(&self) -> &'static str {
        match self {
            Self::Unreachable { .. } => "unreachable",
            Self::Refused(_) => "refused",
            Self::Timeout => "timeout",
            Self::Disconnected { .. } => "disconnected",
            Self::Remote(_) => "remote",
            Self::TooLarge { .. } => "too_large",
            Self::BadAnswer(_) => "bad_answer",
        }
    }
}

type DialOutcome = Option<Result<Arc<PeerConnection>, PeerCallError>>;

/// An attempt to connect: without an outcome yet, connected, or failed.
#[derive(Debug)]
struct DialAttempt {
    binding: DialConfig,
    outcome: watch::Receiver<DialOutcome>,
}

impl DialAttempt {
    /// Whether it can be used or waited for under the current binding.
    fn is_usable(&self, binding: &DialConfig) -> bool {
        self.binding == *binding
            && match &*self.outcome.borrow() {
                // The sender goes away without an outcome when the dialer shuts down.
                None => self.outcome.has_changed().is_ok(),
                Some(Ok(connection)) => connection.is_open(),
                Some(Err(_)) => false,
            }
    }
}

/// A client of one peer with its own connection. Calls may run concurrently, but the peer carries them out in
/// order. Requests that must not wait for others need another client.
#[derive(Debug)]
pub struct PeerClient {
    dialer: Arc<Dialer>,
    peer: DialTarget,
    attempt: Mutex<Option<DialAttempt>>,
}

impl PeerClient {
    pub(super) fn new(dialer: Arc<Dialer>, peer: DialTarget) -> Self {
        Self { dialer, peer, attempt: Mutex::new(None) }
    }

    pub fn name(&self) -> &str {
        &self.peer.name
    }

    /// Sends one request and waits at most `within` for the answer, dialling included. Dropping the
    /// future abandons the call and leaves the connection to others.
    pub async fn call(
        &self,
        kind: RpcKind,
        payload: Bytes,
        within: Duration,
    ) -> Result<Bytes, PeerCallError> {
        let timer = CallTimer::start(kind);
        let deadline = Instant::now() + within;
        let result = match self.connection(deadline).await {
            Ok(connection) => connection.call(kind, payload, deadline).await,
            Err(error) => Err(error),
        };
        timer.finish(&result);
        result
    }

    /// [`Self::call`] with JSON bodies.
    pub async fn call_json<Req, Res>(
        &self,
        kind: RpcKind,
        request: &Req,
        within: Duration,
    ) -> Result<Res, PeerCallError>
    where
        Req: Serialize + Sync,
        Res: DeserializeOwned,
    {
        let payload = super::rpc::encode_json(request).map_err(PeerCallError::Remote)?;
        let answer = self.call(kind, payload, within).await?;
        serde_json::from_slice(&answer).map_err(|error| PeerCallError::BadAnswer(error.to_string()))
    }

    /// The peer's hello, from the current connection or a new one, at most after `within`.
    ///
    /// # Errors
    /// Why there is no connection.
    pub async fn hello(&self, within: Duration) -> Result<Arc<Hello>, PeerCallError> {
        Ok(self.connection(Instant::now() + within).await?.peer())
    }

    /// Whether answers come in, however late they are.
    pub(super) fn gets_answers(&self) -> bool {
        let attempt = self.attempt.lock().unwrap_or_else(PoisonError::into_inner);
        let outcome = attempt.as_ref().and_then(|attempt| attempt.outcome.borrow().clone());
        matches!(outcome, Some(Ok(connection)) if connection.gets_answers())
    }

    async fn connection(&self, deadline: Instant) -> Result<Arc<PeerConnection>, PeerCallError> {
        let mut outcome = self.current()?;
        let ended = || PeerCallError::Unreachable { reason: "this node is shutting down".to_owned() };
        match timeout_at(deadline, outcome.wait_for(Option::is_some)).await {
            Err(_elapsed) => Err(PeerCallError::Timeout),
            Ok(Err(_sender_gone)) => Err(ended()),
            Ok(Ok(outcome)) => outcome.clone().unwrap_or_else(|| Err(ended())),
        }
    }

    /// The current attempt or connection, or a new attempt if the peer may be dialled now.
    fn current(&self) -> Result<watch::Receiver<DialOutcome>, PeerCallError> {
        let binding = self.dialer.dial_config(&self.peer.name)?;
        let mut attempt = self.attempt.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(current) = attempt.as_ref().filter(|current| current.is_usable(&binding)) {
            return Ok(current.outcome.clone());
        }
        self.dialer.may_dial(&self.peer)?;
        let (sender, outcome) = watch::channel(None);
        let (dialer, peer, under) = (Arc::clone(&self.dialer), self.peer.clone(), binding.clone());
        self.dialer.spawn(async move {
            // The attempt stops when nobody waits for it any more.
            tokio::select! {
                result = dialer.dial(&peer, &under) => {
                    sender.send_replace(Some(result.map(Arc::new)));
                }
                () = sender.closed() => {}
            }
        });
        *attempt = Some(DialAttempt { binding, outcome: outcome.clone() });
        Ok(outcome)
    }
}
