//! The providers, directories, SCIM sources and setup links on an organization's page.

use hellojohn_api::operations::organizations::OrganizationBody;
use hellojohn_control::documents::{IndexedSource, SetupLink, SourceKey, SourceMap, TenantSettings};
use hellojohn_control::{Timestamp, field};
use serde::Serialize;
use serde_json::json;

use crate::forms::editor::Editor;
use crate::frame::api::segment;
use crate::frame::visit::{Visit, with_query};
use crate::sources::company::{DIRECTORY_SUFFIX, MAX_NAME};

/// Most connections of one kind on the page.
const MAX_LISTED: usize = 50;
/// The digits of the organization's id that make the name of a new connection unique.
const ID_DIGITS: usize = 8;

#[derive(Default, Serialize)]
pub(super) struct OrganizationConnections {
    present: Vec<ConnectionLine>,
    /// The kinds that the organization lacks, each with the form of a new one.
    offered: Vec<(&'static str, String)>,
}

#[derive(Serialize)]
struct ConnectionLine {
    kind: &'static str,
    name: String,
    page: String,
    is_enabled: bool,
}

impl OrganizationConnections {
    pub(crate) fn of(visit: &Visit, settings: &TenantSettings, organization: &OrganizationBody) -> Self {
        let (id, now) = (organization.id.to_string(), visit.app().clock.now());
        let name = name_of_new_connections(settings, organization);
        let directory = format!("{name}{DIRECTORY_SUFFIX}");
        let is_live = |link: &SetupLink| {
            link.expires_at
                .as_ref()
                .and_then(|time| time.parse::<Timestamp>().ok())
                .is_some_and(|time| now < time)
        };
        let mut all = Self::default();
        for (kind, below, new, listed) in [
            ("link", "setup_links", &name, listed(&settings.setup_links, &id, is_live)),
            ("provider", "providers", &name, listed(&settings.social_providers, &id, |one| one.enabled)),
            ("ldap", "directories", &directory, listed(&settings.directories, &id, |one| one.enabled)),
            ("scim", "scim", &name, listed(&settings.scim_sources, &id, |one| one.enabled)),
        ] {
            let page_of = |name: &str| visit.tenant_page(&format!("/{below}/{}", segment(name)));
            if listed.is_empty() {
                let preset = if kind == "provider" { "saml" } else { "" };
                all.offered.push((kind, with_query(&page_of(new), &[("new", preset), ("of", id.as_str())])));
            }
            for (name, is_enabled) in listed {
                all.present.push(ConnectionLine { kind, page: page_of(&name), name, is_enabled });
            }
        }
        all
    }
}

fn listed<T: IndexedSource>(
    sources: &SourceMap<T>,
    id: &str,
    is_enabled: impl Fn(&T) -> bool,
) -> Vec<(String, bool)> {
    let own = sources.page(Some(SourceKey::Organization(Some(id.to_owned()))), "", MAX_LISTED);
    own.into_iter().map(|name| (name.clone(), sources.get(name).is_some_and(&is_enabled))).collect()
}

/// The slug, unless it is too long or names a connection of somebody else. Users can choose slugs.
fn name_of_new_connections(settings: &TenantSettings, organization: &OrganizationBody) -> String {
    let (slug, id) = (organization.slug.as_str(), organization.id.to_string());
    let owners = [
        settings.setup_links.get(slug).map(IndexedSource::organization),
        settings.social_providers.get(slug).map(IndexedSource::organization),
        settings.scim_sources.get(slug).map(IndexedSource::organization),
        settings.directories.get(slug).map(IndexedSource::organization),
        settings.directories.get(&format!("{slug}{DIRECTORY_SUFFIX}")).map(IndexedSource::organization),
    ];
    if slug.len() <= MAX_NAME && owners.into_iter().flatten().all(|owner| owner == Some(id.as_str())) {
        return slug.to_owned();
    }
    let start: String = slug.chars().take(MAX_NAME - ID_DIGITS - 1).collect();
    format!("{start}-{}", &id[id.len() - ID_DIGITS..])
}

/// Fills in the organization whose page has led to the form of a connection. It stands first, because a link has chosen it.
pub(crate) fn with_organization_of_link<'a>(editor: Editor<'a>, visit: &Visit) -> Editor<'a> {
    match visit.given("of") {
        // All four documents have this field.
        Some(id) => editor.preset(&field!(SetupLink.organization), json!(id)).section("", &["organization"]),
        None => editor,
    }
}
