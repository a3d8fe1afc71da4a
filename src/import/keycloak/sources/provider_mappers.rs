//! The mappers of an identity provider, as its `groupRoles` and `attributes`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::maps::{map_attribute, map_group};
use crate::keycloak::RealmConversion;
use crate::keycloak::export::{is_demanded, label, list, some_text, text};

/// The user's own fields, each with its standard claim and its setting at a SAML provider.
const USER_FIELDS: [(&str, &str, &str); 3] = [
    ("email", "email", "emailAttribute"),
    ("firstName", "given_name", "givenNameAttribute"),
    ("lastName", "family_name", "familyNameAttribute"),
];

impl RealmConversion<'_> {
    /// `name` is the provider's name in the tenant. Returns the roles and groups that each login updates.
    pub(super) fn convert_provider_mappers(
        &mut self,
        provider: &Value,
        name: Option<&str>,
    ) -> BTreeSet<String> {
        let (alias, mut managed) = (text(&provider["alias"]), BTreeSet::new());
        for mapper in list(&self.realm["identityProviderMappers"])
            .filter(|mapper| mapper["identityProviderAlias"] == alias)
        {
            let (kind, config) = (text(&mapper["identityProviderMapper"]), &mapper["config"]);
            let own_mode = some_text(&config["syncMode"]).filter(|mode| *mode != "INHERIT");
            let mode = own_mode.unwrap_or(text(&provider["config"]["syncMode"]));
            let (roles, is_hardcoded) = (self.roles.given_by(config), kind.contains("hardcoded"));
            if mode != "IMPORT" {
                self.source_attributes
                    .extend(some_text(&config["user.attribute"]).or(some_text(&config["attribute"])));
                if !is_hardcoded {
                    managed.extend(roles.iter().cloned());
                }
            }
            let is_converted = name.is_some_and(|name| {
                let document = &mut self.settings["socialProviders"][name];
                match roles.as_slice() {
                    // In the other modes, a user did not get back a role that an administrator had removed.
                    [role] if mode == "FORCE" => add_role(kind, config, role, document).is_some(),
                    _ => add_attribute(kind, config, mode, document).is_some(),
                }
            });
            let subject = format!("{alias}: {}", text(&mapper["name"]));
            if is_hardcoded && !roles.is_empty() {
                self.note_hardcoded_role(&subject);
            } else if !is_converted {
                self.note(
                    &subject,
                    "Mappers of identity providers are left out, with the roles that they keep up to date.",
                    "Set the provider's groupRoles or attributes. Both apply at every login.",
                );
            }
        }
        managed
    }

    pub(super) fn note_hardcoded_role(&mut self, subject: &str) {
        self.note(
            subject,
            "Hardcoded roles and groups of a provider or directory stay with its imported users. New users lack them.",
            "Map a group that all its users have in groupRoles.",
        );
    }
}

/// `None` if the mapper has no equivalent. A provider has one claim or attribute for groups, which the first mapper chooses.
fn add_role(kind: &str, config: &Value, role: &str, provider: &mut Value) -> Option<()> {
    let (origin, group) = match kind {
        _ if !has_protocol_of(kind, provider) => return None,
        "oidc-role-idp-mapper" => {
            (label(&config["claim"])?.to_owned(), label(&config["claim.value"])?.to_owned())
        }
        "saml-role-idp-mapper" => {
            (saml_attribute(config)?.to_owned(), label(&config["attribute.value"])?.to_owned())
        }
        "oidc-advanced-role-idp-mapper" | "oidc-advanced-group-idp-mapper" => {
            only_condition(&config["claims"], &config["are.claim.values.regex"])?
        }
        "saml-advanced-role-idp-mapper" | "saml-advanced-group-idp-mapper" => {
            only_condition(&config["attributes"], &config["are.attribute.values.regex"])?
        }
        _ => return None,
    };
    let (owner, field, origin) = if provider["kind"] == "saml" {
        (&mut provider["saml"], "groupsAttribute", origin)
    } else {
        (provider, "groupsClaim", plain_claim(&origin)?)
    };
    let is_same_origin = some_text(&owner[field]).is_none_or(|chosen| chosen == origin);
    (is_same_origin && map_group(owner, &group, role)).then(|| owner[field] = json!(origin))
}

/// `None` if the mapper has no equivalent.
fn add_attribute(kind: &str, config: &Value, mode: &str, provider: &mut Value) -> Option<()> {
    let origin = match kind {
        _ if !has_protocol_of(kind, provider) => return None,
        "oidc-user-attribute-idp-mapper" => plain_claim(label(&config["claim"])?)?,
        "saml-user-attribute-idp-mapper" => saml_attribute(config)?.to_owned(),
        _ => return None,
    };
    let name = text(&config["user.attribute"]);
    match USER_FIELDS.into_iter().find(|(field, _, _)| *field == name) {
        Some((_, _, setting)) if provider["kind"] == "saml" => {
            provider["saml"][setting] = json!(origin);
            Some(())
        }
        Some((_, claim, _)) => (origin == claim).then_some(()),
        // Each login would replace a value that Keycloak set only once.
        None => (mode != "IMPORT" && map_attribute(provider, name, &origin)).then_some(()),
    }
}

/// The ID of a mapper begins with its protocol.
fn has_protocol_of(kind: &str, provider: &Value) -> bool {
    kind.split('-').next() == Some(text(&provider["kind"]))
}

fn saml_attribute(config: &Value) -> Option<&str> {
    label(&config["attribute.name"]).or(label(&config["attribute.friendly.name"]))
}

/// `None` for a nested claim, which has a dot without a backslash, or an index.
fn plain_claim(path: &str) -> Option<String> {
    (!path.replace("\\.", "").contains(['.', '['])).then(|| path.replace("\\.", "."))
}

/// The name and the value that an advanced mapper compares. `conditions` is a JSON list in a string.
fn only_condition(conditions: &Value, are_patterns: &Value) -> Option<(String, String)> {
    let conditions: Vec<Value> = serde_json::from_str(text(conditions)).ok()?;
    match conditions.as_slice() {
        [only] if !is_demanded(are_patterns) => {
            Some((label(&only["key"])?.to_owned(), label(&only["value"])?.to_owned()))
        }
        _ => None,
    }
}
