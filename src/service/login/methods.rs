//! Lists the login methods of a client.

use std::collections::BTreeMap;

use hellojohn_connectors::providers::defaults_of;
use hellojohn_control::TenantEntry;
use hellojohn_control::documents::{Client, SocialProvider, SourceKey};
use hellojohn_domain::login::first_factor::{FirstFactor, PASSWORD};

use super::LoginService;
use crate::access::{GOOGLE, check_client};

/// A way to log in that the login page offers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoginMethod {
    /// Its name, also in paths.
    pub name: String,
    /// `password`, or the kind of the provider.
    pub kind: &'static str,
    /// Its display name.
    pub label: String,
    /// Whether everybody is shown it. The others are the providers of single companies.
    pub has_button: bool,
    /// The domains of its users' addresses.
    domains: Vec<String>,
}

impl LoginMethod {
    /// Whether it is the provider of this address's company.
    pub fn is_for(&self, address: &str) -> bool {
        let domain = address.trim().rsplit_once('@').map(|(_, domain)| domain);
        domain.is_some_and(|domain| self.domains.iter().any(|own| own.eq_ignore_ascii_case(domain)))
    }
}

impl LoginService {
    /// The ways to log in to the client, in the order of its document. Without a client, those that all clients may use.
    ///
    /// Of the providers of organizations that have no button, it has only enough to tell that there is a choice.
    pub fn login_methods(&self, entry: &TenantEntry, client: Option<&Client>) -> Vec<LoginMethod> {
        self.login_methods_for(entry, client, None, &[])
    }

    /// The same, with the providers of this email address and those with these names.
    pub fn login_methods_for(
        &self,
        entry: &TenantEntry,
        client: Option<&Client>,
        address: Option<&str>,
        wanted: &[String],
    ) -> Vec<LoginMethod> {
        let (social, settings) = (&self.0.social, &entry.tenant.settings);
        if client.is_some_and(|client| check_client(entry, client).is_err()) {
            return Vec::new();
        }
        let providers = &settings.social_providers;
        let mut found: BTreeMap<&String, &SocialProvider> = providers.own().collect();
        found.extend(address.into_iter().flat_map(|address| providers.find(SourceKey::domain_of(address))));
        found.extend(wanted.iter().filter_map(|name| providers.get_key_value(name)));
        found.extend(
            providers
                .find(SourceKey::Button(false))
                .filter(|(name, _)| social.open.has(entry, client, name))
                .take(2),
        );
        let mut names: Vec<&str> = match client {
            Some(client) => {
                found.retain(|name, own| !own.has_button() && !client.providers.contains(*name));
                client.providers.iter().chain(found.into_keys()).map(String::as_str).collect()
            }
            None => {
                found.extend(providers.find(SourceKey::Button(true)));
                let own = found.into_keys().map(String::as_str);
                let google = social.open.has_google() && !providers.contains_key(GOOGLE);
                std::iter::once(PASSWORD).chain(own).chain(google.then_some(GOOGLE)).collect()
            }
        };
        // The passwords of directories go into the same form.
        if !names.contains(&PASSWORD) {
            names.push(PASSWORD);
        }
        let allows = |first| self.0.access.allows_method(entry, client, &first);
        // A directory is open by its name, or with all others.
        let directories = settings.directories.find(SourceKey::Enabled).take(1).map(|(name, _)| name);
        let mut directories = directories.chain(client.into_iter().flat_map(|client| &client.providers));
        let by_password = allows(FirstFactor::Password)
            || directories.any(|name| allows(FirstFactor::Directory(name.clone())));
        let offer = |name: &str| {
            let kind = match name {
                PASSWORD => by_password.then_some("password")?,
                name => {
                    defaults_of(
                        social
                            .kind(entry, name)
                            .filter(|_| allows(FirstFactor::Provider(name.to_owned())))?,
                    )
                    .name
                }
            };
            let own = settings.social_providers.get(name);
            let domains =
                own.iter().flat_map(|own| own.hosted_domains.iter().chain(&own.trusted_email_domains));
            Some(LoginMethod {
                name: name.to_owned(),
                kind,
                label: social.label(entry, name),
                has_button: own.is_none_or(SocialProvider::has_button),
                domains: domains.cloned().collect(),
            })
        };
        names.into_iter().filter_map(offer).collect()
    }
}
