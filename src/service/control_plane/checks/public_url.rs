//! Checks a tenant's own domain against this installation, and adds to the patch what follows from a new one.

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_config::value::url::BaseUrl;
use hellojohn_control::documents::{DiscoveryEndpoints, IssuerMode, PasskeySettingsPatch, Patch};
use hellojohn_control::{Slug, View};
use hellojohn_crypto::webauthn::is_passkey_domain_of;
use url::Url;

use crate::control_plane::ControlPlaneService;
use crate::{Error, Result};

const FIELD: &str = "settings.publicUrl";

impl ControlPlaneService {
    /// Returns the base of the tenant's URLs after the patch.
    ///
    /// # Errors
    /// `validation_failed`, with the field.
    pub(super) fn complete_public_url(
        &self,
        input: &mut TenantInput,
        slug: &Slug,
        view: &View,
    ) -> Result<BaseUrl> {
        let current = view.tenant(slug).map(|entry| &entry.tenant.settings);
        let stored = current.and_then(|settings| settings.public_url.as_deref());
        let Patch::Set(settings) = &mut input.settings else { return self.base_url(stored) };
        let wanted = settings.public_url.as_set().map(String::as_str);
        if settings.public_url.is_keep() || wanted == stored {
            return self.base_url(stored);
        }
        let url = self.base_url(wanted)?;
        if wanted.is_some() {
            self.check_new_domain(&url, slug, view)?;
            if settings.issuer_mode.is_keep() {
                settings.issuer_mode = Patch::Set(IssuerMode::Path);
            }
            if settings.discovery_endpoints.is_keep() {
                settings.discovery_endpoints = Patch::Set(DiscoveryEndpoints::Tenant);
            }
        }
        if let Some(domain) = current.and_then(|settings| settings.passkeys.as_ref()?.rp_id.as_deref())
            && !is_passkey_domain_of(domain, url.url().host_str().unwrap_or_default())
        {
            reset_passkey_domain(&mut settings.passkeys, domain);
        }
        Ok(url)
    }

    pub(crate) fn base_url(&self, own: Option<&str>) -> Result<BaseUrl> {
        let Some(own) = own else { return Ok(self.public_url.clone()) };
        BaseUrl::parse(own).map_err(|_| {
            Error::invalid_field(
                FIELD,
                "invalid_origin",
                "must be an origin such as https://login.acme.example",
            )
        })
    }

    fn check_new_domain(&self, url: &BaseUrl, slug: &Slug, view: &View) -> Result<()> {
        let installation = &self.public_url;
        let has_its_host =
            |ours: &str| Url::parse(ours).is_ok_and(|ours| ours.host_str() == url.url().host_str());
        let (code, why) = if self.admin_tenants.contains(slug) {
            ("admin_tenant", "a tenant of ADMIN_TENANTS uses the URL of the installation")
        } else if has_its_host(installation.as_str()) || has_its_host(view.global_issuer()) {
            (
                "reserved_domain",
                "is the host of the installation, which serves all tenants; choose another one",
            )
        } else if url.is_https() != installation.is_https() {
            (
                "invalid_value",
                "must have the scheme of SERVER_PUBLIC_URL, which decides whether cookies are secure",
            )
        } else {
            return Ok(());
        };
        Err(Error::invalid_field(FIELD, code, why))
    }
}

/// Lets `rpId` follow the new host, unless the patch chooses another domain or removes the settings of passkeys.
fn reset_passkey_domain(patch: &mut Patch<PasskeySettingsPatch>, stored: &str) {
    if patch.is_keep() {
        *patch = Patch::Set(PasskeySettingsPatch::default());
    }
    if let Patch::Set(passkeys) = patch
        && passkeys.rp_id.as_set().is_none_or(|wanted| wanted == stored)
    {
        passkeys.rp_id = Patch::Clear;
    }
}
