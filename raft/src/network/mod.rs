//! Peer RPC: length-prefixed frames over TCP, with mutual TLS bound to node names.
//!
//! How two nodes of one cluster find, authenticate and talk to each other:
//!
//! ```text
//! raft_network   openraft's traits over a PeerClient      (the one module that names openraft)
//! hedged_calls   calls that may be made twice, over two connections; retry_timer: when
//! client         one peer: dials when needed, deadlines   server   accepts, admits, answers in order
//! connection     many calls on one stream                 session  one accepted stream
//! dial           address, TCP, TLS, hello, back-off
//! hello          who is speaking, to whom, in which cluster
//! tls            the node's certificate, swappable
//! certificate_path  from a certificate to a CA            expiry   ends a connection with its certificates
//! frame          bytes on the stream
//! ```
//!
//! Payloads are opaque bytes here, and the [`PeerHandler`] decides who is a member. Every wait has a limit,
//! and every task is joined by [`PeerServer::shutdown`] or [`Dialer::shutdown`].

mod address;
mod backoff;
mod certificate_path;
mod client;
mod connection;
mod contacts;
mod dial;
mod expiry;
mod frame;
mod hedged_calls;
mod hello;
mod logged_reasons;
mod metrics;
pub mod raft_network;
mod replication_gate;
mod retry_timer;
mod rpc;
mod server;
mod session;
mod stale_disks;
mod stream;
mod tls;

pub use address::{AddressBook, NodeList};
pub use backoff::BackoffPolicy;
pub use client::{PeerCallError, PeerClient};
pub use contacts::Contacts;
pub use dial::{ClientLimits, Dialer};
pub use frame::{FrameError, HELLO_LIMIT, MAX_FRAME};
pub use hello::{Hello, LocalNode, MemberId, PROTOCOL_MIN, PROTOCOL_VERSION, PeerRefusal};
pub(crate) use replication_gate::ReplicationGate;
pub use rpc::{PeerHandler, RpcFailure, RpcKind, decode_json, encode_json};
pub use server::{PeerBindError, PeerServer, ServerLimits};
pub use stale_disks::StaleDisks;
pub use stream::PeerSecurity;
pub use tls::{PeerTls, PeerTlsError, TlsMaterial};

#[cfg(test)]
mod tests;
