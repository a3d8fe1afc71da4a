//! A tenant's own domain.

use super::{IssuerMode, Tenant, TenantSettings};
use crate::validate::{DocumentErrors, is_below_localhost};

impl Tenant {
    /// The base of the tenant's URLs: its own domain, or else this URL of the installation.
    pub fn public_url<'a>(&'a self, installation: &'a str) -> &'a str {
        self.settings.public_url.as_deref().unwrap_or(installation)
    }
}

impl TenantSettings {
    /// The host of `publicUrl`. The port is left out, because cookies and passkeys ignore it.
    pub fn public_host(&self) -> Option<&str> {
        self.public_url.as_deref()?.split_once("://")?.1.split([':', '/']).next()
    }

    pub(super) fn check_public_url(&self, errors: &mut DocumentErrors) {
        const FIELD: &str = "settings.publicUrl";
        let Some((url, host)) = self.public_url.as_deref().zip(self.public_host()) else { return };
        // A node's IP address must always lead to the administrators' API.
        errors.domain(FIELD, host);
        if !url.starts_with("https://") && !is_below_localhost(url) {
            errors.add(FIELD, "insecure_url", "must be an https URL (http only below .localhost)");
        }
        if self.issuer_mode != IssuerMode::Path {
            errors.add(FIELD, "invalid_value", "needs an issuer of the tenant's own; set issuerMode to path");
        }
    }
}
