//! What an audited action changed. The OpenAPI description publishes the doc comments.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{MAX_NAME, truncate_visible};
use crate::accounts::user::User;

/// Most bytes of the names in one row. Log collectors limit the size of a line.
const MAX_BYTES: usize = 2048;
/// The quotes and the comma of a name in JSON.
const BYTES_AROUND_NAME: usize = 3;

/// The names of what an action changed. The values of fields are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditChanges {
    /// The roles and groups that a user got, or the permissions that a role got.
    pub added: Vec<String>,
    /// The roles and groups that a user lost, or the permissions that a role lost.
    pub removed: Vec<String>,
    /// The changed fields of a user or a document. An attribute is `custom.NAME`.
    pub fields: Vec<String>,
    /// The number of further names, for which the event has no room.
    pub omitted: u32,
    /// Why the actor did it, for an action that needs a reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl AuditChanges {
    /// The difference between two lists of roles or permissions.
    pub fn of_names<'a>(
        before: impl IntoIterator<Item = &'a str>,
        after: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let (before, after) = (BTreeSet::from_iter(before), BTreeSet::from_iter(after));
        Self {
            added: after.difference(&before).copied().map(str::to_owned).collect(),
            removed: before.difference(&after).copied().map(str::to_owned).collect(),
            ..Self::default()
        }
    }

    /// A change of these fields.
    pub fn of_fields(fields: impl IntoIterator<Item = String>) -> Self {
        Self { fields: fields.into_iter().collect(), ..Self::default() }
    }

    /// The fields of the profile in which two versions of an account differ.
    pub fn of_profile(before: &User, after: &User) -> Self {
        let fields = [
            ("email", before.email.as_str() != after.email.as_str()),
            ("email_verified", before.email_verified != after.email_verified),
            ("given_name", before.given_name != after.given_name),
            ("family_name", before.family_name != after.family_name),
            ("picture", before.picture != after.picture),
            ("locale", before.locale != after.locale),
        ];
        let fields = fields.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name.to_owned());
        let attributes: BTreeSet<&str> =
            before.custom.keys().chain(after.custom.keys()).map(String::as_str).collect();
        let attributes =
            attributes.into_iter().filter(|name| before.custom.get(*name) != after.custom.get(*name));
        Self::of_fields(fields.chain(attributes.map(|name| format!("custom.{name}"))))
    }

    /// Whether nothing has changed.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Adds a further change of the same object.
    pub fn append(&mut self, more: Self) {
        self.added.extend(more.added);
        self.removed.extend(more.removed);
        self.fields.extend(more.fields);
        self.reason = more.reason.or(self.reason.take());
    }

    /// The form for a row. Reserved names always stay, so that a long list cannot hide a new administrator.
    #[must_use]
    pub fn within_limit(self) -> Self {
        let (mut room, mut omitted) = (MAX_BYTES, 0);
        let mut keep = |names: Vec<String>| {
            let mut kept = Vec::new();
            for name in names.into_iter().map(|name| truncate_visible(&name, MAX_NAME)) {
                if let Some(left) = room.checked_sub(name.len() + BYTES_AROUND_NAME) {
                    room = left;
                } else if !name.starts_with("sys:") {
                    omitted += 1;
                    continue;
                }
                kept.push(name);
            }
            kept
        };
        let (added, removed, fields) = (keep(self.added), keep(self.removed), keep(self.fields));
        Self { added, removed, fields, omitted, reason: self.reason }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_of_changes_hides_no_administrator() {
        let mut names: Vec<String> = (0..64).map(|number| format!("{number:064}")).collect();
        names.push("sys:admin".to_owned());
        let changes = AuditChanges::of_names(["editor"], names.iter().map(String::as_str)).within_limit();
        assert_eq!(changes.added.last().unwrap(), "sys:admin");
        assert_eq!((changes.added.len(), changes.omitted), (31, 34));
        assert_eq!(changes.removed, ["editor"]);
    }
}
