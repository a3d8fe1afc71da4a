//! Saves an identity provider together with the clients that offer it. It needs no files, only their draft.

use std::collections::BTreeSet;
use std::sync::Arc;

use hellojohn_api::operations::tenants::{PutTenantQuery, TenantInput};
use hellojohn_control::Slug;
use hellojohn_control::documents::{ClientPatch, Patch, Tenant};
use hellojohn_domain::control_plane::tenant_files::TenantFiles;

use super::draft::TenantDraft;
use crate::control_plane::ControlPlaneService;
use crate::control_plane::checks::tenant_admin_rules;
use crate::{AdminRights, Code, Error, Result, WriteContext};

impl ControlPlaneService {
    /// Changes a tenant, and which of its clients offer a provider, as one command. Returns the tenant and the log index.
    ///
    /// # Errors
    /// `tenant_not_found`; `precondition_failed` also if a client changes meanwhile; those of the single writes.
    pub async fn put_tenant_with_offers(
        &self,
        context: &WriteContext,
        slug: &Slug,
        input: TenantInput,
        offers: &PutTenantQuery,
    ) -> Result<(Arc<Tenant>, u64)> {
        let (rights, no_files) = (&context.principal.rights, TenantFiles::default());
        let mut draft = Box::pin(self.begin_draft(rights, slug, &no_files, false)).await?;
        if draft.before.is_none() {
            return Err(Code::TenantNotFound.into());
        }
        draft.is_applied = true;
        if let Some(deletions) = Box::pin(draft.patch_tenant(input)).await? {
            draft.add_step(draft.tenant_command(deletions))?;
        }
        let provider = offers.provider.as_deref().unwrap_or_default();
        if !draft.entry()?.tenant.settings.social_providers.contains_key(provider) {
            let why = "must name one of the tenant's socialProviders";
            return Err(Error::invalid_field("provider", "invalid_value", why));
        }
        draft.set_offers(provider, ("offer_at", offers.offer_at.as_deref()), true)?;
        draft.set_offers(provider, ("withdraw_from", offers.withdraw_from.as_deref()), false)?;
        Box::pin(draft.write(context, Some(format!("provider {provider}")))).await.map_err(|error| {
            if error.code() == Code::PreconditionFailed {
                error.detail(
                    "the tenant or one of its clients has changed, so nothing was saved; read it again",
                )
            } else {
                error
            }
        })
    }
}

impl TenantDraft<'_> {
    fn set_offers(
        &mut self,
        provider: &str,
        (parameter, clients): (&'static str, Option<&str>),
        is_offered: bool,
    ) -> Result<()> {
        let entry = self.entry()?;
        let names: BTreeSet<&str> = clients.unwrap_or_default().split(',').map(str::trim).collect();
        for name in names.into_iter().filter(|name| !name.is_empty()) {
            let Some(client) = entry.clients.get(name) else {
                let why = format!("the tenant has no client {name:?}; take it out of the list");
                return Err(Error::invalid_field(parameter, "invalid_value", why));
            };
            if client.providers.iter().any(|own| own == provider) == is_offered {
                continue;
            }
            let mut providers = client.providers.clone();
            providers.retain(|own| own != provider);
            providers.extend(is_offered.then(|| provider.to_owned()));
            let patch = ClientPatch { providers: Patch::Set(providers), ..ClientPatch::default() };
            if *self.rights != AdminRights::Installation {
                tenant_admin_rules::check_client(&self.view, &entry, &client.client_id, &patch)?;
            }
            self.add_step(self.client_command(client, patch))?;
        }
        Ok(())
    }
}
