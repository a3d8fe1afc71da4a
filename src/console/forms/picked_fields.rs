//! The fields of documents that get a picker.

use std::collections::BTreeSet;

use serde_json::Value;

use super::fields::{FormControl, FormField, texts_in};
use crate::frame::finder::NameKind;

/// The ids of the fields, below what they name.
const PICKED: &[(NameKind, &[&str])] = &[
    (
        NameKind::GroupOrRole,
        &[
            "api.allow",
            "api.require.roles",
            "client.require.roles",
            "client.saml.role_attributes.value.key",
            "client.service_roles",
            "client.two_factor_roles",
            "directory.groupRoles.value",
            "group.approvers",
            "group.roles",
            "provider.groupRoles.value",
            "provider.saml.groupRoles.value",
            "scim.groupRoles.value",
            "tenant.logins.twoFactorRoles",
            "tenant.require.roles",
        ],
    ),
    (
        NameKind::OrganizationId,
        &["directory.organization", "link.organization", "provider.organization", "scim.organization"],
    ),
    (NameKind::Application, &["api.clients", "provider.allowedClients", "provider.saml.portalClient"]),
    (NameKind::ApiUrl, &["client.resources"]),
    (NameKind::Claim, &["scope.claims"]),
    (
        NameKind::ClaimSource,
        &[
            "client.claim_sources.value.value",
            "client.claims.value",
            "client.service_claims.value",
            "scope.claim_sources.value",
        ],
    ),
    (NameKind::SamlKey, &["tenant.saml.activeKey"]),
];

impl FormField {
    pub(super) fn picked_kind(&self) -> Option<NameKind> {
        PICKED.iter().find(|(_, ids)| ids.contains(&self.id.as_str())).map(|(kind, _)| *kind)
    }

    /// The groups and roles that a value of this field names.
    pub(super) fn list_roles<'a>(&self, value: &'a Value) -> BTreeSet<&'a str> {
        let names_roles = |field: &Self| field.picked_kind() == Some(NameKind::GroupOrRole);
        let mut names = BTreeSet::new();
        if let FormControl::Map { key, value: of_entry } = &self.control {
            for (name, entry) in value.as_object().into_iter().flatten() {
                names.extend(names_roles(key).then_some(name.as_str()));
                names.extend(of_entry.list_roles(entry));
            }
        } else if names_roles(self) {
            names.extend(texts_in(value).chain(value.as_str()));
        }
        names
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_texts::{Language, text};

    use super::*;

    #[test]
    fn every_picked_field_exists() {
        crate::built_in_languages().install();
        for id in PICKED.iter().flat_map(|(_, ids)| *ids) {
            assert_ne!(text(Language::ENGLISH, &format!("console_field.{id}")), "", "{id}");
        }
    }
}
