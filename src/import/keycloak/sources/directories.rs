//! The realm's LDAP directories.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use hellojohn_connectors::providers::directory::{filter, parse_server};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::keycloak::export::{compact, is_on_or_absent, list, some_text, text};
use crate::keycloak::{RealmConversion, RealmSource};

impl RealmConversion<'_> {
    pub(crate) fn convert_directories(&mut self) {
        for component in list(&self.realm["components"]["org.keycloak.storage.UserStorageProvider"]) {
            let mut source = RealmSource {
                name: self.convert_directory(component),
                config: &component["config"],
                managed_roles: BTreeSet::new(),
                fixed_roles: BTreeSet::new(),
            };
            self.convert_directory_mappers(component, &mut source);
            self.directories.insert(text(&component["id"]), source);
        }
    }

    fn convert_directory(&mut self, component: &Value) -> Option<String> {
        let (label, config) = (text(&component["name"]), &component["config"]);
        let server = text(&config["connectionUrl"]).split_whitespace().next().unwrap_or_default();
        let users = user_filter(config);
        if component["providerId"] != "ldap"
            || !is_on_or_absent(&config["enabled"])
            || parse_server(server).is_none()
            || !filter::is_valid(&users)
        {
            self.note(
                label,
                "User federations are left out, because they are disabled, are no \
                 LDAP, or have an unusable URL or filter.",
                "Add a directory or a SCIM source.",
            );
            return None;
        }
        let name = self.free_source_name(label);
        let bind_dn = some_text(&config["bindDn"]).filter(|_| text(&config["authType"]) != "none");
        // Until its link is imported, a user whom Keycloak had disabled would get a new account.
        let mut document = compact(json!({"enabled": false, "server": server, "bindDn": bind_dn,
            "baseDn": text(&config["usersDn"]), "userSearchFilter": users}));
        if !self.accepts_settings(label, &json!({"directories": {name.as_str(): document}})) {
            return None;
        }
        if bind_dn.is_some() {
            match self.keep_secret(&format!("directory-{name}"), text(&config["bindCredential"])) {
                Some(password) => document["bindPassword"] = password,
                None => {
                    self.note(&name, "The export lacks the passwords of directories.", "Set bindPassword.");
                }
            }
        }
        self.note(
            &name,
            "Directories arrive disabled. They need TLS, and are never written to.",
            "Set SERVER_DIRECTORY_NETWORKS, ca and domains, test them in the console, and enable them.",
        );
        self.note(
            &name,
            "A directory with bareNames cannot be enabled while local users log in with their username.",
            "First set the directory's bareNames, or logins.username, to false. Those users then enter their email address.",
        );
        if text(&config["searchScope"]) != "2" {
            self.note(
                &name,
                "Directories are searched in the whole subtree, where Keycloak searched one level.",
                "Narrow userSearchFilter before you enable them.",
            );
        }
        self.settings["directories"][&name] = document;
        Some(name)
    }
}

/// `classes` are separated by commas. An entry must have all of them.
pub(super) fn class_filter(classes: &str) -> String {
    let classes = classes.split(',').map(str::trim).filter(|class| !class.is_empty());
    classes.map(|class| format!("(objectClass={class})")).collect()
}

fn user_filter(config: &Value) -> String {
    let classes = class_filter(text(&config["userObjectClasses"]));
    let custom = text(&config["customUserSearchFilter"]).trim();
    let name = text(&config["usernameLDAPAttribute"]);
    format!("(&{classes}{custom}(|({name}={{username}})(mail={{username}})))")
}

/// Our id of the entry that Keycloak knows by the attribute `LDAP_ID`.
pub(crate) fn entry_id(config: &Value, ldap_id: &str) -> Option<String> {
    let known = ["objectGUID", "entryUUID", "nsUniqueId", "ipaUniqueID"];
    let attribute =
        known.into_iter().find(|name| name.eq_ignore_ascii_case(text(&config["uuidLDAPAttribute"])))?;
    let hex = match attribute {
        // Active Directory stores the first three parts with the lowest byte first.
        "objectGUID" => HEXLOWER.encode(&Uuid::parse_str(ldap_id).ok()?.to_bytes_le()),
        _ => HEXLOWER.encode(ldap_id.as_bytes()),
    };
    Some(format!("{attribute}:{hex}"))
}
