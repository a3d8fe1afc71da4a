//! A stand-in for the SCIM server of an application. It refuses no twin and no double member, so tests can see them.

#![expect(clippy::unwrap_used, reason = "helpers of tests fail the test")]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use axum::Router;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

pub(crate) const SCIM_SERVER_TOKEN: &str = "the-token-of-the-application";

#[derive(Debug, Default)]
pub(crate) struct ScimServerState {
    /// By path, such as `Users/7`.
    pub(crate) resources: BTreeMap<String, Value>,
    pub(crate) requests: usize,
    /// Some requests get 429. Others have their effect, and a gateway loses their response.
    pub(crate) is_unreliable: bool,
}

/// Dies with its owner.
pub(crate) struct FakeScimServer {
    pub(crate) url: String,
    state: Arc<Mutex<ScimServerState>>,
    task: JoinHandle<()>,
}

impl FakeScimServer {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/v2", listener.local_addr().unwrap());
        let state = Arc::new(Mutex::new(ScimServerState::default()));
        let respond = {
            let state = Arc::clone(&state);
            async move |method: Method, uri: Uri, headers: HeaderMap, body: String| {
                let (status, body) = if headers["authorization"] == format!("Bearer {SCIM_SERVER_TOKEN}") {
                    state.lock().unwrap().respond(&method, &uri, &body)
                } else {
                    (401, Value::Null)
                };
                (StatusCode::from_u16(status).unwrap(), [("retry-after", "1")], body.to_string())
            }
        };
        let task =
            tokio::spawn(async { axum::serve(listener, Router::new().fallback(respond)).await.unwrap() });
        Self { url, state, task }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, ScimServerState> {
        self.state.lock().unwrap()
    }

    /// All `Users`, or all `Groups`.
    pub(crate) fn all(&self, kind: &str) -> Vec<Value> {
        self.state()
            .resources
            .iter()
            .filter(|(path, _)| path.starts_with(kind))
            .map(|(_, one)| one.clone())
            .collect()
    }
}

impl Drop for FakeScimServer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl ScimServerState {
    fn respond(&mut self, method: &Method, uri: &Uri, body: &str) -> (u16, Value) {
        self.requests += 1;
        let fault = if self.is_unreliable { self.requests % 37 } else { 0 };
        if fault == 10 {
            return (429, Value::Null);
        }
        let response = self.serve(method, uri, serde_json::from_str(body).unwrap_or_default());
        if fault == 20 || fault == 27 { (504, Value::Null) } else { response }
    }

    fn serve(&mut self, method: &Method, uri: &Uri, mut body: Value) -> (u16, Value) {
        let path = uri.path().strip_prefix("/v2/").unwrap();
        match method.as_str() {
            "GET" => {
                let mut query = url::form_urlencoded::parse(uri.query().unwrap().as_bytes());
                let (_, filter) = query.find(|(name, _)| name == "filter").unwrap();
                let (attribute, value) = parse_filter(&filter);
                let found = self
                    .resources
                    .iter()
                    .filter(|(own, one)| own.starts_with(path) && one[attribute] == value);
                let found: Vec<&Value> = found.map(|(_, one)| one).collect();
                (200, json!({"totalResults": found.len(), "Resources": found}))
            }
            "POST" => {
                body["id"] = json!(self.requests.to_string());
                self.resources.insert(format!("{path}/{}", self.requests), body.clone());
                (201, body)
            }
            "DELETE" => (if self.resources.remove(path).is_some() { 200 } else { 404 }, Value::Null),
            _ => {
                let Some(resource) = self.resources.get_mut(path) else { return (404, Value::Null) };
                for operation in body["Operations"].as_array().unwrap() {
                    apply(resource, operation);
                }
                (200, Value::Null)
            }
        }
    }
}

fn parse_filter(filter: &str) -> (&str, Value) {
    let (attribute, value) = filter.split_once(" eq ").unwrap();
    (attribute, serde_json::from_str(value).unwrap())
}

fn apply(resource: &mut Value, operation: &Value) {
    let path = operation["path"].as_str().unwrap();
    let Some(filter) = path.strip_prefix("members") else {
        *path.split('.').fold(resource, |place, name| &mut place[name]) = operation["value"].clone();
        return;
    };
    let mut members = resource["members"].as_array_mut().map(std::mem::take).unwrap_or_default();
    if filter.is_empty() {
        members.push(operation["value"][0].clone());
    } else {
        let (_, id) = parse_filter(filter.trim_matches(['[', ']']));
        members.retain(|member| member["value"] != id);
    }
    resource["members"] = Value::Array(members);
}
