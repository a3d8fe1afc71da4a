//! How users log in: login methods, identity providers, directories and SCIM sources.

pub(crate) mod companies;
pub(crate) mod company;
pub(crate) mod logins;
pub(crate) mod offers;
mod provider_presets;
pub(crate) mod providers;
