//! Create, change and delete groups. They are part of their tenant's document, and share its revision.

use std::sync::Arc;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::Slug;
use hellojohn_control::documents::{ClientPatch, GroupPatch, Patch, SettingsPatch, Tenant, TenantApiPatch};
use hellojohn_domain::role::Role;

use super::ControlPlaneService;
use super::login_settings::changed;
use crate::user_store::UserStores;
use crate::{Code, Error, Payload, Result, WriteCondition, WriteContext};

impl ControlPlaneService {
    /// Sets or deletes a group. Returns the tenant, whether the group was missing before, and the log index.
    ///
    /// # Errors
    /// `tenant_not_found`, `group_not_found`, and those of [`Self::put_tenant`].
    pub async fn write_group(
        &self,
        context: &WriteContext,
        slug: &Slug,
        name: &Role,
        patch: Patch<GroupPatch>,
        stores: &UserStores,
    ) -> Result<(Arc<Tenant>, bool, u64)> {
        let tenant = Arc::clone(&context.principal.rights.tenant(&self.plane.view(), slug)?.tenant);
        let (is_new, mut context) = (!tenant.settings.groups.contains_key(name.as_str()), context.clone());
        if is_new && patch == Patch::Clear && !self.was_done(&context) {
            return Err(Code::GroupNotFound.into());
        }
        if is_new && context.precondition == WriteCondition::Absent {
            context.precondition = WriteCondition::Revision(tenant.revision);
        }
        let settings = SettingsPatch {
            groups: Patch::Set([(name.to_string(), patch)].into()),
            ..SettingsPatch::default()
        };
        let input = TenantInput { settings: Patch::Set(settings), ..TenantInput::default() };
        let (tenant, _, index) = Box::pin(self.put_tenant(&context, slug, input, stores))
            .await
            .map_err(|error| with_fields_of_group(error, name))?;
        Ok((tenant, is_new, index))
    }

    /// Empties the deleted groups whose names a patch takes again, so that the new groups inherit no member.
    pub(super) async fn prepare_new_groups(
        &self,
        slug: &Slug,
        input: &TenantInput,
        stores: &UserStores,
    ) -> Result<()> {
        let (Ok(entry), Some(settings)) = (self.tenant(slug), input.settings.as_set()) else { return Ok(()) };
        let names: Vec<_> = changed(&settings.groups)
            .map(|(name, _)| name)
            .filter(|name| entry.tenant.deleted_groups.contains(*name))
            .collect();
        for name in names {
            empty_group(stores, &entry.tenant, name).await?;
        }
        Ok(())
    }

    /// Whether users may have lost access to a client, because a group is gone or includes less.
    pub(super) fn groups_give_less(&self, before: &Tenant, after: &Tenant) -> bool {
        let has_shrunk = before.settings.groups.iter().any(|(name, old)| {
            old.roles
                .iter()
                .any(|role| after.settings.groups.get(name).is_none_or(|new| !new.roles.contains(role)))
        });
        has_shrunk
            && self
                .tenant(&after.slug)
                .is_ok_and(|entry| entry.clients.values().any(|client| client.access.is_some()))
    }
}

/// Names the refused fields as the caller has sent them, without the group's path in its tenant.
fn with_fields_of_group(error: Error, name: &Role) -> Error {
    let Payload::Fields(mut errors) = error.payload().clone() else { return error };
    let prefix = format!("settings.groups.{name}.");
    for error in &mut errors {
        if let Some(field) = error.field.strip_prefix(&prefix) {
            error.field = field.to_owned().into();
        }
    }
    Error::invalid(errors)
}

/// After the write that has turned `before` into `after`. A job removes the members that a failure leaves.
pub(super) async fn empty_deleted_groups(stores: &UserStores, before: &Tenant, after: &Tenant) -> Result<()> {
    for name in after.deleted_groups.difference(&before.deleted_groups) {
        empty_group(stores, after, name).await?;
    }
    Ok(())
}

async fn empty_group(stores: &UserStores, tenant: &Tenant, name: &str) -> Result<()> {
    let mut has_more = !stores.has_no_database(tenant);
    while has_more {
        let mut work = stores.begin(tenant).await?;
        has_more = work.roles().erase_some(name).await?;
        stores.commit(work).await?;
    }
    Ok(())
}

/// Gives the names in the groups of a patch the form that stored roles have.
///
/// # Errors
/// `validation_failed` for a name that no role can have, or a reserved one.
pub(super) fn clean_groups(input: &mut TenantInput) -> Result<()> {
    let Patch::Set(SettingsPatch { groups: Patch::Set(groups), .. }) = &mut input.settings else {
        return Ok(());
    };
    for (mut name, mut group) in std::mem::take(groups) {
        let field = format!("settings.groups.{name}");
        let mut is_reserved = clean_name(&mut name, &field)?.is_system();
        if let Patch::Set(GroupPatch { roles: Patch::Set(roles), .. }) = &mut group {
            for (index, role) in roles.iter_mut().enumerate() {
                is_reserved |= clean_name(role, &format!("{field}.roles[{index}]"))?.is_system();
            }
        }
        if matches!(name.as_str(), "." | "..") {
            return Err(Error::invalid_field(
                field,
                "invalid_name",
                "cannot stand in a URL; choose another name",
            ));
        }
        if is_reserved {
            let why =
                "a group cannot be or include a role that begins with sys:; give such a role to each user";
            return Err(Error::invalid_field(field, "reserved", why));
        }
        groups.insert(name, group);
    }
    Ok(())
}

/// As [`clean_groups`], for the names that APIs allow.
pub(super) fn clean_api_groups(input: &mut TenantInput) -> Result<()> {
    let Patch::Set(SettingsPatch { apis: Patch::Set(apis), .. }) = &mut input.settings else {
        return Ok(());
    };
    for (api, patch) in apis {
        let Patch::Set(TenantApiPatch { allow: Patch::Set(names), .. }) = patch else { continue };
        for (index, name) in names.iter_mut().enumerate() {
            clean_name(name, &format!("settings.apis.{api}.allow[{index}]"))?;
        }
    }
    Ok(())
}

/// As [`clean_groups`], for the names in a client.
pub(super) fn clean_client_groups(patch: &mut ClientPatch) -> Result<()> {
    let allowed = if let Patch::Set(access) = &mut patch.access { Some(&mut access.allow) } else { None };
    for (field, names) in [("access.allow", allowed), ("visible_groups", Some(&mut patch.visible_groups))] {
        let Some(Patch::Set(names)) = names else { continue };
        for (index, name) in names.iter_mut().enumerate() {
            clean_name(name, &format!("{field}[{index}]"))?;
        }
    }
    Ok(())
}

fn clean_name(name: &mut String, field: &str) -> Result<Role> {
    let role = Role::parse(name.trim())
        .map_err(|why| Error::invalid_field(field.to_owned(), "invalid_name", why.to_string()))?;
    *name = role.to_string();
    Ok(role)
}
