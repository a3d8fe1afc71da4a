//! The roles that are stored for a user, and which roles follow from them.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{Client, SourceKind, Tenant};
use serde::Deserialize;

use crate::login::first_factor::FirstFactor;
use crate::roles::role::Role;

/// A user's stored roles and groups, each with its terms. Call [`Self::at`] on what a statement returns, unless a unit of work
/// has done so.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct HeldRoles(BTreeMap<Role, RoleTerms>);

/// How long a stored role lasts.
#[derive(Debug, Clone, Deserialize)]
#[serde(untagged)]
enum RoleTerms {
    /// The sources that map it. One that an administrator has given has none.
    Sources(Vec<String>),
    /// An administrator has given it until this time, in milliseconds since 1970.
    Expiry(i64),
}

impl RoleTerms {
    fn expiry(&self) -> Option<Timestamp> {
        match self {
            Self::Sources(_) => None,
            Self::Expiry(millis) => Some(Timestamp::from_millis(*millis)),
        }
    }
}

impl HeldRoles {
    /// Roles without an expiry, each with the sources that map it.
    pub fn from_sources(roles: impl Iterator<Item = (Role, Vec<String>)>) -> Self {
        Self(roles.map(|(role, sources)| (role, RoleTerms::Sources(sources))).collect())
    }

    /// Those that have not expired at this time.
    #[must_use]
    pub fn at(mut self, time: Timestamp) -> Self {
        self.0.retain(|_, terms| terms.expiry().is_none_or(|end| time < end));
        self
    }

    /// Whether one of them expires.
    pub fn has_expiry(&self) -> bool {
        self.0.values().any(|terms| terms.expiry().is_some())
    }

    /// The expiry of each stored role that has one, by its present name. Deleted groups are left out.
    pub fn expiries(&self, tenant: &Tenant) -> BTreeMap<String, Timestamp> {
        let named = self.0.iter().map(|(role, terms)| (tenant.present_name(role.as_str()), terms));
        named
            .filter(|(name, _)| !tenant.deleted_groups.contains(*name))
            .filter_map(|(name, terms)| Some((name.to_owned(), terms.expiry()?)))
            .collect()
    }

    /// Whether a role with this present name is stored. Deleted groups are left out.
    pub fn has_stored(&self, tenant: &Tenant, name: &str) -> bool {
        !tenant.deleted_groups.contains(name)
            && self.0.keys().any(|role| tenant.present_name(role.as_str()) == name)
    }

    /// Whether any source maps the stored role that has this present name.
    pub fn is_mapped(&self, tenant: &Tenant, name: &str) -> bool {
        SourceKind::ALL.into_iter().any(|kind| self.is_mapped_by(tenant, name, kind))
    }

    /// Whether a source of this kind maps the stored role that has this present name.
    pub fn is_mapped_by(&self, tenant: &Tenant, name: &str, kind: SourceKind) -> bool {
        let prefix = kind.qualify("");
        self.0.iter().any(|(role, terms)| {
            tenant.present_name(role.as_str()) == name
                && matches!(terms, RoleTerms::Sources(sources) if sources.iter().any(|source| source.starts_with(&prefix)))
        })
    }

    /// The first expiry after which the remaining roles do not suffice. `None` if they always do.
    pub fn suffice_until(&self, suffice: impl Fn(Self) -> bool) -> Option<Timestamp> {
        let ends: BTreeSet<Timestamp> = self.0.values().filter_map(RoleTerms::expiry).collect();
        ends.into_iter().find(|end| !suffice(self.clone().at(*end)))
    }

    /// The stored roles. No group includes a `sys:` role, so all of those are here.
    pub fn stored(&self) -> impl Iterator<Item = &Role> {
        self.0.keys()
    }

    /// What is left when these roles are taken away.
    pub fn without(&self, removed: &[Role]) -> Self {
        let mut left = self.clone();
        left.0.retain(|role, _| !removed.contains(role));
        left
    }

    /// The roles of all sessions together, with those that groups include. Those of a removed source are left out.
    pub fn of_account<'a>(&'a self, tenant: &'a Tenant) -> BTreeSet<&'a str> {
        let is_present =
            |source: &String| SourceKind::split(source).is_some_and(|(kind, id)| tenant.has_source(kind, id));
        let counts = |terms: &RoleTerms| match terms {
            RoleTerms::Sources(sources) => sources.is_empty() || sources.iter().any(is_present),
            RoleTerms::Expiry(_) => true,
        };
        tenant.with_included_roles(
            self.0.iter().filter(|(_, terms)| counts(terms)).map(|(role, _)| role.as_str()),
        )
    }

    /// The roles of one session, with those that groups include. A provider sends groups only at a login, so its roles count only
    /// in the sessions that began there.
    pub fn of_session<'a>(&'a self, tenant: &'a Tenant, amr: &[String]) -> BTreeSet<&'a str> {
        let first = FirstFactor::from_amr(amr);
        let counts = |terms: &RoleTerms| match terms {
            RoleTerms::Sources(sources) => counts_in_session(tenant, first.as_ref(), sources),
            RoleTerms::Expiry(_) => true,
        };
        tenant.with_included_roles(
            self.0.iter().filter(|(_, terms)| counts(terms)).map(|(role, _)| role.as_str()),
        )
    }
}

/// Whether a role that these sources map counts in a session with this first factor. A role without a source always does.
pub(crate) fn counts_in_session(tenant: &Tenant, first: Option<&FirstFactor>, sources: &[String]) -> bool {
    let is_present = |source: &String| {
        SourceKind::split(source).is_some_and(|(kind, id)| {
            let began_there =
                matches!(first, Some(FirstFactor::Provider(name)) if tenant.source_id(kind, name) == id);
            // An impersonation shows what the user had at the last login there.
            if kind == SourceKind::Provider && first != Some(&FirstFactor::Impersonation) {
                began_there
            } else {
                tenant.has_source(kind, id)
            }
        })
    };
    sources.is_empty() || sources.iter().any(is_present)
}

/// The roles of a client itself, with those that groups include. None is a `sys:` role.
pub fn service_roles<'a>(tenant: &'a Tenant, client: &'a Client) -> BTreeSet<&'a str> {
    let names = client.service_roles.iter().map(String::as_str);
    tenant.with_included_roles(names.filter(|name| Role::parse(name).is_ok_and(|role| !role.is_system())))
}

/// The role and all groups that include it, with their former names. Empty for a deleted group.
pub fn roles_that_give<'a>(tenant: &'a Tenant, role: &'a str) -> Vec<&'a str> {
    roles_that_give_any(tenant, &[role])
}

/// The names under which a role's direct holders are stored: its own and its former ones. Empty for a deleted group.
pub fn stored_names(tenant: &Tenant, role: &str) -> Vec<String> {
    let name = tenant.present_name(role);
    let former = tenant.renamed_groups.iter().filter(|(_, renamed)| renamed.to.as_str() == name);
    let names = former.map(|(former, _)| former.as_str()).chain([name]);
    names.filter(|_| !tenant.deleted_groups.contains(name)).map(str::to_owned).collect()
}

/// As [`roles_that_give`], for several roles.
pub fn roles_that_give_any<'a>(tenant: &'a Tenant, roles: &[&'a str]) -> Vec<&'a str> {
    let mut included_by: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, group) in &tenant.settings.groups {
        for included in &group.roles {
            included_by.entry(included.as_str()).or_default().push(name.as_str());
        }
    }
    let mut found = BTreeSet::<&str>::new();
    let mut open: Vec<&str> = roles.iter().map(|&role| tenant.present_name(role)).collect();
    while let Some(name) = open.pop() {
        if !tenant.deleted_groups.contains(name) && found.insert(name) {
            open.extend(included_by.remove(name).unwrap_or_default());
        }
    }
    let former = tenant.renamed_groups.iter().filter(|(_, renamed)| found.contains(renamed.to.as_str()));
    former.map(|(name, _)| name.as_str()).chain(found.iter().copied()).collect()
}

/// Those of a session's roles that the client receives.
pub fn visible_roles(roles: &BTreeSet<&str>, tenant: &Tenant, client: &Client) -> Vec<Role> {
    let is_hidden = |name: &str| {
        tenant.settings.groups.contains_key(name)
            && client
                .visible_groups
                .as_ref()
                .is_some_and(|visible| !visible.iter().any(|group| group == name))
    };
    roles.iter().filter(|name| !is_hidden(name)).filter_map(|name| Role::parse(name).ok()).collect()
}

#[cfg(test)]
mod tests {
    use hellojohn_control::Slug;

    use super::*;

    #[test]
    fn the_role_of_a_removed_source_counts_nowhere() {
        let tenant = Tenant::new(Slug::parse("acme").unwrap(), Timestamp::from_secs(1));
        for kind in SourceKind::ALL {
            let roles = [("billing", vec![kind.qualify("removed")]), ("staff", Vec::new())];
            let held = HeldRoles::from_sources(
                roles.into_iter().map(|(name, sources)| (Role::parse(name).unwrap(), sources)),
            );
            assert_eq!(held.of_account(&tenant), BTreeSet::from(["staff"]));
            assert_eq!(held.of_session(&tenant, &["pwd".to_owned()]), BTreeSet::from(["staff"]));
        }
    }
}
