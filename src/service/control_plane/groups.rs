//! Create, change, rename and delete groups. They are part of their tenant's document, and share its revision.

use std::sync::Arc;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::Slug;
use hellojohn_control::documents::{ClientPatch, GroupPatch, Patch, SettingsPatch, Tenant, TenantApiPatch};
use hellojohn_domain::roles::role::Role;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;

use super::checks::login_settings::changed;
use super::{CHECKED_ATTEMPTS, ControlPlaneService};
use crate::user_store::UserStores;
use crate::{Code, Error, Result, WriteCondition, WriteContext};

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
    ) -> Result<(Arc<Tenant>, bool, u64)> {
        let tenant = Arc::clone(&context.principal.rights.tenant(&self.plane.view(), slug)?.tenant);
        let (is_new, mut context) = (!tenant.settings.groups.contains_key(name.as_str()), context.clone());
        if is_new && patch == Patch::Clear && !self.writer.was_done(&context) {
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
        let (tenant, _, index) = Box::pin(self.put_tenant(&context, slug, input))
            .await
            .map_err(|error| with_fields_of_group(error, name))?;
        Ok((tenant, is_new, index))
    }

    /// Renames a group. Returns the tenant and the log index.
    ///
    /// # Errors
    /// `tenant_not_found`, `group_not_found`, `validation_failed` for a name in use, and those of [`Self::put_tenant`].
    pub async fn rename_group(
        &self,
        context: &WriteContext,
        slug: &Slug,
        [old, new]: [&Role; 2],
    ) -> Result<(Arc<Tenant>, u64)> {
        for _ in 0..CHECKED_ATTEMPTS {
            let tenant = Arc::clone(&context.principal.rights.tenant(&self.plane.view(), slug)?.tenant);
            if !self.writer.was_done(context) {
                // In these cases `renamedFrom` can be accepted without a rename.
                if !tenant.settings.groups.contains_key(old.as_str()) {
                    return Err(Code::GroupNotFound.into());
                }
                if tenant.settings.groups.contains_key(new.as_str()) {
                    let why = format!("the group {new} exists; choose another name");
                    return Err(Error::invalid_field("name", "name_taken", why));
                }
            }
            let patch = GroupPatch { renamed_from: Patch::Set(old.to_string()), ..GroupPatch::default() };
            let checked = context.for_checked_document(Some(tenant.revision));
            match Box::pin(self.write_group(&checked, slug, new, Patch::Set(patch))).await {
                Ok((tenant, _, index)) => return Ok((tenant, index)),
                Err(error) if error.code() == Code::PreconditionFailed && context.is_unconditional() => {}
                Err(error) => return Err(with_field_of_rename(error)),
            }
        }
        Err(self.writer.busy())
    }

    /// Empties the deleted groups whose names a patch takes again, so that the new groups inherit no member. Refuses to rename
    /// a group to a role that is in use.
    pub(super) async fn prepare_new_groups(&self, slug: &Slug, input: &TenantInput) -> Result<()> {
        let (Ok(entry), Some(settings)) = (self.tenant(slug), input.settings.as_set()) else { return Ok(()) };
        let (tenant, groups) = (&*entry.tenant, Vec::from_iter(changed(&settings.groups)));
        for (name, group) in groups {
            let is_renamed = group.renamed_from.as_set().is_some_and(|old| tenant.is_rename(old, name));
            if tenant.deleted_groups.contains(name) {
                Box::pin(
                    self.upkeep.bulk.make_bulk_change(tenant, BulkTask::EmptyGroup { name: name.to_owned() }),
                )
                .await?;
            } else if is_renamed && !tenant.settings.groups.contains_key(name) {
                check_role_is_unused(&self.stores, tenant, name).await?;
            }
        }
        Ok(())
    }
}

/// Names the refused fields as the caller has sent them, without the group's path in its tenant.
fn with_fields_of_group(error: Error, name: &Role) -> Error {
    let prefix = format!("settings.groups.{name}.");
    error.rename_fields(|field| field.strip_prefix(&prefix).unwrap_or(field).to_owned())
}

/// The new name is the only field that the caller has sent.
fn with_field_of_rename(error: Error) -> Error {
    error.rename_fields(|_| "name".to_owned())
}

/// Its holders would become members, and the members would get its permissions.
async fn check_role_is_unused(stores: &UserStores, tenant: &Tenant, name: &str) -> Result<()> {
    if stores.has_no_database(tenant) {
        return Ok(());
    }
    let mut work = stores.read(tenant).await?;
    let has_holders = !work.roles().with_holders(&[name.to_owned()]).await?.is_empty();
    if has_holders || !work.roles().permissions_of(&[name], 1).await?.is_empty() {
        let why = format!("the role {name} has holders or permissions; remove them, or choose another name");
        return Err(Error::invalid_field(format!("settings.groups.{name}.renamedFrom"), "name_taken", why));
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
        if let Patch::Set(GroupPatch { approvers: Patch::Set(approvers), .. }) = &mut group {
            for (index, role) in approvers.iter_mut().enumerate() {
                clean_name(role, &format!("{field}.approvers[{index}]"))?;
            }
        }
        if let Patch::Set(GroupPatch { renamed_from: Patch::Set(old), .. }) = &mut group {
            clean_name(old, &format!("{field}.renamedFrom"))?;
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
