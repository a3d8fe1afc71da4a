//! Which identity providers a tenant and its clients may use: the tenant's own, and the Google of the installation unless
//! the tenant has a provider with that name.

use hellojohn_config::Config;
use hellojohn_control::documents::{Client, SocialProvider};
use hellojohn_control::{ClientId, Slug, TenantEntry};
use hellojohn_domain::login::first_factor::FirstFactor;

/// The name of the installation's provider.
pub(crate) const GOOGLE: &str = "google";

/// Knows who may use which identity provider. It has no secret, and calls no provider.
#[derive(Debug)]
pub struct OpenProviders {
    google: Option<InstallationGoogle>,
}

/// Who may use the Google of the installation (`GOOGLE_*`). An empty list allows all.
#[derive(Debug)]
pub(crate) struct InstallationGoogle {
    tenants: Vec<Slug>,
    clients: Vec<ClientId>,
}

/// A provider by its owner.
pub(crate) enum ProviderOwner<'a> {
    Tenant(&'a SocialProvider),
    Installation(&'a InstallationGoogle),
}

impl OpenProviders {
    /// The providers of a node with this configuration.
    pub fn new(config: &Config) -> Self {
        let social = &config.social;
        let has_google = social.google_enabled && social.google_client_id.is_some();
        let google = has_google.then(|| InstallationGoogle {
            tenants: social.google_allowed_tenants.clone(),
            clients: social.google_allowed_clients.clone(),
        });
        Self { google }
    }

    /// Whether the installation has a Google of its own.
    pub(crate) fn has_google(&self) -> bool {
        self.google.is_some()
    }

    pub(crate) fn owner<'a>(&'a self, entry: &'a TenantEntry, name: &str) -> Option<ProviderOwner<'a>> {
        // A name that `amr` reserves is never a provider.
        FirstFactor::provider(name)?;
        match entry.tenant.settings.social_providers.get(name) {
            // A disabled one counts, too: it hides the installation's provider.
            Some(own) => own.enabled.then_some(ProviderOwner::Tenant(own)),
            None => {
                let google = self.google.as_ref().filter(|_| name == GOOGLE);
                let is_for = |google: &&InstallationGoogle| {
                    google.tenants.is_empty() || google.tenants.contains(&entry.tenant.slug)
                };
                google.filter(is_for).map(ProviderOwner::Installation)
            }
        }
    }

    /// Whether the tenant has this provider and the client may use it. Without a client, whether all clients may.
    pub(crate) fn has(&self, entry: &TenantEntry, client: Option<&Client>, name: &str) -> bool {
        let clients = match self.owner(entry, name) {
            Some(ProviderOwner::Tenant(own)) => &own.allowed_clients,
            Some(ProviderOwner::Installation(google)) => &google.clients,
            None => return false,
        };
        clients.is_empty() || client.is_some_and(|client| clients.contains(&client.client_id))
    }
}
