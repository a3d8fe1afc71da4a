//! The digest of the settings that can alter a goal. A pass begins only when it changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::control_plane::deciding_settings::{
    deciding_client, deciding_sources, deciding_tenant,
};
use hellojohn_domain::runtime::mutex::lock;
use serde::Serialize;
use sha2::{Digest as _, Sha256};

use super::goals::TargetSetup;
use crate::{Error, Result};

/// Computes digests. It keeps that of each tenant's sources, so a change costs only the sources that it touches.
#[derive(Debug, Default)]
pub(super) struct DecidingDigests(Mutex<BTreeMap<Slug, DigestedSources>>);

#[derive(Debug, Clone)]
struct DigestedSources {
    tenant: Arc<Tenant>,
    /// The XOR of [`source_digest`] for all names.
    digest: [u8; 32],
}

impl DecidingDigests {
    pub(super) fn of(&self, setup: &TargetSetup<'_>) -> Result<[u8; 32]> {
        let (tenant, mut target) = (&setup.entry.tenant, setup.settings.clone());
        (target.token, target.token_url, target.client_id, target.client_secret, target.scope) =
            Default::default();
        digest_of(&(deciding_tenant(tenant), deciding_client(setup.client), target, self.of_sources(tenant)?))
    }

    pub(super) fn retain(&self, is_kept: impl Fn(&Slug) -> bool) {
        lock(&self.0).retain(|slug, _| is_kept(slug));
    }

    fn of_sources(&self, tenant: &Arc<Tenant>) -> Result<[u8; 32]> {
        let known = lock(&self.0).get(&tenant.slug).cloned();
        let DigestedSources { tenant: before, mut digest } = known.unwrap_or_else(|| DigestedSources {
            tenant: Arc::new(Tenant::new(tenant.slug.clone(), tenant.created_at)),
            digest: [0; 32],
        });
        let mut names: BTreeSet<String> = before.settings.changed_sources(&tenant.settings);
        names.extend(before.sources_with_other_ids(tenant));
        for name in &names {
            for part in [source_digest(&before, name)?, source_digest(tenant, name)?] {
                for (byte, other) in digest.iter_mut().zip(part) {
                    *byte ^= other;
                }
            }
        }
        lock(&self.0).insert(tenant.slug.clone(), DigestedSources { tenant: Arc::clone(tenant), digest });
        Ok(digest)
    }
}

/// Of the sources with this name, and zero without any.
fn source_digest(tenant: &Tenant, name: &str) -> Result<[u8; 32]> {
    match deciding_sources(tenant, name) {
        (None, None, None) => Ok([0; 32]),
        sources => digest_of(&sources),
    }
}

fn digest_of(value: &impl Serialize) -> Result<[u8; 32]> {
    Ok(Sha256::digest(serde_json::to_vec(value).map_err(Error::internal)?).into())
}
