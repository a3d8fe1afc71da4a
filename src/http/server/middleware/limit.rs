//! The rate limit for all requests, by address and route. Probes and metrics are not counted. Another node has
//! already counted the requests that it forwards. A request that runs again counts once.

use std::net::IpAddr;

use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use hellojohn_service::{Code, RateLimit};

use super::concurrency::is_probe;
use crate::api::oauth2::forward_auth;
use crate::server::edge::{Connection, Edge};
use crate::server::error::ApiError;
use crate::server::extract::{ClientInfo, client_info};
use crate::server::forward;

const LIMIT: HeaderName = HeaderName::from_static("ratelimit-limit");
const REMAINING: HeaderName = HeaderName::from_static("ratelimit-remaining");
const RESET: HeaderName = HeaderName::from_static("ratelimit-reset");

/// The headers with the state of the limit.
pub(crate) const HEADERS: [HeaderName; 3] = [LIMIT, REMAINING, RESET];

pub(super) async fn limit<F>(edge: &Edge, request: Request, next: impl FnOnce(Request) -> F) -> Response
where
    F: Future<Output = Response>,
{
    let is_counted = request.extensions().get::<forward::AlreadyForwarded>().is_some()
        || super::failover::time_before(request.extensions()).is_some();
    // The pattern, not the path, so that invented paths make no counters.
    let route = request.extensions().get::<MatchedPath>().cloned();
    let route = route.as_ref().map_or("unmatched", MatchedPath::as_str);
    if is_counted || is_probe(request.uri().path()) || forward_auth::is_check(route, &request) {
        return next(request).await;
    }
    let ip = ClientInfo::of(request.extensions()).ip;
    let through = unnamed_proxy(edge, &request);
    let response = match edge.limits().count_request(ip, route).await {
        Ok(standing) => {
            let mut response = next(request).await;
            if let Some(standing) = standing {
                add_limit_headers(response.headers_mut(), &standing);
            }
            response
        }
        Err(error) => ApiError::from(error).into_response(),
    };
    let error = response.extensions().get::<ApiError>().map(|error| error.service().code());
    if let (Some(peer), Some(Code::TooManyRequests)) = (through, error)
        && edge.warn_of_proxy_once()
    {
        tracing::warn!(
            %peer,
            "a rate limit refused a request that came through a proxy that TRUSTED_PROXIES does not name: all \
             requests through it count as one address"
        );
    }
    response
}

/// The peer's address, if it sends `X-Forwarded-For` and is not trusted.
fn unnamed_proxy(edge: &Edge, request: &Request) -> Option<IpAddr> {
    let peer = request.extensions().get::<Connection>()?.peer.ip().to_canonical();
    let speaks_for_others = request.headers().contains_key(client_info::FORWARDED_FOR);
    (speaks_for_others && !edge.settings().trusted_proxies.contains(peer)).then_some(peer)
}

/// Adds the state of a limit to the headers.
pub(crate) fn add_limit_headers(headers: &mut HeaderMap, standing: &RateLimit) {
    headers.insert(LIMIT, HeaderValue::from(standing.limit));
    headers.insert(REMAINING, HeaderValue::from(standing.remaining));
    headers.insert(RESET, HeaderValue::from(super::render::seconds(standing.reset)));
}

#[cfg(test)]
mod tests {
    use axum::Router;

    use crate::server::forward;
    use crate::server::testing::{edge_that_lets_ask, request, send};
    use crate::{Auth, Plane, Surface, Verb};

    fn router(times: u32) -> Router {
        let get = |surface: Surface<()>, path| {
            surface.route(Verb::Get, path, Plane::User, Auth::ANONYMOUS, async || "a")
        };
        ["/a", "/livez", "/readyz", "/metrics", super::forward_auth::ROUTE]
            .into_iter()
            .fold(Surface::new(), get)
            .into_router(&edge_that_lets_ask(times), ())
            .unwrap()
    }

    /// Load balancers and Prometheus send many requests.
    #[tokio::test]
    async fn probes_and_scrapes_are_not_limited() {
        let router = router(1);
        assert_eq!(send(&router, request("GET", "/a", &[], "")).await.status, 200);
        assert_eq!(send(&router, request("GET", "/a", &[], "")).await.status, 429);
        for path in ["/livez", "/readyz", "/metrics"] {
            for _ in 0..10 {
                let answer = send(&router, request("GET", path, &[], "")).await;
                assert_eq!((answer.status.as_u16(), answer.header("ratelimit-limit")), (200, None), "{path}");
            }
        }
    }

    #[tokio::test]
    async fn forward_auth_is_limited_only_at_the_callback() {
        let router = router(1);
        let callback = "/_hellojohn/callback?code=x";
        for (uri, status) in [("/", 200), (callback, 200), (callback, 429), ("/", 200)] {
            let asked = request("GET", "/t/acme/oauth2/proxy/wiki", &[("x-forwarded-uri", uri)], "");
            assert_eq!(send(&router, asked).await.status.as_u16(), status, "{uri}");
        }
    }

    /// A forwarded request has the client's address, and the first node has counted it.
    #[tokio::test]
    async fn what_another_node_passes_on_is_not_counted_again() {
        let router = router(1);
        for _ in 0..3 {
            let mut asked = request("GET", "/a", &[], "");
            asked.extensions_mut().insert(forward::AlreadyForwarded);
            // Only gated writes are forwarded. This is none, so it is refused, but not by the limit.
            assert_eq!(send(&router, asked).await.status, 404);
        }
        assert_eq!(send(&router, request("GET", "/a", &[], "")).await.status, 200);
    }

    /// A page of an allowed origin can read the refusal and its headers.
    #[tokio::test]
    async fn browsers_may_read_the_refusal_and_its_headers() {
        let router = router(1);
        for status in [200, 429] {
            let answer = send(&router, request("GET", "/a", &[("origin", "https://app.test")], "")).await;
            assert_eq!(answer.status, status);
            assert_eq!(answer.header("access-control-allow-origin"), Some("https://app.test"));
            let exposed = answer.header("access-control-expose-headers").unwrap().to_owned();
            for name in ["retry-after", "ratelimit-limit", "ratelimit-remaining", "ratelimit-reset"] {
                assert!(exposed.split(',').any(|header| header.trim() == name), "{name}: {exposed}");
            }
        }
    }
}
