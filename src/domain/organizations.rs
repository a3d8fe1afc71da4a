//! An organization is a customer company inside a tenant. Its members are users of the tenant.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

pub use hellojohn_control::OrganizationId;
use hellojohn_control::documents::{LoginRequirement, OrganizationSettings, SelfServiceSso, Tenant};
use hellojohn_control::{Slug, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::accounts::user::UserId;
use crate::login::first_factor::FirstFactor;
use crate::roles::held_roles::counts_in_session;
use crate::values::pasted;

/// Whether members can log in to an organization. `suspended` refuses its tokens and keys while it lasts. `disabled` also
/// revokes them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OrganizationStatus {
    Active,
    Suspended,
    Disabled,
}

impl OrganizationStatus {
    /// The name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Suspended => "suspended",
            Self::Disabled => "disabled",
        }
    }
}

/// An organization. Its tenant is the one of the unit of work that read it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Organization {
    pub id: OrganizationId,
    /// The `org_name` of tokens. It is unique in the tenant and never changes.
    pub slug: Slug,
    /// The name that users see.
    pub name: String,
    pub status: OrganizationStatus,
    /// The login rule for tokens that name it. Its `roles` are roles in the organization, not those of the tenant.
    pub require: Option<LoginRequirement>,
    /// Values of the tenant's own choosing.
    pub custom: Map<String, Value>,
    /// Whether `selfServiceSso: chosen` covers it.
    pub self_service_sso: bool,
    /// No further member is added once it has this many.
    pub max_members: Option<u32>,
    /// If false, none of its members can be impersonated.
    pub allow_impersonation: bool,
    /// Its invitations show it, and the logins that name it.
    pub logo_url: Option<String>,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

impl Organization {
    /// A new active organization without a login rule.
    pub fn new(id: OrganizationId, slug: Slug, name: String, now: Timestamp) -> Self {
        let (status, custom) = (OrganizationStatus::Active, Map::new());
        Self {
            id,
            slug,
            name,
            status,
            require: None,
            custom,
            self_service_sso: false,
            max_members: None,
            allow_impersonation: true,
            logo_url: None,
            created_at: now,
            updated_at: now,
        }
    }

    /// Whether its owners can prove domains, and set up SSO for them.
    pub fn has_self_service(&self, tenant: &Tenant) -> bool {
        match tenant.settings.organizations.as_ref().map(|settings| settings.self_service_sso) {
            None | Some(SelfServiceSso::Never) => false,
            Some(SelfServiceSso::Chosen) => self.self_service_sso,
            Some(SelfServiceSso::All) => true,
        }
    }

    /// Whether members can log in to it.
    pub fn is_active(&self) -> bool {
        self.status == OrganizationStatus::Active
    }
}

/// The place of a user in an organization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OrganizationMember {
    pub organization_id: OrganizationId,
    pub user_id: UserId,
    /// The stored roles, sorted. [`OrganizationSettings::roles_in_force`] tells which of them count.
    pub roles: Vec<String>,
    /// The sources that map each role, by kind and id. A role that a user has given has none. One of version 0.3 has no entry.
    pub role_sources: BTreeMap<String, Vec<String>>,
    /// The id of the provider, directory or SCIM source that added the member. `None` if a user did.
    pub source: Option<String>,
    pub created_at: Timestamp,
}

impl OrganizationMember {
    /// The roles that count in a session, by the same rule as the tenant's roles.
    pub fn roles_of_session(&self, tenant: &Tenant, amr: &[String]) -> Vec<String> {
        let first = FirstFactor::from_amr(amr);
        let mut roles =
            tenant.settings.organizations.as_ref().map_or_default(|own| own.roles_in_force(&self.roles));
        roles.retain(|role| {
            self.role_sources
                .get(role)
                .is_none_or(|sources| counts_in_session(tenant, first.as_ref(), sources))
        });
        roles
    }

    /// Gives the role by hand, or lets a source map it. One that was given by hand stays so.
    pub fn give_role(&mut self, role: &str, source: Option<&str>) {
        let place = self.roles.binary_search_by(|held| held.as_str().cmp(role));
        if let Err(place) = place {
            self.roles.insert(place, role.to_owned());
            self.role_sources.remove(role);
        }
        let is_by_hand = self.role_sources.get(role).is_some_and(Vec::is_empty);
        let sources = self.role_sources.entry(role.to_owned()).or_default();
        match source {
            None => sources.clear(),
            Some(source) if is_by_hand || sources.iter().any(|known| known == source) => {}
            Some(source) => sources.push(source.to_owned()),
        }
    }

    /// The source does not give the role any more. It stays only if another source maps it.
    pub fn take_role(&mut self, role: &str, source: &str) {
        let sources = self.role_sources.entry(role.to_owned()).or_default();
        sources.retain(|known| known != source);
        if sources.is_empty() {
            self.role_sources.remove(role);
            self.roles.retain(|held| held != role);
        }
    }

    /// Takes all roles that the source maps.
    pub fn forget_source(&mut self, source: &str) {
        for (role, sources) in self.role_sources.clone() {
            if sources.iter().any(|known| known == source) {
                self.take_role(&role, source);
            }
        }
    }

    /// Whether the member is an owner in any session.
    pub fn is_owner(&self) -> bool {
        self.roles.iter().any(|role| role == OrganizationSettings::OWNER)
    }
}

/// An organization with the place of one user in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OrganizationMembership {
    pub organization: Organization,
    pub member: OrganizationMember,
}

/// An organization that a user can log in to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrganizationChoice {
    pub id: OrganizationId,
    pub slug: Slug,
    pub name: String,
}

impl From<&Organization> for OrganizationChoice {
    fn from(organization: &Organization) -> Self {
        Self { id: organization.id, slug: organization.slug.clone(), name: organization.name.clone() }
    }
}

/// An organization as a request names it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum OrganizationRef {
    Id(OrganizationId),
    Slug(Slug),
}

/// A text names no organization.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be the slug of an organization, such as acme, or its id, which begins with org_")]
pub struct InvalidOrganizationRef;

impl OrganizationRef {
    /// Ignores letter case and blanks at the ends.
    pub fn parse(text: &str) -> Result<Self, InvalidOrganizationRef> {
        let text = pasted::trim(text).to_ascii_lowercase();
        OrganizationId::parse(&text)
            .map(Self::Id)
            .or_else(|_| Slug::parse(&text).map(Self::Slug))
            .map_err(|_| InvalidOrganizationRef)
    }

    /// Whether it is the organization with this id and slug.
    pub fn names(&self, id: OrganizationId, slug: &Slug) -> bool {
        match self {
            Self::Id(named) => *named == id,
            Self::Slug(named) => named == slug,
        }
    }
}

impl From<OrganizationId> for OrganizationRef {
    fn from(id: OrganizationId) -> Self {
        Self::Id(id)
    }
}

impl FromStr for OrganizationRef {
    type Err = InvalidOrganizationRef;
    fn from_str(text: &str) -> Result<Self, InvalidOrganizationRef> {
        Self::parse(text)
    }
}

impl TryFrom<String> for OrganizationRef {
    type Error = InvalidOrganizationRef;
    fn try_from(text: String) -> Result<Self, InvalidOrganizationRef> {
        Self::parse(&text)
    }
}

impl From<OrganizationRef> for String {
    fn from(named: OrganizationRef) -> Self {
        named.to_string()
    }
}

impl fmt::Display for OrganizationRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => fmt::Display::fmt(id, f),
            Self::Slug(slug) => fmt::Display::fmt(slug, f),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use uuid::Uuid;

    use super::*;

    proptest! {
        #[test]
        fn an_organization_is_named_by_its_id_or_slug_as_typed(id: u128, text in "\\PC{0,40}|[a-zA-Z0-9 _-]{0,9}") {
            let id = OrganizationId(Uuid::from_u128(id));
            let typed = format!(" {} ", id.to_string().to_uppercase());
            prop_assert_eq!(OrganizationRef::parse(&typed), Ok(OrganizationRef::Id(id)));
            if let Ok(named) = OrganizationRef::parse(&text) {
                prop_assert_eq!(OrganizationRef::parse(&named.to_string()), Ok(named));
            }
        }
    }
}
