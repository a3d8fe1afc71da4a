//! One connection: its handshake, its requests, and the watch that ends it when the client stalls.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::http::{HeaderValue, Request, Version, header};
use futures::stream::{FuturesUnordered, StreamExt as _};
use hellojohn_http::server::edge::Connection;
use hellojohn_http::server::response_cache::ListenerService;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use super::streams::StreamExecutor;
use super::{Limits, server};
use crate::boot::lifecycle::Shutdown;

/// How long a connection that was asked to close may take to send what it has.
const LINGER: Duration = Duration::from_secs(5);
/// How long a connection is kept for one more request when the process is told to end.
const LAST_REQUEST: Duration = Duration::from_secs(1);

/// What a connection is served with.
pub(super) struct Serving {
    pub(super) front: ListenerService,
    pub(super) limits: Arc<Limits>,
    pub(super) tls: Option<TlsAcceptor>,
    pub(super) shutdown: Shutdown,
    pub(super) peer: SocketAddr,
}

impl Serving {
    pub(super) async fn run(self, stream: TcpStream) {
        // Answers are small and complete: waiting for more to send would only delay them.
        let _ = stream.set_nodelay(true);
        let Some(tls) = self.tls.clone() else { return self.requests(stream).await };
        let handshake = timeout(self.limits.handshake_timeout, tls.accept(stream));
        let accepted = tokio::select! {
            accepted = handshake => accepted,
            () = self.shutdown.soft.cancelled() => return,
        };
        match accepted {
            Ok(Ok(stream)) => self.requests(stream).await,
            Ok(Err(error)) => tracing::debug!(peer = %self.peer, %error, "TLS handshake failed"),
            Err(_) => tracing::debug!(peer = %self.peer, "TLS handshake took too long"),
        }
    }

    async fn requests<I: AsyncRead + AsyncWrite + Unpin + Send + 'static>(&self, stream: I) {
        let (executor, streams) = StreamExecutor::new(self.limits.streams_in_one_task);
        tokio::select! {
            biased;
            () = self.serve(stream, executor) => {}
            never = streams => match never {},
        }
    }

    async fn serve<I: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
        &self,
        stream: I,
        executor: StreamExecutor,
    ) {
        let server = server(&self.limits, executor);
        // A child token: all connections would contend for the lock of a shared one.
        let activity = Arc::new(Activity::new(self.shutdown.leaving.child_token()));
        let io = TokioIo::new(Watched { stream, activity: Arc::clone(&activity) });
        let origin = Connection { peer: self.peer, tls: self.tls.is_some() };
        let service = service_fn(|request: Request<Incoming>| {
            let in_work = activity.begin(request.version());
            let front = self.front.clone();
            let multiplexed = request.version() == Version::HTTP_2;
            async move {
                let mut answer = front.answer(origin, request).await;
                if in_work.0.leaving.is_cancelled() && !multiplexed {
                    answer.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
                }
                Ok::<_, Infallible>(answer)
            }
        });
        // An upgrade ends this future. So a WebSocket gives up the place and the timeouts of its connection.
        let connection = server.serve_connection_with_upgrades(io, service);
        tokio::pin!(connection);
        let stalled = activity.stalled(&self.limits);
        tokio::pin!(stalled);
        // The set polls its member only when that is woken. So requests take no lock of the shutdown signals.
        let mut interruption = FuturesUnordered::from_iter([async {
            tokio::select! {
                () = self.shutdown.hard.cancelled() => Interruption::Abort,
                stall = &mut stalled => match stall {
                    // The client never finished its request, so there is nothing to answer.
                    Stall::Head => Interruption::Abort,
                    Stall::Idle => Interruption::Idle,
                },
                () = self.shutdown.soft.cancelled() => Interruption::Drain,
            }
        }]);
        let why = tokio::select! {
            biased;
            why = interruption.select_next_some() => why,
            ended = connection.as_mut() => return self.log(ended),
        };
        drop(interruption);
        let graceful = match why {
            Interruption::Abort => return,
            Interruption::Idle => LINGER,
            // Running requests are bounded by the request time-out, the drain by the hard signal.
            Interruption::Drain => {
                // The client may be sending its next request now. On HTTP/1 it could not know whether that was handled
                // (RFC 9112 §9.6), so it is answered, with `Connection: close`.
                if !activity.is_multiplexed() {
                    tokio::select! {
                        ended = connection.as_mut() => return self.log(ended),
                        () = self.shutdown.hard.cancelled() => return,
                        () = tokio::time::sleep(LAST_REQUEST) => {}
                    }
                }
                Duration::MAX
            }
        };
        connection.as_mut().graceful_shutdown();
        tokio::select! {
            ended = connection => self.log(ended),
            () = self.shutdown.hard.cancelled() => {}
            // A client can also stall during the drain.
            _ = stalled, if graceful == Duration::MAX => {}
            () = tokio::time::sleep(graceful), if graceful != Duration::MAX => {}
        }
    }

    fn log(&self, ended: Result<(), Box<dyn std::error::Error + Send + Sync>>) {
        if let Err(error) = ended {
            tracing::debug!(peer = %self.peer, %error, "connection ended");
        }
    }
}

/// How the node ends a connection that the client has not ended.
enum Interruption {
    Abort,
    Idle,
    Drain,
}

/// Why a connection is given up.
#[derive(Debug, PartialEq, Eq)]
enum Stall {
    /// The head of a request did not come in time.
    Head,
    /// No request came in time.
    Idle,
}

/// What a connection is doing, as its bytes and requests show.
struct Activity {
    state: Mutex<ActivityState>,
    /// Cancelled when clients should use another node.
    leaving: CancellationToken,
}

struct ActivityState {
    /// Running requests.
    in_work: usize,
    /// Since when `in_work` is zero.
    idle_since: Instant,
    /// When the first byte after the last request came in. HTTP/1 only: on HTTP/2 it may be any frame.
    head_since: Option<Instant>,
    multiplexed: bool,
}

impl Activity {
    fn new(leaving: CancellationToken) -> Self {
        let now = Instant::now();
        // The time for the first head starts with the connection.
        let state = ActivityState { in_work: 0, idle_since: now, head_since: Some(now), multiplexed: false };
        Self { state: Mutex::new(state), leaving }
    }

    fn is_multiplexed(&self) -> bool {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).multiplexed
    }

    fn change(&self, how: impl FnOnce(&mut ActivityState)) {
        how(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner));
    }

    fn begin(self: &Arc<Self>, version: Version) -> InWork {
        self.change(|state| {
            state.in_work += 1;
            state.head_since = None;
            state.multiplexed = version == Version::HTTP_2;
        });
        InWork(Arc::clone(self))
    }

    fn bytes_came(&self) {
        self.change(|state| {
            if state.in_work == 0 && state.head_since.is_none() && !state.multiplexed {
                state.head_since = Some(Instant::now());
            }
        });
    }

    /// Resolves when the client has stalled; never while a request is running. It polls, because a wake-up for every
    /// request would cost as much as a small request.
    async fn stalled(&self, limits: &Limits) -> Stall {
        // No deadline that starts during this sleep can end before it.
        let nap = limits.header_timeout.min(limits.idle_timeout);
        loop {
            let now = Instant::now();
            let due = {
                let state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
                match (state.in_work, state.head_since) {
                    (0, Some(head)) => Some((head + limits.header_timeout, Stall::Head)),
                    (0, None) => Some((state.idle_since + limits.idle_timeout, Stall::Idle)),
                    (_, _) => None,
                }
            };
            match due {
                Some((deadline, stall)) if deadline <= now => return stall,
                Some((deadline, _)) => sleep_until(deadline.min(now + nap)).await,
                None => sleep_until(now + nap).await,
            }
        }
    }
}

/// Counts a request as running until it is dropped, also when the request is cancelled.
struct InWork(Arc<Activity>);

impl Drop for InWork {
    fn drop(&mut self) {
        self.0.change(|state| {
            state.in_work = state.in_work.saturating_sub(1);
            state.idle_since = Instant::now();
        });
    }
}

/// A stream that tells when bytes come in.
struct Watched<I> {
    stream: I,
    activity: Arc<Activity>,
}

impl<I: AsyncRead + Unpin> AsyncRead for Watched<I> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let polled = Pin::new(&mut self.stream).poll_read(cx, buf);
        if buf.filled().len() > before {
            self.activity.bytes_came();
        }
        polled
    }
}

impl<I: AsyncWrite + Unpin> AsyncWrite for Watched<I> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}
