//! What became of the emails to users. The OpenAPI description publishes the doc comments.

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UserMails {
    /// The newest emails of the last 30 days, newest first.
    #[schemars(length(max = 50))]
    pub items: Vec<LoggedMail>,
    /// Without a mail server, the tenant's emails are neither sent nor listed.
    pub has_mail_server: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct LoggedMail {
    /// The name of its template, such as `invite` or `reset`.
    pub kind: String,
    /// `sent` means that the mail server has accepted the email. `waiting` and `retrying` are still in the queue.
    #[schemars(extend("enum" = [
        "waiting", "retrying", "sent", "rejected", "expired", "over_budget", "unreadable", "withdrawn", "unknown"
    ]))]
    pub state: String,
    /// Why the last failed attempt failed: `unreachable`, `refused` or `unusable`. It is `null` once the email is sent.
    pub problem: Option<String>,
    pub created_at: Timestamp,
    /// The time of the last attempt.
    #[schemars(with = "Option<String>", extend("format" = "date-time"))]
    pub tried_at: Option<Timestamp>,
}

/// The counts cover the last 1,000 emails that failed within 24 hours.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct MailFailures {
    /// Emails that have failed and wait for another attempt.
    pub retrying: i64,
    /// Emails that were given up. Those whose recipient the mail server rejected do not count.
    pub dropped: i64,
}
