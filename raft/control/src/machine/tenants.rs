//! Tenants and their scope catalogues.

use std::sync::Arc;

use imbl::OrdMap;

use super::apis::check_removed_apis;
use super::group_renames::{check_no_former_name, check_reused_names};
use super::keys::check_new_key;
use super::proxy_headers::check_writable_attributes;
use super::workloads::check_removed_issuers;
use super::{Machine, check, invalid, limit};
use crate::command::ScopesMode;
use crate::documents::{
    Alg, Client, IssuerMode, NamesRoles, NewKey, Scope, ScopeCatalogue, Tenant, TenantPatch,
};
use crate::envelope::Precondition;
use crate::format::{ACCESS_FORMAT, OWNERS_FORMAT};
use crate::keyring::KeyRing;
use crate::outcome::{Outcome, Reject};
use crate::state::{TenantEntry, client_name, scopes_name, tenant_name};
use crate::validate::DocumentErrors;
use crate::{Slug, Timestamp, limits};

/// `issuerOverride` without a final slash. Both spellings have one discovery document (OpenID Connect Discovery §4.1).
fn discovery_base(tenant: &Tenant) -> Option<&str> {
    tenant.settings.issuer_override.as_deref().map(|issuer| issuer.trim_end_matches('/'))
}

impl Machine {
    pub(super) fn put_tenant(
        &mut self,
        slug: &Slug,
        patch: &TenantPatch,
        new_keys: &[NewKey],
        precondition: Option<&Precondition>,
        at: Timestamp,
    ) -> Result<Outcome, Reject> {
        let current = self.state.tenants.get(slug).map(|entry| entry.tenant.revision);
        check(precondition, current)?;
        self.rename_groups(slug, patch, at)?;
        let existing = self.state.tenants.get(slug).cloned();
        if existing.is_none() && self.state.tenants.len() >= limits::TENANTS {
            return Err(limit("tenants", limits::TENANTS));
        }
        let base = match &existing {
            Some(entry) => Arc::clone(&entry.tenant),
            None => Arc::new(Tenant::new(slug.clone(), at)),
        };
        let mut tenant = base.merged(patch, self.state.format()).map_err(invalid)?;
        check_reused_names(&base, &tenant, at)?;
        check_no_former_name(&tenant, &tenant)?;
        if tenant.settings.issuer_override != base.settings.issuer_override {
            self.check_issuer_is_free(&tenant)?;
        }
        if tenant.settings.user_store != base.settings.user_store {
            self.check_stays(slug)?;
            if tenant.settings.user_store.is_some() != base.settings.user_store.is_some() {
                self.forget_move(slug);
            }
            if tenant.settings.user_store.is_none() {
                self.forget_identity(slug);
            }
        }
        if tenant.settings.public_url != base.settings.public_url {
            self.release_host(&base);
            self.claim_host(&tenant)?;
        }
        if let Some(entry) = existing.as_ref().filter(|_| tenant.deleted_groups != base.deleted_groups) {
            check_deleted_groups(entry, &tenant)?;
            if self.state.format() >= OWNERS_FORMAT {
                check_rules_of_deleted_groups(entry, &tenant)?;
            }
        }
        if let Some(entry) = &existing {
            check_removed_apis(entry, &tenant, self.state.format())?;
            check_removed_issuers(entry, &tenant)?;
            check_writable_attributes(entry, &tenant)?;
            check_rules_of_clients(entry, &tenant)?;
        }
        let old_keys = existing.as_ref().map_or_else(KeyRing::default, |entry| entry.keys.clone());
        let (keys, keys_changed) = if self.is_rehearsal {
            (old_keys, false)
        } else {
            add_needed_keys(&old_keys, &tenant, new_keys, at)?
        };
        if existing.is_some() && tenant == *base && !keys_changed {
            return Ok(Outcome::Tenant { created: false, tenant: base.in_outcome(&patch.source_names()) });
        }
        tenant.revision = self.next_revision(current, &tenant_name(slug));
        tenant.updated_at = at;
        if self.state.format() >= ACCESS_FORMAT {
            tenant.identify_sources(&base);
        }
        let tenant = Arc::new(tenant);
        let mut entry = if let Some(entry) = &existing {
            entry.with_tenant(&self.issuer, Arc::clone(&tenant), keys)
        } else {
            let revision = self.next_revision(None, &scopes_name(slug));
            let scopes = Arc::new(ScopeCatalogue { revision, ..ScopeCatalogue::standard() });
            TenantEntry::new(&self.issuer, Arc::clone(&tenant), OrdMap::new(), scopes, keys)
        };
        if base.settings.groups.is_empty()
            && !tenant.settings.groups.is_empty()
            && let Some(scopes) = entry.scopes.with_groups_scope()
        {
            entry = entry.with_scopes(&self.issuer, Arc::new(scopes));
        }
        self.state.deleted_revisions.forget(&tenant_name(slug));
        self.state.deleted_revisions.forget(&scopes_name(slug));
        self.store(slug, entry);
        // A budget may be set below what the tenant has.
        if let Some(before) = existing.as_ref().filter(|_| tenant.settings.budgets == base.settings.budgets) {
            self.check_budget(before)?;
        }
        Ok(Outcome::Tenant { created: existing.is_none(), tenant: tenant.in_outcome(&patch.source_names()) })
    }

    /// Two tenants under one issuer could sign for each other's users.
    pub(super) fn check_issuer_is_free(&self, tenant: &Tenant) -> Result<(), Reject> {
        let Some(issuer) = discovery_base(tenant) else { return Ok(()) };
        let mut others = self.state.tenants.values().filter(|entry| entry.tenant.slug != tenant.slug);
        let mut errors = DocumentErrors::default();
        let has_it = |other: &Tenant| {
            [discovery_base(other), other.settings.public_url.as_deref()].contains(&Some(issuer))
        };
        if let Some(other) = others.find(|other| has_it(&other.tenant)) {
            let message = format!("is the issuer of tenant {} already", other.tenant.slug);
            errors.add("settings.issuerOverride", "issuer_in_use", message);
        }
        errors.into_result().map_err(invalid)
    }

    /// The domain becomes the tenant's issuer, so it must not be the `issuerOverride` of another either.
    pub(super) fn claim_host(&mut self, tenant: &Tenant) -> Result<(), Reject> {
        let Some(host) = tenant.settings.public_host() else { return Ok(()) };
        let owner = self.state.hosts.insert(host.to_owned(), tenant.slug.clone());
        let same_issuer = self.state.tenants.values().map(|entry| &entry.tenant).find(|other| {
            other.slug != tenant.slug && discovery_base(other) == tenant.settings.public_url.as_deref()
        });
        let mut errors = DocumentErrors::default();
        if let Some(other) = owner.as_ref().or(same_issuer.map(|other| &other.slug)) {
            let message = format!("belongs to tenant {other}; remove it there, or choose another host");
            errors.add("settings.publicUrl", "domain_in_use", message);
        }
        errors.into_result().map_err(invalid)
    }

    fn release_host(&mut self, tenant: &Tenant) {
        if let Some(host) = tenant.settings.public_host() {
            self.state.hosts.remove(host);
        }
    }

    pub(super) fn delete_tenant(
        &mut self,
        slug: &Slug,
        precondition: Option<&Precondition>,
    ) -> Result<Outcome, Reject> {
        let entry = Arc::clone(self.entry(slug)?);
        check(precondition, Some(entry.tenant.revision))?;
        self.check_stays(slug)?;
        self.forget_move(slug);
        self.forget_identity(slug);
        self.state.deleted_revisions.remember(tenant_name(slug), entry.tenant.revision);
        self.state.deleted_revisions.remember(scopes_name(slug), entry.scopes.revision);
        for (client_id, client) in &entry.clients {
            self.state.deleted_revisions.remember(client_name(slug, client_id), client.revision);
        }
        self.release_host(&entry.tenant);
        self.state.tenants.remove(slug);
        Ok(Outcome::TenantDeleted)
    }

    pub(super) fn put_scopes(
        &mut self,
        slug: &Slug,
        scopes: &[Scope],
        mode: ScopesMode,
        precondition: Option<&Precondition>,
    ) -> Result<Outcome, Reject> {
        let entry = Arc::clone(self.entry(slug)?);
        let old = &entry.scopes;
        check(precondition, Some(old.revision))?;
        let mut new = match mode {
            ScopesMode::Replace => old.replaced(scopes),
            ScopesMode::Merge => old.merged(scopes),
        }
        .map_err(invalid)?;
        check_no_former_name(&new, &entry.tenant)?;
        for client in entry.clients.values() {
            if let Some(scope) = client.scopes.iter().find(|scope| !new.contains(scope)) {
                return Err(Reject::ScopeInUse { scope: scope.clone(), client_id: client.client_id.clone() });
            }
        }
        if new == **old {
            return Ok(Outcome::Scopes { scopes: Arc::clone(old) });
        }
        new.revision = old.revision + 1;
        let scopes = Arc::new(new);
        self.store(slug, entry.with_scopes(&self.issuer, Arc::clone(&scopes)));
        self.check_budget(&entry)?;
        Ok(Outcome::Scopes { scopes })
    }

    /// Refuses the write that has changed `before`, if the tenant has grown beyond its budget. A tenant keeps what it has, and can
    /// still switch things off, which may add a few bytes.
    pub(super) fn check_budget(&self, before: &TenantEntry) -> Result<(), Reject> {
        if self.state.format() < ACCESS_FORMAT {
            return Ok(());
        }
        let after = self.entry(&before.tenant.slug)?;
        let (bytes, budget) = (after.state_bytes(), after.tenant.settings.budgets().state_bytes as usize);
        let slack = if bytes <= budget.saturating_mul(2) { limits::GROWTH_BEYOND_BUDGET } else { 0 };
        if bytes > budget && bytes > before.state_bytes() + slack {
            return Err(limit("bytes of this tenant (settings.budgets.stateBytes)", budget));
        }
        Ok(())
    }
}

/// Passkeys stay on while a client requires them.
fn check_rules_of_clients(before: &TenantEntry, after: &Tenant) -> Result<(), Reject> {
    let mut errors = DocumentErrors::default();
    if before.tenant.settings.passkey_domain().is_some()
        && let Some((client_id, _)) =
            before.clients.iter().find(|(_, client)| after.settings.is_unmeetable(client.require.as_ref()))
    {
        let message = format!(
            "the client {client_id} requires a passkey; choose another level in its login rule first"
        );
        errors.add("settings.passkeys.enabled", "invalid_value", message);
    }
    errors.into_result().map_err(invalid)
}

/// Deleting a group that a client allows would shut its members out of that application. A new group of the same
/// name would inherit its SAML attributes, and a service as a member.
fn check_deleted_groups(before: &TenantEntry, after: &Tenant) -> Result<(), Reject> {
    let is_deleted = |name: &&String| {
        before.tenant.settings.groups.contains_key(*name) && after.deleted_groups.contains(*name)
    };
    let mut errors = DocumentErrors::default();
    for (api_name, api) in &after.settings.apis {
        if let Some(name) = api.allow.iter().find(is_deleted) {
            let message = format!("the API {api_name} allows this group; take it out of its allow first");
            errors.add(format!("settings.groups.{name}"), "group_in_use", message);
        }
    }
    for client in before.clients.values() {
        let allowed =
            client.access.iter().flat_map(|access| &access.allow).map(|name| (name, "access.allow"));
        let mapped = client.saml.iter().flat_map(|saml| saml.role_attributes.values()).flatten();
        let held = client.service_roles.iter().map(|name| (name, "service_roles"));
        let mut named = allowed.chain(mapped.map(|(name, _)| (name, "saml.role_attributes"))).chain(held);
        if let Some((name, field)) = named.find(|(name, _)| is_deleted(name)) {
            let message = format!(
                "the client {} allows this group; take it out of its {field} first",
                client.client_id
            );
            errors.add(format!("settings.groups.{name}"), "group_in_use", message);
            break;
        }
    }
    errors.into_result().map_err(invalid)
}

/// A rule that names a deleted group would no longer hold for its members, and a new group of that name would inherit it.
fn check_rules_of_deleted_groups(before: &TenantEntry, after: &Tenant) -> Result<(), Reject> {
    let is_deleted =
        |name: &str| before.tenant.settings.groups.contains_key(name) && after.deleted_groups.contains(name);
    let of_tenant = after
        .find_role_in_rule(is_deleted)
        .or_else(|| ScopeCatalogue::find_role_in_rule(&before.scopes, is_deleted));
    let named = of_tenant.map(|(field, name)| (field.to_owned(), name)).or_else(|| {
        before.clients.values().find_map(|client| {
            let (field, name) = Client::find_role_in_rule(client, is_deleted)?;
            Some((format!("{field} of the client {}", client.client_id), name))
        })
    });
    let mut errors = DocumentErrors::default();
    if let Some((place, name)) = named {
        let message = format!("this group is named in {place}; take it out there first");
        errors.add(format!("settings.groups.{name}"), "group_in_use", message);
    }
    errors.into_result().map_err(invalid)
}

/// Adds the keys that a tenant with its own issuer needs and does not have yet. The flag says whether any was added.
fn add_needed_keys(
    keys: &KeyRing,
    tenant: &Tenant,
    new_keys: &[NewKey],
    at: Timestamp,
) -> Result<(KeyRing, bool), Reject> {
    let needed: &[Alg] = match tenant.settings.issuer_mode {
        IssuerMode::Global => &[],
        IssuerMode::Path => &tenant.settings.signing_algs,
    };
    let mut keys = keys.clone();
    let mut changed = false;
    for alg in needed {
        if keys.active(*alg).is_none() {
            let new = new_keys.iter().find(|key| key.alg == *alg).ok_or(Reject::KeyNeeded { alg: *alg })?;
            check_new_key(&keys, new, "new_keys")?;
            keys = keys.with_active(new.clone(), at, 0);
            changed = true;
        }
    }
    Ok((keys, changed))
}
