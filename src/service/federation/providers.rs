//! Tests the settings of identity providers.

use std::sync::Arc;

use hellojohn_control::documents::{SocialKind, Tenant};
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_crypto::pkce::new_verifier;
use url::Url;

use super::FederationService;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::{AdminRights, AdminTask, Code, Error, Result};

impl FederationService {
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
            return self.0.saml.probe(&entry, name).await;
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
}
