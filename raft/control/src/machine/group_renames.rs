//! Renames groups. The group and every reference to it change in the write that sets `renamedFrom`.
//!
//! `src/store/pg/roles/renamed.rs` moves the memberships later.

use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Machine, invalid};
use crate::documents::{Client, NamesRoles, RenamedGroup, ScopeCatalogue, Tenant, TenantPatch};
use crate::validate::DocumentErrors;
use crate::{Reject, Slug, TenantEntry, Timestamp};

impl Machine {
    /// Does the renames of a patch. The caller then merges the patch, which gives the tenant its next revision.
    pub(super) fn rename_groups(
        &mut self,
        slug: &Slug,
        patch: &TenantPatch,
        at: Timestamp,
    ) -> Result<(), Reject> {
        let groups = patch.settings.as_set().and_then(|settings| settings.groups.as_set());
        for (new, group) in groups.into_iter().flatten() {
            if let Some(old) = group.as_set().and_then(|group| group.renamed_from.as_set())
                && let Some(entry) = self.state.tenants.get(slug).cloned()
                && entry.tenant.is_rename(old, new)
            {
                check_new_name(&entry, old, new, at)?;
                self.rename_group(&entry, old, new, at)?;
                self.check_budget(&entry)?;
            }
        }
        Ok(())
    }

    fn rename_group(
        &mut self,
        before: &TenantEntry,
        old: &str,
        new: &str,
        at: Timestamp,
    ) -> Result<(), Reject> {
        let slug = &before.tenant.slug;
        let mut tenant = with_new_name::<Tenant>(&before.tenant, old, new)?;
        let mut group = tenant.settings.groups.remove(old).unwrap_or_default();
        group.renamed_from = None;
        tenant.settings.groups.insert(new.to_owned(), group);
        tenant.deleted_groups.remove(new);
        tenant.deleted_groups.insert(old.to_owned());
        tenant.renamed_groups.remove(new);
        let renamed = RenamedGroup { to: new.to_owned(), at };
        for earlier in tenant.renamed_groups.values_mut().filter(|earlier| earlier.to == old) {
            earlier.clone_from(&renamed);
        }
        tenant.renamed_groups.insert(old.to_owned(), renamed);
        let mut entry = before.with_tenant(&self.issuer, Arc::new(tenant), before.keys.clone());

        let mut scopes = with_new_name::<ScopeCatalogue>(&before.scopes, old, new)?;
        if scopes != *before.scopes {
            scopes.revision += 1;
            entry = entry.with_scopes(&self.issuer, Arc::new(scopes));
        }
        self.store(slug, entry);
        for client in before.clients.values() {
            let changed = with_new_name::<Client>(client, old, new)?;
            if changed != **client {
                let entry = Arc::clone(self.entry(slug)?);
                self.store_client(slug, &entry, changed, at);
            }
        }
        Ok(())
    }
}

/// The members must not get what the new name already gives.
fn check_new_name(entry: &TenantEntry, old: &str, new: &str, at: Timestamp) -> Result<(), Reject> {
    let (tenant, field) = (&*entry.tenant, format!("settings.groups.{new}.renamedFrom"));
    if old == "*" || new == "*" {
        return Err(refusal(field, "invalid_name", "* cannot be part of a rename".to_owned()));
    }
    if tenant.settings.groups.contains_key(new) {
        return Err(refusal(field, "name_taken", format!("the group {new} exists; choose another name")));
    }
    if let Some(renamed) = tenant.renamed_groups.get(new).filter(|renamed| renamed.to != old) {
        check_is_settled(new, renamed, at)?;
    }
    let is_new = |role: &str| role == new;
    let of_tenant = tenant.find_role(is_new).or_else(|| ScopeCatalogue::find_role(&entry.scopes, is_new));
    let place = of_tenant.map(|(place, _)| place.to_owned()).or_else(|| {
        entry.clients.values().find_map(|client| {
            let (place, _) = Client::find_role(client, is_new)?;
            Some(format!("{place} of the client {}", client.client_id))
        })
    });
    place.map_or(Ok(()), |place| {
        let message = format!("{new} is a role in {place}; take it out there, or choose another name");
        Err(refusal(field, "name_taken", message))
    })
}

fn with_new_name<T>(document: &T, old: &str, new: &str) -> Result<T, Reject>
where
    T: NamesRoles + Serialize + DeserializeOwned,
{
    let (mut document, mut has_changed) = (document.clone(), false);
    document.visit_roles(&mut |_, role| {
        if role.as_str() == old {
            new.clone_into(role);
            has_changed = true;
        }
    });
    // Only the parser limits the length of a claim's source, and a snapshot must stay readable.
    if has_changed
        && serde_json::to_vec(&document).and_then(|json| serde_json::from_slice::<T>(&json)).is_err()
    {
        let message = "a claim with by_role would be too long; choose a shorter name".to_owned();
        return Err(refusal(format!("settings.groups.{new}.renamedFrom"), "too_long", message));
    }
    Ok(document)
}

/// A write that was prepared before a rename has not moved the members away from the former name.
pub(super) fn check_reused_names(before: &Tenant, after: &Tenant, at: Timestamp) -> Result<(), Reject> {
    before
        .renamed_groups
        .iter()
        .filter(|(name, _)| after.settings.groups.contains_key(*name))
        .try_for_each(|(name, renamed)| check_is_settled(name, renamed, at))
}

fn check_is_settled(name: &str, renamed: &RenamedGroup, at: Timestamp) -> Result<(), Reject> {
    if !renamed.is_recent(at) {
        return Ok(());
    }
    let message = format!(
        "the group {name} is being renamed to {}; its name is free a minute after the rename",
        renamed.to
    );
    Err(refusal(format!("settings.groups.{name}"), "name_taken", message))
}

/// A former name matches no user. It would shut the members out of a client, or free them from MFA.
pub(super) fn check_no_former_name(document: &impl NamesRoles, tenant: &Tenant) -> Result<(), Reject> {
    if tenant.renamed_groups.is_empty() {
        return Ok(());
    }
    document.find_role(|role| tenant.renamed_groups.contains_key(role)).map_or(Ok(()), |(field, old)| {
        let message =
            format!("the group {old} was renamed to {}; write that name", tenant.present_name(&old));
        Err(refusal(field.to_owned(), "renamed_group", message))
    })
}

fn refusal(field: String, code: &str, message: String) -> Reject {
    let mut errors = DocumentErrors::default();
    errors.add(field, code, message);
    invalid(errors.into_result().err().unwrap_or_default())
}
