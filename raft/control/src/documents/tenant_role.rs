//! The roles with which a user or a client administers one tenant.

use serde::{Deserialize, Serialize};

use super::declaration::value::choices;
use crate::format::{IMPERSONATION_FORMAT, PRODUCTS_FORMAT};

/// What a user or client may do in the administrators' API for their own tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum TenantRole {
    /// Changes settings, clients, scopes, keys and users.
    #[serde(rename = "sys:tenant-admin")]
    Admin,
    /// Manages users and organizations, and reads events. Changes no configuration and no administrator.
    #[serde(rename = "sys:tenant-users")]
    Users,
    /// Finds users, unlocks them, resets their second factors and ends their sessions.
    #[serde(rename = "sys:tenant-support")]
    Support,
    /// Reads everything and changes nothing.
    #[serde(rename = "sys:tenant-auditor")]
    Auditor,
    /// Finds users, and opens applications as them. It is for users only.
    #[serde(rename = "sys:tenant-impersonator")]
    Impersonator,
}

choices! { TenantRole { Admin, Users since PRODUCTS_FORMAT, Support, Auditor, Impersonator since IMPERSONATION_FORMAT } }

impl TenantRole {
    /// The role with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::deserialize(serde::de::value::StrDeserializer::<serde::de::value::Error>::new(name)).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::documents::MemberValue as _;

    #[test]
    fn the_role_for_users_waits_for_its_format() {
        assert_eq!(TenantRole::patch_format(&TenantRole::Users), PRODUCTS_FORMAT);
        assert!(TenantRole::patch_format(&TenantRole::Admin) < PRODUCTS_FORMAT);
    }
}
