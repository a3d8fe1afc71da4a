//! Lists of connections. A connection is a provider, a directory, a SCIM source or a setup link.

use std::collections::BTreeSet;

use hellojohn_control::documents::{FieldPath, SetupLink, SocialProvider, SourceKey, Tenant, TenantSettings};
use hellojohn_control::{Timestamp, field};
use hellojohn_http::pages::table::ListLayout;
use serde::Serialize;
use serde_json::{Value, json};

use self::ConnectionKind::{Ldap, Link, Provider, Scim};
use crate::Shown;
use crate::frame::api::segment;
use crate::frame::visit::{Visit, go_to, with_query};

/// A directory cannot have the name of a provider, so setup links add this.
pub(crate) const DIRECTORY_SUFFIX: &str = "-ldap";
/// Connections on the page of the login methods.
const LISTED: usize = 10;
const LIST: &str = "/logins/connections";
const CONNECTIONS: ListLayout = ListLayout {
    name: "connections",
    filters: &["kind"],
    searched: &["name", "domains"],
    orders: &["name_asc", "kind_asc", "state_asc"],
    csv: &["name", "kind", "domains", "state", "organization"],
    ..ListLayout::PLAIN
};

/// A map of the tenant's settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ConnectionKind {
    Provider,
    Ldap,
    Scim,
    Link,
}

impl ConnectionKind {
    pub(crate) const ALL: [Self; 4] = [Provider, Ldap, Scim, Link];

    /// Its name in texts, and in the activity of sources.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Provider => "provider",
            Ldap => "ldap",
            Scim => "scim",
            Link => "link",
        }
    }

    /// Its name in URLs.
    pub(crate) const fn page(self) -> &'static str {
        match self {
            Provider => "providers",
            Ldap => "directories",
            Scim => "scim",
            Link => "setup_links",
        }
    }

    /// Reads `PAGE/NAME`. Any other text is the name of a provider.
    pub(crate) fn split_named(named: &str) -> (Self, &str) {
        let split = |kind: Self| Some((kind, named.strip_prefix(kind.page())?.strip_prefix('/')?));
        Self::ALL.into_iter().find_map(split).unwrap_or((Provider, named))
    }

    pub(crate) fn url(self, visit: &Visit, name: &str) -> String {
        visit.tenant_page(&format!("/{}/{}", self.page(), segment(name)))
    }

    /// The path of an entry in the tenant.
    pub(crate) fn entry(self, name: &str) -> FieldPath {
        match self {
            Provider => field!(Tenant.settings.social_providers[name]),
            Ldap => field!(Tenant.settings.directories[name]),
            Scim => field!(Tenant.settings.scim_sources[name]),
            Link => field!(Tenant.settings.setup_links[name]),
        }
    }

    /// The first names of the entries with this key, or of all.
    pub(crate) fn names(
        self,
        settings: &TenantSettings,
        key: Option<SourceKey>,
        most: usize,
    ) -> Vec<&String> {
        match self {
            Provider => settings.social_providers.page(key, "", most),
            Ldap => settings.directories.page(key, "", most),
            Scim => settings.scim_sources.page(key, "", most),
            Link => settings.setup_links.page(key, "", most),
        }
    }

    pub(super) fn has(self, settings: &TenantSettings, name: &str) -> bool {
        match self {
            Provider => settings.social_providers.contains_key(name),
            Ldap => settings.directories.contains_key(name),
            Scim => settings.scim_sources.contains_key(name),
            Link => settings.setup_links.contains_key(name),
        }
    }
}

/// A line of the template `connection_lines`.
#[derive(Serialize)]
pub(crate) struct ConnectionLine {
    pub(crate) kind: &'static str,
    name: String,
    page: String,
    pub(crate) domains: BTreeSet<String>,
    /// The id of the organization that it belongs to.
    pub(crate) organization: Option<String>,
    /// For a setup link, whether it has not expired.
    pub(super) is_enabled: bool,
    /// The end of the name of a text.
    pub(crate) state: &'static str,
}

impl ConnectionLine {
    pub(crate) fn find(
        visit: &Visit,
        settings: &TenantSettings,
        kind: ConnectionKind,
        name: &str,
    ) -> Option<Self> {
        let (is_enabled, organization, domains) = match kind {
            Provider => {
                let own = settings.social_providers.get(name)?;
                let domains = [own.hosted_domains.as_slice(), own.trusted_email_domains.as_slice()].concat();
                (own.enabled, &own.organization, domains)
            }
            Ldap => {
                let own = settings.directories.get(name)?;
                (own.enabled, &own.organization, own.domains.clone())
            }
            Scim => {
                let own = settings.scim_sources.get(name)?;
                (own.enabled, &own.organization, own.domains.clone())
            }
            Link => {
                let own = settings.setup_links.get(name)?;
                let is_live = expiry_of(own).is_some_and(|time| visit.app().clock.now() < time);
                (is_live, &own.organization, own.domains.clone())
            }
        };
        let state = match (kind, is_enabled) {
            (Link, false) => "expired",
            (Link, true) => {
                match find_parts(visit, settings, name).iter().map(|part| part.is_enabled).max() {
                    Some(true) => "on",
                    Some(false) => "begun",
                    None => "waiting",
                }
            }
            (_, true) => "on",
            (_, false) => "off",
        };
        Some(Self {
            kind: kind.name(),
            name: name.to_owned(),
            page: kind.url(visit, name),
            // A directory also lists its NetBIOS name.
            domains: domains.into_iter().filter(|domain| domain.contains('.')).collect(),
            organization: organization.clone(),
            is_enabled,
            state,
        })
    }
}

pub(super) fn expiry_of(link: &SetupLink) -> Option<Timestamp> {
    link.expires_at.as_ref()?.parse().ok()
}

/// What the setup link with this name sets up.
pub(crate) fn parts_of(link: &str) -> [(ConnectionKind, String); 3] {
    [(Provider, link.to_owned()), (Ldap, format!("{link}{DIRECTORY_SUFFIX}")), (Scim, link.to_owned())]
}

/// Those of [`parts_of`] that exist.
pub(super) fn find_parts(visit: &Visit, settings: &TenantSettings, link: &str) -> Vec<ConnectionLine> {
    let parts = parts_of(link).into_iter();
    parts.filter_map(|(kind, name)| ConnectionLine::find(visit, settings, kind, &name)).collect()
}

/// The name of the setup link that would set up a connection.
pub(super) fn link_name(connection: &str) -> &str {
    connection.strip_suffix(DIRECTORY_SUFFIX).filter(|link| !link.is_empty()).unwrap_or(connection)
}

/// The domains with which a new connection begins: those of its setup link, and of the link's other parts.
pub(super) fn proposed_domains(visit: &Visit, settings: &TenantSettings, name: &str) -> Value {
    let mut lines = find_parts(visit, settings, link_name(name));
    lines.extend(ConnectionLine::find(visit, settings, Link, link_name(name)));
    json!(lines.into_iter().flat_map(|line| line.domains).collect::<BTreeSet<_>>())
}

/// `wanted`, with a number if any connection has that name. So no setup link reaches the new one.
pub(super) fn free_name(settings: &TenantSettings, wanted: &str) -> String {
    let (mut name, mut number) = (wanted.to_owned(), 1);
    while ConnectionKind::ALL.iter().any(|kind| kind.has(settings, &name)) {
        number += 1;
        name = format!("{wanted}-{number}");
    }
    name
}

/// The connections with this key, or all, by name. A provider with a button is left out, because it has a switch of its own.
pub(super) fn list_names<'a>(
    settings: &'a TenantSettings,
    key: Option<&SourceKey>,
) -> Vec<(&'a String, ConnectionKind)> {
    let mut found = Vec::new();
    for kind in ConnectionKind::ALL {
        found.extend(kind.names(settings, key.cloned(), usize::MAX).into_iter().map(|name| (name, kind)));
    }
    found.retain(|(name, kind)| {
        *kind != Provider || !settings.social_providers.get(name).is_some_and(SocialProvider::has_button)
    });
    found.sort_unstable();
    found
}

/// The value `connections` of the login methods: the first ones that belong to no organization.
pub(super) fn describe_own(visit: &Visit, settings: &TenantSettings) -> Value {
    let own = list_names(settings, Some(&SourceKey::Organization(None))).into_iter().take(LISTED);
    let lines: Vec<_> =
        own.filter_map(|(name, kind)| ConnectionLine::find(visit, settings, kind, name)).collect();
    json!({
        "has_more": list_names(settings, None).len() > lines.len(),
        "lines": lines,
        "new_saml": with_query(&Provider.url(visit, &free_name(settings, "saml")), &[("new", "saml")]),
    })
}

/// Lists all connections, also those of organizations.
pub(crate) async fn list(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let settings = &entry.tenant.settings;
    let lines = list_names(settings, None).into_iter();
    let lines = lines.filter_map(|(name, kind)| ConnectionLine::find(&visit, settings, kind, name));
    let values = json!({"kinds": ConnectionKind::ALL.map(ConnectionKind::name)});
    visit.show_list("connections", &CONNECTIONS, lines.map(|line| json!(line)), values)
}

/// Leads from the released URLs of companies, which were the connections with one name.
pub(crate) async fn redirect_company(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    if !visit.value("new").is_empty() {
        return go_to(&visit.tenant_page("/logins"));
    }
    let mut named = list_names(&entry.tenant.settings, None);
    named.retain(|(name, _)| link_name(name) == visit.id);
    if let [(name, kind)] = named.as_slice() {
        return go_to(&kind.url(&visit, name));
    }
    let q = if visit.id.is_empty() { visit.value("q") } else { visit.id.as_str() };
    go_to(&with_query(&visit.tenant_page(LIST), &[("q", q)]))
}
