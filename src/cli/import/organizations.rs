//! Creates the realm's organizations, and gives their ids to their providers.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use hellojohn_api::operations::audit::{AuditListQuery, ListAuditEvents};
use hellojohn_api::operations::organizations::{
    CreateOrganization, EditOrganization, ListOrganizations, NewOrganization, OrganizationBody,
    OrganizationPatch,
};
use hellojohn_api::operations::tenants::GetTenant;
use hellojohn_client::ApiClient;
use hellojohn_config::yaml;
use hellojohn_control::documents::{Patch, Tenant};
use hellojohn_control::{OrganizationId, Slug, field};
use hellojohn_domain::audit::{AdminAction, AuditOutcome};
use hellojohn_domain::organizations::OrganizationStatus;
use hellojohn_domain::runtime::rng::Rng;
use hellojohn_import::keycloak::{ConvertedRealm, RealmOrganization};
use serde_json::Value;

use crate::error::CommandError;
use crate::files::call_patiently;

/// Call it after `tenant_file` was applied. Returns whether that file has changed, and must be applied again.
pub(super) async fn import_organizations(
    api: &ApiClient,
    rng: &dyn Rng,
    tenant: &Slug,
    tenant_file: &Path,
    converted: &mut ConvertedRealm,
) -> Result<bool, CommandError> {
    if converted.organizations.is_empty() {
        return Ok(false);
    }
    let failed =
        |why: String| CommandError::failed(format!("cannot update {}", tenant_file.display())).because(why);
    let original = fs::read_to_string(tenant_file).map_err(|why| failed(why.to_string()))?;
    let document = yaml::to_merged_json(&original).map_err(|why| failed(why.to_string()))?;
    let settings = &document["settings"];
    if settings["organizations"].is_null() {
        converted.leave_out_memberships();
        converted.notes.add(
            tenant.as_str(),
            "Organizations are left out, because tenant.yaml lacks settings.organizations.",
            "Set it to {}, and run the command again.",
        );
        return Ok(false);
    }
    let listed = api.list_counted(ListOrganizations::call().tenant(tenant)).await?.body()?;
    let known: BTreeSet<OrganizationId> = listed.iter().map(|stored| stored.id).collect();
    let mut existing: BTreeMap<Slug, OrganizationBody> =
        listed.into_iter().map(|stored| (stored.slug.clone(), stored)).collect();
    let deleted = Box::pin(read_deleted_slugs(api, tenant)).await?;
    let (mut text, mut left_out) = (original.clone(), BTreeSet::new());
    for organization in &converted.organizations {
        let slug = organization.slug.as_str();
        let stored = match existing.remove(&organization.slug) {
            Some(stored) if organization.is_marked_in(&stored.custom) => stored,
            Some(_) => {
                converted.notes.add(
                    slug,
                    "Organizations are left out with their members, because another organization has their slug.",
                    "If it is the same one, set its custom.keycloak_alias to the alias, and run the command again.",
                );
                left_out.insert(slug.to_owned());
                continue;
            }
            None if deleted.contains(slug) => {
                converted.notes.add(
                    slug,
                    "Organizations are left out with their members, because they were deleted here.",
                    "Delete them in Keycloak too. To bring one back, create it with its slug and with the alias as \
                     custom.keycloak_alias, and run the command again.",
                );
                left_out.insert(slug.to_owned());
                continue;
            }
            None => create_organization(api, rng, tenant, organization).await?,
        };
        if !organization.is_enabled && stored.status == OrganizationStatus::Active {
            // An earlier run may have stopped right after the creation.
            if stored.updated_at == stored.created_at {
                let status = Patch::Set(OrganizationStatus::Disabled);
                let patch = OrganizationPatch { status, ..OrganizationPatch::default() };
                let call = EditOrganization::call(&organization.slug).tenant(tenant).body(&patch);
                call_patiently(api, rng, &call).await?;
            } else {
                converted.notes.add(
                    slug,
                    "Organizations that are disabled in Keycloak stay active, because they were changed here.",
                    "Disable them in the console.",
                );
            }
        }
        for unknown in unknown_ids(settings, organization, &known) {
            text = text.replace(&unknown.to_string(), &stored.id.to_string());
        }
    }
    converted.leave_out_members(&left_out);
    if text == original {
        return Ok(false);
    }
    fs::write(tenant_file, text).map_err(|why| failed(why.to_string()))?;
    Ok(true)
}

/// The slugs of the tenant's deleted organizations, as far back as the audit log goes.
async fn read_deleted_slugs(api: &ApiClient, tenant: &Slug) -> Result<BTreeSet<String>, CommandError> {
    let document = api.send(GetTenant::call(tenant)).await?.json;
    let query = AuditListQuery {
        tenant_id: Some(tenant.to_string()),
        action: Some(AdminAction::DeleteOrganization.as_str().to_owned()),
        outcome: Some(AuditOutcome::Ok.as_str().to_owned()),
        // The events of a rehearsal outlast its tenant.
        from: field!(Tenant.created_at).of(&document).as_str().map(str::to_owned),
        ..AuditListQuery::default()
    };
    let events = api.list(ListAuditEvents::call().query(&query)).await?.body()?;
    Ok(events.into_iter().filter_map(|event| event.target).collect())
}

async fn create_organization(
    api: &ApiClient,
    rng: &dyn Rng,
    tenant: &Slug,
    organization: &RealmOrganization,
) -> Result<OrganizationBody, CommandError> {
    let RealmOrganization { slug, name, custom, .. } = organization;
    let new = NewOrganization { name: name.clone(), slug: Some(slug.clone()), custom: Some(custom.clone()) };
    let call = CreateOrganization::call().tenant(tenant).body(&new);
    let created = call_patiently(api, rng, &call).await;
    Ok(created
        .map_err(|error| error.while_doing(format!("cannot create the organization {slug}")))?
        .body()?)
}

/// What its providers name in place of its id: the provisional id, or that of a rehearsal on another installation.
fn unknown_ids(
    settings: &Value,
    organization: &RealmOrganization,
    known: &BTreeSet<OrganizationId>,
) -> Vec<OrganizationId> {
    let providers = organization.providers.iter().map(|name| &settings["socialProviders"][name]);
    let named =
        providers.filter_map(|provider| OrganizationId::parse(provider["organization"].as_str()?).ok());
    named.filter(|id| !known.contains(id)).collect()
}
