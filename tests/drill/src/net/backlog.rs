//! Makes a port drop packets, without root and without a packet filter.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use tokio::time::Instant;

/// On the loopback interface, a connection that takes this long has lost its first packet.
const DROPPED: Duration = Duration::from_millis(200);
/// More than the listen backlog of a node.
const MAX_CONNECTIONS: usize = 10_000;

/// Fills the listen backlog of a process that accepts no connections. The kernel then drops each attempt to connect and
/// sends no reset, as a machine without power does. Returns the time from which that holds.
pub async fn fill(address: &str) -> Result<Instant, String> {
    let address: SocketAddr = address.parse().map_err(|error| format!("{address}: {error}"))?;
    let connect = move || {
        for _ in 0..MAX_CONNECTIONS {
            let began = Instant::now();
            // A closed connection keeps its place in the backlog.
            match TcpStream::connect_timeout(&address, DROPPED) {
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::TimedOut => return Ok(began),
                Err(error) => return Err(format!("cannot fill the backlog of {address}: {error}")),
            }
        }
        Err(format!("{address} still takes connections after {MAX_CONNECTIONS}"))
    };
    tokio::task::spawn_blocking(connect).await.map_err(|error| error.to_string())?
}
