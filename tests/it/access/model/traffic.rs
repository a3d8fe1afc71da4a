//! Gives the requests of a story their IP address, and records them.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use hellojohn_http::server::edge::Connection;
use tokio::sync::watch;

use super::cast::Network;

#[derive(Default)]
pub(super) struct Traffic {
    pub(super) network: Mutex<Network>,
    /// How many requests the present step has sent.
    pub(super) sent: watch::Sender<u32>,
    /// The method and the path of each write that succeeded.
    pub(super) writes: Mutex<BTreeSet<(String, String)>>,
    /// The requests that failed in the server. A deadlock would be one.
    pub(super) failures: Mutex<Vec<String>>,
}

impl Traffic {
    pub(super) fn watch(self: &Arc<Self>, router: Router) -> Router {
        router.layer(from_fn_with_state(Arc::clone(self), pass))
    }

    pub(super) fn come_from(&self, network: Network) {
        *self.network.lock().unwrap() = network;
    }
}

async fn pass(State(traffic): State<Arc<Traffic>>, mut request: Request, next: Next) -> Response {
    let peer = SocketAddr::new(traffic.network.lock().unwrap().ip(), 1);
    request.extensions_mut().insert(Connection { peer, tls: false });
    traffic.sent.send_modify(|sent| *sent = sent.saturating_add(1));
    let (method, path) = (request.method().clone(), request.uri().path().to_owned());
    let response = next.run(request).await;
    match response.status().as_u16() {
        ..400 if !method.is_safe() => drop(traffic.writes.lock().unwrap().insert((method.to_string(), path))),
        status @ (500 | 503) => {
            traffic.failures.lock().unwrap().push(format!("{method} {path} got {status}"));
        }
        _ => {}
    }
    response
}
