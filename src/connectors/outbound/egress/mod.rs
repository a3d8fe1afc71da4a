//! The one place that builds a node's HTTP clients, and decides which calls go through the egress proxy.
//!
//! For a URL of the operator, the proxy gets the host's name. For a URL of a tenant it gets the checked IP address,
//! because its own look-up could give another one.

mod request;
#[cfg(test)]
mod tests;
mod tunnel;

use std::error::Error as StdError;
use std::iter::successors;
use std::net::IpAddr;
use std::sync::Arc;

use data_encoding::BASE64;
use hellojohn_config::ServerConfig;
use hellojohn_config::value::egress::DirectTarget;
use hellojohn_config::value::net::HostPort;
use reqwest::header::HeaderValue;
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder, Proxy};
use url::{Host, Url};

pub(super) use self::request::{RoutedRequest, SendFailure};
pub(super) use self::tunnel::TunnelClient;
use super::call::told;

/// This machine, its link, and the IPv6 addresses of AWS's credentials. From the proxy these lead to the proxy's machine.
const ALWAYS_DIRECT: [&str; 8] =
    ["localhost", "127.0.0.0/8", "::1", "0.0.0.0", "::", "169.254.0.0/16", "fe80::/10", "fd00:ec2::/32"];

/// Why the proxy gave no connection. Names no IP address, because tenants' administrators read it.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProxyFault {
    #[error("the egress proxy is unreachable: {0}; check SERVER_OUTBOUND_PROXY")]
    Unreachable(String),
    #[error("the egress proxy gave no connection in time")]
    Silent,
    #[error(
        "the egress proxy refused the node's credentials; check SERVER_OUTBOUND_PROXY_USERNAME and SERVER_OUTBOUND_PROXY_PASSWORD"
    )]
    Credentials,
    #[error("the egress proxy refused the connection with status {0}; its log has the reason")]
    Status(u16),
    /// reqwest does not tell the status.
    #[error("the egress proxy refused the connection; its log has the reason")]
    Refused,
}

#[derive(Debug, Clone)]
struct EgressProxy {
    address: HostPort,
    authorization: Option<HeaderValue>,
    direct: Vec<DirectTarget>,
}

impl EgressProxy {
    fn carries_ip(&self, ip: IpAddr) -> bool {
        !self.direct.iter().any(|target| target.covers_ip(ip))
    }

    /// Goes by the host as it is written, without a look-up.
    fn carries(&self, url: &Url) -> bool {
        match url.host() {
            Some(Host::Domain(name)) => !self.direct.iter().any(|target| target.covers_name(name)),
            Some(Host::Ipv4(ip)) => self.carries_ip(IpAddr::V4(ip)),
            Some(Host::Ipv6(ip)) => self.carries_ip(IpAddr::V6(ip)),
            None => false,
        }
    }

    fn fault_in(&self, error: &reqwest::Error) -> Option<ProxyFault> {
        let url = error.url().filter(|url| error.is_connect() && self.carries(url))?;
        let causes: Vec<String> =
            successors(error.source(), |&cause| cause.source()).map(ToString::to_string).collect();
        // hyper-util does not export the type of this error.
        match causes.iter().find_map(|cause| cause.strip_prefix("tunnel error: ")) {
            Some("proxy authorization required") => Some(ProxyFault::Credentials),
            Some("unsuccessful") => Some(ProxyFault::Refused),
            _ if error.is_timeout() => Some(ProxyFault::Silent),
            // The tunnel was open, and TLS failed in it.
            None if url.scheme() == "https" => None,
            Some(_) | None => causes.last().cloned().map(ProxyFault::Unreachable),
        }
    }
}

/// How HTTP calls leave the node. The default is without a proxy. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Egress {
    proxy: Option<Arc<EgressProxy>>,
}

impl Egress {
    /// Makes no call.
    pub fn new(server: &ServerConfig) -> Self {
        let Some(address) = server.outbound_proxy.clone() else { return Self::default() };
        let login = server.outbound_proxy_username.as_ref().zip(server.outbound_proxy_password.as_ref());
        let authorization = login.and_then(|(name, password)| {
            let encoded = BASE64.encode(format!("{name}:{}", password.expose()).as_bytes());
            let mut value = HeaderValue::from_str(&format!("Basic {encoded}")).ok()?;
            value.set_sensitive(true);
            Some(value)
        });
        let mut direct = server.outbound_no_proxy.clone();
        direct.extend(ALWAYS_DIRECT.into_iter().filter_map(DirectTarget::parse));
        Self { proxy: Some(Arc::new(EgressProxy { address, authorization, direct })) }
    }

    /// Begins a client for URLs that the operator chose. It follows no redirect, and ignores the proxies of the
    /// environment. Without `is_https` it needs no CA certificates.
    pub fn client_builder(&self, is_https: bool) -> ClientBuilder {
        // The tests' build has HTTP/2, and would otherwise offer it.
        let mut builder = Client::builder().http1_only().redirect(Policy::none()).no_proxy();
        if !is_https {
            builder = builder.tls_certs_only([]);
        }
        let Some(proxy) = &self.proxy else { return builder };
        let (rules, proxy_url) = (Arc::clone(proxy), format!("http://{}", proxy.address));
        let mut route = Proxy::custom(move |url: &Url| rules.carries(url).then(|| proxy_url.clone()));
        if let Some(authorization) = &proxy.authorization {
            route = route.custom_http_auth(authorization.clone());
        }
        builder.proxy(route)
    }

    /// Why a call of such a client failed, in one line without its URL. Says so if the proxy is the cause.
    pub fn explain(&self, error: &reqwest::Error) -> String {
        let fault = self.proxy.as_ref().and_then(|proxy| proxy.fault_in(error));
        fault.map_or_else(|| told(error), |fault| fault.to_string())
    }
}
