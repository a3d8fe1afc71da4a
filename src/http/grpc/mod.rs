//! The gRPC listener: `auth.IdentityService`, health and reflection.
//!
//! A call has the limits, the access log and the metrics of an HTTP request. It skips the middleware for browsers. An
//! error keeps its HTTP status until it is logged and counted, so the alerts cover gRPC too.

mod health;
mod identity;
pub mod messages;
mod wire;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt as _;
use futures::future::BoxFuture;
use hellojohn_service::oauth::OAuthService;
use hellojohn_service::{Code, Error};
use hellojohn_tasks::TaskContext;
use tokio_util::sync::CancellationToken;
use tonic_health::pb::HealthCheckRequest;
use tonic_reflection::server::Builder;
pub use tonic_reflection::server::Error as ReflectionError;
use tower::{ServiceExt as _, service_fn};
use tracing::Instrument as _;
use tracing_opentelemetry::OpenTelemetrySpanExt as _;

use self::health::GrpcHealth;
use self::messages::{UserRequest, VerifyTokenRequest};
use crate::server::edge::Connection;
use crate::server::extract::ClientInfo;
use crate::server::https_only;
use crate::server::middleware::observe::Observed;
use crate::server::middleware::{failover, panic, render};
use crate::server::response_cache::ListenerService;
use crate::server::route::READYZ;
use crate::{ApiError, ApiResult, AppState, Credential, CredentialFlow, Edge};

const VERIFY_TOKEN: &str = "/auth.IdentityService/VerifyToken";
const GET_USER_PERMISSIONS: &str = "/auth.IdentityService/GetUserPermissions";
const CHECK: &str = "/grpc.health.v1.Health/Check";
const WATCH: &str = "/grpc.health.v1.Health/Watch";
const REFLECT: &str = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
const REFLECT_ALPHA: &str = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
/// The listener serves only these paths.
pub const ROUTES: [(&str, CredentialFlow); 7] = [
    (
        VERIFY_TOKEN,
        CredentialFlow::new(&[Credential::ClientProof, Credential::AccessToken, Credential::ApiKey], &[]),
    ),
    (GET_USER_PERMISSIONS, CredentialFlow::new(&[Credential::ClientProof], &[])),
    (CHECK, CredentialFlow::NONE),
    (WATCH, CredentialFlow::NONE),
    (REFLECT, CredentialFlow::NONE),
    (REFLECT_ALPHA, CredentialFlow::NONE),
    (READYZ, CredentialFlow::NONE),
];
/// Calls with credentials share the rate limit of this route, so that gRPC allows no further guesses.
const INTROSPECT: &str = "/oauth2/introspect";

/// `auth.proto`, compiled. `docs/develop/contributing.md` has the command.
const DESCRIPTORS: &[u8] = include_bytes!("auth.binpb");

/// The service of the listener. Health streams end when `leaving` is cancelled.
///
/// # Errors
/// The built-in descriptors are damaged.
pub fn service(
    edge: &Edge,
    state: &AppState,
    leaving: CancellationToken,
) -> Result<ListenerService, ReflectionError> {
    let described = || {
        Builder::configure()
            .register_encoded_file_descriptor_set(DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let reflection = Router::new()
        .route_service(REFLECT, described().build_v1()?.max_decoding_message_size(wire::MAX_MESSAGE))
        .route_service(
            REFLECT_ALPHA,
            described().build_v1alpha()?.max_decoding_message_size(wire::MAX_MESSAGE),
        );
    let health = GrpcHealth::new(state.health.clone(), leaving);
    let server = Arc::new(GrpcServer { edge: edge.clone(), oauth: state.oauth.clone(), health, reflection });
    let answer = service_fn(move |request: Request| -> BoxFuture<'static, Result<Response, Infallible>> {
        let server = Arc::clone(&server);
        Box::pin(async move { Ok(TaskContext::all_tenants().enter(server.answer(request)).await) })
    });
    Ok(ListenerService::from(Router::<()>::new().fallback_service(answer)))
}

struct GrpcServer {
    edge: Edge,
    oauth: OAuthService,
    health: GrpcHealth,
    reflection: Router,
}

impl GrpcServer {
    async fn answer(&self, request: Request) -> Response {
        let settings = self.edge.settings();
        let route = ROUTES
            .into_iter()
            .find(|(path, _)| *path == request.uri().path())
            .map_or("unmatched", |(path, _)| path);
        let connection = request.extensions().get::<Connection>();
        let client = ClientInfo::derive(connection, request.headers(), &settings.trusted_proxies);
        let observed = Observed::begin(&self.edge, route, request.method(), request.headers(), &client);
        let work = async {
            let call = Box::pin(self.dispatch(route, &client, request));
            let answered = tokio::time::timeout(settings.request_timeout, call).await;
            answered.unwrap_or_else(|_| Err(Code::DeadlineExceeded.into())).into_response()
        };
        let mut response = panic::catch(work).instrument(observed.span.clone()).await;
        let error = response.extensions_mut().remove::<ApiError>();
        if let Some(error) = &error {
            observed.span.in_scope(|| self.report(route, observed.request_id.as_str(), error));
        }
        let span = observed.span.clone();
        observed.end(&mut response);
        if let Some(error) = error {
            wire::write_error(&mut response, error.service());
        }
        if settings.exports_traces
            && let Some(status) = wire::read_status(&response)
        {
            span.set_attribute("grpc_status", status);
        }
        response
    }

    async fn dispatch(&self, route: &str, client: &ClientInfo, request: Request) -> ApiResult<Response> {
        let body_timeout = self.edge.settings().body_timeout;
        match route {
            // For load balancers without gRPC health checks.
            READYZ => {
                let is_ready = match request.uri().query() {
                    Some("for=lb") => self.health.is_ready_for_balancer().await,
                    _ => self.health.is_ready().await,
                };
                Ok(if is_ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }.into_response())
            }
            _ if !is_grpc(&request) => Err(Code::UnsupportedMediaType.into()),
            VERIFY_TOKEN | GET_USER_PERMISSIONS => {
                let call =
                    |request| async move { self.call_identity(route, client, request).await.into_response() };
                Ok(Box::pin(failover::repeat(request, call)).await)
            }
            CHECK => {
                let (head, body) = request.into_parts();
                let asked: HealthCheckRequest = wire::read_message(&head.headers, body, body_timeout).await?;
                Ok(self.health.check(&asked.service).await)
            }
            WATCH => {
                self.edge.limits().count_request(client.ip, route).await?;
                let (head, body) = request.into_parts();
                let asked: HealthCheckRequest = wire::read_message(&head.headers, body, body_timeout).await?;
                Ok(self.health.watch(&asked.service)?)
            }
            REFLECT | REFLECT_ALPHA => {
                self.edge.limits().count_request(client.ip, route).await?;
                let Ok(response) =
                    self.reflection.clone().oneshot(end_body_after(request, body_timeout)).await;
                Ok(response)
            }
            _ => Err(Code::RouteNotFound.into()),
        }
    }

    /// The calls that carry credentials and tokens.
    async fn call_identity(&self, route: &str, client: &ClientInfo, request: Request) -> ApiResult<Response> {
        let Self { edge, oauth, .. } = self;
        if edge.settings().https_only {
            https_only::check(route, &request, &edge.settings().trusted_proxies)?;
        }
        let _permit = edge.in_flight().try_acquire().map_err(|_| Error::busy(Duration::from_secs(1)))?;
        if failover::time_before(request.extensions()).is_none() {
            edge.limits().count_request(client.ip, INTROSPECT).await?;
        }
        edge.gate().check_knows()?;
        let ((head, body), limit) = (request.into_parts(), edge.settings().body_timeout);
        if route == VERIFY_TOKEN {
            let asked: VerifyTokenRequest = wire::read_message(&head.headers, body, limit).await?;
            identity::verify_token(oauth, client.ip, &head.headers, &asked).await.map(wire::send_message)
        } else {
            let asked: UserRequest = wire::read_message(&head.headers, body, limit).await?;
            Box::pin(identity::get_user_permissions(oauth, client.ip, &head.headers, &asked))
                .await
                .map(wire::send_message)
        }
    }

    /// Logs a refusal, and keeps it for `hellojohn explain`.
    fn report(&self, route: &str, request_id: &str, error: &ApiError) {
        if matches!(route, VERIFY_TOKEN | GET_USER_PERMISSIONS) {
            self.edge.refusals().report(error);
        } else {
            render::log(error.service());
        }
        let client = error.client();
        let about =
            (client.and_then(|client| client.tenant.clone()), client.map(|client| client.client_id.clone()));
        self.edge.recent_refusals().remember(request_id, format!("POST {route}"), about, error.service());
    }
}

fn is_grpc(request: &Request) -> bool {
    let media_type = request.headers().get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let suffix = media_type.and_then(|media_type| media_type.strip_prefix(wire::MEDIA_TYPE));
    request.method() == Method::POST && matches!(suffix, Some("" | "+proto"))
}

/// Reflection runs a task until the caller ends its stream.
fn end_body_after(request: Request, limit: Duration) -> Request {
    request.map(|body| Body::from_stream(body.into_data_stream().take_until(tokio::time::sleep(limit))))
}
