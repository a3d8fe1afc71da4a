//! An HTTP client of one node: no redirects, no retries, every answer whole.

use std::time::Duration;

use reqwest::header::HeaderMap;
use reqwest::{Client, Method};
use serde_json::Value;

/// Longest wait for an answer, unless a call says otherwise.
const ANSWER: Duration = Duration::from_secs(20);

/// A complete answer.
#[derive(Debug, Clone)]
pub struct NodeAnswer {
    /// HTTP status.
    pub status: u16,
    /// All headers.
    pub headers: HeaderMap,
    /// The body.
    pub body: Vec<u8>,
}

impl NodeAnswer {
    /// The body as JSON; `null` if it is none.
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or(Value::Null)
    }

    /// A header as text.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).and_then(|value| value.to_str().ok())
    }

    /// A header as a number, with or without quotes.
    pub fn number(&self, name: &str) -> Option<u64> {
        self.header(name)?.trim_matches('"').parse().ok()
    }

    /// The `code` of a problem document (RFC 9457).
    pub fn code(&self) -> String {
        self.json().get("code").and_then(Value::as_str).unwrap_or_default().to_owned()
    }

    /// The answer, which must have this status.
    #[track_caller]
    pub fn expect(self, status: u16) -> Self {
        let body = String::from_utf8_lossy(&self.body);
        assert_eq!(self.status, status, "{body} {:?}", self.header("x-request-id"));
        self
    }
}

/// Why there is no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoAnswer {
    /// There was no connection, so nothing was sent.
    NotSent,
    /// Something was sent, and the connection ended before an answer.
    Lost,
    /// Something was sent, and no answer came in time.
    TimedOut,
}

/// A client of one node.
#[derive(Debug, Clone)]
pub struct NodeClient {
    http: Client,
    base: String,
    bearer: Option<String>,
}

impl NodeClient {
    /// A client of the node at `base`, without a token.
    pub fn new(base: &str) -> Result<Self, String> {
        // Reading the machine's root certificates takes far longer than a request.
        Self::built_with(Client::builder().tls_certs_only([]), base)
    }

    /// As [`Self::new`], with further settings such as a CA.
    pub fn built_with(builder: reqwest::ClientBuilder, base: &str) -> Result<Self, String> {
        let http = builder
            .no_proxy()
            .connect_timeout(Duration::from_millis(300))
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(|error| format!("no HTTP client: {error}"))?;
        Ok(Self { http, base: base.trim_end_matches('/').to_owned(), bearer: None })
    }

    /// The same client with a bearer token.
    #[must_use]
    pub fn with_bearer(&self, token: &str) -> Self {
        Self { bearer: Some(token.to_owned()), ..self.clone() }
    }

    /// The same client without a token.
    #[must_use]
    pub fn without_bearer(&self) -> Self {
        Self { bearer: None, ..self.clone() }
    }

    /// The token, if there is one.
    pub fn bearer(&self) -> Option<&str> {
        self.bearer.as_deref()
    }

    /// The address of the node.
    pub fn base(&self) -> &str {
        &self.base
    }

    /// Makes one request and waits at most `within` for the whole answer.
    pub async fn send_within(
        &self,
        within: Duration,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: Option<Vec<u8>>,
    ) -> Result<NodeAnswer, NoAnswer> {
        let mut request = self.http.request(method, format!("{}{path}", self.base)).timeout(within);
        if let Some(token) = &self.bearer {
            request = request.bearer_auth(token);
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if let Some(body) = body {
            request = request.body(body);
        }
        let no_answer = |error: &reqwest::Error| match (error.is_connect(), error.is_timeout()) {
            (true, _) => NoAnswer::NotSent,
            (false, true) => NoAnswer::TimedOut,
            (false, false) => NoAnswer::Lost,
        };
        let answer = request.send().await.map_err(|error| no_answer(&error))?;
        let (status, headers) = (answer.status().as_u16(), answer.headers().clone());
        let body = answer.bytes().await.map_err(|_| NoAnswer::Lost)?.to_vec();
        Ok(NodeAnswer { status, headers, body })
    }

    /// Makes one request with the usual limit of time.
    pub async fn send(
        &self,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: Option<Vec<u8>>,
    ) -> Result<NodeAnswer, NoAnswer> {
        self.send_within(ANSWER, method, path, headers, body).await
    }
}
