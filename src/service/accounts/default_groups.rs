//! Who gets the default groups. A customer gives no right in the tenant that its user could not get by registering.

use hellojohn_control::documents::{SourceKind, Tenant};
use hellojohn_domain::accounts::email::Email;

/// Whether `registrationDomains` allows this email address. A subdomain is another domain.
pub(crate) fn is_in_registration_domains(tenant: &Tenant, email: &Email) -> bool {
    let (domains, own) =
        (&tenant.settings.registration_domains, email.key().rsplit('@').next().unwrap_or_default());
    domains.is_empty() || domains.iter().any(|domain| domain.eq_ignore_ascii_case(own))
}

pub(crate) fn could_register(tenant: &Tenant, email: &Email) -> bool {
    tenant.settings.self_registration && is_in_registration_domains(tenant, email)
}

/// The groups of an account that this source creates.
pub(crate) fn groups_from_source<'a>(
    tenant: &'a Tenant,
    kind: SourceKind,
    name: &str,
    email: &Email,
) -> Vec<&'a str> {
    if could_register(tenant, email) || !is_set_up_by_organization(tenant, kind, name) {
        tenant.default_groups()
    } else {
        Vec::new()
    }
}

/// Older nodes write no `bySetupLink`, so a link that can change the source counts too.
fn is_set_up_by_organization(tenant: &Tenant, kind: SourceKind, name: &str) -> bool {
    let settings = &tenant.settings;
    let (source, link_name) = match kind {
        SourceKind::Directory => (
            settings.directories.get(name).map(|own| (own.by_setup_link, &own.organization)),
            name.strip_suffix("-ldap"),
        ),
        SourceKind::Scim => {
            (settings.scim_sources.get(name).map(|own| (own.by_setup_link, &own.organization)), Some(name))
        }
        // It creates no account for a user who could not register.
        SourceKind::Provider => return false,
    };
    let link = link_name.and_then(|name| settings.setup_links.get(name));
    source.is_some_and(|(is_marked, organization)| {
        organization.is_some() && (is_marked || link.is_some_and(|link| link.organization == *organization))
    })
}
