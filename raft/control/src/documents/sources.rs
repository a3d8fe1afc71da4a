//! The ids of a tenant's identity sources: providers, directories and SCIM sources.
//!
//! The user database keeps links, mapped roles and SCIM resources under the id. A later source with the same name has another id
//! and inherits nothing. The id is the name and the tenant's revision at the creation, such as `corp#17`. A source from before
//! format 6 has its name as its id, which is what its rows have.

use std::collections::BTreeMap;

use super::{Tenant, TenantSettings};

/// A kind of identity source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SourceKind {
    /// An entry of `socialProviders`.
    Provider,
    /// An entry of `directories`.
    Directory,
    /// An entry of `scimSources`.
    Scim,
}

impl SourceKind {
    /// Every kind.
    pub const ALL: [Self; 3] = [Self::Provider, Self::Directory, Self::Scim];

    /// Its name in stored data and in answers.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Provider => "provider",
            Self::Directory => "ldap",
            Self::Scim => "scim",
        }
    }

    /// A name or id that is unique among the sources of all kinds.
    pub fn qualify(self, name: &str) -> String {
        format!("{}:{name}", self.as_str())
    }

    fn names(self, settings: &TenantSettings) -> Vec<&String> {
        match self {
            Self::Provider => settings.social_providers.keys().collect(),
            Self::Directory => settings.directories.keys().collect(),
            Self::Scim => settings.scim_sources.keys().collect(),
        }
    }
}

/// The name in the id of a source.
pub fn source_name(id: &str) -> &str {
    id.split_once('#').map_or(id, |(name, _)| name)
}

impl Tenant {
    /// The id of the source that has this name.
    pub fn source_id(&self, kind: SourceKind, name: &str) -> String {
        match self.source_revisions.get(&kind.qualify(name)) {
            Some(revision) => format!("{name}#{revision}"),
            None => name.to_owned(),
        }
    }

    /// The ids of all sources of a kind.
    pub fn source_ids(&self, kind: SourceKind) -> impl Iterator<Item = String> {
        kind.names(&self.settings).into_iter().map(move |name| self.source_id(kind, name))
    }

    /// Whether the source with this id still exists.
    pub fn has_source(&self, kind: SourceKind, id: &str) -> bool {
        let (settings, name) = (&self.settings, source_name(id));
        let has_name = match kind {
            SourceKind::Provider => settings.social_providers.contains_key(name),
            SourceKind::Directory => settings.directories.contains_key(name),
            SourceKind::Scim => settings.scim_sources.contains_key(name),
        };
        has_name && self.source_id(kind, name) == id
    }

    /// Gives ids to the sources and webhooks that `before` lacks, and forgets those of removed ones.
    pub(crate) fn identify_sources(&mut self, before: &Self) {
        let mut revisions: BTreeMap<_, _> = self.webhook_revisions(before).collect();
        for kind in SourceKind::ALL {
            for name in kind.names(&self.settings) {
                let (existed, key) =
                    (before.has_source(kind, &before.source_id(kind, name)), kind.qualify(name));
                let revision = if existed { before.source_revisions.get(&key) } else { Some(&self.revision) };
                revisions.extend(revision.map(|revision| (key, *revision)));
            }
        }
        self.source_revisions = revisions;
    }
}
