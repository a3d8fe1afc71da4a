//! Calls the administrators' API inside this process, as the visitor.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, HeaderName, Method, Request, StatusCode, header};
use axum::response::Response;
use hellojohn_control::TenantEntry;
use hellojohn_control::format::APPLICATIONS_FORMAT;
use hellojohn_service::{Code, Error, WriteCondition};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tower::ServiceExt as _;

use super::visit::{Cookie, VisitParts, with_query};
use crate::server::edge::Connection;
use crate::server::error::{problem, status_of};
use crate::server::extract::{ClientInfo, conditions};
use crate::server::middleware::render::log;
use crate::server::read_view::APPLIED_INDEX;
use crate::server::request_id;

/// Largest answer of the API that is read.
const MAX_ANSWER: usize = 16 * 1024 * 1024;
/// All but the unreserved characters of RFC 3986 §2.3.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A refusal, as the API tells it (RFC 9457).
#[derive(Debug)]
pub(super) struct ApiProblem {
    pub(super) status: StatusCode,
    pub(super) body: Value,
}

impl From<Error> for ApiProblem {
    fn from(error: Error) -> Self {
        log(&error);
        let status = status_of(error.code());
        Self {
            status,
            body: serde_json::from_slice(&problem::body(&error, status.as_u16(), "", None))
                .unwrap_or_default(),
        }
    }
}

/// A successful answer.
#[derive(Debug)]
pub(super) struct ApiReply {
    pub(super) body: Value,
    /// The revision in its `ETag`; 0 without one.
    pub(super) revision: u64,
}

/// A text as one segment of a path, or as a value in a query.
pub(super) fn segment(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

impl VisitParts {
    /// A path of the API below the tenant of this page.
    pub(super) fn tenant_api(&self, below: &str) -> String {
        format!("/v1/admin/tenants/{}{below}", segment(&self.slug))
    }

    /// A path of the API that takes the tenant of this page in its query.
    pub(super) fn users_api(&self, path: &str, more: &[(&str, &str)]) -> String {
        with_query(&format!("/v1/admin{path}"), &[&[("tenant_id", self.slug.as_str())], more].concat())
    }

    /// A page below the tenant of this page.
    pub(super) fn tenant_page(&self, below: &str) -> String {
        format!("/tenants/{}{below}", segment(&self.slug))
    }

    /// Reads an answer as the type that the API made it from.
    pub(super) async fn read<T: DeserializeOwned>(&self, path: &str) -> Result<T, ApiProblem> {
        Ok(serde_json::from_value(self.get(path).await?).map_err(Error::internal)?)
    }

    /// Sends a body, and reads the answer as the type that the API made it from.
    pub(super) async fn write<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: &Value,
    ) -> Result<T, ApiProblem> {
        Ok(serde_json::from_value(self.send(method, path, body).await?).map_err(Error::internal)?)
    }

    /// The tenant of this page with its clients and scopes, if the API lets the visitor read it.
    ///
    /// It holds encrypted secrets. Templates get `ShownTenant` and `ShownClient` in its place.
    pub(super) async fn read_tenant(&self) -> Result<Arc<TenantEntry>, ApiProblem> {
        Box::pin(self.exchange(Method::GET, &self.tenant_api(""), &Value::Null, WriteCondition::None))
            .await?;
        Ok(Arc::clone(self.rights().tenant(&self.app().control_plane.plane().view(), &self.tenant()?)?))
    }

    async fn get(&self, path: &str) -> Result<Value, ApiProblem> {
        // Boxed, because a page makes many of these calls at once.
        Ok(Box::pin(self.call(Method::GET, path, &Value::Null, WriteCondition::None)).await?.body)
    }

    pub(super) async fn send(&self, method: Method, path: &str, body: &Value) -> Result<Value, ApiProblem> {
        Ok(self.call(method, path, body, WriteCondition::None).await?.body)
    }

    /// Makes one call whose answer is JSON.
    pub(super) async fn call(
        &self,
        method: Method,
        path: &str,
        body: &Value,
        condition: WriteCondition,
    ) -> Result<ApiReply, ApiProblem> {
        let (parts, body) = self.exchange(method, path, body, condition).await?.into_parts();
        Ok(ApiReply {
            body: json_of(body).await?,
            revision: number(&parts.headers, &header::ETAG).unwrap_or(0),
        })
    }

    /// Makes one call, and returns the answer unless it is a refusal. A read waits until this node has the visitor's last write.
    pub(super) async fn exchange(
        &self,
        method: Method,
        path: &str,
        body: &Value,
        condition: WriteCondition,
    ) -> Result<Response, ApiProblem> {
        let (client, is_read) = (ClientInfo::of(&self.parts.extensions), method == Method::GET);
        if !is_read {
            self.check_write(body).await?;
        }
        let mut request = Request::builder()
            .method(method)
            .uri(path)
            .extension(Connection { peer: SocketAddr::new(client.ip, 0), tls: client.https })
            .header(request_id::HEADER, &self.requester.request_id)
            .header(header::ACCEPT_LANGUAGE, self.requester.language.tag());
        if let Some(agent) = self.parts.headers.get(header::USER_AGENT) {
            request = request.header(header::USER_AGENT, agent);
        }
        if let Some(user) = &self.user {
            request = request.header(
                header::AUTHORIZATION,
                format!("Bearer {}", self.app().console.api_token(user)?.expose()),
            );
        }
        let earlier = self.cookie(Cookie::Index).and_then(|index| index.parse().ok());
        let index = self.written.load(Ordering::Relaxed).max(earlier.unwrap_or(0));
        request = match condition {
            WriteCondition::Revision(revision) => request.header(header::IF_MATCH, format!("\"{revision}\"")),
            WriteCondition::Absent => request.header(header::IF_NONE_MATCH, "*"),
            WriteCondition::None | WriteCondition::Any if is_read && index > 0 => {
                request.header(conditions::MIN_INDEX, index)
            }
            WriteCondition::None | WriteCondition::Any => request,
        };
        let body = if body.is_null() { Body::empty() } else { Body::from(body.to_string()) };
        let request = request.body(body).map_err(Error::internal)?;
        let Ok(response) = self.state.0.api.clone().oneshot(request).await;
        let status = response.status();
        // After a refusal too: the page that tells of a conflict must show the other change.
        if let Some(index) = number(response.headers(), &APPLIED_INDEX).filter(|_| !is_read) {
            self.written.fetch_max(index, Ordering::Relaxed);
        }
        // The visitor was let in a moment ago, so the leader is of a release that does not know the console's tokens.
        if status == StatusCode::UNAUTHORIZED
            && !is_read
            && self.app().control_plane.plane().view().format() < APPLICATIONS_FORMAT
        {
            let detail = "an older node leads; use the command line until the upgrade is complete";
            return Err(Error::new(Code::UpgradePending).detail(detail).into());
        }
        if !status.is_success() {
            return Err(ApiProblem { status, body: json_of(response.into_body()).await? });
        }
        Ok(response)
    }
}

async fn json_of(body: Body) -> Result<Value, Error> {
    Ok(serde_json::from_slice(&to_bytes(body, MAX_ANSWER).await.map_err(Error::internal)?)
        .unwrap_or_default())
}

fn number(headers: &HeaderMap, name: &HeaderName) -> Option<u64> {
    headers.get(name)?.to_str().ok()?.trim_matches('"').parse().ok()
}
