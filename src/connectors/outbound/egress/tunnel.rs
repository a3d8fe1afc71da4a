//! Calls a tenant's URL through the proxy: CONNECT names the checked IP address, and TLS verifies the host's name.
//! reqwest cannot do this, because it takes both from the URL.

use std::error::Error as StdError;
use std::net::SocketAddr;
use std::sync::Arc;

use http::header::{ACCEPT, HOST, HeaderValue, PROXY_AUTHORIZATION, USER_AGENT};
use http::{Request, Response, Uri};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use reqwest::{Body, ResponseBuilderExt as _};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use rustls_platform_verifier::ConfigVerifierExt as _;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::TlsConnector;
use url::{Position, Url};

use super::{Egress, EgressProxy, ProxyFault};
use crate::outbound::call::{AGENT, CONNECT};
use crate::outbound::{OutboundClient, OutboundError};

/// Most IP addresses of a name that are tried.
const MAX_ADDRESSES: usize = 8;

#[derive(Debug)]
pub(in crate::outbound) struct TunnelClient {
    pub(super) proxy: Arc<EgressProxy>,
    /// Has the verifier that reqwest uses. A machine without CA certificates can still serve users.
    pub(super) tls: Result<Arc<ClientConfig>, rustls::Error>,
}

impl TunnelClient {
    /// `None` without a proxy.
    pub(in crate::outbound) fn new(egress: Egress) -> Option<Self> {
        egress.proxy.map(|proxy| Self { proxy, tls: ClientConfig::with_platform_verifier().map(Arc::new) })
    }

    pub(super) fn carries(&self, url: &Url) -> bool {
        self.proxy.carries(url)
    }

    /// Always speaks TLS: tenants may use plain HTTP only with this machine, which the proxy never carries. The body of the
    /// response fails at `deadline`.
    pub(super) async fn send(
        &self,
        outbound: &OutboundClient,
        request: reqwest::Request,
        deadline: Instant,
    ) -> Result<reqwest::Response, OutboundError> {
        let tls = self.tls.clone().map_err(|error| OutboundError::Unusable(error.to_string()))?;
        let url = request.url().clone();
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(broken)?;
        let request = for_origin(request, &url)?;

        let addresses = outbound.addresses_of(host, url.port().unwrap_or(443)).await?;
        let stream = self.connect(addresses).await?;
        let stream = TlsConnector::from(tls).connect(name, stream).await.map_err(broken)?;
        let (mut sender, connection) =
            http1::handshake::<_, Body>(TokioIo::new(stream)).await.map_err(broken)?;
        tokio::spawn(timeout_at(deadline, connection));
        let (head, body) = sender.send_request(request).await.map_err(broken)?.into_parts();

        let response = Response::builder().status(head.status).url(url);
        let mut response = response.body(Body::wrap(body)).map_err(broken)?;
        *response.headers_mut() = head.headers;
        Ok(reqwest::Response::from(response))
    }

    /// Tries the addresses in turn. If all fail, the error is that of the first.
    async fn connect(&self, mut addresses: Vec<SocketAddr>) -> Result<TcpStream, OutboundError> {
        // The node's own routes say nothing about the proxy's, and many proxies have no IPv6.
        addresses.sort_by_key(SocketAddr::is_ipv6);
        let mut first_error = None;
        for address in addresses.into_iter().take(MAX_ADDRESSES) {
            let attempt = if self.proxy.carries_ip(address.ip()) {
                match timeout(CONNECT, self.open_tunnel(address)).await.unwrap_or(Err(ProxyFault::Silent)) {
                    // Another address would fail in the same way.
                    Err(fault @ (ProxyFault::Unreachable(_) | ProxyFault::Credentials)) => {
                        return Err(broken(fault));
                    }
                    opened => opened.map_err(broken),
                }
            } else {
                let opened = timeout(CONNECT, TcpStream::connect(address)).await;
                opened.map_err(broken).and_then(|opened| opened.map_err(broken))
            };
            match attempt {
                Ok(stream) => return stream.set_nodelay(true).map(|()| stream).map_err(broken),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error
            .unwrap_or_else(|| OutboundError::Unreachable("its host has no IP address".to_owned())))
    }

    async fn open_tunnel(&self, target: SocketAddr) -> Result<TcpStream, ProxyFault> {
        let mut request =
            Request::connect(target.to_string()).header(HOST, target.to_string()).header(USER_AGENT, AGENT);
        if let Some(authorization) = &self.proxy.authorization {
            request = request.header(PROXY_AUTHORIZATION, authorization.clone());
        }
        let request = request.body(String::new()).map_err(proxy_failed)?;

        let stream = TcpStream::connect(self.proxy.address.to_string()).await.map_err(proxy_failed)?;
        let (mut sender, connection) =
            http1::handshake::<_, String>(TokioIo::new(stream)).await.map_err(proxy_failed)?;
        // The task ends when the tunnel is open, or when this function drops its sender and response.
        tokio::spawn(connection.with_upgrades());
        let response = sender.send_request(request).await.map_err(proxy_failed)?;
        match response.status().as_u16() {
            200..=299 => {}
            // tinyproxy sends 401 for a wrong password.
            401 | 407 => return Err(ProxyFault::Credentials),
            status => return Err(ProxyFault::Status(status)),
        }
        let tunnel = hyper::upgrade::on(response).await.map_err(proxy_failed)?;
        // No bytes of the server are buffered, because in TLS the client speaks first.
        let parts = tunnel.downcast::<TokioIo<TcpStream>>().map_err(|_| ProxyFault::Refused)?;
        Ok(parts.io.into_inner())
    }
}

/// The request as reqwest would write it to the server.
fn for_origin(request: reqwest::Request, url: &Url) -> Result<Request<Body>, OutboundError> {
    let mut request = Request::<Body>::try_from(request).map_err(|error| broken(error.without_url()))?;
    *request.uri_mut() = url[Position::BeforePath..Position::AfterQuery].parse::<Uri>().map_err(broken)?;
    let host = HeaderValue::from_str(&url[Position::BeforeHost..Position::AfterPort]).map_err(broken)?;
    let headers = request.headers_mut();
    headers.entry(HOST).or_insert(host);
    headers.entry(USER_AGENT).or_insert(HeaderValue::from_static(AGENT));
    headers.entry(ACCEPT).or_insert(HeaderValue::from_static("*/*"));
    Ok(request)
}

fn broken(error: impl StdError) -> OutboundError {
    OutboundError::Unreachable(error.to_string())
}

fn proxy_failed(error: impl StdError) -> ProxyFault {
    ProxyFault::Unreachable(error.to_string())
}
