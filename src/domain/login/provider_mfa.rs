//! Whether a login counts as MFA, where an identity provider may have checked the second factor.

use hellojohn_control::documents::{ProviderMfa, Tenant};

use super::first_factor::FirstFactor;
use crate::factors::mfa::AMR_MFA;

/// In `amr`: the identity provider has stated MFA. It is not `mfa`, which also lets a session change the account's factors.
pub const AMR_PROVIDER_MFA: &str = "idp_mfa";

/// Whether the tenant, as it is now, takes the provider's part in a login with this `amr` for MFA.
pub fn has_trusted_mfa(tenant: &Tenant, amr: &[String]) -> bool {
    let Some((name, more)) = amr.split_first() else { return false };
    let is_trusted = tenant.settings.social_providers.get(name).is_some_and(|provider| match provider.mfa {
        ProviderMfa::Never => false,
        ProviderMfa::WhenStated => more.iter().any(|name| name == AMR_PROVIDER_MFA),
        ProviderMfa::Always => true,
    });
    is_trusted && matches!(FirstFactor::from_amr(amr), Some(FirstFactor::Provider(_)))
}

/// Whether a login with this `amr` meets a demand for MFA.
pub fn counts_as_mfa(tenant: &Tenant, amr: &[String]) -> bool {
    amr.iter().any(|name| name == AMR_MFA) || has_trusted_mfa(tenant, amr)
}
