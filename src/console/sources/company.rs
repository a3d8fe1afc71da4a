//! A company is no document. It is the provider, directory, SCIM source and setup link that share a name.

use std::collections::BTreeSet;

use hellojohn_api::operations::sources::GetSourceActivity;
use hellojohn_control::Timestamp;
use hellojohn_control::documents::{SocialKind, SourceKind, TenantSettings};
use hellojohn_domain::sources::activity::SourceActivity;
use hellojohn_service::Error;
use hellojohn_service::console::link_covers_its_parts;
use hellojohn_store::pg::sources::activity::{MAX_COUNTED_MEMBERS, MAX_COUNTED_USERS};
use serde::Serialize;
use serde_json::json;

use super::logins::WhoRegisters;
use crate::Shown;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to};

/// A directory cannot have the name of a provider, so setup links add this.
pub(crate) const DIRECTORY_SUFFIX: &str = "-ldap";
/// Leaves room for the suffix in a name of 32 characters.
pub(crate) const MAX_NAME: usize = 32 - DIRECTORY_SUFFIX.len();
/// Companies on a page.
const PAGE: usize = 50;

#[derive(Serialize)]
pub(super) struct CompanyView<'a> {
    name: &'a str,
    pub(super) domains: BTreeSet<&'a str>,
    connections: Vec<CompanyConnection>,
    link: Option<CompanyLink>,
    state: &'static str,
}

/// A provider, directory or SCIM source that a company has or can add.
#[derive(Serialize)]
struct CompanyConnection {
    kind: &'static str,
    name: String,
    page: String,
    /// `None` until it is set up.
    enabled: Option<bool>,
    activity: Option<SourceActivity>,
}

#[derive(Serialize)]
struct CompanyLink {
    expires_at: Option<Timestamp>,
    is_live: bool,
    covers_its_parts: bool,
}

impl<'a> CompanyView<'a> {
    pub(crate) fn named(visit: &Visit, settings: &'a TenantSettings, name: &'a str) -> Self {
        let connection = |kind: SourceKind, name: &str, enabled: Option<bool>| CompanyConnection {
            kind: kind.as_str(),
            name: name.to_owned(),
            page: page_of(visit, kind, name),
            enabled,
            activity: None,
        };
        let (provider, scim) = (settings.social_providers.get(name), settings.scim_sources.get(name));
        let (link, suffixed) = (settings.setup_links.get(name), format!("{name}{DIRECTORY_SUFFIX}"));
        let directories: Vec<_> = [name, suffixed.as_str()]
            .into_iter()
            .filter_map(|name| settings.directories.get_key_value(name))
            .collect();

        let mut connections = vec![connection(SourceKind::Provider, name, provider.map(|own| own.enabled))];
        for (name, directory) in &directories {
            connections.push(connection(SourceKind::Directory, name.as_str(), Some(directory.enabled)));
        }
        if directories.is_empty() {
            connections.push(connection(SourceKind::Directory, &suffixed, None));
        }
        connections.push(connection(SourceKind::Scim, name, scim.map(|own| own.enabled)));

        let lists = (provider.into_iter().flat_map(|own| [&own.hosted_domains, &own.trusted_email_domains]))
            .chain(directories.into_iter().map(|(_, own)| &own.domains))
            .chain(scim.map(|own| &own.domains))
            .chain(link.map(|own| &own.domains));
        // A directory also lists its NetBIOS name.
        let domains = lists.flatten().map(String::as_str).filter(|domain| domain.contains('.')).collect();

        let link = link.map(|link| {
            let expires_at = link.expires_at.as_ref().and_then(|time| time.parse::<Timestamp>().ok());
            CompanyLink {
                expires_at,
                is_live: expires_at.is_some_and(|time| visit.app().clock.now() < time),
                covers_its_parts: link_covers_its_parts(settings, name, link),
            }
        });
        let state = match (connections.iter().filter_map(|own| own.enabled).max(), &link) {
            (Some(true), _) => "on",
            (Some(false), Some(link)) if link.is_live => "begun",
            (Some(false), _) => "off",
            (None, Some(link)) if link.is_live => "waiting",
            (None, _) => "missing",
        };
        Self { name, domains, connections, link, state }
    }
}

fn page_of(visit: &Visit, kind: SourceKind, name: &str) -> String {
    let name = segment(name);
    visit.tenant_page(&match kind {
        SourceKind::Provider => format!("/providers/{name}?new=saml"),
        SourceKind::Directory => format!("/directories/{name}"),
        SourceKind::Scim => format!("/scim/{name}"),
    })
}

pub(super) fn company_of_directory(name: &str) -> &str {
    name.strip_suffix(DIRECTORY_SUFFIX).filter(|company| !company.is_empty()).unwrap_or(name)
}

pub(super) fn company_names(settings: &TenantSettings) -> BTreeSet<&str> {
    let providers =
        settings.social_providers.iter().filter(|(_, own)| own.kind == SocialKind::Saml || !own.has_button());
    providers
        .map(|(name, _)| name)
        .chain(settings.scim_sources.keys())
        .chain(settings.setup_links.keys())
        .map(String::as_str)
        .chain(settings.directories.keys().map(|name| company_of_directory(name)))
        .collect()
}

/// Lists the companies, and leads a new one to the form of its first connection.
pub(crate) async fn list(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let (settings, typed) = (&entry.tenant.settings, json!({"name": visit.value("name")}));
    if visit.is_post() {
        return match first_page(&visit, settings) {
            Ok(page) => go_to(&page),
            Err(error) => visit.show_again("company_new", typed, Some(&ApiProblem::from(error))),
        };
    }
    if !visit.value("new").is_empty() {
        return visit.show("company_new", typed);
    }
    let q = visit.value("q").to_lowercase();
    let mut found = company_names(settings)
        .into_iter()
        .filter(|name| *name >= visit.value("cursor"))
        .map(|name| CompanyView::named(&visit, settings, name))
        .filter(|company| company.domains.iter().chain([&company.name]).any(|text| text.contains(&q)));
    let companies: Vec<_> = found.by_ref().take(PAGE).collect();
    let next = found.next().map(|company| company.name);
    let (page, are_on) = (json!({"next_cursor": next}), settings.organizations.is_some());
    visit
        .show("companies", json!({"companies": companies, "page": page, "q": q, "has_organizations": are_on}))
}

fn first_page(visit: &Visit, settings: &TenantSettings) -> Result<String, Error> {
    let words = visit.value("name").split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    let name = words.collect::<Vec<_>>().join("-").to_lowercase();
    if !name.is_ascii() || !(1..=MAX_NAME).contains(&name.len()) {
        let why = format!("must have 1 to {MAX_NAME} letters without accents, or digits");
        return Err(Error::invalid_field("name", "invalid_name", why));
    }
    if company_names(settings).contains(name.as_str()) || settings.social_providers.contains_key(&name) {
        return Err(Error::invalid_field(
            "name",
            "in_use",
            "a company or provider has this name; choose another",
        ));
    }
    Ok(match visit.value("kind") {
        "provider" => page_of(visit, SourceKind::Provider, &name),
        "ldap" => page_of(visit, SourceKind::Directory, &format!("{name}{DIRECTORY_SUFFIX}")),
        "scim" => page_of(visit, SourceKind::Scim, &name),
        _ => visit.tenant_page(&format!("/setup_links/{name}")),
    })
}

pub(crate) async fn show(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let (mut company, mut problem) = (CompanyView::named(&visit, &entry.tenant.settings, &visit.id), None);
    for connection in &mut company.connections {
        // The links to the settings also work while the tenant's own database is down.
        if connection.enabled.is_none() || problem.is_some() {
            continue;
        }
        match visit.read(GetSourceActivity::call(&visit.slug, &connection.name)).await {
            Ok(found) => {
                connection.activity = found.items.into_iter().find(|item| item.kind == connection.kind);
            }
            Err(refusal) => problem = Some(refusal),
        }
    }
    let is_failing = |own: &CompanyConnection| {
        own.enabled == Some(true)
            && own.activity.as_ref().is_some_and(|activity| activity.last_error.is_some())
    };
    if company.connections.iter().any(is_failing) {
        company.state = "failing";
    }
    let has = |test: fn(&CompanyConnection) -> bool| company.connections.iter().any(test);
    let progress = [
        ("saved", has(|own| own.enabled.is_some())),
        ("enabled", has(|own| own.enabled == Some(true))),
        ("used", has(|own| own.activity.as_ref().is_some_and(|activity| activity.users > 0))),
    ];
    let values = json!({
        "company": company,
        "progress": progress,
        "registration": WhoRegisters::of(&entry.tenant.settings),
        "max_users": MAX_COUNTED_USERS,
        "max_members": MAX_COUNTED_MEMBERS,
    });
    visit.show_again("company", values, problem.as_ref())
}
