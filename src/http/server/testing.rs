//! For tests of the middleware and the routes: fake services, and a client for routers.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::Router;
use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, Request, Response, StatusCode};
use futures::future::{BoxFuture, FutureExt as _};
use hellojohn_config::{Config, Inputs, load};
use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::clock::ManualClock;
use hellojohn_domain::runtime::rng::OsRng;
use hellojohn_service::console::explain::RecentRefusals;
use hellojohn_service::request::limits::RateLimiter;
use hellojohn_service::request::presenter::Presenter;
use hellojohn_service::{Authorizer, Code, Error, LeaderGate, Principal};
use http_body_util::BodyExt as _;
use tower::ServiceExt as _;

use crate::server::forward::SharedForwarder;
use crate::server::middleware::origins::Origins;
use crate::{Edge, EdgeParts, EdgeSettings};

/// A gate with a fixed answer that counts its calls.
#[derive(Debug, Default)]
pub(crate) struct FakeGate {
    pub(crate) refusal: Option<Error>,
    pub(crate) asked: AtomicUsize,
    /// Whether the node has just started.
    pub(crate) knows_nothing: bool,
}

impl LeaderGate for FakeGate {
    fn check(&self) -> Result<(), Error> {
        self.asked.fetch_add(1, Ordering::Relaxed);
        self.refusal.clone().map_or(Ok(()), Err)
    }

    fn check_knows(&self) -> Result<(), Error> {
        if self.knows_nothing { Err(Code::ClusterNotFormed.into()) } else { Ok(()) }
    }

    fn applied_index(&self) -> u64 {
        7
    }
}

/// Accepts the tokens `admin` and `user`; all others are invalid.
#[derive(Debug)]
pub(crate) struct FakeTokens;

pub(crate) fn principal(subject: &str) -> Principal {
    Principal {
        subject: subject.to_owned(),
        tenant: "local".to_owned(),
        client_id: None,
        session_id: None,
        token_id: "jti".to_owned(),
        scopes: vec!["openid".to_owned()],
        expires_at: Timestamp::from_secs(4_000_000_000),
        delegated: false,
        rights: hellojohn_service::AdminRights::Installation,
        rights_expire_at: None,
        grant: hellojohn_service::PrincipalGrant::default(),
    }
}

impl Authorizer for FakeTokens {
    fn authorize_admin<'a>(
        &'a self,
        bearer: &'a str,
        _: &'a Presenter,
    ) -> BoxFuture<'a, Result<Principal, Error>> {
        async move {
            match bearer {
                "admin" => Ok(principal("admin")),
                "user" => Err(Code::Forbidden.into()),
                _ => Err(Code::InvalidToken.into()),
            }
        }
        .boxed()
    }

    fn authenticate<'a>(
        &'a self,
        bearer: &'a str,
        _: &'a Presenter,
    ) -> BoxFuture<'a, Result<Principal, Error>> {
        async move {
            match bearer {
                "admin" | "user" => Ok(principal(bearer)),
                _ => Err(Code::InvalidToken.into()),
            }
        }
        .boxed()
    }
}

pub(crate) fn edge_with(settings: EdgeSettings, gate: Arc<FakeGate>) -> Edge {
    Edge::new(parts(settings, gate, RateLimiter::none()))
}

pub(crate) fn edge_that_forwards(
    settings: EdgeSettings,
    gate: Arc<FakeGate>,
    leader: SharedForwarder,
) -> Edge {
    Edge::new(EdgeParts { forwarder: Some(leader), ..parts(settings, gate, RateLimiter::none()) })
}

/// The default configuration, with these variables set.
pub(crate) fn config_with(variables: &[(&str, &str)]) -> Config {
    let keys = [
        ("SIGNING_MASTER_KEY", "0123456789abcdef0123456789abcdef"),
        ("SECRETBOX_MASTER_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="),
    ];
    let env =
        keys.iter().chain(variables).map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    load(&Inputs { env, ..Inputs::default() }).unwrap().config
}

/// A leader's edge with default settings, a limit of `times` requests for each address, and a stopped clock.
pub(crate) fn edge_that_lets_ask(times: u32) -> Edge {
    let config = config_with(&[("RATE_MAX_REQUESTS", &times.to_string())]);
    let clock = ManualClock::at(Timestamp::from_secs(1_800_000_000));
    let limits = RateLimiter::new(&config, Arc::new(clock)).unwrap();
    Edge::new(parts(EdgeSettings::default(), Arc::default(), limits))
}

fn parts(settings: EdgeSettings, gate: Arc<FakeGate>, limits: RateLimiter) -> EdgeParts {
    EdgeParts {
        settings,
        gate,
        authorizer: Arc::new(FakeTokens),
        origins: Arc::new(Origins::new(
            ["https://app.test".to_owned()].into(),
            Some("https://ui.test".to_owned()),
        )),
        domains: None,
        forwarder: None,
        limits,
        recent_refusals: Arc::new(RecentRefusals::new(Arc::new(ManualClock::at(Timestamp::default())))),
        rng: Arc::new(OsRng),
    }
}

/// A leader's edge with default settings.
pub(crate) fn edge() -> Edge {
    edge_with(EdgeSettings::default(), Arc::default())
}

/// An answer, read.
#[derive(Debug)]
pub(crate) struct RouterAnswer {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl RouterAnswer {
    pub(crate) fn json(&self) -> serde_json::Value {
        serde_json::from_slice(&self.body).unwrap()
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().unwrap())
    }

    pub(crate) fn code(&self) -> String {
        self.json()["code"].as_str().unwrap_or_default().to_owned()
    }
}

pub(crate) async fn send(router: &Router, request: Request<Body>) -> RouterAnswer {
    read(router.clone().oneshot(request).await.unwrap()).await
}

pub(crate) async fn read(response: Response<Body>) -> RouterAnswer {
    let (parts, body) = response.into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    RouterAnswer { status: parts.status, headers: parts.headers, body }
}

/// A request from a method, a URI, headers and a body.
pub(crate) fn request(
    method: &str,
    uri: &str,
    headers: &[(&str, &str)],
    body: impl Into<Body>,
) -> Request<Body> {
    let mut request = Request::builder().method(method).uri(uri);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    request.body(body.into()).unwrap()
}
