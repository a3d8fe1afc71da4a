//! Realm roles, client roles and groups, under the names that the claim sources `keycloak.*` expect.
//!
//! All become groups: only a group can include other roles, and be hidden from a client.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::{ClientId, limits};
use hellojohn_domain::roles::role::Role;
use serde_json::{Value, json};

use super::RealmNotes;
use super::clients::BUILT_IN_CLIENTS;
use super::clients::saml::derive_client_ids;
use super::export::{compact, entries, label, list, text, texts};

/// Its holders need MFA. No client can have the name before the slash, so no claim shows it.
pub(super) const MFA_ROLE: &str = "_import/mfa";

#[derive(Default)]
struct RealmRole {
    description: Option<String>,
    includes: BTreeSet<String>,
}

#[derive(Default)]
pub(super) struct RealmRoles {
    declared: BTreeMap<String, RealmRole>,
    /// The new IDs of SAML clients, by entity ID.
    client_ids: BTreeMap<String, String>,
    /// The realm role that every new user gets.
    pub(super) default_role: Option<String>,
}

impl RealmRoles {
    pub(super) fn read(realm: &Value, notes: &mut RealmNotes) -> Self {
        let mut roles = Self { client_ids: derive_client_ids(realm), ..Self::default() };
        let mut found: Vec<(String, &Value)> = Vec::new();
        for role in list(&realm["roles"]["realm"]) {
            let name = text(&role["name"]);
            if roles.declare(name, !name.contains('/'), role, notes) {
                found.push((name.to_owned(), role));
            }
        }
        for (client, of_client) in
            entries(&realm["roles"]["client"]).filter(|(client, _)| !BUILT_IN_CLIENTS.contains(client))
        {
            let client = roles.client_id(client).to_owned();
            for role in list(of_client) {
                let name = format!("{client}/{}", text(&role["name"]));
                if roles.declare(&name, ClientId::parse(&client).is_ok(), role, notes) {
                    found.push((name, role));
                }
            }
        }
        for (name, role) in found {
            let composites = &role["composites"];
            note_administrator(&name, &composites["client"], notes);
            let included = roles.named(&composites["realm"], &composites["client"]);
            roles.include(&name, &included, notes);
        }
        roles.read_groups(realm, notes);
        roles.default_role = roles.of_realm(text(&realm["defaultRole"]["name"]));
        roles
    }

    /// A subgroup gets the roles of its parents, but is no member of them: Keycloak's claim lists direct memberships.
    fn read_groups(&mut self, realm: &Value, notes: &mut RealmNotes) {
        let mut open: Vec<_> =
            list(&realm["groups"]).map(|group| (String::new(), BTreeSet::<String>::new(), group)).collect();
        let mut by_path: BTreeMap<String, Vec<_>> = BTreeMap::new();
        while let Some((parent, mut held, group)) = open.pop() {
            let path = format!("{parent}/{}", text(&group["name"]));
            note_administrator(&path, &group["clientRoles"], notes);
            if entries(&group["attributes"]).next().is_some() {
                notes.add(&path, "Attributes of groups are left out.", "Set them on the users.");
            }
            held.extend(self.named(&group["realmRoles"], &group["clientRoles"]));
            open.extend(list(&group["subGroups"]).map(|child| (path.clone(), held.clone(), child)));
            by_path.entry(path).or_default().push((group, held));
        }
        for (path, groups) in &by_path {
            for (group, held) in groups {
                // With a slash in a name, two groups can have one path, and their members cannot be told apart.
                let is_clear = groups.len() == 1 && !text(&group["name"]).contains('/');
                if self.declare(path, is_clear, group, notes) {
                    self.include(path, held, notes);
                }
            }
        }
    }

    fn declare(&mut self, name: &str, is_clear: bool, role: &Value, notes: &mut RealmNotes) -> bool {
        let fits = is_clear
            && Role::parse(name).is_ok_and(|role| !role.is_system() && role.as_str() == name)
            && self.declared.len() + 1 < limits::GROUPS_PER_TENANT;
        if fits {
            let description = label(&role["description"]).map(str::to_owned);
            self.declared.insert(name.to_owned(), RealmRole { description, ..RealmRole::default() });
        } else {
            notes.add(name, "Roles and groups are left out for their name, or beyond the 5,000 of a tenant.",
                "Rename them in Keycloak: at most 64 bytes with the path, no comma, no slash, no sys: in front.");
        }
        fits
    }

    fn include(&mut self, name: &str, included: &BTreeSet<String>, notes: &mut RealmNotes) {
        let acyclic = included.iter().filter(|role| !self.expanded([role.as_str()]).contains(name));
        let kept: BTreeSet<String> = acyclic.take(limits::LIST).cloned().collect();
        if kept.len() < included.len() {
            notes.add(
                name,
                "Roles and groups lose included roles that form a cycle, or exceed 100.",
                "Restructure them in tenant.yaml.",
            );
        }
        self.declared.entry(name.to_owned()).or_default().includes = kept;
    }

    /// These roles and all that they include.
    pub(super) fn expanded<'r>(&'r self, roles: impl IntoIterator<Item = &'r str>) -> BTreeSet<&'r str> {
        let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(roles));
        while let Some(name) = open.pop() {
            if let Some(role) = self.declared.get(name)
                && found.insert(name)
            {
                open.extend(role.includes.iter().map(String::as_str));
            }
        }
        found
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.declared.keys().map(String::as_str)
    }

    /// The ID that a client of the realm has in the tenant, and in the names of its roles.
    pub(super) fn client_id<'r>(&'r self, client: &'r str) -> &'r str {
        self.client_ids.get(client).map_or(client, String::as_str)
    }

    pub(super) fn of_realm(&self, name: &str) -> Option<String> {
        (!name.contains('/') && self.declared.contains_key(name)).then(|| name.to_owned())
    }

    pub(super) fn of_client(&self, client: &str, role: &str) -> Option<String> {
        let name = format!("{}/{role}", ClientId::parse(self.client_id(client)).ok()?);
        self.declared.contains_key(&name).then_some(name)
    }

    pub(super) fn of_group(&self, path: &str) -> Option<String> {
        let name = format!("/{}", path.strip_prefix('/').unwrap_or(path));
        self.declared.contains_key(&name).then_some(name)
    }

    /// All that a mapper or a condition can mean by `role` or `client.role`.
    pub(super) fn of_dotted(&self, name: &str) -> Vec<String> {
        let of_clients =
            name.match_indices('.').filter_map(|(at, _)| self.of_client(&name[..at], &name[at + 1..]));
        of_clients.chain(self.of_realm(name)).collect()
    }

    /// All that a mapper can mean by its `role` or its `group`.
    pub(super) fn given_by(&self, config: &Value) -> Vec<String> {
        let mut names = self.of_dotted(text(&config["role"]));
        names.extend(self.of_group(text(&config["group"])));
        names
    }

    /// Those of a list of realm roles, and of a map of client roles, that come along.
    pub(super) fn named(&self, of_realm: &Value, of_clients: &Value) -> BTreeSet<String> {
        let mut names: BTreeSet<String> = texts(of_realm).filter_map(|name| self.of_realm(name)).collect();
        for (client, roles) in entries(of_clients) {
            names.extend(texts(roles).filter_map(|role| self.of_client(client, role)));
        }
        names
    }

    /// The roles and groups of a user or a service account.
    pub(super) fn held_by(&self, user: &Value) -> BTreeSet<String> {
        let mut names = self.named(&user["realmRoles"], &user["clientRoles"]);
        names.extend(texts(&user["groups"]).filter_map(|path| self.of_group(path)));
        names
    }

    /// `settings.groups`.
    pub(super) fn to_groups(&self, realm: &Value) -> Value {
        let defaults: Vec<String> = texts(&realm["defaultGroups"])
            .filter_map(|path| self.of_group(path))
            .chain(self.default_role.clone())
            .collect();
        let groups = self.declared.iter().map(|(name, role)| {
            let default = defaults.contains(name).then_some(true);
            let group = json!({"description": role.description, "roles": role.includes, "default": default});
            (name.as_str(), compact(group))
        });
        groups.collect()
    }
}

pub(super) fn note_administrator(holder: &str, client_roles: &Value, notes: &mut RealmNotes) {
    if list(&client_roles["realm-management"]).next().is_some() {
        notes.add(
            holder,
            "Roles of realm-management are left out.",
            "Give sys:tenant-admin or another tenant role to each user who needs it.",
        );
    }
}
