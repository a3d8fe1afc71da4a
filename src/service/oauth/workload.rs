//! Client authentication by a token of the platform on which the client runs (`workload_jwt`). Uses no database.

use std::sync::Arc;

use hellojohn_control::Slug;
use hellojohn_control::documents::{Workload, WorkloadIssuer};
use hellojohn_crypto::jwt::{ExpectedWorkload, ExternalTokenError, IssuerKeys, WorkloadError};

use super::OAuthService;
use super::client_authentication::invalid_client;
use crate::login_target::TenantClient;
use crate::{Code, Error, Result};

impl OAuthService {
    /// # Errors
    /// `invalid_client`; `provider_failed` if the issuer's keys cannot be fetched.
    pub(super) async fn check_workload(
        &self,
        TenantClient { view, entry, .. }: &TenantClient,
        workload: &Workload,
        token: &str,
    ) -> Result<()> {
        // Many clusters have the same `iss`, so the client chooses the keys and the token does not.
        let issuer = entry.tenant.settings.workload_issuers.get(&workload.issuer);
        let issuer = issuer.ok_or_else(|| invalid_client("the issuer of its workload is gone"))?;
        let expected = ExpectedWorkload { issuer, workload, audience: &view.issuer_of(entry) };
        let keys = self.keys_of_platform(&entry.tenant.slug, issuer, None).await?;
        let verified = match expected.verify(token, &keys, self.0.clock.now()) {
            Err(WorkloadError::Unverified(ExternalTokenError::UnknownKey)) => {
                let rotated = self.keys_of_platform(&entry.tenant.slug, issuer, Some(&keys)).await?;
                expected.verify(token, &rotated, self.0.clock.now())
            }
            other => other,
        };
        verified.map_err(|error| match error {
            WorkloadError::Unverified(why) => invalid_client(&why.to_string()),
            told => Error::new(Code::InvalidClient).detail(told.to_string()),
        })
    }

    async fn keys_of_platform(
        &self,
        tenant: &Slug,
        issuer: &WorkloadIssuer,
        useless: Option<&Arc<IssuerKeys>>,
    ) -> Result<Arc<IssuerKeys>> {
        if let Some(pasted) = &issuer.jwks {
            return Ok(Arc::new(IssuerKeys::pasted(pasted)));
        }
        let fetched =
            Box::pin(self.0.login_service.0.social.client.workload_keys(tenant, &issuer.url, useless)).await;
        let detail =
            "the keys of the workload's issuer cannot be fetched: check its url, or paste its keys as jwks";
        fetched.map_err(|error| Error::new(Code::ProviderFailed).detail(detail).context(error))
    }
}
