//! What the middleware needs: its settings, and the services that it asks.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hellojohn_cluster::ControlPlane;
use hellojohn_config::Config;
use hellojohn_control::View;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_domain::runtime::rng::Rng;
use hellojohn_service::console::explain::RecentRefusals;
use hellojohn_service::request::limits::RateLimiter;
use hellojohn_service::{Authorizer, LeaderGate};
use tokio::sync::Semaphore;

use crate::server::error::leader::LeaderRedirects;
use crate::server::extract::client_info::TrustedProxies;
use crate::server::forward::SharedForwarder;
use crate::server::middleware::origins::Origins;
use crate::server::middleware::{Meters, Refusals};

/// The limits and policies of the edge.
#[derive(Debug, Clone)]
pub struct EdgeSettings {
    /// Longest body in bytes; a longer one is answered with 413.
    pub max_body_bytes: usize,
    /// How long a client may take to send its body; longer is 408. Shorter than `request_timeout`.
    pub body_timeout: Duration,
    /// How long a request may take in total; after that, 503. Longer than the cluster's write time-out.
    pub request_timeout: Duration,
    /// Most requests at one time; more are answered with 503 `busy`.
    pub max_in_flight: usize,
    /// The peers whose `X-Forwarded-*` headers are trusted.
    pub trusted_proxies: TrustedProxies,
    /// `SERVER_PUBLIC_URL`.
    pub public_url: String,
    /// Whether `SERVER_PUBLIC_URL` is https: HSTS is sent, and no redirect ever leads to http.
    pub public_https: bool,
    /// `SERVER_HTTPS_ONLY`.
    pub https_only: bool,
    /// Whether traces are on.
    pub exports_traces: bool,
    /// Whether this is the console's listener.
    pub is_console: bool,
    /// The addresses to which followers redirect.
    pub redirects: LeaderRedirects,
}

impl Default for EdgeSettings {
    fn default() -> Self {
        Self {
            max_body_bytes: 256 * 1024,
            body_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(30),
            max_in_flight: 1024,
            trusted_proxies: TrustedProxies::default(),
            public_url: String::new(),
            public_https: false,
            https_only: false,
            exports_traces: false,
            is_console: false,
            redirects: LeaderRedirects::default(),
        }
    }
}

impl EdgeSettings {
    /// The settings of this node. A client may use a third of a request's time to send its body.
    pub fn from_config(config: &Config) -> Self {
        Self {
            max_body_bytes: config.http.max_body_bytes,
            body_timeout: config.http.request_timeout / 3,
            request_timeout: config.http.request_timeout,
            trusted_proxies: TrustedProxies::new(config.server.trusted_proxies.clone()),
            public_url: config.server.public_url.as_str().to_owned(),
            public_https: config.server.public_url.is_https(),
            https_only: config.server.https_only,
            exports_traces: config.traces.is_some(),
            redirects: LeaderRedirects::from_config(&config.cluster),
            ..Self::default()
        }
    }
}

/// The parts of an [`Edge`].
#[derive(Debug)]
pub struct EdgeParts {
    /// Limits and policies.
    pub settings: EdgeSettings,
    /// Whether this node may write.
    pub gate: Arc<dyn LeaderGate>,
    /// Verifies bearer tokens.
    pub authorizer: Arc<dyn Authorizer>,
    /// Which origins may call from a browser.
    pub origins: Arc<Origins>,
    /// Knows the domains of tenants. `None` if the host of a request selects no tenant.
    pub domains: Option<ControlPlane>,
    /// Sends writes to the leader, when followers forward them.
    pub forwarder: Option<SharedForwarder>,
    /// The rate limits.
    pub limits: RateLimiter,
    /// Remembers what was refused.
    pub recent_refusals: Arc<RecentRefusals>,
    /// For request ids.
    pub rng: Arc<dyn Rng>,
}

/// Shared by all middleware; cheap to clone.
#[derive(Debug, Clone)]
pub struct Edge(OpaqueArc<EdgeInner>);

#[derive(Debug)]
struct EdgeInner {
    parts: EdgeParts,
    in_flight: Semaphore,
    meters: Meters,
    refusals: Refusals,
    told_of_proxy: AtomicBool,
}

impl Edge {
    /// An edge from its parts.
    pub fn new(parts: EdgeParts) -> Self {
        let permits = parts.settings.max_in_flight.min(Semaphore::MAX_PERMITS);
        Self(OpaqueArc::new(EdgeInner {
            parts,
            in_flight: Semaphore::new(permits),
            meters: Meters::default(),
            refusals: Refusals::default(),
            told_of_proxy: AtomicBool::new(false),
        }))
    }

    /// Limits and policies.
    pub fn settings(&self) -> &EdgeSettings {
        &self.0.parts.settings
    }

    pub(crate) fn gate(&self) -> &dyn LeaderGate {
        self.0.parts.gate.as_ref()
    }

    pub(crate) fn authorizer(&self) -> &dyn Authorizer {
        self.0.parts.authorizer.as_ref()
    }

    pub(crate) fn origins(&self) -> Arc<Origins> {
        Arc::clone(&self.0.parts.origins)
    }

    /// `None` if the host of a request selects no tenant.
    pub(crate) fn view_of_all_tenants(&self) -> Option<Arc<View>> {
        self.0.parts.domains.as_ref().map(ControlPlane::whole_view)
    }

    /// The view of all tenants, if any has its own domain.
    pub(crate) fn view_with_domains(&self) -> Option<Arc<View>> {
        self.view_of_all_tenants().filter(|view| view.has_domains())
    }

    pub(crate) fn forwarder(&self) -> Option<&SharedForwarder> {
        self.0.parts.forwarder.as_ref()
    }

    pub(crate) fn limits(&self) -> &RateLimiter {
        &self.0.parts.limits
    }

    /// True for the first call only, so that the warning about an unknown proxy is logged once.
    pub(crate) fn warn_of_proxy_once(&self) -> bool {
        !self.0.told_of_proxy.swap(true, Ordering::Relaxed)
    }

    pub(crate) fn rng(&self) -> &dyn Rng {
        self.0.parts.rng.as_ref()
    }

    pub(crate) fn meters(&self) -> &Meters {
        &self.0.meters
    }

    pub(crate) fn refusals(&self) -> &Refusals {
        &self.0.refusals
    }

    pub(crate) fn recent_refusals(&self) -> &RecentRefusals {
        &self.0.parts.recent_refusals
    }

    pub(crate) fn in_flight(&self) -> &Semaphore {
        &self.0.in_flight
    }
}

/// What the listener knows of a connection. It is in the extensions of every request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Connection {
    /// The other end of the socket.
    pub peer: SocketAddr,
    /// Whether the socket speaks TLS.
    pub tls: bool,
}
