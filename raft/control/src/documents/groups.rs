//! Groups, and who may use a client.
//!
//! A group is a declared role that can include other roles. Its members are the holders of that role in the user database.
//! A deletion cannot remove them in the same transaction, so the name of a deleted group counts for nothing until a group takes
//! it again. The leader removes the former members before that.
//!
//! The members of a renamed group stay stored under its former name for a while. That name counts as the new one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Tenant;
use super::declaration::declare::object;
use super::declaration::value::TextRule;
use crate::format::CLAIMS_FORMAT;
use crate::validate::DocumentErrors;
use crate::{Timestamp, limits};

/// The time that nodes and running requests get to learn of a rename. It is part of the log's format.
const RENAME_SETTLES: Duration = Duration::from_secs(60);
/// Five years.
const MAX_APPROVAL_SECONDS: u32 = 5 * 365 * 86_400;

object! {
    /// A group of users. Its name counts as a role of its members.
    pub struct Group in "camelCase", patch GroupPatch {
        /// What the group is for.
        Harmless description: Option<String> [TextRule::Short("Everybody in engineering")] = None;
        /// The roles and other groups that its members get. Roles that begin with `sys:` are not allowed.
        RecentLogin roles: Vec<String> [TextRule::Short("viewer")] = Vec::new();
        /// Whether every new user joins the group. Default: false.
        RecentLogin default: bool = false;
        /// The former name of the group. If a group has that name, it is renamed and keeps its members.
        RecentLogin renamed_from / "renamedFrom": Option<String> [TextRule::Short("employees")] = None, since CLAIMS_FORMAT;
        /// The groups and roles whose members decide requests to join the group. Without any, users cannot ask to join.
        RecentLogin approvers: Vec<String> [TextRule::Short("team-leads")] = Vec::new(), since CLAIMS_FORMAT;
        /// How long an approved membership lasts, in seconds. Default: it does not expire.
        RecentLogin approval_seconds / "approvalSeconds": Option<u32> [60..=MAX_APPROVAL_SECONDS] = None, since CLAIMS_FORMAT;
    }
    at most limits::GROUPS_PER_TENANT;
}

object! {
    /// Who may use a client.
    pub struct ClientAccess in "snake_case", patch ClientAccessPatch {
        /// A user needs one of these groups or roles. An empty list refuses all users.
        RecentLogin allow: Vec<String> [TextRule::Short("engineering")] = Vec::new();
        /// Whom a refused user can ask for access, such as an email address.
        RecentLogin contact: Option<String> [TextRule::Short("it@acme.example")] = None;
    }
}

/// What became of a group's former name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RenamedGroup {
    /// The present name of the group.
    pub to: String,
    /// When the group got that name.
    pub at: Timestamp,
}

impl RenamedGroup {
    /// Whether a node may still know only the former name.
    pub fn is_recent(&self, now: Timestamp) -> bool {
        now < self.at.plus(RENAME_SETTLES)
    }
}

impl Tenant {
    /// The name that a stored role counts as.
    pub fn present_name<'a>(&'a self, role: &'a str) -> &'a str {
        self.renamed_groups.get(role).map_or(role, |renamed| renamed.to.as_str())
    }

    /// These stored roles by their present names, without deleted groups.
    pub fn present_names(&self, stored: &[String]) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let names = stored.iter().map(|role| self.present_name(role));
        names
            .filter(|name| !self.deleted_groups.contains(*name) && seen.insert(*name))
            .map(str::to_owned)
            .collect()
    }

    /// Whether giving the group `new` this `renamedFrom` asks for a rename. Repeating the stored value does not.
    pub fn is_rename(&self, old: &str, new: &str) -> bool {
        let groups = &self.settings.groups;
        groups.contains_key(old)
            && groups.get(new).is_none_or(|group| group.renamed_from.as_deref() != Some(old))
    }

    /// These roles, and all that they include as groups, by their present names. Deleted groups are left out.
    pub fn with_included_roles<'a>(&'a self, held: impl IntoIterator<Item = &'a str>) -> BTreeSet<&'a str> {
        let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(held));
        while let Some(name) = open.pop() {
            let name = self.present_name(name);
            if !self.deleted_groups.contains(name) && found.insert(name) {
                open.extend(
                    self.settings.groups.get(name).iter().flat_map(|group| &group.roles).map(String::as_str),
                );
            }
        }
        found
    }

    /// The groups that every new user joins.
    pub fn default_groups(&self) -> Vec<&str> {
        self.settings
            .groups
            .iter()
            .filter(|(_, group)| group.default)
            .map(|(name, _)| name.as_str())
            .collect()
    }

    /// Remembers the groups that were deleted since `before`, and checks what the others include.
    pub(super) fn finish_groups(&mut self, before: &Self, errors: &mut DocumentErrors) {
        let groups = &self.settings.groups;
        if *groups == before.settings.groups {
            return;
        }
        self.deleted_groups.extend(before.settings.groups.keys().cloned());
        self.deleted_groups.retain(|name| !groups.contains_key(name));
        self.renamed_groups
            .retain(|old, renamed| !groups.contains_key(old) && groups.contains_key(&renamed.to));
        let is_deleted =
            |role: &&String| self.deleted_groups.contains(*role) && !self.renamed_groups.contains_key(*role);
        for (name, group) in groups {
            if let Some(deleted) = group.roles.iter().find(is_deleted) {
                let message = format!(
                    "the group {name} would include the deleted group {deleted}; take it out of its roles"
                );
                errors.add(format!("settings.groups.{name}.roles"), "group_in_use", message);
            }
            // A later group of that name would approve.
            if let Some(deleted) = group.approvers.iter().find(is_deleted) {
                let message = format!(
                    "the deleted group {deleted} would approve requests for {name}; take it out of its approvers"
                );
                errors.add(format!("settings.groups.{name}.approvers"), "group_in_use", message);
            }
        }
        if let Some(name) = group_in_cycle(groups) {
            let message = format!("the group {name} would include itself; groups cannot include each other");
            errors.add(format!("settings.groups.{name}.roles"), "cycle", message);
        }
    }
}

/// Searches depth first, with a stack of its own because a chain of groups can be long.
fn group_in_cycle(groups: &BTreeMap<String, Group>) -> Option<&String> {
    let (mut on_path, mut seen) = (BTreeSet::new(), BTreeSet::new());
    let mut steps: Vec<_> = groups.keys().map(|name| (name, false)).collect();
    while let Some((name, is_leaving)) = steps.pop() {
        if is_leaving {
            on_path.remove(name);
        } else if on_path.contains(name) {
            return Some(name);
        } else if let Some(group) = groups.get(name)
            && seen.insert(name)
        {
            on_path.insert(name);
            steps.push((name, true));
            steps.extend(group.roles.iter().map(|role| (role, false)));
        }
    }
    None
}
