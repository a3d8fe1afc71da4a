//! Checks that a URL leads to this installation, by the public keys that it serves.

use hellojohn_cluster::ControlPlane;
use hellojohn_connectors::outbound::OutboundClient;
use hellojohn_control::Slug;

use crate::{AdminRights, Result};

/// Tests the domains of tenants.
#[derive(Debug)]
pub struct DomainCheck {
    /// Tenants and their keys.
    pub plane: ControlPlane,
    /// Fetches the keys that a URL serves.
    pub outbound: OutboundClient,
}

impl DomainCheck {
    /// Tests the URL of a tenant's domain. Once the tenant has that domain, this also shows that proxies pass `Host` on.
    /// The inner error says what failed.
    ///
    /// # Errors
    /// `forbidden`, `tenant_not_found`.
    pub async fn test_domain(
        &self,
        rights: &AdminRights,
        slug: &Slug,
        url: &str,
    ) -> Result<std::result::Result<(), String>> {
        rights.check_installation()?;
        let view = self.plane.view();
        let entry = rights.tenant(&view, slug)?;
        let is_stored = entry.tenant.settings.public_url.as_deref() == Some(url);
        let fetch = async { self.outbound.get(&format!("{url}/.well-known/jwks.json"))?.send().await };
        Ok(match Box::pin(fetch).await {
            Ok(answer) if answer.body == view.jwks_of(entry) => Ok(()),
            Ok(answer) if answer.body != *view.global_keys().jwks() => Err(format!(
                "{url} answers with status {} and without the expected keys; check DNS and the load balancer",
                answer.status
            )),
            Ok(_) if is_stored => Err(format!(
                "{url} leads here under another name; the load balancer must pass Host on unchanged"
            )),
            Ok(_) => Ok(()),
            Err(error) => Err(format!("{url}: {error}")),
        })
    }
}
