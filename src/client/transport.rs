//! One request and its answer.

use std::time::Duration;

use hellojohn_api::UntypedCall;
use hellojohn_config::value::url::BaseUrl;
use reqwest::header::{AUTHORIZATION, HeaderValue, IF_NONE_MATCH};
use serde_json::Value;

use super::answer::{ApiAnswer, header, number};
use super::calls::CallFuture;
use super::error::{ApiRefusal, CallError};
use super::request::OutgoingRequest;
use super::{ApiClient, Condition};

/// Longest body that is read, in bytes.
const MAX_BODY: usize = 16 << 20;

/// An answer with any status.
struct RawAnswer {
    status: u16,
    headers: reqwest::header::HeaderMap,
    body: Vec<u8>,
}

/// Limits of size and time for an answer.
#[derive(Clone, Copy)]
struct AnswerLimits {
    longest: usize,
    /// Instead of the client's own patience.
    within: Option<Duration>,
}

impl ApiClient {
    /// Sends a call to `target`, with credentials: the caller has checked that they may go there.
    pub(super) async fn send_to(
        &self,
        target: &BaseUrl,
        call: &OutgoingRequest<'_>,
    ) -> Result<ApiAnswer, CallError> {
        let raw = self.exchange(target, call).await?;
        if !(200..300).contains(&raw.status) {
            return Err(CallError::Refused(Box::new(refusal(target, &raw))));
        }
        let body = if raw.body.is_empty() {
            Value::Null
        } else {
            serde_json::from_slice(&raw.body)
                .map_err(|_| CallError::Strange(format!("{target} did not send JSON")))?
        };
        Ok(ApiAnswer::new(raw.status, body, number(&raw.headers, "x-applied-index")))
    }

    pub(super) fn look_untyped<'a>(&'a self, call: &'a UntypedCall) -> CallFuture<'a> {
        Box::pin(async move {
            let request = OutgoingRequest { credentials: false, ..OutgoingRequest::of(call) };
            let raw = self.exchange(self.base(), &request).await?;
            let body = serde_json::from_slice(&raw.body)
                .map_err(|_| CallError::Strange(format!("{} did not send JSON", self.base())))?;
            Ok(ApiAnswer::new(raw.status, body, number(&raw.headers, "x-applied-index")))
        })
    }

    pub(super) fn fetch_untyped<'a>(
        &'a self,
        call: &'a UntypedCall,
        longest: usize,
        within: Duration,
    ) -> CallFuture<'a, (Vec<u8>, Option<u64>)> {
        Box::pin(async move {
            let bounds = AnswerLimits { longest, within: Some(within) };
            let raw = self.exchange_within(self.base(), &OutgoingRequest::of(call), bounds).await?;
            if raw.status != 200 {
                return Err(CallError::Refused(Box::new(refusal(self.base(), &raw))));
            }
            let index = number(&raw.headers, "x-applied-index");
            Ok((raw.body, index))
        })
    }

    /// Sends a call to `target` and returns an answer with any status.
    async fn exchange(&self, target: &BaseUrl, call: &OutgoingRequest<'_>) -> Result<RawAnswer, CallError> {
        self.exchange_within(target, call, AnswerLimits { longest: MAX_BODY, within: None }).await
    }

    async fn exchange_within(
        &self,
        target: &BaseUrl,
        call: &OutgoingRequest<'_>,
        bounds: AnswerLimits,
    ) -> Result<RawAnswer, CallError> {
        let own = self.own.as_ref().filter(|_| target == self.base());
        let mut request =
            own.unwrap_or(&self.http).request(call.verb.method(), format!("{target}{}", call.path));
        if let Some(within) = bounds.within {
            request = request.timeout(within);
        }
        if let Some(authorization) = self.authorization.as_ref().filter(|_| call.credentials) {
            request = request.header(AUTHORIZATION, authorization.clone());
        }
        if let Some(file) = call.file {
            request = request.header("content-type", "application/octet-stream").body(file.to_vec());
        }
        if let Some(body) = call.body {
            request = request.json(body);
        }
        if let Some(form) = call.form {
            request = request.form(form);
        }
        if call.condition == Condition::Absent {
            request = request.header(IF_NONE_MATCH, HeaderValue::from_static("*"));
        }
        if let Some(key) = call.key {
            request = request.header("idempotency-key", key);
        }
        if call.min_index > 0 {
            request = request.header("x-min-index", call.min_index);
        }
        let mut response = request.send().await.map_err(|error| broken(target, &error))?;
        let (status, headers) = (response.status().as_u16(), std::mem::take(response.headers_mut()));
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| broken(target, &error))? {
            if body.len() + chunk.len() > bounds.longest {
                return Err(CallError::Strange(format!("{target} sent more than {} bytes", bounds.longest)));
            }
            body.extend_from_slice(&chunk);
        }
        Ok(RawAnswer { status, headers, body })
    }
}

fn refusal(target: &BaseUrl, raw: &RawAnswer) -> ApiRefusal {
    let parsed = ApiRefusal::parse(raw.status, &raw.body);
    ApiRefusal {
        request_id: parsed.request_id.or_else(|| header(&raw.headers, "x-request-id")),
        retry_after: number(&raw.headers, "retry-after").map(Duration::from_secs),
        leader: header(&raw.headers, "x-leader"),
        leader_url: header(&raw.headers, "x-leader-url"),
        at: target.as_str().to_owned(),
        ..parsed
    }
}

/// All causes in one line, because a reqwest error alone says little. It may contain the address, never a header.
fn broken(target: &BaseUrl, error: &reqwest::Error) -> CallError {
    let mut reason = if error.is_timeout() { "no answer in time".to_owned() } else { String::new() };
    let mut cause: Option<&dyn std::error::Error> = std::error::Error::source(error);
    while let Some(error) = cause {
        let text = error.to_string();
        if !reason.contains(&text) {
            reason = if reason.is_empty() { text } else { format!("{reason}: {text}") };
        }
        cause = error.source();
    }
    if reason.is_empty() {
        reason = error.to_string();
    }
    let url = target.as_str().to_owned();
    if error.is_connect() {
        CallError::Unreachable { url, reason }
    } else {
        CallError::Broken { url, reason }
    }
}
