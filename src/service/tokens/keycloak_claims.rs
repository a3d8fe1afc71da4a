//! Roles, groups and organizations in the shapes of Keycloak's claims.
//!
//! Keycloak has three kinds of names where a tenant has one. The slash tells them apart: `editor` is a realm role,
//! `wiki/editor` a role of the client `wiki`, and `/staff/it` a group.

use std::collections::BTreeMap;

use hellojohn_control::ClientId;
use hellojohn_control::documents::KeycloakClaim;
use hellojohn_domain::organizations::Organization;
use hellojohn_domain::roles::role::Role;
use serde_json::{Value, json};

pub(super) fn keycloak_claim(
    claim: KeycloakClaim,
    roles: &[Role],
    organization: Option<&Organization>,
    client: &ClientId,
) -> Option<Value> {
    let names = roles.iter().map(Role::as_str);
    let of_realm = names.clone().filter(|name| !name.contains('/'));
    let of_clients = names.clone().filter_map(|name| name.split_once('/'));
    let paths = names.filter(|name| name.starts_with('/'));
    Some(match claim {
        KeycloakClaim::RealmAccess => json!({"roles": Vec::from_iter(of_realm)}),
        KeycloakClaim::RealmRoles => of_realm.collect(),
        KeycloakClaim::ResourceAccess => {
            let mut by_client: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
            for (owner, role) in of_clients.filter(|(owner, _)| ClientId::parse(owner).is_ok()) {
                by_client.entry(owner).or_default().push(role);
            }
            by_client.into_iter().map(|(owner, roles)| (owner, json!({"roles": roles}))).collect()
        }
        KeycloakClaim::ClientRoles => {
            of_clients.filter(|(owner, _)| *owner == client.as_str()).map(|(_, role)| role).collect()
        }
        KeycloakClaim::GroupPaths => paths.collect(),
        KeycloakClaim::GroupNames => paths.filter_map(|path| path.rsplit('/').next()).collect(),
        KeycloakClaim::Organization => json!([read_alias(organization?)]),
        KeycloakClaim::OrganizationWithId => {
            let organization = organization?;
            let id =
                organization.custom.get("keycloak_id").cloned().unwrap_or_else(|| json!(organization.id));
            json!({read_alias(organization): {"id": id}})
        }
    })
}

/// The import keeps the alias, because it may be no slug.
fn read_alias(organization: &Organization) -> &str {
    organization.custom.get("keycloak_alias").and_then(Value::as_str).unwrap_or(organization.slug.as_str())
}

/// The username of a client's service account in Keycloak.
pub(super) fn format_service_username(client: &ClientId) -> String {
    format!("service-account-{}", client.as_str().to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_kind_of_name_passes_for_another() {
        let roles = ["/staff/admin", "_import/mfa", "orders:read", "shop/owner", "wiki/editor"];
        let roles = roles.map(|name| Role::parse(name).unwrap());
        for (claim, value) in [
            (KeycloakClaim::RealmAccess, json!({"roles": ["orders:read"]})),
            (KeycloakClaim::RealmRoles, json!(["orders:read"])),
            (
                KeycloakClaim::ResourceAccess,
                json!({"shop": {"roles": ["owner"]}, "wiki": {"roles": ["editor"]}}),
            ),
            (KeycloakClaim::ClientRoles, json!(["editor"])),
            (KeycloakClaim::GroupPaths, json!(["/staff/admin"])),
            (KeycloakClaim::GroupNames, json!(["admin"])),
        ] {
            assert_eq!(keycloak_claim(claim, &roles, None, &ClientId::parse("wiki").unwrap()), Some(value));
        }
    }
}
