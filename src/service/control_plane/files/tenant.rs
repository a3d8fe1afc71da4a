//! The steps for the tenant's own document.

use std::collections::BTreeSet;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::documents::{
    DiscoveryEndpoints, IssuerMode, Patch, SecretField, SourceField, Tenant, TenantPatch,
};
use hellojohn_control::{Command, Sealed};
use hellojohn_domain::control_plane::tenant_files::{TENANT_DOCUMENT, TENANT_FILE};
use hellojohn_domain::roles::role::Role;
use serde_json::{Map, Value, json};

use super::draft::TenantDraft;
use super::groups::follow_renames;
use crate::control_plane::checks::login_settings::check_passkey_domain;
use crate::control_plane::checks::saml_settings::{generate_keys, metadata_bytes};
use crate::control_plane::new_documents::{complete_tenant, defaults_of_new_tenants, or_default};
use crate::control_plane::tenants::{wanted_algs, wants_path};
use crate::error::refusals::from_seal_failure;
use crate::request::long_work::parse_message;
use crate::{Error, Result};

/// The fields that stay when a file leaves them out. The leader has filled them in, except the database, without which
/// the tenant would lose its users, and the organization of a source, without which it would serve the whole tenant.
/// Without its retention, the tenant would lose audit rows. Without `bySetupLink`, a customer would give the default groups.
const STAYING: [&str; 13] = [
    "settings.audit",
    "settings.clientDefaults",
    "settings.directories.*.bySetupLink",
    "settings.directories.*.checkAddress",
    "settings.directories.*.organization",
    "settings.passkeys.rpId",
    "settings.saml",
    "settings.scimSources.*.bySetupLink",
    "settings.scimSources.*.organization",
    "settings.smtp.checkAddress",
    "settings.socialProviders.*.clientId",
    "settings.socialProviders.*.organization",
    "settings.userStore",
];

/// The settings whose entries cannot be deleted while a client names them.
const NAMED_BY_CLIENTS: [&str; 2] = ["groups", "workloadIssuers"];

impl TenantDraft<'_> {
    /// Returns the deletions that must wait for the clients.
    pub(super) async fn put_tenant(&mut self, file: Map<String, Value>) -> Result<Option<TenantPatch>> {
        let before = self.before.clone();
        let input = self.read_tenant(file, before.as_ref().map(|entry| &*entry.tenant))?;
        Box::pin(self.patch_tenant(input)).await
    }

    /// As [`Self::put_tenant`], for a merge patch.
    pub(super) async fn patch_tenant(&mut self, input: TenantInput) -> Result<Option<TenantPatch>> {
        let (control_plane, rights, slug) = (self.control_plane, self.rights, self.slug);
        let before = self.before.clone();
        let current = before.as_ref().map(|entry| &*entry.tenant);
        let check =
            parse_message(metadata_bytes(&input), || control_plane.checked_tenant_input(rights, slug, input));
        let mut input = Box::pin(check).await?;
        Box::pin(check_passkey_domain(&input, current, &control_plane.stores)).await?;
        let mut new_keys = Vec::new();
        if self.is_applied {
            Box::pin(generate_keys(&mut input, slug, current, control_plane.plane.now())).await?;
            new_keys =
                control_plane.missing_keys(slug, wants_path(&input), wanted_algs(&input).as_deref()).await?;
        }
        let (patch, deletions) = split_deletions(&self.seal(input.clone(), current)?)?;
        if self.add_step(Command::PutTenant { slug: slug.clone(), patch: Box::new(patch), new_keys })?
            || deletions.is_some()
        {
            self.input = Some(Box::new(input));
        }
        Ok(deletions)
    }

    /// The patch that gives the tenant what a new one would get from this file.
    fn read_tenant(&mut self, mut file: Map<String, Value>, current: Option<&Tenant>) -> Result<TenantInput> {
        // Another spelling of a group's name must not count as its deletion.
        if let Some(Value::Object(groups)) =
            file.get_mut("settings").and_then(|settings| settings.get_mut("groups"))
        {
            for (name, group) in std::mem::take(groups) {
                let cleaned = Role::parse(name.trim());
                groups.insert(cleaned.map_or(name, String::from), group);
            }
        }
        // Files do not manage the sources of organizations, except those that they name.
        let mut stored = json!(current.map(Tenant::own_part));
        if let Some(tenant) = current.filter(|tenant| tenant.settings.has_organization_sources()) {
            spare_organization_sources(tenant, &mut file, &mut stored);
        }
        follow_renames(&file, &mut stored);
        let mut input: TenantInput =
            self.read_patch(TENANT_DOCUMENT, &TENANT_FILE, file, &stored, &STAYING)?;
        if let Patch::Set(settings) = &mut input.settings
            && settings.public_url.as_set().is_some()
        {
            settings.issuer_mode = or_default(settings.issuer_mode.clone(), || IssuerMode::Path);
            settings.discovery_endpoints =
                or_default(settings.discovery_endpoints.clone(), || DiscoveryEndpoints::Tenant);
        }
        let defaults = current.map_or_else(
            || defaults_of_new_tenants(&self.view, self.control_plane.client_defaults),
            |tenant| tenant.settings.client_defaults,
        );
        Ok(complete_tenant(input, defaults))
    }

    /// A secret that equals the stored one keeps its ciphertext, so that it is no change.
    fn seal(&self, input: TenantInput, current: Option<&Tenant>) -> Result<TenantPatch> {
        let sealing = &self.control_plane.sealing;
        let mut stored: Vec<&Sealed> =
            current.into_iter().flat_map(|tenant| tenant.settings.secrets()).collect();
        let patch = sealing.seal_patch(self.slug, input).map_err(from_seal_failure)?;
        patch.try_map_secrets(&mut |field: SecretField<'_>, new: Sealed| -> Result<Sealed> {
            let text = sealing.open_setting(self.slug, field, &new).map_err(Error::internal)?;
            // The secrets of other fields do not open.
            let equal = stored
                .iter()
                .position(|old| sealing.open_setting(self.slug, field, old).is_ok_and(|old| old == text));
            // Each is taken once, because the two keys of a webhook may be equal.
            Ok(equal.map_or(new, |at| stored.remove(at).clone()))
        })
    }
}

/// Adds the sources that the file names to `stored`. Gives the file each map, because pruning a missing one would empty it.
fn spare_organization_sources(tenant: &Tenant, file: &mut Map<String, Value>, stored: &mut Value) {
    let Value::Object(settings) = file.entry("settings").or_insert_with(|| json!({})) else { return };
    // No file has setup links.
    for kind in SourceField::ALL.into_iter().filter(|kind| *kind != SourceField::SetupLinks) {
        let kind = kind.as_str();
        let given = settings.entry(kind).or_insert_with(|| json!({}));
        let names: BTreeSet<String> = given.as_object().into_iter().flat_map(Map::keys).cloned().collect();
        let named = json!(tenant.narrowed(&names));
        if let Some(sources) = named["settings"].get(kind) {
            stored["settings"][kind] = sources.clone();
        }
    }
}

fn split_deletions(patch: &TenantPatch) -> Result<(TenantPatch, Option<TenantPatch>)> {
    let (mut first, mut last) = (serde_json::to_value(patch).map_err(Error::internal)?, Value::Null);
    for setting in NAMED_BY_CLIENTS {
        let Some(Value::Object(entries)) = first.pointer_mut(&format!("/settings/{setting}")) else {
            continue;
        };
        entries.retain(|name, entry| {
            if entry.is_null() {
                last["settings"][setting][name] = Value::Null;
            }
            !entry.is_null()
        });
    }
    Ok((
        serde_json::from_value(first).map_err(Error::internal)?,
        serde_json::from_value(last).map_err(Error::internal)?,
    ))
}
