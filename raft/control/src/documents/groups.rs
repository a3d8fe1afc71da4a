//! Groups, and who may use a client.
//!
//! A group is a declared role that can include other roles. Its members are the holders of that role in the user database.
//! A deletion cannot remove them in the same transaction, so the name of a deleted group counts for nothing until a group takes
//! it again. The leader removes the former members before that.

use std::collections::{BTreeMap, BTreeSet};

use super::Tenant;
use super::declare::object;
use super::value::TextRule;
use crate::limits;
use crate::validate::DocumentErrors;

object! {
    /// A group of users. Its name counts as a role of its members.
    pub struct Group in "camelCase", patch GroupPatch {
        /// What the group is for.
        Harmless description: Option<String> [TextRule::Short("Everybody in engineering")] = None;
        /// The roles and other groups that its members get. Roles that begin with `sys:` are not allowed.
        RecentLogin roles: Vec<String> [TextRule::Short("viewer")] = Vec::new();
        /// Whether every new user joins the group. Default: false.
        RecentLogin default: bool = false;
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

impl Tenant {
    /// These roles, and all that they include as groups. Deleted groups are left out.
    pub fn with_included_roles<'a>(&'a self, held: impl IntoIterator<Item = &'a str>) -> BTreeSet<&'a str> {
        let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(held));
        while let Some(name) = open.pop() {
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
        for (name, group) in groups {
            if let Some(deleted) = group.roles.iter().find(|role| self.deleted_groups.contains(*role)) {
                let message = format!(
                    "the group {name} would include the deleted group {deleted}; take it out of its roles"
                );
                errors.add(format!("settings.groups.{name}.roles"), "group_in_use", message);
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
