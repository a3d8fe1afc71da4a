//! Why a call failed.

use std::time::Duration;

use hellojohn_api::problem::Problem;
use serde::Deserialize;

/// An error answer of the server: a problem document (RFC 9457), or the form of RFC 6749 §5.2.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ApiRefusal {
    /// Status code.
    pub status: u16,
    /// Stable name of the error; empty when the answer is not one of ours.
    pub code: String,
    /// What the server says.
    pub detail: String,
    /// Fields that are not acceptable, `field: message`.
    pub fields: Vec<String>,
    /// Request id for the server's log.
    pub request_id: Option<String>,
    /// Revision of the document as it stands, with `precondition_failed`.
    pub current_revision: Option<u64>,
    /// `Retry-After`.
    pub retry_after: Option<Duration>,
    /// `X-Leader`: the node that leads.
    pub leader: Option<String>,
    /// `X-Leader-URL`: where it is reached.
    pub leader_url: Option<String>,
    /// The address that answered.
    pub at: String,
}

#[derive(Default, Deserialize)]
struct OAuthRefusalBody {
    error: Option<String>,
    error_description: Option<String>,
}

impl ApiRefusal {
    /// What the body says; a body of another kind leaves everything but the status empty.
    pub(super) fn parse(status: u16, body: &[u8]) -> Self {
        let problem: Problem = serde_json::from_slice(body).unwrap_or_default();
        let oauth: OAuthRefusalBody = serde_json::from_slice(body).unwrap_or_default();
        let given = |text: String| Some(text).filter(|text| !text.is_empty());
        Self {
            status,
            code: given(problem.code).or(oauth.error).unwrap_or_default(),
            detail: given(problem.detail).or(oauth.error_description).unwrap_or(problem.title),
            fields: problem.errors.iter().map(ToString::to_string).collect(),
            request_id: given(problem.request_id),
            current_revision: problem.current_revision,
            ..Self::default()
        }
    }

    /// The node does not lead, and nothing was written.
    pub(super) fn is_follower(&self) -> bool {
        self.status == 409 && self.code == "follower_conflict"
    }

    /// The server is a hellojohn and has nothing of that name.
    pub(super) fn is_not_found(&self) -> bool {
        self.status == 404 && self.code.ends_with("_not_found") && self.code != "route_not_found"
    }

    /// Nothing was done, and the same call may succeed soon.
    fn is_passing(&self) -> bool {
        self.status == 503
            && matches!(self.code.as_str(), "no_leader" | "cluster_not_formed" | "index_not_reached" | "busy")
    }
}

/// Why a call failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallError {
    /// The server said no.
    Refused(Box<ApiRefusal>),
    /// No connection; nothing was sent.
    Unreachable {
        /// The address.
        url: String,
        /// Why.
        reason: String,
    },
    /// The connection broke or timed out; the server may have carried out the request.
    Broken {
        /// The address.
        url: String,
        /// Why.
        reason: String,
    },
    /// The leader is known, but its address is not.
    LeaderWithoutAddress {
        /// The node that was asked.
        asked: String,
        /// The node that leads.
        leader: String,
    },
    /// The leader's address is not one that credentials may go to.
    LeaderNotAllowed {
        /// The address.
        url: String,
        /// Its host, as `--allow-host` takes it; empty where that would not help.
        host: String,
    },
    /// The leader that the node named does not accept connections.
    LeaderGone {
        /// The address.
        url: String,
        /// Why.
        reason: String,
    },
    /// Node after node named another leader.
    TooManyHops,
    /// The answer does not follow the API.
    Strange(String),
    /// The bearer token has characters that no token has.
    Bearer,
    /// The account has a second factor, and no code was given.
    SecondFactor,
    /// The client cannot be set up.
    Client(String),
    /// This machine has no CA certificates.
    NoAuthorities,
}

/// Pause where the server names none.
const PAUSE: Duration = Duration::from_millis(500);

impl CallError {
    /// How long to wait before the same call may succeed; `None` when it will not, or might be done twice: `once` says that
    /// it has one effect however often it is made.
    pub(super) fn try_again_after(&self, once: bool) -> Option<Duration> {
        match self {
            CallError::Refused(refusal) if once && refusal.code == "outcome_unknown" => {
                Some(refusal.retry_after.unwrap_or(PAUSE))
            }
            CallError::Broken { .. } if once => Some(PAUSE),
            CallError::Refused(refusal) if refusal.is_passing() => Some(refusal.retry_after.unwrap_or(PAUSE)),
            CallError::LeaderGone { .. } | CallError::TooManyHops => Some(PAUSE),
            CallError::Refused(_)
            | CallError::Unreachable { .. }
            | CallError::Broken { .. }
            | CallError::LeaderWithoutAddress { .. }
            | CallError::LeaderNotAllowed { .. }
            | CallError::Strange(_)
            | CallError::Bearer
            | CallError::SecondFactor
            | CallError::Client(_)
            | CallError::NoAuthorities => None,
        }
    }
}
