//! HTTP clients of the nodes, shared by the load, the observer and the drills.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{PoisonError, RwLock};
use std::time::Duration;

use hellojohn_harness::client::{NoAnswer, NodeAnswer, NodeClient};
use reqwest::Method;
use serde_json::Value;

use super::status::ReadyzStatus;

/// A client of each node, with an administrator's token.
#[derive(Debug)]
pub struct NodeClients {
    clients: RwLock<Vec<NodeClient>>,
    urls: Vec<String>,
    starts: Vec<AtomicU64>,
}

/// The usual longest wait for an answer.
const ANSWER: Duration = Duration::from_millis(1_500);

impl NodeClients {
    pub(super) fn new(urls: Vec<String>) -> Result<Self, String> {
        let clients = urls.iter().map(|url| NodeClient::new(url)).collect::<Result<_, _>>()?;
        let starts = urls.iter().map(|_| AtomicU64::default()).collect();
        Ok(Self { clients: RwLock::new(clients), urls, starts })
    }

    /// The numbers of all nodes.
    pub fn nodes(&self) -> Range<usize> {
        0..self.urls.len()
    }

    fn client(&self, node: usize) -> Result<NodeClient, NoAnswer> {
        let clients = self.clients.read().unwrap_or_else(PoisonError::into_inner);
        clients.get(node).cloned().ok_or(NoAnswer::NotSent)
    }

    /// Base URL of a node.
    pub fn url(&self, node: usize) -> &str {
        self.urls.get(node).map_or("", String::as_str)
    }

    /// The node with this base URL.
    pub fn node_at(&self, url: &str) -> Option<usize> {
        self.urls.iter().position(|known| known == url.trim_end_matches('/'))
    }

    /// An administrator's token for a node.
    pub fn token(&self, node: usize) -> String {
        self.client(node).ok().and_then(|client| client.bearer().map(str::to_owned)).unwrap_or_default()
    }

    pub(super) fn set_token(&self, node: usize, token: &str) {
        let mut clients = self.clients.write().unwrap_or_else(PoisonError::into_inner);
        if let Some(client) = clients.get_mut(node) {
            *client = client.with_bearer(token);
        }
    }

    pub(super) fn restarted(&self, node: usize) {
        if let Some(starts) = self.starts.get(node) {
            starts.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// How often a node was started. Its clients compare answers of one process only.
    pub fn starts(&self, node: usize) -> u64 {
        self.starts.get(node).map_or(0, |starts| starts.load(Ordering::Relaxed))
    }

    /// One request with an administrator's token and the usual limit of time.
    pub async fn send(
        &self,
        node: usize,
        method: Method,
        path: &str,
        headers: &[(&str, String)],
        body: Option<&Value>,
    ) -> Result<NodeAnswer, NoAnswer> {
        self.send_within(ANSWER, node, method, path, headers, body).await
    }

    /// One request with an administrator's token.
    pub async fn send_within(
        &self,
        within: Duration,
        node: usize,
        method: Method,
        path: &str,
        headers: &[(&str, String)],
        body: Option<&Value>,
    ) -> Result<NodeAnswer, NoAnswer> {
        let body = body.map(|body| body.to_string().into_bytes());
        self.client(node)?.send_within(within, method, path, &borrowed(headers), body).await
    }

    /// One request without a token: nothing but these headers and this body.
    pub async fn send_as_person(
        &self,
        within: Duration,
        node: usize,
        method: Method,
        path: &str,
        headers: &[(&str, String)],
        body: Option<String>,
    ) -> Result<NodeAnswer, NoAnswer> {
        let client = self.client(node)?.without_bearer();
        client.send_within(within, method, path, &borrowed(headers), body.map(String::into_bytes)).await
    }

    /// The answer to a GET, if there is one.
    pub async fn get(&self, node: usize, path: &str) -> Option<NodeAnswer> {
        self.send(node, Method::GET, path, &[], None).await.ok()
    }

    /// What a node says about itself.
    pub async fn status(&self, node: usize) -> Option<ReadyzStatus> {
        let answer = self.get(node, "/readyz").await?;
        Some(ReadyzStatus::of(answer.status, &answer.json()))
    }
}

pub(crate) fn borrowed<'a>(headers: &'a [(&'a str, String)]) -> Vec<(&'a str, &'a str)> {
    headers.iter().map(|(name, value)| (*name, value.as_str())).collect()
}
