//! The `scope` and `resource` of a request (RFC 6749 §3.3, RFC 8707 §2).

use hellojohn_control::documents::{Client, ClientOrganizations};
use hellojohn_control::{ScopeName, Slug, TenantEntry};
use hellojohn_domain::applications::usual_scopes::has_usual_scopes;
use hellojohn_domain::oauth::consent::OFFLINE_SCOPE;
use hellojohn_domain::organizations::OrganizationRef;

use super::Params;
use crate::access::resources::{allows_scope_at_any, find_allowed};
use crate::tokens::allowed_scopes;
use crate::{Code, Error, Result};

/// Most scopes of a request.
const MAX_SCOPES: usize = 256;
/// Keycloak's scope for the user's organization.
const ORGANIZATION_SCOPE: &str = "organization";

/// Parses the `scope` of a client that speaks for itself: each name once, in the order of the request. `None`
/// without the parameter.
///
/// # Errors
/// `invalid_scope`.
pub(super) fn parse_scope(text: Option<&str>) -> Result<Option<Vec<ScopeName>>> {
    let parse = |name| {
        ScopeName::parse(name).map_err(|_| {
            refusal("a scope has the form a-z, 0-9, ':', '_', '.', '-', 64 characters at most".to_owned())
        })
    };
    text.map(|text| split_names(text)?.into_iter().map(parse).collect()).transpose()
}

/// As [`parse_scope`], without what means nothing here: scopes that the tenant does not have (OpenID Connect Core
/// §3.1.2.1), whatever their form, and an `offline_access` that the client may not have. Libraries ask for these by
/// themselves. The answer tells what was granted (RFC 6749 §3.3).
///
/// # Errors
/// `invalid_scope`, also if nothing is left.
pub(crate) fn parse_known_scope(
    entry: &TenantEntry,
    client: &Client,
    text: Option<&str>,
) -> Result<Option<Vec<ScopeName>>> {
    let Some(text) = text else { return Ok(None) };
    let mut names = split_names(text)?;
    if find_organization_alias(entry, client, text).is_some() && !names.contains(&ORGANIZATION_SCOPE) {
        names.push(ORGANIZATION_SCOPE);
    }
    let is_known = |scope: &ScopeName| {
        // An agent's scopes are narrowed later, and may then be empty.
        entry.scopes.contains(scope)
            && (scope.as_str() != OFFLINE_SCOPE || client.scopes.contains(scope) || client.is_agent())
    };
    let known: Vec<ScopeName> =
        names.iter().filter_map(|name| ScopeName::parse(name).ok()).filter(is_known).collect();
    if known.is_empty() && !names.is_empty() {
        return Err(refusal(
            "none of the requested scopes exists here: ask for openid in the application, or add the scopes to the \
             tenant and the client"
                .to_owned(),
        ));
    }
    Ok(Some(known))
}

/// What follows the colon in Keycloak's scope `organization:ALIAS` or `organization:*`.
fn find_organization_alias<'a>(entry: &TenantEntry, client: &Client, text: &'a str) -> Option<&'a str> {
    let reads_alias = client.keycloak_profile
        && client.organizations != ClientOrganizations::Off
        && client.scopes.iter().any(|scope| scope.as_str() == ORGANIZATION_SCOPE);
    if !reads_alias {
        return None;
    }
    text.split(' ')
        .filter(|name| !ScopeName::parse(name).is_ok_and(|scope| entry.scopes.contains(&scope)))
        .find_map(|name| name.strip_prefix(ORGANIZATION_SCOPE)?.strip_prefix(':'))
}

/// The organization that Keycloak's scope names. An alias that is no slug leaves the choice to the user.
pub fn find_organization_in_scope(
    entry: &TenantEntry,
    client: &Client,
    text: &str,
) -> Option<OrganizationRef> {
    let alias = find_organization_alias(entry, client, text)?;
    Slug::parse(alias).ok().map(OrganizationRef::Slug)
}

/// The names in `scope`, each once.
fn split_names(text: &str) -> Result<Vec<&str>> {
    if text.chars().any(char::is_control) {
        return Err(refusal("scope has a control character in it: separate the names by spaces".to_owned()));
    }
    let mut names: Vec<&str> = Vec::new();
    // RFC 6749 §3.3 has exactly one space between names. More are accepted.
    for name in text.split(' ').filter(|name| !name.is_empty()) {
        if !names.contains(&name) {
            names.push(name);
        }
        if names.len() > MAX_SCOPES {
            return Err(refusal(format!("more than {MAX_SCOPES} scopes are asked for")));
        }
    }
    Ok(names)
}

/// The requested scopes if the client may have all of them, otherwise an error. Without a request, all scopes that
/// the client is registered for (RFC 6749 §3.3), but `offline_access` only if somebody chose its scopes. The scopes
/// of the APIs among `resources` count as the client's, unless it has `only_listed_scopes`. The client's
/// `default_scopes` are always added.
///
/// An agent cannot be configured, and asks for all scopes of discovery or for none. It gets those that it may have.
///
/// # Errors
/// `invalid_scope`.
pub(crate) fn check_scope(
    entry: &TenantEntry,
    client: &Client,
    wanted: Option<Vec<ScopeName>>,
    resources: &[String],
) -> Result<Vec<ScopeName>> {
    let mut scope = check_requested(entry, client, wanted, resources)?;
    let defaults = client.default_scopes.iter().filter(|default| !scope.contains(default));
    let defaults = allowed_scopes(entry, client, defaults);
    scope.extend(defaults);
    Ok(scope)
}

fn check_requested(
    entry: &TenantEntry,
    client: &Client,
    wanted: Option<Vec<ScopeName>>,
    resources: &[String],
) -> Result<Vec<ScopeName>> {
    let Some(wanted) = wanted else {
        let mut registered = allowed_scopes(entry, client, &client.scopes);
        // Nobody chose the usual scopes, so nobody asked for access that outlives the session. An agent's user is
        // always asked.
        if has_usual_scopes(client, entry) && !client.is_agent() {
            registered.retain(|scope| scope.as_str() != OFFLINE_SCOPE);
        }
        for scope in entry.tenant.settings.apis_among(resources).flat_map(|(_, api)| &api.scopes) {
            if allows_scope_at_any(entry, client, resources, scope) && !registered.contains(scope) {
                registered.push(scope.clone());
            }
        }
        return Ok(registered);
    };
    if client.is_agent() {
        let is_allowed = |scope: &&ScopeName| allows_scope_at_any(entry, client, resources, scope);
        let allowed: Vec<ScopeName> = wanted.iter().filter(is_allowed).cloned().collect();
        // A request for nothing but the scopes of other APIs names the wrong resource.
        let apis = &entry.tenant.settings.apis;
        let is_of_an_api = |scope: &ScopeName| apis.values().any(|api| api.scopes.contains(scope));
        if !allowed.is_empty() || !wanted.iter().all(is_of_an_api) {
            return Ok(allowed);
        }
    }
    match wanted.iter().find(|scope| !allows_scope_at_any(entry, client, resources, scope)) {
        None => Ok(wanted),
        Some(more) => Err(refusal(format!(
            "the client may not ask for {more}: add it to the client's scopes here, or ask for less in the application"
        ))),
    }
}

fn refusal(text: String) -> Error {
    Error::new(Code::InvalidScope).detail(text)
}

/// The requested resources, each once.
///
/// # Errors
/// `invalid_target`.
pub(super) fn parse_resources(params: &Params, entry: &TenantEntry, client: &Client) -> Result<Vec<String>> {
    let mut resources: Vec<String> = Vec::new();
    for resource in params.resources_of(client) {
        let Some(resource) = find_allowed(&entry.tenant, client, resource) else {
            return Err(Error::new(Code::InvalidTarget).detail(
                "the client may not ask for this resource: compare it with the URLs of the tenant's APIs, and add it to \
                 the client's resources here",
            ));
        };
        if !resources.contains(resource) {
            resources.push(resource.clone());
        }
    }
    Ok(resources)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn names_are_split_at_spaces_and_come_once() {
        assert_eq!(split_names("openid  User.Read openid ").unwrap(), ["openid", "User.Read"]);
        assert!(split_names("").unwrap().is_empty());
        for control in ["a\nb", "a\u{0}", "\t"] {
            assert_eq!(split_names(control).unwrap_err().code(), Code::InvalidScope, "{control:?}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_split_or_refused(text in any::<String>()) {
            if let Ok(names) = split_names(&text) {
                prop_assert!(names.len() <= MAX_SCOPES);
                prop_assert!(names.iter().all(|name| !name.is_empty() && text.contains(name)));
            }
        }
    }
}
