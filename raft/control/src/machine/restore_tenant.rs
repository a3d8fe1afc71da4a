//! Puts a tenant's documents and keys back from a backup.

use std::sync::Arc;

use imbl::OrdMap;

use super::{Machine, invalid, limit};
use crate::documents::{Client, ScopeCatalogue, TenantPatch};
use crate::image::TenantImage;
use crate::state::{client_name, scopes_name, tenant_name};
use crate::validate::DocumentErrors;
use crate::{KeyRing, Outcome, Reject, TenantEntry, Timestamp, limits};

impl Machine {
    pub(super) fn restore_tenant(
        &mut self,
        image: &TenantImage,
        replaces: Option<&str>,
        at: Timestamp,
    ) -> Result<Outcome, Reject> {
        let slug = &image.tenant.slug;
        let present = self.state.tenants.get(slug).cloned();
        if present.as_ref().map(|entry| entry.version()).as_deref() != replaces {
            return Err(Reject::PreconditionFailed { current: present.map(|entry| entry.tenant.revision) });
        }
        if present.is_some() {
            let identities = Arc::clone(&self.state.identities);
            self.delete_tenant(slug, None)?;
            self.state.identities = identities;
        } else if self.state.tenants.len() >= limits::TENANTS {
            return Err(limit("tenants", limits::TENANTS));
        }
        let mut tenant =
            image.tenant.merged(&TenantPatch::default(), self.state.format()).map_err(invalid)?;
        // A merge checks only those sources of organizations that it changes.
        let mut errors = DocumentErrors::default();
        tenant.check_document(self.state.format(), &mut errors);
        errors.into_result().map_err(invalid)?;
        self.check_issuer_is_free(&tenant)?;
        self.claim_host(&tenant)?;
        (tenant.revision, tenant.updated_at) = (self.revive(&tenant_name(slug), tenant.revision), at);
        let revision = self.revive(&scopes_name(slug), image.scopes.revision);
        let scopes = Arc::new(ScopeCatalogue { revision, ..ScopeCatalogue::clone(&image.scopes) });
        let mut clients = OrdMap::new();
        for client in &image.clients {
            let revision = self.revive(&client_name(slug, &client.client_id), client.revision);
            clients.insert(client.client_id.clone(), Arc::new(Client { revision, ..Client::clone(client) }));
        }
        // Decided here, because a rotation does not change the version that the proposer has seen.
        let keys = match &present {
            Some(entry) if entry.tenant.created_at == tenant.created_at => entry.keys.clone(),
            _ => {
                KeyRing::from_keys(image.keys.iter().map(|key| (key.kid.clone(), Arc::clone(key))).collect())
            }
        };
        let tenant = Arc::new(tenant);
        self.store(slug, TenantEntry::new(&self.issuer, Arc::clone(&tenant), clients, scopes, keys));
        Ok(Outcome::Tenant { created: present.is_none(), tenant })
    }

    /// A revision that the document has never had, so that no older ETag matches.
    fn revive(&mut self, name: &str, saved: u64) -> u64 {
        let revision = self.next_revision(None, name).max(saved.saturating_add(1));
        self.state.deleted_revisions.forget(name);
        revision
    }
}
