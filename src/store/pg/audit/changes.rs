//! What a unit of work has changed, until it writes its audit rows.
//!
//! The repository of roles notes its changes itself, so that no use case can forget them.

use std::mem;

use hellojohn_domain::audit::{AdminAction, AuditChanges};
use serde_json::json;

use super::{AuditEvents, AuditRow};
use crate::error::StoreError;

const NAME: &str = "audit.changes";

impl AuditEvents<'_> {
    /// Notes a change of a user or a role. `target` is its name in audit rows.
    pub fn note_changes(&mut self, target: String, changes: AuditChanges) -> Result<(), StoreError> {
        if !changes.is_empty() {
            self.0.transaction(NAME)?.changes.entry(target).or_default().append(changes);
        }
        Ok(())
    }

    /// The users and roles with noted changes.
    pub fn changed_targets(&mut self) -> Result<Vec<String>, StoreError> {
        Ok(self.0.transaction(NAME)?.changes.keys().cloned().collect())
    }

    /// Moves each noted change to one row: `user.roles` of its target, else another row about it, else the user's login.
    pub fn attach_changes(&mut self, rows: &mut [AuditRow]) -> Result<(), StoreError> {
        for (target, changes) in mem::take(&mut self.0.transaction(NAME)?.changes) {
            let as_actor = format!("/{target}");
            let rank = |row: &AuditRow| {
                if row.target.as_ref() == Some(&target) {
                    Some(u8::from(row.action != AdminAction::ChangeRoles.as_str()))
                } else {
                    row.actor.as_ref().is_some_and(|actor| actor.ends_with(&as_actor)).then_some(2)
                }
            };
            let ranked = rows.iter_mut().filter_map(|row| Some((rank(row)?, row)));
            if let Some((_, row)) = ranked.min_by_key(|(place, _)| *place) {
                row.changes = Some(json!(changes.within_limit()));
            }
        }
        Ok(())
    }
}
