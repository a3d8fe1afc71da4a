//! Forwards control-plane writes from a follower to the leader, and returns its answer (`CLUSTER_WRITE_MODE=forward`).
//!
//! A request is forwarded once at most. It keeps the caller's token, and the leader checks it. During an election a
//! write waits for up to two seconds. It is repeated only when nothing was written.

mod wire;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt as _};
use hellojohn_cluster::ControlPlane;
use hellojohn_service::{Code, Error, Payload};
use http_body_util::BodyExt as _;
use tokio::time::{Instant, sleep};
use tower::ServiceExt as _;

use self::wire::{ForwardedAnswer, ForwardedRequest};
use crate::server::edge::{Connection, Edge};
use crate::server::error::ApiError;
use crate::server::extract::body;
use crate::server::route::{READYZ, RouteSpec};

/// How long a write waits for a leader.
const HOLD: Duration = Duration::from_secs(2);
/// Pause between two attempts.
const AGAIN: Duration = Duration::from_millis(20);

/// Sends requests to the leader.
pub trait Forwarder: Send + Sync + fmt::Debug {
    /// Sends a request to this node, and returns its answer.
    fn forward<'a>(
        &'a self,
        leader: &'a str,
        request: Bytes,
        within: Duration,
    ) -> BoxFuture<'a, Result<Bytes, NotForwarded>>;
}

/// Why the leader has not answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NotForwarded {
    /// The leader did not get the request.
    NotSent(String),
    /// The leader may have carried the request out.
    Unknown(String),
}

/// Marks a request that another node has forwarded. Only [`ForwardedRequests`] can make it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AlreadyForwarded;

/// Carries out a write on this node if it leads, else on the leader. `here` calls the handler.
pub(crate) async fn execute_write<F>(
    edge: &Edge,
    forwarder: &dyn Forwarder,
    spec: &RouteSpec,
    request: Request,
    here: impl Fn(Request) -> F,
) -> Result<Response, Error>
where
    F: Future<Output = Response>,
{
    let (parts, body) = request.into_parts();
    let body = body::read(&parts.extensions, body).await?;
    let deadline = Instant::now() + HOLD;
    // Never repeat a hand-over: the next leader would hand over, too.
    let once = spec.path.ends_with("/step-down");
    loop {
        let (answer, nothing_written) = match edge.gate().check() {
            Ok(()) => {
                let answer = here(Request::from_parts(parts.clone(), Body::from(body.clone()))).await;
                let nothing_written = answer
                    .extensions()
                    .get::<ApiError>()
                    .is_some_and(|error| leads_elsewhere(error.service().code()));
                (answer, nothing_written)
            }
            Err(error) => match error.payload() {
                Payload::Leader(leader) => pass(edge, forwarder, leader, &parts, &body).await?,
                _ => (ApiError::from(error).into_response(), true),
            },
        };
        if !nothing_written || once || Instant::now() >= deadline {
            return Ok(answer);
        }
        sleep(AGAIN).await;
    }
}

/// The leader's answer, and whether it says that nothing was written because another node leads.
async fn pass(
    edge: &Edge,
    forwarder: &dyn Forwarder,
    leader: &str,
    parts: &axum::http::request::Parts,
    body: &Bytes,
) -> Result<(Response, bool), Error> {
    let request = ForwardedRequest::of(parts, body.clone()).encode()?;
    let within = edge.settings().request_timeout;
    let passed = tokio::select! {
        passed = forwarder.forward(leader, request, within) => passed,
        () = leads_no_longer(edge, leader) => Err(NotForwarded::Unknown(format!("{leader} leads no longer"))),
    };
    match passed {
        Ok(answer) => {
            let answer = ForwardedAnswer::decode(answer)?;
            Ok((answer.response, answer.nothing_written))
        }
        Err(NotForwarded::NotSent(why)) => {
            let error = Error::no_leader(AGAIN.max(Duration::from_secs(1))).context(why);
            Ok((ApiError::from(error).into_response(), true))
        }
        Err(NotForwarded::Unknown(why)) => Err(Error::outcome_unknown(Duration::from_secs(1)).context(why)),
    }
}

/// The body that another node answers at `/readyz`.
///
/// # Errors
/// Why there is no answer. Nodes of the first release do not answer.
pub async fn ask_readiness(plane: &ControlPlane, node: &str, within: Duration) -> Result<Bytes, Error> {
    ask_node(plane, node, READYZ, within).await
}

/// The body that another node answers at `path`, which must be one for peers.
pub async fn ask_node(
    plane: &ControlPlane,
    node: &str,
    path: &str,
    within: Duration,
) -> Result<Bytes, Error> {
    let answer = plane
        .node()
        .forward(node, ForwardedRequest::get(path).encode()?, within)
        .await
        .map_err(Error::internal)?;
    let response = ForwardedAnswer::decode(answer)?.response;
    if !matches!(response.status(), StatusCode::OK | StatusCode::SERVICE_UNAVAILABLE) {
        return Err(Error::internal(format_args!("{node} answered {}", response.status())));
    }
    Ok(response.into_body().collect().await.map_err(Error::internal)?.to_bytes())
}

/// Resolves when `leader` has not led for a while, as far as this node knows. It may hang, and would then never answer.
async fn leads_no_longer(edge: &Edge, leader: &str) {
    let mut since = Instant::now();
    while since.elapsed() < HOLD / 2 {
        sleep(AGAIN * 5).await;
        let leads = match edge.gate().check() {
            Ok(()) => false,
            Err(error) => matches!(error.payload(), Payload::Leader(name) if name == leader),
        };
        if leads {
            since = Instant::now();
        }
    }
}

/// Whether an error says that nothing was written because the node does not lead.
fn leads_elsewhere(code: Code) -> bool {
    matches!(code, Code::FollowerConflict | Code::NoLeader)
}

/// Answers requests that other nodes forward, with the routes of this node.
#[derive(Clone)]
pub struct ForwardedRequests {
    router: Router,
}

impl fmt::Debug for ForwardedRequests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inbound").finish_non_exhaustive()
    }
}

impl ForwardedRequests {
    /// Answers with these routes.
    pub fn new(router: Router) -> Self {
        Self { router }
    }

    /// Carries out one forwarded request.
    ///
    /// # Errors
    /// Why the request cannot be read; nothing was done.
    pub fn answer(&self, request: Bytes) -> Result<BoxFuture<'static, Bytes>, String> {
        let asked = ForwardedRequest::decode(request)?;
        let peer = SocketAddr::new(asked.ip, 0);
        let tls = asked.https;
        let mut request = asked.into_request()?;
        request.extensions_mut().insert(Connection { peer, tls });
        request.extensions_mut().insert(AlreadyForwarded);
        let router = self.router.clone();
        Ok(async move {
            let response = match router.oneshot(request).await {
                Ok(response) => response,
                Err(never) => match never {},
            };
            let nothing_written =
                response.extensions().get::<Code>().is_some_and(|code| leads_elsewhere(*code));
            ForwardedAnswer { response, nothing_written }.encode().await
        }
        .boxed())
    }
}

/// A shared [`Forwarder`].
pub type SharedForwarder = Arc<dyn Forwarder>;
