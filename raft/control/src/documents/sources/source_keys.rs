//! The keys by which a [`SourceMap`](crate::documents::SourceMap) finds its sources.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::Sealed;
use crate::documents::{
    Directory, MemberValue, ScimSource, SecretField, SecretHash, SetupLink, SocialProvider,
};

/// Something that a source has. A disabled source keeps its keys, unless a variant says otherwise.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceKey {
    /// It belongs to the organization with this id, or to none.
    Organization(Option<String>),
    /// It lists this domain, in lower case.
    Domain(String),
    /// A domain of the directory begins with this label, in lower case.
    FirstLabel(String),
    /// It fills this attribute of users.
    Attribute(String),
    /// One of its sealed secrets has this digest.
    Secret(String),
    /// The provider has `ssoOnly`.
    SsoOnly,
    /// The provider is enabled, and has a button or has none.
    Button(bool),
    /// The directory is enabled.
    Enabled,
    /// The directory is enabled and has `bareNames`.
    BareNames,
}

impl SourceKey {
    /// The key of an organization's sources.
    pub fn organization(id: &str) -> Self {
        Self::Organization(Some(id.to_owned()))
    }

    /// The key of a domain, in any case.
    pub fn domain(domain: &str) -> Self {
        Self::Domain(domain.to_ascii_lowercase())
    }

    /// The key of the domain of an email address.
    pub fn domain_of(address: &str) -> Self {
        Self::domain(address.trim().rsplit('@').next().unwrap_or_default())
    }

    pub(crate) fn secret(digest: SecretHash) -> Self {
        Self::Secret(digest.into())
    }

    pub(super) fn all_of<T: IndexedSource>(source: &T) -> Vec<Self> {
        let mut keys = source.keys();
        let mut secrets: Vec<(SecretField<'_>, &Sealed)> = Vec::new();
        source.find_secrets((), "", &mut secrets);
        for (_, secret) in secrets {
            keys.push(Self::secret(secret.digest()));
        }
        keys.push(Self::Organization(source.organization().map(str::to_owned)));
        keys
    }
}

/// A provider, a directory, a SCIM source or a setup link.
pub trait IndexedSource: MemberValue<Rule = ()> + Default + Eq + Serialize {
    /// The id of the organization that it belongs to.
    fn organization(&self) -> Option<&str>;

    /// Its keys, besides those of its organization and its secrets.
    fn keys(&self) -> Vec<SourceKey>;
}

fn listed_keys(domains: &[String], attributes: &BTreeMap<String, String>) -> Vec<SourceKey> {
    let domains = domains.iter().map(|domain| SourceKey::domain(domain));
    domains.chain(attributes.keys().cloned().map(SourceKey::Attribute)).collect()
}

impl IndexedSource for SocialProvider {
    fn organization(&self) -> Option<&str> {
        self.organization.as_deref()
    }

    fn keys(&self) -> Vec<SourceKey> {
        let mut keys = listed_keys(&self.hosted_domains, &self.attributes);
        keys.extend(self.trusted_email_domains.iter().map(|domain| SourceKey::domain(domain)));
        keys.extend(self.sso_only.then_some(SourceKey::SsoOnly));
        keys.extend(self.enabled.then_some(SourceKey::Button(self.has_button())));
        keys
    }
}

impl IndexedSource for Directory {
    fn organization(&self) -> Option<&str> {
        self.organization.as_deref()
    }

    fn keys(&self) -> Vec<SourceKey> {
        let mut keys = listed_keys(&self.domains, &self.attributes);
        let labels = self.domains.iter().filter_map(|domain| domain.split('.').next());
        keys.extend(labels.map(|label| SourceKey::FirstLabel(label.to_ascii_lowercase())));
        keys.extend(self.enabled.then_some(SourceKey::Enabled));
        keys.extend((self.enabled && self.takes_bare_names()).then_some(SourceKey::BareNames));
        keys
    }
}

impl IndexedSource for ScimSource {
    fn organization(&self) -> Option<&str> {
        self.organization.as_deref()
    }

    fn keys(&self) -> Vec<SourceKey> {
        listed_keys(&self.domains, &self.attributes)
    }
}

impl IndexedSource for SetupLink {
    fn organization(&self) -> Option<&str> {
        self.organization.as_deref()
    }

    fn keys(&self) -> Vec<SourceKey> {
        listed_keys(&self.domains, &BTreeMap::new())
    }
}
