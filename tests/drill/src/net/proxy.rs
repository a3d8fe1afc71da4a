//! A TCP proxy for one link: it delays, holds back, slows down and ends what passes.
//!
//! Held bytes wait, as TCP keeps sending what was not acknowledged. A connection that is cut looks half open to both
//! sides. Where the other end refuses, the connection ends at once.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

use super::links::{LinkQuality, Links};
use crate::dice::Dice;

/// Connections take turns on a narrow link with so many bytes each.
const CHUNK: usize = 4 * 1024;
/// Chunks on their way; more are not read.
const ON_THE_WAY: usize = 1024;
const CONNECT: Duration = Duration::from_secs(3);

/// One direction of one link.
#[derive(Debug, Clone)]
pub(super) struct LinkDirection {
    pub(super) links: Links,
    pub(super) from: usize,
    pub(super) to: usize,
    /// Whether this is the direction of the one who dialled.
    pub(super) dialled: bool,
}

/// Where a proxy stands.
#[derive(Debug, Clone)]
pub struct ProxiedLink {
    /// The node that dials.
    pub from: usize,
    /// The node that is dialled.
    pub to: usize,
    /// Where the proxy listens.
    pub listen: String,
    /// Where it passes things on to.
    pub target: String,
}

/// A running proxy; dropping it ends it and every connection.
#[derive(Debug)]
pub struct Proxy {
    _stop: DropGuard,
    tracker: TaskTracker,
}

impl Proxy {
    /// Starts it. `carry` moves the bytes of one accepted connection.
    pub(super) async fn start<C, F>(link: &ProxiedLink, mut carry: C) -> Result<Self, String>
    where
        C: FnMut(TcpStream) -> F + Send + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let address: SocketAddr =
            link.listen.parse().map_err(|error| format!("{}: not an address: {error}", link.listen))?;
        let listener = TcpListener::bind(address)
            .await
            .map_err(|error| format!("the proxy of a link cannot listen on {address}: {error}"))?;
        let (stop, tracker) = (CancellationToken::new(), TaskTracker::new());
        let (stopped, connections) = (stop.clone(), tracker.clone());
        tracker.spawn(async move {
            loop {
                let accepted = tokio::select! {
                    accepted = listener.accept() => accepted,
                    () = stopped.cancelled() => return,
                };
                let Ok((stream, _)) = accepted else { continue };
                let carried = carry(stream);
                let stopped = stopped.clone();
                connections.spawn(async move {
                    tokio::select! {
                        () = carried => {}
                        () = stopped.cancelled() => {}
                    }
                });
            }
        });
        Ok(Self { _stop: stop.drop_guard(), tracker })
    }

    /// A proxy that moves bytes without understanding them.
    pub async fn of_bytes(link: &ProxiedLink, links: &Links) -> Result<Self, String> {
        let (links, link_of) = (links.clone(), link.clone());
        Self::start(link, move |stream| carry_bytes(stream, link_of.clone(), links.clone())).await
    }

    /// Ends it and waits until every connection is gone.
    pub async fn stop(self) {
        let Self { _stop: stop, tracker } = self;
        drop(stop);
        tracker.close();
        // Every task ends with the token; the bound is for a fault in this file.
        let _ended = timeout(CONNECT, tracker.wait()).await;
    }
}

/// A connection to the other end; none where it refuses.
pub(super) async fn connect(link: &ProxiedLink, links: &Links) -> Option<TcpStream> {
    links.open(link.from, link.to).await;
    links.open(link.to, link.from).await;
    let stream = timeout(CONNECT, TcpStream::connect(&link.target)).await.ok()?.ok()?;
    stream.set_nodelay(true).ok()?;
    Some(stream)
}

async fn carry_bytes(near: TcpStream, link: ProxiedLink, links: Links) {
    // Without it the proxy would add delays of its own.
    let _as_it_is = near.set_nodelay(true);
    let Some(far) = connect(&link, &links).await else { return };
    let (near_in, near_out) = near.into_split();
    let (far_in, far_out) = far.into_split();
    let there = LinkDirection { links: links.clone(), from: link.from, to: link.to, dialled: true };
    let back = LinkDirection { links, from: link.to, to: link.from, dialled: false };
    let mut ways = JoinSet::new();
    ways.spawn(pump(near_in, far_out, there));
    ways.spawn(pump(far_in, near_out, back));
    // Either end closes both, as a reset does.
    ways.join_next().await;
    ways.shutdown().await;
}

/// Moves bytes one way until either end closes or the link is reset.
async fn pump<R, W>(mut from: R, to: W, way: LinkDirection)
where
    R: AsyncRead + Unpin,
    W: AsyncWrite + Unpin,
{
    let (mut inlet, delivery) = way.open(to, Dice::new(u64::from(std::process::id())));
    let read = async move {
        let (mut buffer, mut passed) = (vec![0; CHUNK], 0);
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            passed += u64::try_from(length).unwrap_or(u64::MAX);
            if way.dialled && way.links.now().reset_after.is_some_and(|limit| passed > limit) {
                way.links.strike();
                return;
            }
            if !inlet.send(buffer.get(..length).unwrap_or_default(), Duration::ZERO).await {
                return;
            }
        }
    };
    read_and_deliver(read, delivery).await;
}

/// Runs both halves of one direction. What was read before the end is still delivered.
pub(super) async fn read_and_deliver(read: impl Future<Output = ()>, delivery: impl Future<Output = ()>) {
    tokio::pin!(delivery);
    tokio::select! {
        () = read => {}
        () = &mut delivery => return,
    }
    delivery.await;
}

impl LinkDirection {
    /// The two ends of this direction for one connection. The future delivers to `to` until the inlet is dropped.
    pub(super) fn open<W>(&self, mut to: W, dice: Dice) -> (LinkInlet, impl Future<Output = ()> + use<W>)
    where
        W: AsyncWrite + Unpin,
    {
        let (chunks, mut arriving) = mpsc::channel::<(Instant, Vec<u8>)>(ON_THE_WAY);
        let way = self.clone();
        let delivery = async move {
            while let Some((due, chunk)) = arriving.recv().await {
                wait_until(due).await;
                way.links.open(way.from, way.to).await;
                if let Some(passed) = way.links.queue(way.from, way.to, chunk.len()) {
                    wait_until(passed).await;
                }
                if to.write_all(&chunk).await.is_err() || to.flush().await.is_err() {
                    return;
                }
            }
        };
        (LinkInlet { way: self.clone(), dice, chunks }, delivery)
    }
}

/// A timer would add a millisecond even to a moment that has passed.
async fn wait_until(due: Instant) {
    if due > Instant::now() {
        sleep_until(due).await;
    }
}

/// Takes the bytes of one connection in one direction. They stay in order, however the delay varies.
pub(super) struct LinkInlet {
    way: LinkDirection,
    dice: Dice,
    chunks: mpsc::Sender<(Instant, Vec<u8>)>,
}

impl LinkInlet {
    /// Sends bytes with the link's delay, and `hold` on top. `false` when the other end has closed.
    pub(super) async fn send(&mut self, bytes: &[u8], hold: Duration) -> bool {
        let LinkQuality { delay_ms, jitter_ms, .. } = self.way.links.quality_of(self.way.from, self.way.to);
        let micros =
            (delay_ms * 1000 + self.dice.between(0, jitter_ms * 2000)).saturating_sub(jitter_ms * 1000);
        let due = Instant::now() + Duration::from_micros(micros) + hold;
        for chunk in bytes.chunks(CHUNK) {
            if self.chunks.send((due, chunk.to_vec())).await.is_err() {
                return false;
            }
        }
        true
    }
}
