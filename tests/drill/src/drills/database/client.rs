//! Sends the users' requests through HAProxy, and records each one. It repeats none.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use hellojohn_harness::client::NodeAnswer;
use reqwest::{Certificate, Client, RequestBuilder, Url, redirect};
use tokio::time::Instant;

use super::record::{Errand, RequestFailure, TimedRequest};
use crate::people::browser::ISSUER;

/// Longer than a node lets a request wait.
const PATIENCE: Duration = Duration::from_secs(35);

pub(super) type RequestResult<T> = Result<T, RequestFailure>;
pub(super) type BrowserCookies = BTreeMap<String, String>;

/// Unlike a `NodeClient`, it is as patient with a connection as with a response.
#[derive(Debug)]
pub(super) struct RecordingClient {
    http: Client,
    base: String,
    sent: Cell<u64>,
    requests: RefCell<Vec<TimedRequest>>,
}

impl RecordingClient {
    pub(super) fn new(base: &str, ca: &Path) -> Result<Self, Box<dyn std::error::Error>> {
        let http = Client::builder()
            .no_proxy()
            .http1_only()
            .tls_certs_only([Certificate::from_pem(&std::fs::read(ca)?)?])
            .resolve(Url::parse(base)?.host_str().unwrap_or_default(), ([127, 0, 0, 1], 0).into())
            .redirect(redirect::Policy::none())
            .timeout(PATIENCE)
            // Before HAProxy closes the connection.
            .pool_idle_timeout(PATIENCE)
            .build()?;
        Ok(Self { http, base: base.to_owned(), sent: Cell::default(), requests: RefCell::default() })
    }

    pub(super) fn get(&self, path: &str) -> RequestBuilder {
        self.http.get(format!("{}{path}", self.base))
    }

    pub(super) fn post(&self, path: &str) -> RequestBuilder {
        self.http.post(format!("{}{path}", self.base))
    }

    /// The request fails unless `read` finds what it expects in the response.
    pub(super) async fn send<T>(
        &self,
        errand: Errand,
        request: RequestBuilder,
        read: impl FnOnce(&NodeAnswer) -> Option<T>,
    ) -> RequestResult<T> {
        self.sent.update(|sent| sent + 1);
        // Our own id also finds a request without a response in the nodes' logs.
        let id = format!("drill-{:06}", self.sent.get());
        let request =
            request.header("host", ISSUER.trim_start_matches("http://")).header("x-request-id", &id);
        let request = match errand {
            Errand::ImpatientRefresh(seconds) => request.timeout(Duration::from_secs(seconds)),
            _ => request,
        };
        let (sent, mut target) = (Instant::now(), String::new());
        let exchange = async {
            let request = request.build()?;
            target = format!("{} {}", request.method(), request.url().path());
            let response = self.http.execute(request).await?;
            let (status, headers) = (response.status().as_u16(), response.headers().clone());
            reqwest::Result::Ok(NodeAnswer { status, headers, body: response.bytes().await?.to_vec() })
        };
        let result = match exchange.await {
            Ok(response) => read(&response).ok_or_else(|| RequestFailure {
                status: Some(response.status),
                is_timeout: false,
                is_commit_unknown: response.header("x-commit-outcome") == Some("unknown"),
                is_busy: is_busy(&response),
                retry_after: response.number("retry-after").map(Duration::from_secs),
                description: format!("{target}: {} {}, request {id}", response.status, error_code(&response)),
            }),
            Err(error) => Err(RequestFailure {
                is_timeout: error.is_timeout(),
                description: format!("{target}: {:?}, request {id}", error.without_url()),
                ..RequestFailure::default()
            }),
        };
        let failure = result.as_ref().err().cloned();
        self.requests.borrow_mut().push(TimedRequest { errand, sent, ended: Instant::now(), failure });
        result
    }

    /// The requests that ended since the last call, in the order in which they were sent.
    pub(super) fn take_requests(&self) -> Vec<TimedRequest> {
        let mut requests = self.requests.take();
        requests.sort_by_key(|request| request.sent);
        requests
    }
}

/// A query parameter of the URL that a response redirects to.
pub(super) fn redirect_parameter(response: &NodeAnswer, name: &str) -> Option<String> {
    let url = Url::parse(response.header("location")?).ok()?;
    url.query_pairs().find(|(key, _)| key == name).map(|(_, value)| value.into_owned())
}

/// The login page has no code, so its 503 counts if it says when to come back.
fn is_busy(response: &NodeAnswer) -> bool {
    let is_page = response.header("content-type").is_some_and(|kind| kind.starts_with("text/html"));
    response.status == 503
        && response.header("retry-after").is_some()
        && (is_page || response.json()["code"] == "busy")
}

fn error_code(response: &NodeAnswer) -> String {
    if response.header("x-request-id").is_none() {
        return "from HAProxy".to_owned();
    }
    let json = response.json();
    let code = json["code"].as_str().or(json["error"].as_str()).map(str::to_owned);
    code.or_else(|| redirect_parameter(response, "error")).unwrap_or_else(|| "without a code".to_owned())
}
