//! The mappers of an LDAP directory, as its search for groups, its `groupRoles` and its `attributes`.

use std::collections::BTreeSet;

use hellojohn_connectors::providers::directory::filter;
use hellojohn_control::limits;
use hellojohn_domain::sources::distinguished_name::DistinguishedName;
use serde_json::{Value, json};

use super::directories::class_filter;
use super::maps::{map_attribute, map_group};
use crate::keycloak::export::{is_on, is_on_or_absent, label, list, some_text, text};
use crate::keycloak::{RealmConversion, RealmSource};

/// Mappers of every realm. A directory does their work without a setting.
const USUAL_MAPPERS: [&str; 4] = [
    "full-name-ldap-mapper",
    "kerberos-principal-attribute-mapper",
    "msad-user-account-control-mapper",
    "msad-lds-user-account-control-mapper",
];
/// The user's own fields, each with the LDAP attribute that always fills it.
const USER_FIELDS: [(&str, &str); 3] = [("email", "mail"), ("firstName", "givenName"), ("lastName", "sn")];

impl<'a> RealmConversion<'a> {
    pub(super) fn convert_directory_mappers(&mut self, component: &'a Value, source: &mut RealmSource<'_>) {
        for mapper in list(&component["subComponents"]["org.keycloak.storage.ldap.mappers.LDAPStorageMapper"])
        {
            let (kind, config) = (text(&mapper["providerId"]), &mapper["config"]);
            let subject = format!("{}: {}", text(&component["name"]), text(&mapper["name"]));
            self.source_attributes.extend(some_text(&config["user.model.attribute"]));
            let is_converted = match (kind, self.roles.given_by(config).as_slice()) {
                // Keycloak adds it whenever it reads a user, so the export lacks it.
                ("hardcoded-ldap-role-mapper" | "hardcoded-ldap-group-mapper", [role]) => {
                    source.fixed_roles.insert(role.clone());
                    self.note_hardcoded_role(&subject);
                    true
                }
                ("user-attribute-ldap-mapper", _) => source
                    .name
                    .as_ref()
                    .is_some_and(|name| add_attribute(config, &mut self.settings["directories"][name])),
                _ if kind.contains("hardcoded") || text(&config["mode"]) == "IMPORT" => false,
                _ if kind.contains("group") || kind.contains("role") => {
                    source.managed_roles.extend(self.roles_of_kind(kind).map(str::to_owned));
                    source.name.as_ref().is_some_and(|name| self.add_memberships(name, kind, config))
                }
                _ => USUAL_MAPPERS.contains(&kind),
            };
            if !is_converted {
                self.note(
                    &subject,
                    "LDAP mappers are left out, with all or some of the groups or roles that they keep up to date.",
                    "Set the directory's groupSearchBase and groupRoles, or its attributes.",
                );
            }
        }
    }

    /// The groups, or the roles, that may have come from such a mapper.
    fn roles_of_kind(&self, kind: &str) -> impl Iterator<Item = &str> {
        let (are_groups, default) = (kind.contains("group"), self.roles.default_role.as_deref());
        self.roles.names().filter(move |name| name.starts_with('/') == are_groups && Some(*name) != default)
    }

    /// Returns whether each role or group of the mapper follows the directory's group of its name.
    fn add_memberships(&mut self, name: &str, kind: &str, config: &Value) -> bool {
        let (prefix, has_subgroups, noun) = match kind {
            "group-ldap-mapper" => {
                let parent = text(&config["groups.path"]).trim_matches('/');
                let prefix = if parent.is_empty() { "/".to_owned() } else { format!("/{parent}/") };
                (prefix, is_on_or_absent(&config["preserve.group.inheritance"]), "group")
            }
            "role-ldap-mapper" if is_on_or_absent(&config["use.realm.roles.mapping"]) => {
                (String::new(), false, "role")
            }
            "role-ldap-mapper" => {
                (format!("{}/", self.roles.client_id(text(&config["client.id"]))), false, "role")
            }
            _ => return false,
        };
        let mut directory = self.settings["directories"][name].clone();
        if set_group_search(config, noun, &mut directory).is_none() {
            return false;
        }
        let pairs: Vec<(&str, &str)> = self
            .roles_of_kind(kind)
            .filter_map(|role| {
                let rest = role.strip_prefix(&prefix).filter(|rest| has_subgroups || !rest.contains('/'))?;
                Some((rest.rsplit('/').next()?, role))
            })
            .collect();
        let mut seen = BTreeSet::new();
        let shared: BTreeSet<String> = pairs
            .iter()
            .map(|(group, _)| group.to_lowercase())
            .filter(|group| !seen.insert(group.clone()))
            .collect();
        let mut is_whole = true;
        for (group, role) in pairs {
            // A name with `=` would be read as a DN.
            let is_clear = !shared.contains(&group.to_lowercase()) && !group.contains('=');
            is_whole &= is_clear && map_group(&mut directory, group, role);
        }
        self.settings["directories"][name] = directory;
        self.note(
            name,
            "Directories also give a role to the members of nested groups. A new LDAP group gives none.",
            "Check groupRoles before you enable them.",
        );
        is_whole
    }
}

/// A directory has one search for groups, which the first mapper chooses. `noun` is `group` or `role`.
fn set_group_search(config: &Value, noun: &str, directory: &mut Value) -> Option<()> {
    let base = label(&config[format!("{noun}s.dn")])?;
    let search = group_filter(config, noun)?;
    if !directory["groupSearchBase"].is_null() {
        return (directory["groupSearchBase"] == base && directory["groupSearchFilter"] == search)
            .then_some(());
    }
    // Both searches must lie below `baseDn`.
    let (users, groups) = (text(&directory["baseDn"]).to_owned(), DistinguishedName::parse(base)?);
    let (all_users, parents) = (DistinguishedName::parse(&users)?, users.match_indices(','));
    let common =
        [users.as_str()].into_iter().chain(parents.map(|(at, _)| users[at + 1..].trim())).find(|dn| {
            DistinguishedName::parse(dn).is_some_and(|dn| groups.is_within(&dn) && all_users.is_within(&dn))
        })?;
    directory["baseDn"] = json!(common);
    directory["userSearchBase"] = json!(users);
    directory["groupSearchBase"] = json!(base);
    directory["groupSearchFilter"] = json!(search);
    Some(())
}

/// `None` unless groups are named by `cn`, and list their members by DN or `uid`.
fn group_filter(config: &Value, noun: &str) -> Option<String> {
    let is_usual = |field: &str, usual: &str| {
        some_text(&config[field]).is_none_or(|set| set.eq_ignore_ascii_case(usual))
    };
    let member = match text(&config["membership.attribute.type"]) {
        "" | "DN" => "{dn}",
        "UID" if is_usual("membership.user.ldap.attribute", "uid") => "{username}",
        _ => return None,
    };
    let classes = class_filter(some_text(&config[format!("{noun}.object.classes")])?);
    let custom = text(&config[format!("{noun}s.ldap.filter")]).trim();
    let attribute = some_text(&config["membership.ldap.attribute"]).unwrap_or("member");
    let search = format!("(&{classes}{custom}({attribute}={member}))");
    let fits = search.len() <= limits::LONG_TEXT && !search.contains(char::is_control);
    (fits && is_usual(&format!("{noun}.name.ldap.attribute"), "cn") && filter::is_valid(&search))
        .then_some(search)
}

/// Returns whether the mapper has an equivalent.
fn add_attribute(config: &Value, directory: &mut Value) -> bool {
    let name = text(&config["user.model.attribute"]);
    let Some(origin) = label(&config["ldap.attribute"]) else { return false };
    match USER_FIELDS.into_iter().find(|(field, _)| *field == name) {
        Some((_, usual)) => origin.eq_ignore_ascii_case(usual),
        None if ["username", "createTimestamp", "modifyTimestamp"].contains(&name) => true,
        None => !is_on(&config["is.binary.attribute"]) && map_attribute(directory, name, origin),
    }
}
