//! The identity providers of a tenant: its own, and the Google of the installation unless the tenant has a provider with that
//! name.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_cluster::Sealing;
use hellojohn_config::Config;
use hellojohn_connectors::outbound::OutboundClient;
use hellojohn_connectors::providers::{Provider, ProviderClient, defaults_of};
use hellojohn_control::documents::{Client, SecretField, SocialKind, SocialProvider, SourceKind, Tenant};
use hellojohn_control::{ClientId, Slug, TenantEntry};
use hellojohn_crypto::CipherFailure;
use hellojohn_crypto::pkce::new_verifier;
use hellojohn_crypto::sealed_state::StateSealer;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::clock::Clock;
use hellojohn_domain::first_factor::{FirstFactor, PASSWORD};
use url::Url;

use crate::access::check_client;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::login::LoginService;
use crate::{AdminRights, AdminTask, Code, Error, Result};

/// The name of the installation's provider.
const GOOGLE: &str = "google";

/// The identity providers, and what logins there need.
#[derive(Debug)]
pub struct SocialLogins {
    pub(crate) client: ProviderClient,
    /// Encrypts the state of a login for the `state` parameter.
    pub(crate) state_sealer: StateSealer,
    /// How long a login code is valid.
    pub(super) code_ttl: Duration,
    sealing: Sealing,
    google: Option<InstallationGoogle>,
    /// Our public URL, for redirect URIs.
    public_url: String,
}

/// The Google of the installation (`GOOGLE_*`).
#[derive(Debug)]
struct InstallationGoogle {
    provider: Provider,
    tenants: Vec<Slug>,
    clients: Vec<ClientId>,
}

/// A provider by its owner.
enum ProviderOwner<'a> {
    Tenant(&'a SocialProvider),
    Installation(&'a InstallationGoogle),
}

/// A way to log in that the login page offers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoginMethod {
    /// Its name, also in paths.
    pub name: String,
    /// `password`, or the kind of the provider.
    pub kind: &'static str,
    /// What people read.
    pub label: String,
    /// Whether everybody is shown it. The others are the providers of single companies.
    pub has_button: bool,
    /// The domains of its people's addresses.
    domains: Vec<String>,
}

impl LoginMethod {
    /// Whether it is the provider of this address's company.
    pub fn is_for(&self, address: &str) -> bool {
        let domain = address.trim().rsplit_once('@').map(|(_, domain)| domain);
        domain.is_some_and(|domain| self.domains.iter().any(|own| own.eq_ignore_ascii_case(domain)))
    }
}

impl SocialLogins {
    /// The providers of this node. Calls go through `outbound`.
    ///
    /// # Errors
    /// Never for a master key of a sane length.
    pub fn new(
        config: &Config,
        sealing: Sealing,
        outbound: OutboundClient,
        clock: Arc<dyn Clock>,
    ) -> std::result::Result<Self, CipherFailure> {
        let social = &config.social;
        let secret = social.google_client_secret.as_ref().map(|secret| SecretString::from(secret.expose()));
        let google = social.google_client_id.clone().filter(|_| social.google_enabled);
        let google = google.map(|client_id| InstallationGoogle {
            provider: Provider {
                name: GOOGLE.to_owned(),
                id: GOOGLE.to_owned(),
                settings: SocialProvider {
                    kind: SocialKind::Google,
                    issuer: Some(social.google_issuer.as_str().to_owned()),
                    client_id,
                    scopes: social.google_scopes.clone(),
                    ..SocialProvider::default()
                },
                client_secret: secret,
                redirect_uri: social.google_redirect_url.as_str().to_owned(),
                tenant: None,
            },
            tenants: social.google_allowed_tenants.clone(),
            clients: social.google_allowed_clients.clone(),
        });
        Ok(Self {
            client: ProviderClient::new(outbound, clock),
            state_sealer: StateSealer::new(&config.keys.secretbox_keys(), b"hellojohn/login-at-provider/v1")?,
            sealing,
            google,
            public_url: config.server.public_url.as_str().to_owned(),
            code_ttl: social.login_code_ttl,
        })
    }

    fn owner<'a>(&'a self, entry: &'a TenantEntry, name: &str) -> Option<ProviderOwner<'a>> {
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

    /// The provider with this name.
    ///
    /// # Errors
    /// `provider_not_allowed` if there is none; `internal` if our client secret does not open.
    pub(crate) fn provider(&self, entry: &TenantEntry, name: &str) -> Result<Provider> {
        let own = match self.owner(entry, name).ok_or(Code::ProviderNotAllowed)? {
            ProviderOwner::Tenant(own) => own,
            ProviderOwner::Installation(google) => {
                let mut provider = google.provider.clone();
                // The browser must return to the host that has the cookie of its login.
                if let Some(url) = &entry.tenant.settings.public_url {
                    provider.redirect_uri = format!("{url}/v1/auth/social/{GOOGLE}/callback");
                }
                return Ok(provider);
            }
        };
        let tenant = &entry.tenant.slug;
        let open = |sealed| self.sealing.open_setting(tenant, SecretField::SocialClientSecret(name), sealed);
        Ok(Provider {
            name: name.to_owned(),
            id: entry.tenant.source_id(SourceKind::Provider, name),
            settings: own.clone(),
            client_secret: own.client_secret.as_ref().map(open).transpose().map_err(Error::internal)?,
            redirect_uri: format!(
                "{}/t/{tenant}/v1/auth/social/{name}/callback",
                entry.tenant.public_url(&self.public_url)
            ),
            tenant: Some(tenant.clone()),
        })
    }

    /// What people read of the provider with this name, also after it was removed.
    pub(crate) fn label(&self, entry: &TenantEntry, name: &str) -> String {
        let own =
            entry.tenant.settings.social_providers.get(name).and_then(|own| own.display_name.as_deref());
        let known = match self.kind(entry, name).map_or("", |kind| defaults_of(kind).name) {
            "google" => "Google",
            "github" => "GitHub",
            "apple" => "Apple",
            _ => name,
        };
        own.unwrap_or(known).to_owned()
    }

    /// The kind of a provider.
    fn kind(&self, entry: &TenantEntry, name: &str) -> Option<SocialKind> {
        Some(match self.owner(entry, name)? {
            ProviderOwner::Tenant(own) => own.kind,
            ProviderOwner::Installation(_) => SocialKind::Google,
        })
    }
}

impl LoginService {
    /// Tests the stored settings of an enabled provider. The inner error says what failed.
    ///
    /// # Errors
    /// `forbidden`, `tenant_not_found`, `provider_not_allowed`.
    pub async fn test_provider(
        &self,
        rights: &AdminRights,
        tenant: &Slug,
        name: &str,
    ) -> Result<std::result::Result<(), String>> {
        rights.check_task(AdminTask::Manage)?;
        let entry = rights.tenant(&self.0.plane.view(), tenant)?.clone();
        let provider = self.0.social.provider(&entry, name)?;
        if provider.settings.kind == SocialKind::Saml {
            return self.saml().probe(&entry, name).await;
        }
        let tested = self.0.social.client.probe(&provider, &new_verifier(self.0.rng.as_ref())).await;
        Ok(tested.map_err(|error| error.to_string()))
    }

    /// Tests a provider that only `draft` has. A stored provider is refused, because the draft could send its secret elsewhere.
    ///
    /// # Errors
    /// As [`Self::test_provider`].
    pub async fn test_new_provider(
        &self,
        by: &Administrator,
        draft: Tenant,
        name: &str,
    ) -> Result<std::result::Result<(), String>> {
        by.rights.check_task(AdminTask::Manage)?;
        let mut entry = TenantEntry::clone(by.rights.tenant(&self.0.plane.view(), &draft.slug)?);
        if entry.tenant.settings.social_providers.contains_key(name) {
            return Err(
                Error::new(Code::Forbidden).detail("the provider exists; save the change, then test it")
            );
        }
        entry.tenant = Arc::new(draft);
        let provider = self.0.social.provider(&entry, name)?;
        let url = provider.settings.token_endpoint.as_deref().or(provider.settings.issuer.as_deref());
        let url = url.and_then(|url| Url::parse(url).ok());
        let object = format!("{name} {}", url.as_ref().and_then(Url::host_str).unwrap_or_default());
        // Before the call, because a browser that disconnects cancels the rest.
        let event = AdminEvent::of_tenant(by, AdminAction::TestProvider, &entry.tenant.slug);
        self.0.stores.record_event(&event.to(object.trim_end())).await;
        let tested = self.0.social.client.probe(&provider, &new_verifier(self.0.rng.as_ref())).await;
        Ok(tested.map_err(|error| error.to_string()))
    }

    /// The ways to log in to the client, in the order of its document. Without a client, those that all clients may use.
    pub fn login_methods(&self, entry: &TenantEntry, client: Option<&Client>) -> Vec<LoginMethod> {
        let (social, settings) = (&self.0.social, &entry.tenant.settings);
        if client.is_some_and(|client| check_client(entry, client).is_err()) {
            return Vec::new();
        }
        let mut names: Vec<&str> = match client {
            Some(client) => {
                let of_companies = settings
                    .social_providers
                    .iter()
                    .filter(|(name, own)| !own.button && !client.providers.contains(name));
                client
                    .providers
                    .iter()
                    .chain(of_companies.map(|(name, _)| name))
                    .map(String::as_str)
                    .collect()
            }
            None => {
                let own = settings.social_providers.keys().map(String::as_str);
                let google = social.google.is_some() && !settings.social_providers.contains_key(GOOGLE);
                std::iter::once(PASSWORD).chain(own).chain(google.then_some(GOOGLE)).collect()
            }
        };
        // The passwords of directories go into the same form.
        if !names.contains(&PASSWORD) {
            names.push(PASSWORD);
        }
        let allows = |first| self.0.access.allows_method(entry, client, &first);
        let by_password = allows(FirstFactor::Password)
            || settings.directories.keys().any(|name| allows(FirstFactor::Directory(name.clone())));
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
                has_button: own.is_none_or(|own| own.button),
                domains: domains.cloned().collect(),
            })
        };
        names.into_iter().filter_map(offer).collect()
    }
}
