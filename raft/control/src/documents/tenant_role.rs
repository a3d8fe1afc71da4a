//! The roles with which a user or a client administers one tenant.

use serde::{Deserialize, Serialize};

use super::declaration::value::choices;

/// What a user or client may do in the administrators' API for their own tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum TenantRole {
    /// Changes settings, clients, scopes, keys and users.
    #[serde(rename = "sys:tenant-admin")]
    Admin,
    /// Finds users, unlocks them, resets their second factors and ends their sessions.
    #[serde(rename = "sys:tenant-support")]
    Support,
    /// Reads everything and changes nothing.
    #[serde(rename = "sys:tenant-auditor")]
    Auditor,
}

choices! { TenantRole { Admin, Support, Auditor } }

impl TenantRole {
    /// The role with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::deserialize(serde::de::value::StrDeserializer::<serde::de::value::Error>::new(name)).ok()
    }
}
