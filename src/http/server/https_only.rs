//! `SERVER_HTTPS_ONLY`: refuses requests that did not arrive by TLS.
//!
//! The route decides, because a credential can also be in a query, a body or the first message of a WebSocket.

use axum::extract::Request;
use hellojohn_service::{Code, Error, Result};

use super::edge::Connection;
use super::extract::client_info::{FORWARDED_PROTO, TrustedProxies};
use super::middleware::concurrency::is_probe;

/// `route` is the declared pattern, which a caller cannot choose.
///
/// # Errors
/// `https_required`.
pub(crate) fn check(route: &str, request: &Request, proxies: &TrustedProxies) -> Result<()> {
    if arrived_by_tls(request, proxies) || is_probe(route) || route.contains("/.well-known/") {
        return Ok(());
    }
    Err(Error::new(Code::HttpsRequired)
        .detail("use the https URL; a proxy must be in TRUSTED_PROXIES and send X-Forwarded-Proto: https"))
}

/// Stricter than `ClientInfo::https`, which takes an unknown protocol for https. The connection of a request that a node
/// or the console passes on has the protocol of the original one.
fn arrived_by_tls(request: &Request, proxies: &TrustedProxies) -> bool {
    let Some(connection) = request.extensions().get::<Connection>() else { return false };
    let headers = request.headers();
    if !headers.contains_key(FORWARDED_PROTO) || !proxies.contains(connection.peer.ip().to_canonical()) {
        return connection.tls;
    }
    // Some proxies write `wss` for a WebSocket.
    let is_tls = |hop: &str| ["https", "wss"].iter().any(|name| hop.trim().eq_ignore_ascii_case(name));
    headers
        .get_all(FORWARDED_PROTO)
        .iter()
        .all(|line| line.to_str().is_ok_and(|hops| hops.split(',').all(is_tls)))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use axum::Router;
    use bytes::Bytes;
    use futures::future::{BoxFuture, FutureExt as _};

    use super::*;
    use crate::server::forward::{ForwardedRequests, Forwarder, NotForwarded};
    use crate::server::testing::{FakeGate, config_with, edge_that_forwards, edge_with, request, send};
    use crate::{Auth, Edge, EdgeSettings, Plane, Surface, Verb};

    const PROXY: &str = "10.0.0.1:1";
    const STRANGER: &str = "192.0.2.1:1";
    const TENANT: &str = "/v1/admin/tenants/acme";

    fn settings() -> EdgeSettings {
        EdgeSettings::from_config(&config_with(&[
            ("SERVER_HTTPS_ONLY", "1"),
            ("SERVER_PUBLIC_URL", "https://id.example"),
            ("TRUSTED_PROXIES", "10.0.0.0/8"),
        ]))
    }

    fn router(edge: &Edge) -> Router {
        Surface::<()>::new()
            .route(Verb::Put, TENANT, Plane::Control, Auth::Admin, async || "written")
            .into_router(edge, ())
            .unwrap()
    }

    async fn write(router: &Router, peer: &str, tls: bool, protocols: &[&str]) -> u16 {
        let mut headers = vec![("authorization", "Bearer admin")];
        headers.extend(protocols.iter().map(|protocol| ("x-forwarded-proto", *protocol)));
        let mut request = request("PUT", TENANT, &headers, "");
        request.extensions_mut().insert(Connection { peer: peer.parse().unwrap(), tls });
        send(router, request).await.status.as_u16()
    }

    #[tokio::test]
    async fn only_the_socket_or_a_trusted_proxy_shows_tls() {
        let router = router(&edge_with(settings(), Arc::default()));
        for (peer, tls, protocols, status) in [
            (STRANGER, true, &[][..], 200),
            (STRANGER, false, &[], 403),
            (STRANGER, false, &["https"], 403),
            (PROXY, false, &["https"], 200),
            (PROXY, false, &["HTTPS, wss"], 200),
            (PROXY, true, &[], 200),
            (PROXY, false, &[], 403),
            (PROXY, true, &["http"], 403),
            (PROXY, false, &["ws"], 403),
            (PROXY, false, &[""], 403),
            (PROXY, false, &["https, http"], 403),
            (PROXY, false, &["https", "http"], 403),
        ] {
            assert_eq!(write(&router, peer, tls, protocols).await, status, "{peer} {tls} {protocols:?}");
        }
    }

    #[derive(Debug)]
    struct LeaderInProcess(ForwardedRequests);

    impl Forwarder for LeaderInProcess {
        fn forward<'a>(
            &'a self,
            _: &'a str,
            request: Bytes,
            _: Duration,
        ) -> BoxFuture<'a, std::result::Result<Bytes, NotForwarded>> {
            self.0.answer(request).unwrap().map(Ok).boxed()
        }
    }

    #[tokio::test]
    async fn a_write_that_arrived_by_tls_is_forwarded_to_the_leader() {
        let leader = LeaderInProcess(ForwardedRequests::new(router(&edge_with(settings(), Arc::default()))));
        let gate = Arc::new(FakeGate { refusal: Some(Error::not_leader(Some("n1"))), ..FakeGate::default() });
        let follower = router(&edge_that_forwards(settings(), gate, Arc::new(leader)));
        assert_eq!(write(&follower, PROXY, false, &["https"]).await, 200);
        assert_eq!(write(&follower, PROXY, false, &["http"]).await, 403);
    }
}
