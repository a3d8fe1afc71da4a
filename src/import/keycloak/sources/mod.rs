//! The realm's identity providers and LDAP directories, with their mappers.

pub(super) mod directories;
mod directory_mappers;
mod maps;
pub(super) mod organization_providers;
mod provider_mappers;
mod providers;
