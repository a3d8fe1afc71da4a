//! The message and the exit code for a failed call of the API.

use hellojohn_client::{ApiRefusal, CallError, MAX_HOPS};

use crate::error::{CommandError, ExitKind};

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
                format!("no leader found after {MAX_HOPS} redirects"),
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
        "storage_unavailable" => Some(
            "'hellojohn cluster status --all' shows why a node cannot use PostgreSQL; for a tenant's own database, read the log",
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_has_the_exit_code_of_its_status() {
        for (status, code, exit) in [
            (401, "invalid_token", ExitKind::NotAuthorised),
            (403, "forbidden", ExitKind::NotAuthorised),
            (404, "tenant_not_found", ExitKind::Failed),
            (409, "scope_in_use", ExitKind::Conflict),
            (412, "precondition_failed", ExitKind::Conflict),
            (429, "too_many_requests", ExitKind::Unavailable),
            (500, "internal", ExitKind::Failed),
            (503, "no_leader", ExitKind::Unavailable),
        ] {
            let (detail, request_id) = ("why".to_owned(), Some("r1".to_owned()));
            let failure = refused(ApiRefusal {
                status,
                code: code.to_owned(),
                detail,
                request_id,
                ..ApiRefusal::default()
            });
            assert_eq!((failure.exit, failure.code.as_deref()), (exit, Some(code)));
            assert_eq!((failure.what.as_str(), failure.request_id.as_deref()), ("why", Some("r1")));
        }
        assert!(remedy("outcome_unknown").unwrap().contains("may have taken effect"));
        assert!(remedy("storage_unavailable").unwrap().contains("cluster status"));
    }

    #[test]
    fn an_error_names_the_node_and_the_remedy() {
        let (url, node) = (|| "http://node:8081".to_owned(), || "node2".to_owned());
        for (error, exit, text) in [
            (
                CallError::LeaderNotAllowed { url: url(), host: node() },
                ExitKind::Conflict,
                "--allow-host node2",
            ),
            (
                CallError::LeaderWithoutAddress { asked: url(), leader: node() },
                ExitKind::Conflict,
                "--url of node2",
            ),
            (
                CallError::Unreachable { url: url(), reason: String::new() },
                ExitKind::Unavailable,
                "start the node",
            ),
        ] {
            let failure = CommandError::from(error);
            assert_eq!(failure.exit, exit);
            assert!(failure.what.contains(&url()) && failure.to_string().contains(text), "{failure}");
        }
    }
}
