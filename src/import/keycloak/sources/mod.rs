//! The realm's identity providers and LDAP directories, with their mappers.

pub(super) mod directories;
mod directory_mappers;
mod maps;
mod provider_mappers;
mod providers;
