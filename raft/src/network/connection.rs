//! Many calls on one stream. Requests are sent in order, and answers are matched by id.
//!
//! A call that times out does not end the connection, and its late answer is dropped. On a slow link, where
//! every call may be late, reconnecting each time would never succeed. The connection is cut only when
//! nothing at all came in for [`ConnectionLimits::stall`].

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::client::PeerCallError;
use super::expiry::Expiry;
use super::frame::{Frame, FrameError, HEAD, MAX_FRAME, ReadTimes, Tag, read_frame, write_frame};
use super::hello::{Hello, PeerRefusal};
use super::rpc::{RpcFailure, RpcKind};
use super::stream::PeerIo;

/// Most requests without an answer on one connection, including those that timed out.
const MAX_PENDING: usize = 256;

/// Requests waiting for the writer.
const QUEUE: usize = 32;

/// Time limit for closing the stream properly.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(100);

/// Times of one connection.
#[derive(Debug, Clone, Copy)]
pub(super) struct ConnectionLimits {
    /// A connection without traffic for this long is closed.
    pub(super) idle: Duration,
    /// One frame, from its first byte to its last.
    pub(super) frame: Duration,
    /// After a call timed out and nothing came in for this long, the link counts as dead.
    pub(super) stall: Duration,
}

type PendingCalls = HashMap<u32, oneshot::Sender<Result<Bytes, RpcFailure>>>;

#[derive(Debug)]
struct ConnectionState {
    pending: PendingCalls,
    next_id: u32,
    /// When the last frame came in, or when the first pending request was made.
    alive_at: Instant,
    /// When the last answer came in, also if its call had timed out.
    answered_at: Option<Instant>,
    closed: Option<String>,
}

#[derive(Debug)]
struct ConnectionShared {
    state: Mutex<ConnectionState>,
    stop: CancellationToken,
    stall: Duration,
}

impl ConnectionShared {
    fn state(&self) -> MutexGuard<'_, ConnectionState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Cuts the connection if the link is dead.
    fn cut_if_dead(&self) {
        let silence = self.state().alive_at.elapsed();
        if silence >= self.stall {
            self.stop.cancel();
        }
    }

    fn close(&self, reason: String) {
        let mut state = self.state();
        state.closed.get_or_insert(reason);
        state.pending.clear();
    }
}

/// An open connection. Dropping it closes it.
#[derive(Debug)]
pub(super) struct PeerConnection {
    peer: Arc<Hello>,
    queue: mpsc::Sender<Frame>,
    shared: Arc<ConnectionShared>,
    _stop_on_drop: DropGuard,
}

pub(super) struct ConnectionDriver {
    io: Box<dyn PeerIo>,
    queue: mpsc::Receiver<Frame>,
    shared: Arc<ConnectionShared>,
    limits: ConnectionLimits,
    expiry: Expiry,
}

/// A connection over a stream after the hello, and its driver, which must run for the connection to work.
/// `stop` ends it from outside.
pub(super) fn open_connection(
    io: Box<dyn PeerIo>,
    peer: Hello,
    limits: ConnectionLimits,
    expiry: Expiry,
    stop: CancellationToken,
) -> (PeerConnection, ConnectionDriver) {
    let (sender, queue) = mpsc::channel(QUEUE);
    let state = ConnectionState {
        pending: HashMap::new(),
        next_id: 1,
        alive_at: Instant::now(),
        answered_at: None,
        closed: None,
    };
    let shared =
        Arc::new(ConnectionShared { state: Mutex::new(state), stop: stop.clone(), stall: limits.stall });
    let connection = PeerConnection {
        peer: Arc::new(peer),
        queue: sender,
        shared: Arc::clone(&shared),
        _stop_on_drop: stop.drop_guard(),
    };
    (connection, ConnectionDriver { io, queue, shared, limits, expiry })
}

/// Checks for a dead link when a call ends without an answer, also when it is dropped.
struct InFlight<'a> {
    shared: &'a ConnectionShared,
    answered: bool,
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        if !self.answered {
            self.shared.cut_if_dead();
        }
    }
}

impl PeerConnection {
    pub(super) fn peer(&self) -> Arc<Hello> {
        Arc::clone(&self.peer)
    }

    /// Whether calls may still be made.
    pub(super) fn is_open(&self) -> bool {
        !self.queue.is_closed() && !self.shared.stop.is_cancelled()
    }

    /// Whether answers come in, however late they are.
    pub(super) fn gets_answers(&self) -> bool {
        self.shared.state().answered_at.is_some_and(|at| at.elapsed() < self.shared.stall)
    }

    /// Makes one call. Cancel-safe.
    pub(super) async fn call(
        &self,
        kind: RpcKind,
        payload: Bytes,
        deadline: Instant,
    ) -> Result<Bytes, PeerCallError> {
        if payload.len() > MAX_FRAME - HEAD {
            return Err(PeerCallError::TooLarge { size: payload.len(), limit: MAX_FRAME - HEAD });
        }
        let place = match timeout_at(deadline, self.queue.reserve()).await {
            Ok(Ok(place)) => place,
            Ok(Err(_closed)) => return Err(PeerCallError::Unreachable { reason: self.reason() }),
            Err(_elapsed) => {
                self.shared.cut_if_dead();
                return Err(PeerCallError::Timeout);
            }
        };
        let answer = self.enqueue(place, kind, payload)?;
        let mut in_flight = InFlight { shared: &self.shared, answered: false };
        match timeout_at(deadline, answer).await {
            Ok(Ok(result)) => {
                in_flight.answered = true;
                result.map_err(PeerCallError::Remote)
            }
            Ok(Err(_closed)) => Err(PeerCallError::Disconnected { reason: self.reason() }),
            Err(_elapsed) => Err(PeerCallError::Timeout),
        }
    }

    /// Numbers the request and queues it, under one lock, so that the numbers are in the order of the stream.
    fn enqueue(
        &self,
        place: mpsc::Permit<'_, Frame>,
        kind: RpcKind,
        payload: Bytes,
    ) -> Result<oneshot::Receiver<Result<Bytes, RpcFailure>>, PeerCallError> {
        let mut state = self.shared.state();
        if let Some(reason) = &state.closed {
            return Err(PeerCallError::Unreachable { reason: reason.clone() });
        }
        if state.pending.len() >= MAX_PENDING {
            drop(state);
            self.shared.cut_if_dead();
            let reason = format!("{MAX_PENDING} requests are without an answer");
            return Err(PeerCallError::Unreachable { reason });
        }
        if state.pending.is_empty() {
            state.alive_at = Instant::now();
        }
        let id = state.next_id;
        state.next_id = state.next_id.wrapping_add(1);
        let (sender, receiver) = oneshot::channel();
        state.pending.insert(id, sender);
        place.send(Frame { tag: Tag::Request(kind.number()), id, payload });
        Ok(receiver)
    }

    /// Why a request was not sent or not answered.
    fn reason(&self) -> String {
        let reason = self.shared.state().closed.clone();
        reason.unwrap_or_else(|| "the connection is ending, or the peer passed the request over".to_owned())
    }
}

impl ConnectionDriver {
    /// Sends and receives frames until the connection ends, then fails all pending calls. Returns the peer's
    /// refusal if that ended the connection.
    pub(super) async fn run(self) -> Option<PeerRefusal> {
        let Self { io, mut queue, shared, limits, expiry } = self;
        let (reader, mut writer) = tokio::io::split(io);
        let mut refusal = None;
        let reason = tokio::select! {
            ended = receive(BufReader::new(reader), &shared, limits) => {
                let reason = ended.to_string();
                if let ReceiveEnd::Refused(refused) = ended {
                    refusal = Some(refused);
                }
                reason
            }
            ended = send(&mut queue, &mut writer, limits.frame) => match ended {
                Ok(()) => "no longer needed".to_owned(),
                Err(error) => error.to_string(),
            },
            () = shared.stop.cancelled() => "cut by this node".to_owned(),
            () = expiry.passed() => "a certificate behind it has expired".to_owned(),
        };
        tracing::debug!(reason, "peer connection ended");
        queue.close();
        shared.close(reason);
        let _best_effort = timeout(CLOSE_TIMEOUT, writer.shutdown()).await;
        refusal
    }
}

async fn send<W>(queue: &mut mpsc::Receiver<Frame>, writer: &mut W, whole: Duration) -> Result<(), FrameError>
where
    W: AsyncWrite + Unpin,
{
    while let Some(frame) = queue.recv().await {
        write_frame(writer, frame, MAX_FRAME, whole).await?;
    }
    Ok(())
}

/// Whether the request `id` was made before `other`. Ids are consecutive and wrap around.
fn is_before(id: u32, other: u32) -> bool {
    other.wrapping_sub(id).wrapping_sub(1) < u32::MAX / 2
}

/// Why receiving ended.
#[derive(Debug, thiserror::Error)]
enum ReceiveEnd {
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("the peer ended the connection: {0}")]
    Refused(PeerRefusal),
    #[error("the peer broke the protocol: {0}")]
    Protocol(&'static str),
}

async fn receive<R>(mut reader: R, shared: &ConnectionShared, limits: ConnectionLimits) -> ReceiveEnd
where
    R: AsyncRead + Unpin,
{
    let times = ReadTimes { idle: limits.idle, whole: limits.frame };
    loop {
        let frame = match read_frame(&mut reader, MAX_FRAME, times).await {
            Ok(frame) => frame,
            Err(error) => return error.into(),
        };
        let result = match frame.tag {
            Tag::Answer => Ok(frame.payload),
            Tag::Failure => Err(serde_json::from_slice(&frame.payload).unwrap_or(RpcFailure::Unrecognised)),
            Tag::Refusal => {
                let refusal = serde_json::from_slice(&frame.payload).unwrap_or(PeerRefusal::Unrecognised);
                return ReceiveEnd::Refused(refusal);
            }
            Tag::Hello | Tag::Request(_) => return ReceiveEnd::Protocol("neither answer nor failure"),
        };
        let mut state = shared.state();
        state.alive_at = Instant::now();
        state.answered_at = Some(state.alive_at);
        let Some(waiting) = state.pending.remove(&frame.id) else {
            return ReceiveEnd::Protocol("an answer to nothing");
        };
        // Requests are answered in order, so earlier ones without an answer will never have one.
        state.pending.retain(|id, _| !is_before(*id, frame.id));
        // The call may have timed out.
        let _late = waiting.send(result);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_stay_in_order_where_their_numbers_start_again() {
        for (earlier, later) in [(1, 2), (1, 300), (u32::MAX, 0), (u32::MAX - 5, 250)] {
            assert!(is_before(earlier, later), "{earlier} {later}");
            assert!(!is_before(later, earlier), "{earlier} {later}");
        }
        assert!(!is_before(7, 7));
    }
}
