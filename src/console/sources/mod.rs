//! How users log in: login methods, identity providers, directories and SCIM sources.

pub(crate) mod connection_forms;
mod connection_status;
pub(crate) mod connections;
pub(crate) mod logins;
pub(crate) mod offers;
mod provider_presets;
pub(crate) mod providers;
