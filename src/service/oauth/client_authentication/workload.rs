//! Client authentication by a token of the platform on which the client runs (`workload_jwt`). Uses no database.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use hellojohn_control::Slug;
use hellojohn_control::documents::{Tenant, Workload, WorkloadIssuer};
use hellojohn_crypto::jwt::{ExpectedWorkload, ExternalTokenError, IssuerKeys, WorkloadError};

use super::invalid_client;
use crate::oauth::OAuthService;
use crate::request::login_target::TenantClient;
use crate::{Code, Error, Result};

/// How long an administrator waits for a warning. The URL of an issuer with pasted keys is often unreachable.
const PROBE_LIMIT: Duration = Duration::from_secs(3);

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
            // A token without `kid` shows a new key only by its signature.
            Err(WorkloadError::Unverified(
                ExternalTokenError::UnknownKey | ExternalTokenError::Signature,
            )) if issuer.jwks.is_none() => {
                let rotated = self.keys_of_platform(&entry.tenant.slug, issuer, Some(&keys)).await?;
                expected.verify(token, &rotated, self.0.clock.now())
            }
            other => other,
        };
        verified.map_err(|error| match error {
            WorkloadError::Unverified(why) => {
                invalid_client(&describe_refusal(why, &workload.issuer, issuer))
            }
            told => Error::new(Code::InvalidClient).detail(told.to_string()),
        })
    }

    /// The names of the tenant's issuers that have pasted keys, although this node can fetch their keys.
    pub async fn find_discoverable_issuers(&self, tenant: &Tenant) -> Vec<String> {
        let client = &self.0.social.client;
        let mut probes = Vec::new();
        for (name, issuer) in &tenant.settings.workload_issuers {
            if issuer.jwks.is_some() && issuer.may_publish_keys() {
                probes.push(async move {
                    let fetch = Box::pin(client.workload_keys(&tenant.slug, issuer, None));
                    matches!(tokio::time::timeout(PROBE_LIMIT, fetch).await, Ok(Ok(_))).then(|| name.clone())
                });
            }
        }
        join_all(probes).await.into_iter().flatten().collect()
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
        let client = &self.0.social.client;
        let error = match Box::pin(client.workload_keys(tenant, issuer, useless)).await {
            Ok(keys) => return Ok(keys),
            Err(error) => error,
        };
        if useless.is_none()
            && let Some(keys) = client.last_workload_keys(tenant, issuer)
        {
            tracing::warn!(%tenant, issuer = issuer.url.as_str(), ?error, "cannot fetch the keys of a workload issuer; using its last keys");
            return Ok(keys);
        }
        let detail = if error.is_no_key_set() {
            "the response of the workload's issuer is no key set: check that its bundleUrl or jwks_uri returns the keys as JSON"
        } else {
            "the keys of the workload's issuer cannot be fetched: try again, or check that the nodes reach its URL"
        };
        Err(Error::new(Code::ProviderFailed).detail(detail).context(error))
    }
}

/// The cause for the administrator. The caller has proven nothing, and does not get it.
fn describe_refusal(error: ExternalTokenError, name: &str, issuer: &WorkloadIssuer) -> String {
    match error {
        ExternalTokenError::UnknownKey | ExternalTokenError::Signature if issuer.jwks.is_none() => format!(
            "no key that the issuer {name} publishes verifies the workload's token: it comes from another cluster or \
             platform, or was altered"
        ),
        ExternalTokenError::UnknownKey => format!(
            "the key of the workload's token is not among the pasted keys of the issuer {name}: the cluster has a new \
             key, or the token comes from another one. Remove jwks if the issuer publishes its keys, or paste them again"
        ),
        ExternalTokenError::Signature => format!(
            "no pasted key of the issuer {name} verifies the workload's token: it was altered, or another key signed \
             it. Compare jwks with the issuer's present keys"
        ),
        ExternalTokenError::Algorithm if issuer.is_spiffe() => {
            "the workload's token has an algorithm that SPIFFE does not allow".to_owned()
        }
        ExternalTokenError::Algorithm => format!(
            "the workload's token is not signed with EdDSA, ES256 or RS256. For SPIFFE, set bundleUrl of the issuer {name}"
        ),
        ExternalTokenError::Malformed | ExternalTokenError::Claim(_) => {
            "the workload's token is no JWT, or its header has crit or a typ that its issuer may not use"
                .to_owned()
        }
    }
}
