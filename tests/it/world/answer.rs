//! Sends requests and parses the answers.

use std::borrow::Cow;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, Request, StatusCode};
use hellojohn_crypto::jwt::AccessClaims;
use http_body_util::BodyExt as _;
use serde_json::Value;
use tower::ServiceExt as _;

use crate::harness::markup::absolute_paths;
use crate::openapi::checked::Exchange;

/// A parsed answer.
#[derive(Debug, Clone)]
pub(crate) struct TestAnswer {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl TestAnswer {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|_| panic!("no JSON: {}", self.text()))
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().unwrap())
    }

    /// Status and `code`.
    pub(crate) fn refusal(&self) -> (u16, String) {
        let code = if self.body.is_empty() { String::new() } else { text_of(&self.json(), "code") };
        (self.status.as_u16(), code)
    }

    /// `field: code` of every entry in `errors`.
    pub(crate) fn errors(&self) -> Vec<String> {
        let json = self.json();
        let errors = json["errors"].as_array().cloned().unwrap_or_default();
        errors
            .iter()
            .map(|error| format!("{}: {}", text_of(error, "field"), text_of(error, "code")))
            .collect()
    }
}

pub(crate) fn text_of(json: &Value, member: &str) -> String {
    json[member].as_str().unwrap_or_default().to_owned()
}

/// A pair of tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TokenPair {
    pub(crate) access: String,
    pub(crate) refresh: String,
}

impl TokenPair {
    pub(crate) fn of(answer: &TestAnswer) -> Self {
        assert_eq!(answer.status, 200, "{}", answer.text());
        let json = answer.json();
        Self { access: text_of(&json, "access_token"), refresh: text_of(&json, "refresh_token") }
    }

    /// The claims of the access token, unverified.
    pub(crate) fn claims(&self) -> AccessClaims {
        serde_json::from_value(payload(&self.access)).unwrap()
    }

    /// Its claims for applications, such as `roles`.
    pub(crate) fn rights(&self) -> Value {
        Value::Object(self.claims().rights)
    }
}

/// The payload of a JWT, unverified.
pub(crate) fn payload(token: &str) -> Value {
    part(token, 1)
}

pub(crate) fn part(token: &str, number: usize) -> Value {
    use base64::Engine as _;
    let part = token.split('.').nth(number).unwrap();
    serde_json::from_slice(&base64::engine::general_purpose::URL_SAFE_NO_PAD.decode(part).unwrap()).unwrap()
}

pub(crate) fn call(method: &str, path: &str, bearer: Option<&str>, body: &str) -> Request<Body> {
    let mut request = Request::builder().method(method).uri(path).header("x-request-id", "req-1");
    if let Some(bearer) = bearer {
        request = request.header("authorization", format!("Bearer {bearer}"));
    }
    request.body(Body::from(body.to_owned())).unwrap()
}

/// Sends a request; the answer is checked against the description of the API. No answer may send a browser to an absolute
/// path, which would lead out of the path that a proxy has for this server.
pub(crate) async fn send(router: &Router, request: Request<Body>) -> TestAnswer {
    let (asked, sent) = request.into_parts();
    let sent = sent.collect().await.unwrap().to_bytes();
    let answer = send_unchecked(router, Request::from_parts(asked.clone(), Body::from(sent.clone()))).await;
    let TestAnswer { status, headers, body } = &answer;
    Exchange {
        method: &asked.method,
        uri: &asked.uri,
        sent_headers: &asked.headers,
        sent: &sent,
        status: status.as_u16(),
        headers,
        body,
    }
    .check();
    let location = headers.get("location").map(|to| to.to_str().unwrap());
    let html = headers.get("content-type").is_some_and(|kind| kind.as_bytes().starts_with(b"text/html"));
    let page = if html { String::from_utf8_lossy(body) } else { Cow::default() };
    let absolute: Vec<_> =
        location.filter(|to| to.starts_with('/')).into_iter().chain(absolute_paths(&page)).collect();
    assert!(
        absolute.is_empty(),
        "{} {} has the absolute paths {absolute:?}: use relative_address",
        asked.method,
        asked.uri
    );
    answer
}

/// Sends a request to a router that is not the API's.
pub(crate) async fn send_unchecked(router: &Router, request: Request<Body>) -> TestAnswer {
    let (parts, body) = router.clone().oneshot(request).await.unwrap().into_parts();
    TestAnswer {
        status: parts.status,
        headers: parts.headers,
        body: body.collect().await.unwrap().to_bytes(),
    }
}
