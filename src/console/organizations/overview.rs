//! The tab on which support staff see an organization's plan, domains and SSO, and administrators change them.

use hellojohn_api::operations::organization_sso::{
    ApproveOrganizationDomain, GetOrganizationSso, RemoveOrganizationDomain,
};
use hellojohn_api::operations::organizations::{
    EditOrganization, GetOrganization, ListOrganizations, OrganizationBody, OrganizationPatch,
    OrganizationSearch,
};
use hellojohn_control::documents::{OrganizationSettings, Patch, SelfServiceSso};
use hellojohn_service::Error;
use serde_json::{Map, Value, json};

use crate::frame::api::{ApiProblem, ApiReply};
use crate::frame::visit::Visit;

/// The forms of the tab, by their field `do`.
pub(super) const FORMS: [&str; 5] =
    ["set_custom", "set_limits", "set_logo", "approve_domain", "remove_domain"];

/// The value `overview` of the template `organization_overview`.
pub(super) async fn describe(
    visit: &Visit,
    settings: &OrganizationSettings,
    organization: &OrganizationBody,
) -> Result<Value, ApiProblem> {
    let search = OrganizationSearch {
        slug: Some(organization.slug.clone()),
        summary: Some(true.to_string()),
        ..OrganizationSearch::default()
    };
    let counted = visit.read(ListOrganizations::call().tenant(&visit.slug).query(&search)).await?.items.pop();
    let custom = organization
        .custom
        .iter()
        .map(|(name, value)| (name, value.as_str().map_or_else(|| value.to_string(), str::to_owned)));
    Ok(json!({
        "counted": counted,
        "custom": Vec::from_iter(custom),
        "sso": visit.read(GetOrganizationSso::call(&visit.id).tenant(&visit.slug)).await?,
        "is_chosen_singly": settings.self_service_sso == SelfServiceSso::Chosen,
        "offers_impersonation": visit.tenant_entry().await?.clients.values().any(|client| client.impersonation),
    }))
}

pub(super) async fn change(visit: &Visit) -> Result<ApiReply, ApiProblem> {
    let (slug, id, domain) = (&visit.slug, &visit.id, visit.value("domain"));
    let mut patch = OrganizationPatch::default();
    match visit.value("do") {
        "approve_domain" => {
            return visit.send(ApproveOrganizationDomain::call(id, domain).tenant(slug)).await;
        }
        "remove_domain" => return visit.send(RemoveOrganizationDomain::call(id, domain).tenant(slug)).await,
        "set_logo" => patch.logo_url = visit.given("logo_url").map_or(Patch::Clear, Patch::Set),
        "set_custom" => {
            let (name, typed) = (visit.value("custom_name"), visit.value("custom_value"));
            // A backend expects a number or a switch to stay one, and a text of digits too.
            let stored = visit.read(GetOrganization::call(id).tenant(slug)).await?.custom;
            let as_json = stored.get(name).filter(|old| !old.is_string()).and_then(|_| typed.parse().ok());
            let value = as_json.unwrap_or_else(|| json!(visit.given("custom_value")));
            patch.custom = Patch::Set(Map::from_iter([(name.to_owned(), value)]));
        }
        _ => {
            let no_number = |_| {
                Error::invalid_field(
                    "max_members",
                    "invalid",
                    "must be a whole number, or empty for no limit",
                )
            };
            let most =
                visit.given("max_members").map(|typed| typed.parse()).transpose().map_err(no_number)?;
            patch.max_members = most.map_or(Patch::Clear, Patch::Set);
            if visit.value("offers_impersonation") == "1" {
                patch.allow_impersonation = Patch::Set(visit.value("allow_impersonation") == "1");
            }
            if visit.value("offers_sso") == "1" {
                patch.self_service_sso = Patch::Set(visit.value("self_service_sso") == "1");
            }
        }
    }
    visit.send(EditOrganization::call(id).tenant(slug).body(&patch)).await
}
