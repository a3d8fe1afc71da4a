//! Security events and their rows.

use std::net::IpAddr;

use hellojohn_control::{Slug, Timestamp};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::audit::{
    AccountAction, AdminAction, AuditOutcome, MAX_AGENT, MAX_NAME, MAX_REQUEST_ID, SYSTEM, truncate_visible,
};
use hellojohn_store::pg::audit::AuditRow;
use hellojohn_tasks::TaskContext;
use hellojohn_texts::Language;
use uuid::Uuid;

use crate::AdminRights;
use crate::request::presenter::{Presenter, SentDpop};

/// The origin of a request, for audit records, login rules and new tokens.
#[derive(Debug, Clone)]
pub struct Requester {
    /// The request id, which all log lines of the request have.
    pub request_id: String,
    /// The client's address.
    pub ip: IpAddr,
    /// The client's user agent, printable and cut to a limit.
    pub user_agent: Option<String>,
    /// The random name in the browser's cookie, by which an account's devices are known.
    pub browser: Option<SecretString>,
    /// The language that the request asks for.
    pub language: Language,
    /// What the request has sent of DPoP.
    pub dpop: SentDpop,
}

impl Requester {
    pub(crate) fn of_job() -> Self {
        Self {
            request_id: "job".to_owned(),
            ip: IpAddr::from([0; 4]),
            user_agent: None,
            browser: None,
            language: Language::default(),
            dpop: SentDpop::default(),
        }
    }

    pub(crate) fn presenter(&self) -> Presenter {
        Presenter { ip: self.ip, dpop: self.dpop.clone() }
    }
}

/// An administrator who makes a request.
#[derive(Debug, Clone)]
pub struct Administrator {
    /// Tenant and subject of the token, as in the envelopes of control-plane writes.
    pub actor: String,
    /// What the administrator may do.
    pub rights: AdminRights,
    /// When one of those rights expires.
    pub rights_expire_at: Option<Timestamp>,
    /// The origin of the request.
    pub requester: Requester,
}

impl Administrator {
    /// A job that acts for the installation, for the audit. It has no rights.
    pub(crate) fn system() -> Self {
        let (actor, requester) = (hellojohn_control::audit::SYSTEM.to_owned(), Requester::of_job());
        Self { actor, rights: AdminRights::None, rights_expire_at: None, requester }
    }

    /// A user who changes an organization, for the audit. It has no rights.
    pub(crate) fn of_user(tenant: &Slug, user: UserId, requester: &Requester) -> Self {
        let (actor, requester) = (format!("{tenant}/{user}"), requester.clone());
        Self { actor, rights: AdminRights::None, rights_expire_at: None, requester }
    }

    /// A directory or a SCIM source of the tenant, for the audit. It has no rights. Without a request, a job acts for it.
    pub(crate) fn of_source(tenant: &Slug, kind: &str, name: &str, requester: Option<Requester>) -> Self {
        Self {
            actor: format!("{tenant}/{kind}:{name}"),
            rights: AdminRights::None,
            rights_expire_at: None,
            requester: requester.unwrap_or_else(Requester::of_job),
        }
    }
}

/// Something that was done to an account, or tried.
#[derive(Debug, Clone, Copy)]
pub struct AccountEvent<'a> {
    /// The origin of the request.
    pub requester: &'a Requester,
    /// What was done or tried.
    pub action: AccountAction,
    pub outcome: AuditOutcome,
    pub tenant: &'a Slug,
    /// The account that acted, if known.
    pub actor: Option<UserId>,
    /// What was acted upon: an account or a session.
    pub target: Option<Uuid>,
    /// The client that was used.
    pub client_id: Option<&'a str>,
}

/// An action of an administrator outside the replicated log. Writes to the control plane are recorded in the log
/// itself.
#[derive(Debug, Clone, Copy)]
pub struct AdminEvent<'a> {
    pub by: &'a Administrator,
    /// What was done or tried.
    pub action: AdminAction,
    /// The outcome. A change of the leader or of a database that failed may still have happened; the reason says so.
    pub outcome: AuditOutcome,
    /// The tenant; `None` for actions on a node.
    pub tenant: Option<&'a Slug>,
    /// What was acted upon: an account, a client, a role, a node.
    pub object: Option<&'a str>,
}

impl<'a> AdminEvent<'a> {
    /// An action in a tenant. An attempt on a foreign tenant is an event of the administrator's own, so that nobody can
    /// fill the records of others.
    pub fn of_tenant(by: &'a Administrator, action: AdminAction, tenant: &'a Slug) -> Self {
        let tenant = by.rights.own_tenant().unwrap_or(tenant);
        Self { by, action, outcome: AuditOutcome::Ok, tenant: Some(tenant), object: None }
    }

    /// An action on a node.
    pub fn of_node(by: &'a Administrator, action: AdminAction, node: &'a str) -> Self {
        Self { by, action, outcome: AuditOutcome::Ok, tenant: None, object: Some(node) }
    }

    /// The same action, on this object.
    #[must_use]
    pub fn to(self, object: &'a str) -> Self {
        Self { object: Some(object), ..self }
    }
}

impl<'a> AccountEvent<'a> {
    /// An action of a user on their own account.
    pub fn on_own_account(
        requester: &'a Requester,
        action: AccountAction,
        (tenant, user): (&'a Slug, UserId),
        client_id: Option<&'a str>,
    ) -> Self {
        let (actor, target) = (Some(user), Some(user.0));
        Self { requester, action, outcome: AuditOutcome::Ok, tenant, actor, target, client_id }
    }

    /// A login, by an account if it is known.
    pub fn of_login(
        requester: &'a Requester,
        tenant: &'a Slug,
        actor: Option<UserId>,
        client_id: Option<&'a str>,
    ) -> Self {
        let action = AccountAction::Login;
        Self { requester, action, outcome: AuditOutcome::Ok, tenant, actor, target: None, client_id }
    }
}

/// An event that can be recorded.
pub trait AuditEvent: Copy + Send + Sync {
    fn row(&self, id: Uuid, at: Timestamp) -> AuditRow;

    /// Its tenant; `None` for actions on a node.
    fn tenant(&self) -> Option<&Slug>;

    /// Itself, unless an administrator has acted.
    fn of_account(&self) -> Option<&AccountEvent<'_>> {
        None
    }

    /// Whether its row goes to the global database even if its tenant has its own.
    fn is_about_the_database(&self) -> bool;

    /// The same event with another outcome.
    #[must_use]
    fn with_outcome(self, outcome: AuditOutcome) -> Self;

    /// Writes the log line and counts it.
    fn log(&self);
}

impl AuditEvent for AccountEvent<'_> {
    fn row(&self, id: Uuid, at: Timestamp) -> AuditRow {
        AuditRow {
            actor: self.actor.map(|user| format!("{}/{user}", self.tenant)),
            target: self.target.map(|target| target.to_string()),
            client_id: self.client_id.map(str::to_owned),
            ..row(Some(self.tenant), id, at, self.action.as_str(), self.outcome, self.requester)
        }
    }

    fn tenant(&self) -> Option<&Slug> {
        Some(self.tenant)
    }

    fn of_account(&self) -> Option<&AccountEvent<'_>> {
        Some(self)
    }

    fn is_about_the_database(&self) -> bool {
        false
    }

    fn with_outcome(self, outcome: AuditOutcome) -> Self {
        Self { outcome, ..self }
    }

    fn log(&self) {
        let (action, outcome) = (self.action.as_str(), self.outcome.as_str());
        metrics::counter!("hellojohn_auth_events_total", "action" => action, "outcome" => outcome)
            .increment(1);
        tracing::info!(
            target: "audit",
            action,
            outcome,
            reason = self.outcome.reason(),
            tenant = self.tenant.as_str(),
            actor = self.actor.map(tracing::field::display),
            // Named `object` because `target` is already a field of every log line.
            object = self.target.map(tracing::field::display),
            client_id = self.client_id,
            ip = %self.requester.ip,
            user_agent = self.requester.user_agent,
            request_id = self.requester.request_id,
            "security event"
        );
    }
}

impl AuditEvent for AdminEvent<'_> {
    fn row(&self, id: Uuid, at: Timestamp) -> AuditRow {
        let object = self.object.map(|object| truncate_visible(object, MAX_NAME));
        AuditRow {
            actor: Some(truncate_visible(&self.by.actor, MAX_NAME)),
            target: object.filter(|text| !text.is_empty()),
            ..row(self.tenant, id, at, self.action.as_str(), self.outcome, &self.by.requester)
        }
    }

    fn tenant(&self) -> Option<&Slug> {
        self.tenant
    }

    fn is_about_the_database(&self) -> bool {
        matches!(self.action, AdminAction::TestUserStore | AdminAction::MigrateUserStore)
    }

    fn with_outcome(self, outcome: AuditOutcome) -> Self {
        Self { outcome, ..self }
    }

    fn log(&self) {
        tracing::info!(
            target: "audit",
            action = self.action.as_str(),
            outcome = self.outcome.as_str(),
            reason = self.outcome.reason(),
            tenant = self.tenant.map(Slug::as_str),
            actor = self.by.actor,
            object = self.object,
            ip = %self.by.requester.ip,
            user_agent = self.by.requester.user_agent,
            request_id = self.by.requester.request_id,
            "administrative action"
        );
    }
}

fn row(
    tenant: Option<&Slug>,
    id: Uuid,
    at: Timestamp,
    action: &str,
    outcome: AuditOutcome,
    requester: &Requester,
) -> AuditRow {
    let request_id = truncate_visible(&requester.request_id, MAX_REQUEST_ID);
    AuditRow {
        outcome: outcome.as_str().to_owned(),
        reason: outcome.reason().map(str::to_owned),
        correlation_id: TaskContext::correlation_id_other_than(&requester.request_id),
        ip: Some(requester.ip.to_string()),
        user_agent: requester.user_agent.as_deref().map(|agent| truncate_visible(agent, MAX_AGENT)),
        ..AuditRow::new(tenant.map_or(SYSTEM, Slug::as_str), at, id, action, request_id)
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    fn from(user_agent: &str, request_id: &str) -> Requester {
        Requester {
            language: Language::ENGLISH,
            request_id: request_id.to_owned(),
            ip: IpAddr::V4(Ipv4Addr::LOCALHOST),
            user_agent: Some(user_agent.to_owned()),
            browser: None,
            dpop: SentDpop::default(),
        }
    }

    /// No caller can write more into a row than the table allows, or characters that nobody sees.
    #[test]
    fn what_a_caller_chose_is_cut_to_the_table_and_printable() {
        let agent = format!("curl\u{0}\n\u{202e}/8 {}", "\u{e4}".repeat(1000));
        let requester = from(&agent, &"r".repeat(1000));
        let by = Administrator {
            actor: "local/".repeat(200),
            rights: AdminRights::Installation,
            rights_expire_at: None,
            requester,
        };
        let node = "n\u{0}".repeat(1000);
        let event = AdminEvent::of_node(&by, AdminAction::StepDown, &node);
        let row = event.row(Uuid::nil(), Timestamp::default());
        let agent = row.user_agent.unwrap();
        assert!(agent.starts_with("curl/8 \u{e4}"), "{agent}");
        assert_eq!((agent.len(), row.request_id.len()), (1023, 256));
        assert_eq!(row.actor.map(|actor| actor.len()), Some(512));
        assert_eq!(row.target, Some("n".repeat(512)));
        let event = AdminEvent::of_node(&by, AdminAction::StepDown, "");
        assert_eq!(event.row(Uuid::nil(), Timestamp::default()).target, None);
    }

    #[test]
    fn a_user_is_named_with_the_tenant() {
        let (requester, tenant) = (from("curl/8", "req-1"), Slug::parse("acme").unwrap());
        let event = AccountEvent {
            requester: &requester,
            action: AccountAction::Login,
            outcome: AuditOutcome::Refused("wrong_password"),
            tenant: &tenant,
            actor: Some(UserId(Uuid::nil())),
            target: None,
            client_id: Some("web"),
        };
        let row = event.row(Uuid::max(), Timestamp::from_secs(7));
        assert_eq!(row.actor.as_deref(), Some("acme/00000000-0000-0000-0000-000000000000"));
        assert_eq!((row.action.as_str(), row.reason.as_deref()), ("user.login", Some("wrong_password")));
        assert_eq!((row.client_id.as_deref(), row.ip.as_deref()), (Some("web"), Some("127.0.0.1")));
    }
}
