//! Tells an audit event or a change as a sentence.
//!
//! The text of an action is the sentence without its subject. Its places are `{client}` for the application that was used,
//! and `{user}`, `{application}` or `{target}` for the target. The steps of a login name no application, because the application
//! can still refuse the user.

use std::collections::BTreeMap;

use hellojohn_domain::audit::{AccountAction, AdminAction};
use hellojohn_texts::{Language, fill, text};
use serde::Serialize;

use super::names::{UserNames, name_client};

/// The writes to a tenant that the filter offers.
const TENANT_WRITES: [&str; 8] = [
    "tenant.put",
    "tenant.apply",
    "tenant.delete",
    "client.put",
    "client.delete",
    "client.secret.rotate",
    "scopes.put",
    "keys.rotate",
];

/// Who did what. A field that the record lacks is empty.
pub(super) struct RecordedAction<'a> {
    pub(crate) tenant: &'a str,
    pub(crate) actor: &'a str,
    pub(crate) action: &'a str,
    pub(crate) target: &'a str,
    pub(crate) client: &'a str,
    /// `refused`, `created`, `reverted` or `others`, for which an action may have a text of its own.
    pub(super) variant: &'a str,
}

#[derive(Debug, Serialize)]
pub(crate) struct SentencePart {
    text: String,
    is_name: bool,
    link: Option<String>,
}

impl SentencePart {
    pub(crate) fn words(text: &str) -> Self {
        Self { text: text.to_owned(), is_name: false, link: None }
    }

    pub(crate) fn name(text: &str, link: Option<String>) -> Self {
        Self { text: text.to_owned(), is_name: true, link }
    }
}

impl RecordedAction<'_> {
    /// The target as a user. That of a consent is `user/client`.
    pub(crate) fn user(&self) -> &str {
        match self.actor.split_once('/') {
            // The code that follows a password has no target.
            Some((_, id)) if self.action == AccountAction::SendCode.as_str() => id,
            _ => self.target.split('/').next().unwrap_or_default(),
        }
    }

    pub(super) fn tell(&self, names: &UserNames<'_>) -> Vec<SentencePart> {
        let (language, name) = (names.visit.requester.language, text_name(self.action));
        let own = text(language, &format!("{name}_{}", self.variant));
        let mut parts = Vec::new();
        if self.variant == "refused" && own.is_empty() {
            parts.extend([text(language, "console_audit_attempt"), " "].map(SentencePart::words));
        }
        parts.extend([names.name_actor(self.actor), SentencePart::words(" ")]);
        // A node of a later release may know more actions.
        let pattern =
            [own, text(language, &name)].into_iter().find(|found| !found.is_empty()).unwrap_or(self.action);
        for (index, piece) in pattern.split(['{', '}']).enumerate() {
            parts.push(match (index % 2, piece) {
                (0, words) => SentencePart::words(words),
                (_, "user") => names.name_user(self.tenant, self.user()),
                (_, "client") => name_client(names.visit, self.tenant, self.client),
                (_, "application") => name_client(names.visit, self.tenant, self.target),
                _ => SentencePart::name(self.target, None),
            });
        }
        parts
    }
}

fn text_name(action: &str) -> String {
    format!("console_did_{}", action.replace('.', "_"))
}

fn audit_actions() -> impl Iterator<Item = &'static str> {
    let of_users = AccountAction::ALL.iter().copied().map(AccountAction::as_str);
    of_users.chain(AdminAction::ALL.iter().copied().map(AdminAction::as_str)).chain(TENANT_WRITES)
}

/// The name and the label of each action, in the order of the labels.
pub(super) fn action_choices(language: Language) -> Vec<(&'static str, String)> {
    let gaps = ["user", "client", "application", "target"].map(|place| (place, "…"));
    let sorted: BTreeMap<_, _> =
        audit_actions().map(|action| (fill(language, &text_name(action), &gaps), action)).collect();
    sorted.into_iter().map(|(label, action)| (action, label)).collect()
}

/// The reason of a refusal in words.
pub(super) fn reason_text(language: Language, reason: &str) -> &'static str {
    match text(language, &format!("console_reason_{reason}")) {
        "" => text(language, "console_reason_other"),
        known => known,
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_service::Error;
    use hellojohn_service::access::AccessRefusal;

    use super::*;

    #[test]
    fn every_action_and_every_change_has_a_sentence() {
        crate::built_in_languages().install();
        let source = include_str!("../../../raft/control/src/command.rs");
        let names = source.split_once("pub fn action(").unwrap().1.split_once("pub fn").unwrap().0;
        let commands: Vec<_> =
            names.split("=> \"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
        assert!(TENANT_WRITES.iter().all(|action| commands.contains(action)), "{commands:?}");
        for action in audit_actions().chain(commands) {
            assert_ne!(text(Language::ENGLISH, &text_name(action)), "", "{action}");
        }
    }

    #[test]
    fn every_reason_to_refuse_access_has_words() {
        crate::built_in_languages().install();
        for refusal in AccessRefusal::ALL {
            for reason in [refusal.audit_reason(), Error::from(refusal).code().as_str()] {
                assert_ne!(text(Language::ENGLISH, &format!("console_reason_{reason}")), "", "{reason}");
            }
        }
    }

    #[test]
    fn a_demanded_password_has_words() {
        crate::built_in_languages().install();
        assert_eq!(reason_text(Language::ENGLISH, "password_change_required"), "Must choose a new password");
    }
}
