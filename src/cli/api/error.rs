//! Why a call failed, and the message for the user.

use std::time::Duration;

use serde::Deserialize;

use crate::cli::error::{CommandError, ExitKind};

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

#[derive(Deserialize)]
struct ProblemBody {
    code: Option<String>,
    title: Option<String>,
    detail: Option<String>,
    request_id: Option<String>,
    #[serde(default)]
    errors: Vec<ProblemField>,
    current_revision: Option<u64>,
    error: Option<String>,
    error_description: Option<String>,
}

#[derive(Deserialize)]
struct ProblemField {
    field: String,
    message: String,
}

impl ApiRefusal {
    /// What the body says; a body of another kind leaves everything but the status empty.
    pub(super) fn parse(status: u16, body: &[u8]) -> Self {
        let Ok(problem) = serde_json::from_slice::<ProblemBody>(body) else {
            return Self { status, ..Self::default() };
        };
        Self {
            status,
            code: problem.code.or(problem.error).unwrap_or_default(),
            detail: problem.detail.or(problem.error_description).or(problem.title).unwrap_or_default(),
            fields: problem.errors.iter().map(|e| format!("{}: {}", e.field, e.message)).collect(),
            request_id: problem.request_id,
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

impl From<CallError> for CommandError {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Refused(refusal) => refused(*refusal),
            CallError::Unreachable { url, reason } => {
                CommandError::new(ExitKind::Unavailable, format!("no connection to {url}"))
                    .because(reason)
                    .remedy("start the node, or name another one with --url or HELLOJOHN_ADMIN_URL")
            }
            CallError::Broken { url, reason } => {
                CommandError::new(ExitKind::Unavailable, format!("{url} did not answer"))
                    .because(reason)
                    .remedy("a write may have taken effect: look with 'get' or 'list', then repeat it")
            }
            CallError::LeaderWithoutAddress { asked, leader } => CommandError::new(
                ExitKind::Conflict,
                format!("{asked} does not lead and does not say where the leader {leader} is reached"),
            )
            .remedy(format!("repeat with --url of {leader}, or set LEADER_REDIRECTS on the nodes")),
            CallError::LeaderNotAllowed { url, host } => {
                let failure = CommandError::new(
                    ExitKind::Conflict,
                    format!("the leader is at {url}, where credentials are not sent"),
                );
                match host.as_str() {
                    "" => {
                        failure.remedy("the leader's URL is http while --url is https: use https for every node")
                    }
                    host => failure.remedy(format!(
                        "repeat with --allow-host {host}, or list it in LEADER_REDIRECT_ALLOWED_HOSTS"
                    )),
                }
            }
            CallError::LeaderGone { url, reason } => {
                CommandError::new(ExitKind::Unavailable, format!("no connection to the leader at {url}"))
                    .because(reason)
                    .remedy("a new leader is elected shortly; 'hellojohn cluster status --all' shows it")
            }
            CallError::TooManyHops => CommandError::new(
                ExitKind::Unavailable,
                format!("no leader found after {} redirects", super::MAX_HOPS),
            )
            .remedy("look at 'hellojohn cluster status --all' and at LEADER_REDIRECTS of the nodes"),
            CallError::Strange(what) => CommandError::failed(format!("the answer is not hellojohn's: {what}"))
                .remedy("does --url point to a node or to its load balancer?"),
            CallError::Bearer => CommandError::new(ExitKind::NotAuthorised, "the bearer token has characters that no token has")
                .remedy("give it without the word Bearer, without quotes and line breaks"),
            CallError::SecondFactor => {
                CommandError::new(ExitKind::NotAuthorised, "the account asks for a second factor").remedy(
                    "put a code of its app, or a recovery code, in front of the one command: HELLOJOHN_MFA_CODE=… hellojohn …; each \
                     is good once, and a used one counts as a wrong one. For several commands take HELLOJOHN_BEARER",
                )
            }
            CallError::Client(reason) => CommandError::failed("the HTTP client cannot be set up").because(reason),
            CallError::NoAuthorities => CommandError::failed("this machine has no CA certificates to verify an https URL")
                .remedy("install the package ca-certificates, or name a file of them in SSL_CERT_FILE"),
        }
    }
}

fn refused(refusal: ApiRefusal) -> CommandError {
    let exit = match refusal.status {
        401 | 403 => ExitKind::NotAuthorised,
        409 | 412 => ExitKind::Conflict,
        429 | 502 | 503 | 504 => ExitKind::Unavailable,
        _ => ExitKind::Failed,
    };
    let what = if refusal.code.is_empty() {
        format!("{} answered {}, but not as hellojohn does", refusal.at, refusal.status)
    } else {
        refusal.detail
    };
    let mut failure = CommandError::new(exit, what);
    failure.particulars = refusal.fields;
    if let Some(revision) = refusal.current_revision {
        failure.particulars.push(format!("the document is at revision {revision}"));
    }
    failure.remedy = remedy(&refusal.code).map(str::to_owned);
    failure.code = Some(refusal.code).filter(|code| !code.is_empty());
    failure.request_id = refusal.request_id;
    failure
}

/// What to do about the errors that have one remedy.
fn remedy(code: &str) -> Option<&'static str> {
    match code {
        "" => Some("does --url point to a node or to its load balancer?"),
        "invalid_token" => Some(
            "log in again (HELLOJOHN_EMAIL and HELLOJOHN_PASSWORD); or, for an administrator's command, on the host of a \
             node: HELLOJOHN_BEARER=$(hellojohn admin mint-token), which works for administrators' commands only",
        ),
        "invalid_credentials" => Some("check HELLOJOHN_EMAIL, HELLOJOHN_PASSWORD and HELLOJOHN_TENANT_ID"),
        "invalid_mfa_code" => Some("the code is wrong or was used before: wait for the next one of the app"),
        "forbidden" => Some(
            "use an account that administers this installation (see ADMIN_SUBS and ADMIN_TENANTS), or one whose tenant role allows this",
        ),
        "no_leader" => Some("wait for a leader: 'hellojohn cluster status --all' shows who is missing"),
        "cluster_not_formed" => {
            Some("start the nodes that are missing: 'hellojohn cluster status --all' names them")
        }
        "outcome_unknown" => Some(
            "the write may have taken effect: look with 'get' or 'list'; repeating a put or delete is safe",
        ),
        "storage_unavailable" => Some("start PostgreSQL, or check STORAGE_DSN on the nodes"),
        _ => None,
    }
}
