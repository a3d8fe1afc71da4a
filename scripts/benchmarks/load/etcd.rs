//! etcd: `put` through its HTTP gateway.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::target::{TargetStatus, TargetWrite};

/// A cluster of etcd.
#[derive(Debug)]
pub(crate) struct Etcd {
    pub(crate) http: reqwest::Client,
    pub(crate) urls: Vec<String>,
}

impl Etcd {
    pub(crate) async fn write(&self, node: usize, key: &str, value: &str) -> Result<TargetWrite, String> {
        let body = json!({ "key": STANDARD.encode(key), "value": STANDARD.encode(value) });
        match self.post(node, "/v3/kv/put", &body).await? {
            EtcdAnswer::Done(_) => Ok(TargetWrite::Acknowledged),
            EtcdAnswer::NotConnected => Ok(TargetWrite::Refused(None)),
            EtcdAnswer::Broken => Ok(TargetWrite::Unknown),
        }
    }

    pub(crate) async fn standing(&self, node: usize) -> Option<TargetStatus> {
        let answer = match self.post(node, "/v3/maintenance/status", &json!({})).await.ok()? {
            EtcdAnswer::Done(answer) => answer,
            EtcdAnswer::NotConnected | EtcdAnswer::Broken => return None,
        };
        let leader = answer.get("leader").and_then(Value::as_str);
        Some(TargetStatus {
            leads: leader.is_some() && leader == answer.pointer("/header/member_id").and_then(Value::as_str),
            term: number(answer.get("raftTerm"))?,
        })
    }

    async fn post(&self, node: usize, path: &str, body: &Value) -> Result<EtcdAnswer, String> {
        let base = self.urls.get(node).ok_or("no such node")?;
        let sent = self.http.post(format!("{}{path}", base.trim_end_matches('/'))).json(body).send().await;
        let response = match sent {
            Ok(response) => response,
            Err(error) if error.is_connect() => return Ok(EtcdAnswer::NotConnected),
            Err(_) => return Ok(EtcdAnswer::Broken),
        };
        let status = response.status();
        let Ok(answer) = response.json::<Value>().await else { return Ok(EtcdAnswer::Broken) };
        match status {
            StatusCode::OK => Ok(EtcdAnswer::Done(answer)),
            StatusCode::BAD_REQUEST | StatusCode::NOT_FOUND => Err(format!("etcd refuses: {answer}")),
            // Time-outs and changes of leader: it may have been done.
            _ => Ok(EtcdAnswer::Broken),
        }
    }
}

enum EtcdAnswer {
    Done(Value),
    NotConnected,
    Broken,
}

/// The gateway writes 64-bit numbers as text.
fn number(value: Option<&Value>) -> Option<u64> {
    value?.as_str()?.parse().ok()
}
