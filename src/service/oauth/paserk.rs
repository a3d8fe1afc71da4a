//! Publishes the keys that verify PASETO tokens. Uses no database.

use hellojohn_api::operations::discovery::PaserkSet;
use hellojohn_control::documents::IssuerMode;
use hellojohn_control::{TenantEntry, View};

use super::OAuthService;
use crate::Result;

impl OAuthService {
    /// The keys of the tenant's issuer, or of the global issuer.
    ///
    /// # Errors
    /// `internal` if a key cannot be opened.
    pub fn paserk_set(&self, view: &View, tenant: Option<&TenantEntry>) -> Result<PaserkSet> {
        match tenant.filter(|entry| entry.tenant.settings.issuer_mode == IssuerMode::Path) {
            Some(entry) => self.0.tokens.paserk_set(Some(&entry.tenant.slug), &entry.keys),
            None => self.0.tokens.paserk_set(None, view.global_keys()),
        }
    }
}
