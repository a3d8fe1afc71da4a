//! Finds the things of one kind by the words of their names, within the visitor's rights.

use std::collections::BTreeSet;
use std::sync::Arc;

use hellojohn_api::operations::groups::ListGroups;
use hellojohn_api::operations::organizations::{ListOrganizations, OrganizationBody, OrganizationSearch};
use hellojohn_api::operations::rbac::{ListRoles, RoleListQuery};
use hellojohn_api::operations::tenants::MAX_SEARCH;
use hellojohn_api::operations::users::{SearchUsers, UserBody, UserFilter};
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_control::documents::ScopeCatalogue;
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::search_text::{SearchWords, fold};
use hellojohn_service::{AdminTask, Code, Error};
use hellojohn_texts::text;
use serde::{Deserialize, Serialize};

use super::api::{ApiProblem, segment};
use super::visit::VisitParts;
use crate::audit::names::client_label;

const TENANT_ROLES: &[&str] = &[
    "sys:tenant-admin",
    "sys:tenant-users",
    "sys:tenant-support",
    "sys:tenant-auditor",
    "sys:tenant-impersonator",
];

/// Whole sources of claims, and the beginnings of those that the visitor completes.
const CLAIM_SOURCES: [&str; 9] =
    ["groups", "roles", "permissions", "custom.", "email", "username", "name", "text:", "by_role:"];

/// What is sought. Templates name it in `snake_case`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum NameKind {
    Group,
    GroupOrRole,
    User,
    Organization,
    OrganizationId,
    Application,
    Api,
    ApiUrl,
    Scope,
    Claim,
    ClaimSource,
    SamlKey,
}

#[derive(Debug, Serialize)]
pub(crate) struct FoundName {
    /// What a form takes for it.
    pub(crate) value: String,
    pub(crate) label: String,
    /// What tells it from others of that label. It can be empty.
    pub(crate) detail: String,
    /// Its page; empty if it has none.
    pub(crate) url: String,
}

impl FoundName {
    fn new(value: &str, label: &str, detail: &str, url: String) -> Self {
        let detail = if detail == label { "" } else { detail };
        Self { value: value.to_owned(), label: label.to_owned(), detail: detail.to_owned(), url }
    }

    fn plain(value: &str) -> Self {
        Self::new(value, value, "", String::new())
    }
}

#[derive(Debug, Serialize)]
pub(crate) struct FoundNames {
    pub(crate) items: Vec<FoundName>,
    pub(crate) has_more: bool,
}

impl VisitParts {
    /// The first things that the typed words find. An exact name comes first.
    pub(crate) async fn find_names(
        &self,
        tenant: &str,
        kind: NameKind,
        typed: &str,
        limit: usize,
    ) -> Result<FoundNames, ApiProblem> {
        let typed: String = typed.trim().chars().take(MAX_SEARCH).collect();
        let mut items = match kind {
            NameKind::User => Box::pin(self.find_users(tenant, &typed, limit + 1)).await?,
            NameKind::Organization | NameKind::OrganizationId => {
                Box::pin(self.find_organizations(tenant, kind, &typed, limit + 1)).await?
            }
            NameKind::Group | NameKind::GroupOrRole => {
                Box::pin(self.find_roles(tenant, kind, &typed)).await?
            }
            _ => {
                self.rights().check_task(AdminTask::Read)?;
                let entry = self.tenant_entry_of(tenant).await?;
                keep_matching(list_configured(&entry, kind), &typed)
            }
        };
        let folded = fold(&typed);
        items.sort_by_cached_key(|item| (item.value != typed, fold(&item.label) != folded));
        let has_more = items.len() > limit;
        items.truncate(limit);
        Ok(FoundNames { items, has_more })
    }

    /// The configuration of this page's tenant, if the visitor may see its groups.
    pub(crate) async fn tenant_entry(&self) -> Result<Arc<TenantEntry>, ApiProblem> {
        self.tenant_entry_of(&self.slug).await
    }

    async fn tenant_entry_of(&self, tenant: &str) -> Result<Arc<TenantEntry>, ApiProblem> {
        // The call checks the rights, and waits until this node has the visitor's last write.
        self.send(ListGroups::call(tenant).limit(1)).await?;
        let view = self.app().control_plane.plane().view();
        let entry = Slug::parse(tenant).ok().and_then(|slug| view.tenant(&slug).cloned());
        Ok(entry.ok_or_else(|| Error::new(Code::TenantNotFound))?)
    }

    async fn find_users(
        &self,
        tenant: &str,
        typed: &str,
        limit: usize,
    ) -> Result<Vec<FoundName>, ApiProblem> {
        let filter = UserFilter {
            search: search_for(typed),
            sort: Some("name_asc".to_owned()),
            quick: Some(true.to_string()),
            ..UserFilter::default()
        };
        let page = self.read(SearchUsers::call().tenant(tenant).query(&filter).limit(limit)).await?;
        let found = |user: &UserBody| {
            let (id, login) = (user.id.to_string(), user.label());
            let name = user.name().unwrap_or_else(|| login.clone());
            let value = if user.email.is_empty() { &id } else { &user.email };
            FoundName::new(value, &name, &login, page_of(tenant, "people/", &id))
        };
        Ok(page.items.iter().map(found).collect())
    }

    async fn find_organizations(
        &self,
        tenant: &str,
        kind: NameKind,
        typed: &str,
        limit: usize,
    ) -> Result<Vec<FoundName>, ApiProblem> {
        if self.tenant_entry_of(tenant).await?.tenant.settings.organizations.is_none() {
            return Ok(Vec::new());
        }
        // In the order of the slugs, which has an index.
        let search = OrganizationSearch { search: search_for(typed), ..OrganizationSearch::default() };
        let page = self.read(ListOrganizations::call().tenant(tenant).query(&search).limit(limit)).await?;
        let found = |organization: &OrganizationBody| {
            let (id, slug) = (organization.id.to_string(), organization.slug.as_str());
            let value = if kind == NameKind::OrganizationId { id.as_str() } else { slug };
            FoundName::new(value, &organization.name, slug, page_of(tenant, "organizations/", slug))
        };
        Ok(page.items.iter().map(found).collect())
    }

    /// Groups come before roles.
    async fn find_roles(
        &self,
        tenant: &str,
        kind: NameKind,
        typed: &str,
    ) -> Result<Vec<FoundName>, ApiProblem> {
        let entry = self.tenant_entry_of(tenant).await?;
        let mut names = self.list_declared_roles(&entry, kind);
        // The tenant's settings can be changed while its own database is down.
        names.extend(self.read_held_roles(tenant, kind, typed).await.unwrap_or_default());
        let (groups, language) = (&entry.tenant.settings.groups, self.requester.language);
        let found = |name: &String| {
            if let Some(group) = groups.get(name) {
                let detail = group.description.as_deref().unwrap_or_default();
                return FoundName::new(name, name, detail, page_of(tenant, "groups/", name));
            }
            let label =
                name.strip_prefix("sys:").map(|own| format!("console_sys_role_{}", own.replace('-', "_")));
            let url = page_of(tenant, "people?role=", name);
            match label.map(|label| text(language, &label)).filter(|label| !label.is_empty()) {
                Some(label) => FoundName::new(name, label, name, url),
                None => FoundName::new(name, name, text(language, "console_picker_role"), url),
            }
        };
        let mut items = keep_matching(names.iter().map(found).collect(), typed);
        items.sort_by_key(|item| !groups.contains_key(&item.value));
        Ok(items)
    }

    /// The groups. With [`NameKind::GroupOrRole`] also the roles that the configuration gives or allows, even without a holder.
    pub(crate) fn list_declared_roles(&self, entry: &TenantEntry, kind: NameKind) -> BTreeSet<String> {
        let settings = &entry.tenant.settings;
        let mut names: BTreeSet<&String> = settings.groups.keys().collect();
        if kind == NameKind::Group {
            return names.into_iter().cloned().collect();
        }
        names.extend(settings.groups.values().flat_map(|group| &group.roles));
        names.extend(settings.apis.values().flat_map(|api| &api.allow));
        for client in entry.clients.values() {
            names.extend(client.access.iter().flat_map(|access| &access.allow));
        }
        // The roles that an organization's source maps are not the tenant's.
        for provider in settings.social_providers.values().filter(|source| source.organization.is_none()) {
            names.extend(provider.group_roles.values());
            names.extend(provider.saml.iter().flat_map(|saml| saml.group_roles.values()));
        }
        for directory in settings.directories.values().filter(|source| source.organization.is_none()) {
            names.extend(directory.group_roles.values());
        }
        for source in settings.scim_sources.values().filter(|source| source.organization.is_none()) {
            names.extend(source.group_roles.values());
        }
        let is_admin_tenant = self.app().settings.admin.tenants.contains(&entry.tenant.slug);
        let reserved: &[&str] = if is_admin_tenant { &[Role::ADMIN] } else { TENANT_ROLES };
        names.into_iter().map(String::as_str).chain(reserved.iter().copied()).map(str::to_owned).collect()
    }

    /// The first roles that these words find, among them those that only have a holder or a permission.
    pub(crate) async fn read_held_roles(
        &self,
        tenant: &str,
        kind: NameKind,
        typed: &str,
    ) -> Result<Vec<String>, ApiProblem> {
        if kind == NameKind::Group {
            return Ok(Vec::new());
        }
        let query = RoleListQuery { search: search_for(typed), count_up_to: Some(1) };
        let page = self.read(ListRoles::call().tenant(tenant).query(&query).limit(MAX_LIMIT)).await?;
        Ok(page.items.into_iter().map(|role| role.name).collect())
    }
}

fn search_for(typed: &str) -> Option<String> {
    (!typed.is_empty()).then(|| typed.to_owned())
}

fn page_of(tenant: &str, below: &str, name: &str) -> String {
    format!("/tenants/{}/{below}{}", segment(tenant), segment(name))
}

/// Sorts them too.
fn keep_matching(mut items: Vec<FoundName>, typed: &str) -> Vec<FoundName> {
    let words = SearchWords::parse(typed);
    items.retain(|item| words.matches(&[item.label.as_str(), item.value.as_str()]));
    items.sort_by_cached_key(|item| fold(&item.label));
    items
}

/// All things of a kind that only the configuration has.
fn list_configured(entry: &TenantEntry, kind: NameKind) -> Vec<FoundName> {
    let (tenant, settings) = (entry.tenant.slug.as_str(), &entry.tenant.settings);
    let mut items = Vec::new();
    match kind {
        NameKind::Application => items.extend(entry.clients.values().map(|client| {
            let id = client.client_id.as_str();
            FoundName::new(id, client_label(client), id, page_of(tenant, "applications/", id))
        })),
        NameKind::Api | NameKind::ApiUrl => items.extend(settings.apis.iter().map(|(name, api)| {
            let value = if kind == NameKind::Api { name } else { &api.resource };
            FoundName::new(value, name, &api.resource, page_of(tenant, "apis/", name))
        })),
        NameKind::Scope => items.extend(entry.scopes.scopes.iter().map(|scope| {
            let name = scope.name.as_str();
            FoundName::new(name, name, &scope.description, page_of(tenant, "scopes/", name))
        })),
        NameKind::Claim => {
            let claims: BTreeSet<String> =
                ScopeCatalogue::standard().scopes.into_iter().flat_map(|scope| scope.claims).collect();
            items.extend(claims.iter().map(|claim| FoundName::plain(claim)));
        }
        NameKind::ClaimSource => {
            items.extend(CLAIM_SOURCES.map(FoundName::plain));
            items.extend(settings.attributes.keys().map(|name| FoundName::plain(&format!("custom.{name}"))));
        }
        NameKind::SamlKey => {
            items.extend(
                settings.saml.iter().flat_map(|saml| saml.keys.keys()).map(|name| FoundName::plain(name)),
            );
        }
        NameKind::Group
        | NameKind::GroupOrRole
        | NameKind::User
        | NameKind::Organization
        | NameKind::OrganizationId => {}
    }
    items
}
