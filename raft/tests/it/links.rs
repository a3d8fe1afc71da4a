//! Connections between nodes that can be cut, be slow, or lose messages.

#![expect(clippy::unwrap_used, reason = "helpers of tests fail the test")]

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};

/// What a link does to the messages on it.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LinkShape {
    /// Whether about three of ten messages are lost in each direction, and so half of the calls.
    pub(super) is_lossy: bool,
    /// The delay of each message to the node that has dialled.
    pub(super) response_delay: Duration,
    /// The bandwidth of each connection and direction.
    pub(super) bytes_per_second: Option<u32>,
}

/// A connection from one node to another that can be cut, be slow, or lose messages.
pub(super) struct FaultyLink {
    pub(super) addr: SocketAddr,
    pub(super) open: watch::Sender<bool>,
    pub(super) shape: watch::Sender<LinkShape>,
}

impl FaultyLink {
    pub(super) async fn to(target: SocketAddr) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let addr = listener.local_addr().unwrap();
        let (open, is_open) = watch::channel(true);
        let (shape, shapes) = watch::channel(LinkShape::default());
        tokio::spawn(async move {
            while let Ok((incoming, _)) = listener.accept().await {
                let (mut is_open, shape) = (is_open.clone(), shapes.clone());
                if *is_open.borrow() {
                    tokio::spawn(async move {
                        tokio::select! {
                            () = carry(incoming, target, shape) => {}
                            _cut = is_open.wait_for(|open| !open) => {}
                        }
                    });
                }
            }
        });
        Self { addr, open, shape }
    }
}

async fn carry(incoming: TcpStream, target: SocketAddr, shape: watch::Receiver<LinkShape>) {
    if let Ok(outgoing) = TcpStream::connect(target).await {
        incoming.set_nodelay(true).unwrap();
        outgoing.set_nodelay(true).unwrap();
        let (near_in, near_out) = incoming.into_split();
        let (far_in, far_out) = outgoing.into_split();
        // The two ends handle the end of the connection.
        tokio::select! {
            _ended = pump(near_in, far_out, &shape, false) => {}
            _ended = pump(far_in, near_out, &shape, true) => {}
        }
    }
}

/// A seed for each direction of each connection, so that they lose different messages.
static PUMPS: AtomicU64 = AtomicU64::new(0);

/// Forwards frames (four bytes of length, then the body) in one direction. The first one is the hello and
/// always arrives.
async fn pump(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    shape: &watch::Receiver<LinkShape>,
    carries_responses: bool,
) -> io::Result<()> {
    let (frames, mut arriving) = mpsc::unbounded_channel();
    let read = async move {
        let mut hello = true;
        let mut dice = PUMPS.fetch_add(1, Ordering::Relaxed);
        while let Ok(length) = from.read_u32().await {
            let mut body = vec![0; usize::try_from(length).unwrap()];
            from.read_exact(&mut body).await?;
            dice = dice.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let LinkShape { is_lossy, response_delay, .. } = *shape.borrow();
            if hello || !is_lossy || (dice >> 33) % 10 >= 3 {
                let due =
                    (carries_responses && !response_delay.is_zero()).then(|| Instant::now() + response_delay);
                frames.send((due, length, body)).map_err(io::Error::other)?;
            }
            hello = false;
        }
        Ok(())
    };
    let write = async {
        while let Some((due, length, body)) = arriving.recv().await {
            if let Some(due) = due {
                sleep_until(due).await;
            }
            let rate = shape.borrow().bytes_per_second;
            if let Some(rate) = rate {
                sleep(Duration::from_secs(length.into()) / rate).await;
            }
            to.write_u32(length).await?;
            to.write_all(&body).await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}
