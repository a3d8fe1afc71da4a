//! hellojohn: `PUT /v1/admin/tenants/{slug}` with another name each time.

use reqwest::StatusCode;
use reqwest::header::HeaderMap;
use serde_json::Value;

use crate::target::{TargetStatus, TargetWrite, padded};

/// A cluster of hellojohn.
#[derive(Debug)]
pub(crate) struct Hellojohn {
    pub(crate) http: reqwest::Client,
    pub(crate) urls: Vec<String>,
    pub(crate) bearer: String,
}

impl Hellojohn {
    /// A body of `bytes` bytes that gives the tenant a name with the number in it.
    pub(crate) fn value(sequence: u64, bytes: usize) -> String {
        let frame = r#"{"name":""}"#.len();
        format!(r#"{{"name":"{}"}}"#, padded(sequence, bytes.saturating_sub(frame)))
    }

    pub(crate) async fn write(&self, node: usize, key: &str, body: &str) -> Result<TargetWrite, String> {
        let url = self.url(node, &format!("/v1/admin/tenants/{key}"))?;
        let sent = self.http.put(url).bearer_auth(&self.bearer).body(body.to_owned()).send().await;
        let response = match sent {
            Ok(response) => response,
            Err(error) if error.is_connect() => return Ok(TargetWrite::Refused(None)),
            Err(_) => return Ok(TargetWrite::Unknown),
        };
        let status = response.status();
        let headers = response.headers().clone();
        // Read to its end, so that the connection can be used again.
        let Ok(body) = response.bytes().await else { return Ok(TargetWrite::Unknown) };
        if status.is_success() {
            return Ok(TargetWrite::Acknowledged);
        }
        let problem: Value = serde_json::from_slice(&body).unwrap_or_default();
        let code = problem.get("code").and_then(Value::as_str).unwrap_or("");
        match (status, code) {
            (StatusCode::CONFLICT, "follower_conflict") => Ok(TargetWrite::Refused(self.hinted(&headers))),
            // These were refused before anything was proposed.
            (
                StatusCode::SERVICE_UNAVAILABLE,
                "no_leader" | "cluster_not_formed" | "busy" | "storage_unavailable" | "node_failed",
            ) => Ok(TargetWrite::Refused(None)),
            (StatusCode::SERVICE_UNAVAILABLE, _) => Ok(TargetWrite::Unknown),
            _ => Err(format!("the write to {key} was answered {status} {code}: {problem}")),
        }
    }

    pub(crate) async fn standing(&self, node: usize) -> Option<TargetStatus> {
        let url = self.url(node, "/readyz").ok()?;
        let body: Value = self.http.get(url).send().await.ok()?.json().await.ok()?;
        let cluster = body.get("cluster")?;
        Some(TargetStatus {
            leads: cluster.get("role")?.as_str()? == "leader",
            term: cluster.get("term")?.as_u64()?,
        })
    }

    /// The node that `X-Leader-URL` names.
    fn hinted(&self, headers: &HeaderMap) -> Option<usize> {
        let hint = headers.get("x-leader-url")?.to_str().ok()?;
        self.urls.iter().position(|url| hint.trim_end_matches('/') == url.trim_end_matches('/'))
    }

    fn url(&self, node: usize, path: &str) -> Result<String, String> {
        let base = self.urls.get(node).ok_or("no such node")?;
        Ok(format!("{}{path}", base.trim_end_matches('/')))
    }
}
