//! Claims made of roles, permissions, a user's fields and attributes, and fixed values, under the names that scopes and clients give them.

use std::collections::BTreeMap;

use hellojohn_control::documents::{ClaimSource, Client, ClientOrganizations, OrganizationField, UserField};
use hellojohn_control::{ScopeName, TenantEntry};
use hellojohn_crypto::jwt::ACT_CLAIM;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::roles::held_roles::service_roles;
use serde_json::{Map, Value};

use super::RoleClaims;
use super::keycloak_claims::format_service_username;
use super::organization_list::{ORGANIZATIONS, asks_for_list};
use super::source_values::{source_value, user_field};
use crate::access::AllowedGrant;

/// The scope and the claim with a user's roles.
const ROLES: &str = "roles";
/// The scope and the claim with a user's permissions.
const PERMISSIONS: &str = "permissions";

/// The claims of every client that uses organizations.
static OF_ORGANIZATION: [(OrganizationField, ClaimSource); 4] = [
    (OrganizationField::Id, ClaimSource::Organization(OrganizationField::Id)),
    (OrganizationField::Name, ClaimSource::Organization(OrganizationField::Name)),
    (OrganizationField::Roles, ClaimSource::Organization(OrganizationField::Roles)),
    (OrganizationField::Permissions, ClaimSource::Organization(OrganizationField::Permissions)),
];

/// The claims of the granted scopes, and what they are made of.
#[derive(Debug)]
pub(crate) struct RightsClaims<'a> {
    pub(crate) client: &'a Client,
    claims: BTreeMap<&'a str, SourcedClaim<'a>>,
    /// Whether the ID token and userinfo list the user's organizations.
    pub(crate) lists_organizations: bool,
}

#[derive(Debug, Clone, Copy)]
struct SourcedClaim<'a> {
    source: &'a ClaimSource,
    /// Whether it is in the access token alone, because only APIs need it.
    only_for_apis: bool,
}

impl<'a> RightsClaims<'a> {
    /// The client's own claims, and those of these scopes.
    pub(crate) fn of(entry: &'a TenantEntry, client: &'a Client, scope: &[ScopeName]) -> Self {
        let mut claims: BTreeMap<&'a str, SourcedClaim<'a>> = BTreeMap::new();
        add_sources(&mut claims, &client.claims);
        for known in entry.scopes.scopes.iter().filter(|known| scope.contains(&known.name)) {
            match known.name.as_str() {
                ROLES => {
                    let source = &ClaimSource::Roles;
                    claims.entry(ROLES).or_insert(SourcedClaim { source, only_for_apis: false });
                }
                PERMISSIONS => {
                    let source = &ClaimSource::Permissions;
                    claims.entry(PERMISSIONS).or_insert(SourcedClaim { source, only_for_apis: true });
                }
                _ => {}
            }
            add_sources(&mut claims, client.claim_sources_of(known));
        }
        // Other clients may have had claims of these names before there were organizations.
        if client.organizations != ClientOrganizations::Off {
            for (field, source) in &OF_ORGANIZATION {
                claims.retain(|name, _| !name.eq_ignore_ascii_case(field.claim()));
                claims.insert(field.claim(), SourcedClaim { source, only_for_apis: false });
            }
        }
        let lists_organizations = asks_for_list(entry, client, scope) && !claims.contains_key(ORGANIZATIONS);
        Self { client, claims, lists_organizations }
    }

    /// As [`Self::of`], for a token that the client gets for itself.
    pub(crate) fn of_service(entry: &'a TenantEntry, client: &'a Client, scope: &[ScopeName]) -> Self {
        let mut rights = Self::of(entry, client, scope);
        add_sources(&mut rights.claims, &client.service_claims);
        rights
    }

    /// The claims of a token that the client gets for itself. Without `service_roles`, it has no list of roles.
    pub(crate) fn of_service_token(
        entry: &TenantEntry,
        client: &Client,
        scope: &[ScopeName],
    ) -> Map<String, Value> {
        let mut rights = RightsClaims::of_service(entry, client, scope);
        rights.claims.retain(|_, claim| !claim.source.names_roles() || !client.service_roles.is_empty());
        if rights.claims.is_empty() {
            return Map::new();
        }
        let roles = RoleClaims::of(&service_roles(&entry.tenant, client), &entry.tenant, client);
        let mut values = rights.values(None, &roles);
        // Quarkus names its principal after this claim.
        let username = UserField::Username.standard_claim();
        if client.keycloak_profile && rights.claims.contains_key(username) {
            values.insert(username.to_owned(), Value::from(format_service_username(&client.client_id)));
        }
        values
    }

    /// The claims with roles or groups that did not fit into this access token, if there are any.
    pub(crate) fn left_out_of(mut self, in_access_token: &Map<String, Value>) -> Option<Self> {
        self.claims.retain(|name, claim| claim.source.names_roles() && !in_access_token.contains_key(*name));
        self.lists_organizations = false;
        (!self.claims.is_empty()).then_some(self)
    }

    /// Whether a claim depends on the user's roles.
    pub(crate) fn need_roles(&self) -> bool {
        self.claims.values().any(|claim| depends_on_roles(claim.source))
    }

    /// The names of the claims that the hook fills, with the names of their values.
    pub(crate) fn of_hook(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.claims.iter().filter_map(|(claim, SourcedClaim { source, .. })| match source {
            ClaimSource::Hook(name) => Some((*claim, name.as_str())),
            _ => None,
        })
    }

    /// The name and the source of each claim that the access token has, or else of those that userinfo has.
    pub(super) fn into_sources(self, is_for_api: bool) -> Vec<(&'a str, &'a ClaimSource)> {
        let claims = self.claims.into_iter().filter(|(_, claim)| is_for_api || !claim.only_for_apis);
        claims.map(|(name, claim)| (name, claim.source)).collect()
    }

    /// Whether a claim is made of this.
    pub(crate) fn need(&self, source: &ClaimSource) -> bool {
        self.claims.values().any(|claim| claim.source == source)
    }

    /// The token's list that is made of this. It is empty if no scope gives it, and `None` if it did not fit into the token.
    pub(crate) fn list_in<'t>(
        &self,
        in_access_token: &'t Map<String, Value>,
        source: &ClaimSource,
    ) -> Option<&'t [Value]> {
        if !self.need(source) {
            return Some(&[]);
        }
        let mut claims = self.claims.iter().filter(|(_, claim)| claim.source == source);
        claims.find_map(|(name, _)| in_access_token.get(*name)?.as_array()).map(Vec::as_slice)
    }

    /// The claims for an access token. Somebody without roles has an empty list: some applications refuse a user
    /// without the claim.
    pub(crate) fn of_access_token(&self, user: &User, rights: &RoleClaims) -> Map<String, Value> {
        self.values(Some(user), rights)
    }

    /// The claims for an organization's key. It has no user, and no role of the tenant.
    pub(crate) fn of_machine(&self, grant: &AllowedGrant) -> Map<String, Value> {
        self.values(None, &RoleClaims::default().with_organization_of(grant))
    }

    fn values(&self, user: Option<&User>, rights: &RoleClaims) -> Map<String, Value> {
        let value = |source: &ClaimSource| source_value(source, self.client, user, rights);
        self.claims
            .iter()
            .filter_map(|(name, claim)| Some(((*name).to_owned(), value(claim.source)?)))
            .collect()
    }

    /// Those of the access token's claims that ID token and userinfo have, too. The user's fields are as they are now.
    pub(crate) fn of_user(&self, in_access_token: &Map<String, Value>, user: &User) -> Map<String, Value> {
        let value = |name: &str, source: &ClaimSource| match source {
            ClaimSource::User(field) => user_field(user, *field),
            _ => in_access_token.get(name).cloned(),
        };
        let claims = self.claims.iter().filter(|(_, claim)| !claim.only_for_apis);
        let values =
            claims.filter_map(|(name, claim)| Some(((*name).to_owned(), value(name, claim.source)?)));
        // No setting removes the impersonator.
        values.chain(in_access_token.get(ACT_CLAIM).map(|act| (ACT_CLAIM.to_owned(), act.clone()))).collect()
    }
}

/// Whether the value follows from the roles in the tenant.
pub(super) fn depends_on_roles(source: &ClaimSource) -> bool {
    source.names_roles() || matches!(source, ClaimSource::Permissions | ClaimSource::ByRole(_))
}

fn add_sources<'a>(
    claims: &mut BTreeMap<&'a str, SourcedClaim<'a>>,
    sources: &'a BTreeMap<String, ClaimSource>,
) {
    for (claim, source) in sources {
        claims.insert(claim, SourcedClaim { source, only_for_apis: false });
        // An API must be able to tell an address that anybody could have typed.
        if claim == UserField::Email.standard_claim() {
            let source = &ClaimSource::User(UserField::EmailVerified);
            claims.insert(
                UserField::EmailVerified.standard_claim(),
                SourcedClaim { source, only_for_apis: false },
            );
        }
    }
}
