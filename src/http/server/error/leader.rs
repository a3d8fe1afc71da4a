//! Decides how a node that is not the leader answers a write: 409, or 307 to the leader.
//!
//! Addresses come from `LEADER_REDIRECTS` only, never from `Host`, a forwarded header or a Raft message. Otherwise a
//! forged header could redirect an administrator's token to another server.

use std::collections::BTreeMap;
use std::sync::Arc;

use arc_swap::ArcSwap;
use hellojohn_config::ClusterConfig;
use hellojohn_config::sections::cluster::WriteMode;
use hellojohn_config::value::url::BaseUrl;
use percent_encoding::percent_decode_str;

/// The prefix of the only routes that are ever redirected.
const ADMIN: &str = "/v1/admin";
/// The query parameter by which a caller asks for a redirect; it is not carried into the `Location`.
const PARAMETER: &str = "leader_redirect";

/// The address of each possible leader: `LEADER_REDIRECTS`, without hosts that are not allowed. Clones share the
/// addresses.
#[derive(Debug, Clone)]
pub struct LeaderRedirects {
    targets: Arc<ArcSwap<BTreeMap<String, BaseUrl>>>,
    mode: WriteMode,
}

impl Default for LeaderRedirects {
    /// No redirects.
    fn default() -> Self {
        Self::new([], WriteMode::Reject)
    }
}

impl LeaderRedirects {
    /// From addresses that are mapped **and** allowed.
    pub fn new(targets: impl IntoIterator<Item = (String, BaseUrl)>, mode: WriteMode) -> Self {
        Self { targets: Arc::new(ArcSwap::from_pointee(targets.into_iter().collect())), mode }
    }

    /// The configured redirects; a target outside `LEADER_REDIRECT_ALLOWED_HOSTS` is not among them.
    pub fn from_config(cluster: &ClusterConfig) -> Self {
        Self::new(allowed_targets(cluster), cluster.write_mode)
    }

    /// Uses the addresses of this configuration from now on.
    pub fn reload(&self, cluster: &ClusterConfig) {
        self.targets.store(Arc::new(allowed_targets(cluster).collect()));
    }

    /// All addresses, by node.
    pub fn by_node(&self) -> BTreeMap<String, String> {
        self.targets.load().iter().map(|(node, url)| (node.clone(), url.to_string())).collect()
    }

    /// The address of `node`. None if it is http and the request came over https.
    fn target(&self, node: &str, secure: bool) -> Option<BaseUrl> {
        self.targets.load().get(node).filter(|target| target.is_https() || !secure).cloned()
    }
}

fn allowed_targets(cluster: &ClusterConfig) -> impl Iterator<Item = (String, BaseUrl)> {
    cluster.embedded.iter().flat_map(|embedded| {
        let nodes = embedded.leader_redirects.keys();
        nodes.filter_map(|node| Some((node.to_string(), embedded.redirect_to(node)?.clone())))
    })
}

/// The parts of a request that the answer depends on.
#[derive(Debug, Clone, Copy)]
pub struct RedirectRequest<'a> {
    /// The path as sent, percent-encoding untouched.
    pub path: &'a str,
    /// The query as sent, without `?`.
    pub query: Option<&'a str>,
    /// The value of `X-Leader-Redirect`.
    pub header: Option<&'a str>,
    /// Whether the request may have come over https; a redirect then never leads to http.
    pub secure: bool,
}

/// The answer of a node that is not the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FollowerAnswer {
    /// 409 with `X-Leader` and, where there is an address, `X-Leader-URL`.
    Conflict {
        /// The configured address of the leader.
        url: Option<String>,
    },
    /// 307 with this `Location`.
    Redirect {
        /// The configured address of the leader, for `X-Leader-URL`.
        url: String,
        /// The address plus the request's path and query without `leader_redirect`.
        location: String,
    },
}

/// The answer to the request `asked` when `leader` leads.
pub fn follower_answer(
    redirects: &LeaderRedirects,
    leader: &str,
    asked: &RedirectRequest<'_>,
) -> FollowerAnswer {
    if !is_admin_path(asked.path) {
        return FollowerAnswer::Conflict { url: None };
    }
    let Some(target) = redirects.target(leader, asked.secure) else {
        return FollowerAnswer::Conflict { url: None };
    };
    let url = target.as_str().to_owned();
    let wanted = match redirects.mode {
        WriteMode::Redirect => true,
        WriteMode::Reject | WriteMode::Forward => asked.header == Some("1") || asks_by_query(asked.query),
    };
    if !wanted {
        return FollowerAnswer::Conflict { url: Some(url) };
    }
    let mut location = format!("{url}{}", asked.path);
    if let Some(query) = asked.query.and_then(without_parameter) {
        location.push('?');
        location.push_str(&query);
    }
    FollowerAnswer::Redirect { url, location }
}

/// Whether the path is under `/v1/admin`, and no client or proxy can read it as another one.
fn is_admin_path(path: &str) -> bool {
    let inside = path.strip_prefix(ADMIN).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    inside
        && path.bytes().all(|b| b.is_ascii_graphic() && !matches!(b, b'\\' | b'?' | b'#'))
        && path.split('/').all(|segment| {
            let decoded: Vec<u8> = percent_decode_str(segment).collect();
            !matches!(decoded.as_slice(), b"." | b"..")
        })
}

fn key_of(pair: &str) -> Vec<u8> {
    percent_decode_str(pair.split_once('=').map_or(pair, |(key, _)| key)).collect()
}

fn asks_by_query(query: Option<&str>) -> bool {
    query.is_some_and(|query| {
        query.split('&').any(|pair| {
            key_of(pair) == PARAMETER.as_bytes()
                && pair.split_once('=').is_some_and(|(_, value)| value == "1")
        })
    })
}

/// The query without `leader_redirect`, every other byte as it was; `None` when nothing is left.
fn without_parameter(query: &str) -> Option<String> {
    let kept: Vec<&str> = query.split('&').filter(|pair| key_of(pair) != PARAMETER.as_bytes()).collect();
    let kept = kept.join("&");
    (!kept.is_empty() && kept.bytes().all(|b| b.is_ascii_graphic() && b != b'#')).then_some(kept)
}

#[cfg(test)]
#[path = "leader_tests.rs"]
mod tests;
