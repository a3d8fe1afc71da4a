//! The protocol mappers of a SAML client, as the attributes of its assertions.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::documents::{ClaimSource, KeycloakClaim};
use serde_json::{Value, json};

use super::mappers::{ATTRIBUTE_MAPPER, PROPERTY_MAPPER, group_source, source_of};
use super::saml::is_saml;
use crate::keycloak::export::{find, label, list, some_text, text, texts};
use crate::keycloak::{RealmConversion, check_client};

pub(super) const NAME_ID_MAPPER: &str = "saml-user-attribute-nameid-mapper";
const ROLE_LIST_MAPPER: &str = "saml-role-list-mapper";
const ROLE_NAME_MAPPER: &str = "saml-role-name-mapper";
const GROUP_MAPPER: &str = "saml-group-membership-mapper";

impl<'a> RealmConversion<'a> {
    /// The client's own mappers, and those of its default scopes.
    pub(super) fn saml_mappers(&mut self, client: &'a Value) -> Vec<&'a Value> {
        let mut mappers: Vec<&Value> = list(&client["protocolMappers"]).collect();
        for name in texts(&client["defaultClientScopes"]) {
            let scope = find(&self.realm["clientScopes"], "name", name).filter(|scope| is_saml(scope));
            let Some(scope) = scope else { continue };
            if self.is_for_some_users(name) {
                self.note_scope_for_some_users(name);
            } else {
                mappers.extend(list(&scope["protocolMappers"]));
            }
        }
        mappers
    }

    pub(super) fn convert_saml_attributes(
        &mut self,
        id: &str,
        client: &Value,
        mappers: &[&'a Value],
        document: &mut Value,
    ) {
        let gets_groups = !mappers_of_kind(mappers, GROUP_MAPPER).is_empty();
        self.limit_visible_roles(client, gets_groups, &BTreeSet::new(), document);
        for &mapper in mappers {
            let subject = format!("{id}: {}", text(&mapper["name"]));
            if !self.add_saml_mapper(mapper, mappers, document) {
                self.note(
                    &subject,
                    "Mappers of SAML clients are left out, or lose some of their values.",
                    "Set saml.attributes, saml.fixed_attributes or saml.role_attributes.",
                );
            } else if some_text(&mapper["config"]["friendly.name"]).is_some() {
                self.note(
                    &subject,
                    "SAML attributes lose their friendly name.",
                    "Let the service provider read them by their name.",
                );
            }
        }
    }

    /// Returns whether the mapper has an equivalent.
    fn add_saml_mapper(&mut self, mapper: &'a Value, mappers: &[&Value], document: &mut Value) -> bool {
        let config = &mapper["config"];
        let source = match text(&mapper["protocolMapper"]) {
            NAME_ID_MAPPER | ROLE_NAME_MAPPER => return true,
            ROLE_LIST_MAPPER => return self.add_role_list(config, mappers, document),
            "saml-hardcode-role-mapper" => {
                return mappers_of_kind(mappers, ROLE_LIST_MAPPER).into_iter().all(|roles| {
                    add_attribute(document, "fixed_attributes", roles, json!(text(&config["role"])))
                });
            }
            "saml-hardcode-attribute-mapper" => {
                return add_attribute(
                    document,
                    "fixed_attributes",
                    config,
                    json!(text(&config["attribute.value"])),
                );
            }
            GROUP_MAPPER => Some(group_source(config)),
            "saml-user-property-mapper" => source_of(PROPERTY_MAPPER, config, false),
            "saml-user-attribute-mapper" => source_of(ATTRIBUTE_MAPPER, config, false),
            _ => None,
        };
        let Some(source) = source else { return false };
        let is_added = add_attribute(document, "attributes", config, json!(source));
        if is_added && matches!(source, ClaimSource::Custom(_)) {
            self.keep_values(text(&config["user.attribute"]), &Value::Null);
        }
        is_added
    }

    /// Keycloak lists realm roles and client roles alike, by their bare names.
    fn add_role_list(&self, config: &Value, mappers: &[&Value], document: &mut Value) -> bool {
        let mut renamed = BTreeMap::new();
        for rule in mappers_of_kind(mappers, ROLE_NAME_MAPPER) {
            for role in self.roles.of_dotted(text(&rule["role"])) {
                renamed.insert(role, text(&rule["new.role.name"]));
            }
        }
        // The source also has later realm roles, but it cannot rename one.
        let has_source = renamed.keys().all(|role| role.contains('/'));
        let visible = &document["visible_groups"];
        let values: BTreeMap<&str, &str> = self
            .roles
            .names()
            .filter(|role| !role.starts_with('/') && (role.contains('/') || !has_source))
            .filter(|role| visible.is_null() || texts(visible).any(|name| name == *role))
            .map(|role| {
                let bare = role.split_once('/').map_or(role, |(_, bare)| bare);
                (role, renamed.get(role).copied().unwrap_or(bare))
            })
            .collect();
        let source = json!(ClaimSource::Keycloak(KeycloakClaim::RealmRoles));
        (!has_source || add_attribute(document, "attributes", config, source))
            && (values.is_empty() || add_attribute(document, "role_attributes", config, json!(values)))
    }
}

/// The `config` of each.
pub(super) fn mappers_of_kind<'m>(mappers: &[&'m Value], kind: &str) -> Vec<&'m Value> {
    let found = mappers.iter().copied().filter(|mapper| mapper["protocolMapper"] == kind);
    found.map(|mapper| &mapper["config"]).collect()
}

/// Adds the mapper's attribute to this map of `saml`, if its name is free there and a node would take it.
fn add_attribute(document: &mut Value, map: &str, config: &Value, value: Value) -> bool {
    let Some(name) = label(&config["attribute.name"]) else { return false };
    let mut saml = document["saml"].clone();
    if !saml[map][name].is_null() {
        return saml[map][name] == value;
    }
    saml[map][name] = value;
    let is_valid = check_client(json!({"saml": saml})).is_ok();
    if is_valid {
        document["saml"] = saml;
    }
    is_valid
}
