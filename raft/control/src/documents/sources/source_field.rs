//! Reads sources one by one, whatever their kind, as administrators see them.

use std::fmt;

use serde_json::{Map, Value, json};

use crate::documents::{MemberValue, SourceKey, TenantSettings};

/// A field of the settings that holds sources by name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SourceField {
    /// `socialProviders`
    Providers,
    /// `directories`
    Directories,
    /// `scimSources`
    ScimSources,
    /// `setupLinks`
    SetupLinks,
}

impl SourceField {
    /// Every such field.
    pub const ALL: [Self; 4] = [Self::Providers, Self::Directories, Self::ScimSources, Self::SetupLinks];

    /// Its name in JSON and in URLs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Providers => "socialProviders",
            Self::Directories => "directories",
            Self::ScimSources => "scimSources",
            Self::SetupLinks => "setupLinks",
        }
    }

    /// The fields of the source with this name, without its secrets.
    pub fn show(self, settings: &TenantSettings, name: &str) -> Option<Map<String, Value>> {
        match self {
            Self::Providers => settings.social_providers.get(name).map(shown_fields),
            Self::Directories => settings.directories.get(name).map(shown_fields),
            Self::ScimSources => settings.scim_sources.get(name).map(shown_fields),
            Self::SetupLinks => settings.setup_links.get(name).map(shown_fields),
        }
    }

    /// See [`SourceMap::page`](crate::documents::SourceMap::page).
    pub fn page<'a>(
        self,
        settings: &'a TenantSettings,
        key: Option<SourceKey>,
        after: &str,
        most: usize,
    ) -> Vec<&'a String> {
        match self {
            Self::Providers => settings.social_providers.page(key, after, most),
            Self::Directories => settings.directories.page(key, after, most),
            Self::ScimSources => settings.scim_sources.page(key, after, most),
            Self::SetupLinks => settings.setup_links.page(key, after, most),
        }
    }
}

impl fmt::Display for SourceField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

fn shown_fields<T: MemberValue>(source: &T) -> Map<String, Value> {
    if let Value::Object(fields) = json!(source.shown()) { fields } else { Map::new() }
}
