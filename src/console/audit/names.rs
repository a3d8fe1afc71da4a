//! The names of the users and applications in events and changes. The audit itself keeps ids only.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt as _;
use hellojohn_control::Slug;
use hellojohn_control::documents::Client;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::AdminTask;
use hellojohn_texts::{fill, text};

use super::sentences::{RecordedAction, SentencePart};
use crate::frame::api::segment;
use crate::frame::visit::Visit;

/// Tenants that are asked at the same time.
const AT_ONCE: usize = 4;
/// After this time the page shows ids, because a tenant's own database may not answer.
const PATIENCE: Duration = Duration::from_millis(500);

/// The email addresses of those actors and targets that the visitor may see.
pub(super) struct UserNames<'a> {
    pub(crate) visit: &'a Visit,
    /// By `tenant/id`.
    emails: BTreeMap<String, String>,
}

impl<'a> UserNames<'a> {
    pub(crate) async fn read(visit: &'a Visit, actions: &[RecordedAction<'_>]) -> Self {
        Self::read_within(visit, actions, PATIENCE).await
    }

    pub(super) async fn read_within(
        visit: &'a Visit,
        actions: &[RecordedAction<'_>],
        patience: Duration,
    ) -> Self {
        let mut wanted: BTreeMap<Slug, Vec<UserId>> = BTreeMap::new();
        for recorded in actions {
            for (tenant, id) in
                recorded.actor.split_once('/').into_iter().chain([(recorded.tenant, recorded.user())])
            {
                if let (Ok(tenant), Ok(id)) = (Slug::parse(tenant), id.parse()) {
                    wanted.entry(tenant).or_default().push(id);
                }
            }
        }
        let of_tenant = |(tenant, ids): (Slug, Vec<UserId>)| async move {
            let found = visit.app().users.addresses(visit.rights(), &tenant, &ids).await.unwrap_or_default();
            found.into_iter().map(|(id, email)| (format!("{tenant}/{id}"), email)).collect::<Vec<_>>()
        };
        let asked = futures::stream::iter(wanted).map(of_tenant).buffer_unordered(AT_ONCE);
        Self {
            visit,
            emails: asked.take_until(tokio::time::sleep(patience)).concat().await.into_iter().collect(),
        }
    }

    /// The email addresses of the actor and of the target.
    pub(super) fn emails_of(&self, recorded: &RecordedAction<'_>) -> [Option<&String>; 2] {
        [
            self.emails.get(recorded.actor),
            self.emails.get(&format!("{}/{}", recorded.tenant, recorded.user())),
        ]
    }

    pub(super) fn name_user(&self, tenant: &str, id: &str) -> SentencePart {
        let language = self.visit.requester.language;
        match self.emails.get(&format!("{tenant}/{id}")) {
            Some(email) => SentencePart::name(email, Some(format!("/tenants/{tenant}/people/{id}"))),
            None if id.is_empty() => SentencePart::words(text(language, "console_audit_unknown_user")),
            None => SentencePart::name(
                &fill(language, "console_audit_user_id", &[("id", id.get(..8).unwrap_or(id))]),
                None,
            ),
        }
    }

    pub(super) fn name_actor(&self, actor: &str) -> SentencePart {
        match actor.split_once('/') {
            Some((tenant, id)) if id.parse::<UserId>().is_ok() => self.name_user(tenant, id),
            Some((_, name)) => SentencePart::name(name, None),
            None if actor.is_empty() => {
                SentencePart::words(text(self.visit.requester.language, "console_audit_visitor"))
            }
            None => SentencePart::name(if actor == "system" { "hellojohn" } else { actor }, None),
        }
    }
}

pub(crate) fn client_label(client: &Client) -> &str {
    if client.name.is_empty() { client.client_id.as_str() } else { &client.name }
}

/// An application by its name, or by its id if it is deleted or the visitor may not see it.
pub(crate) fn name_client(visit: &Visit, tenant: &str, id: &str) -> SentencePart {
    let (view, language) = (visit.app().control_plane.plane().view(), visit.requester.language);
    let entry = Slug::parse(tenant).ok().and_then(|slug| visit.rights().tenant(&view, &slug).ok());
    match entry.and_then(|entry| entry.clients.get(id)).filter(|_| visit.rights().may(AdminTask::Read)) {
        Some(client) => SentencePart::name(
            client_label(client),
            Some(format!("/tenants/{tenant}/applications/{}", segment(id))),
        ),
        None if id.is_empty() => SentencePart::words(text(language, "console_audit_at_account")),
        None if id == "_console" => SentencePart::words(text(language, "console_audit_at_console")),
        None => SentencePart::name(id, None),
    }
}
