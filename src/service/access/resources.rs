//! The resource servers that a token is for (RFC 8707). Checked at every grant.

use hellojohn_control::documents::{Alg, Client, Tenant, find_spelling};
use hellojohn_control::{ScopeName, TenantEntry};

use crate::{Code, Error, Result};

/// The resource as it is registered, if the client may ask for it.
pub(crate) fn find_allowed<'a>(tenant: &'a Tenant, client: &'a Client, resource: &str) -> Option<&'a String> {
    match tenant.settings.find_api(resource) {
        Some((_, api)) => {
            let mut same = tenant.settings.apis_among(std::slice::from_ref(&api.resource));
            same.all(|(_, same)| same.is_open_to(client)).then_some(&api.resource)
        }
        None => find_spelling(&client.resources, resource),
    }
}

/// The granted resources that the client may still ask for. `None` if all of them were removed: a token for the
/// client itself was not granted.
pub(crate) fn still_allowed(tenant: &Tenant, client: &Client, granted: &[String]) -> Option<Vec<String>> {
    let left: Vec<String> =
        granted.iter().filter_map(|resource| find_allowed(tenant, client, resource)).cloned().collect();
    (granted.is_empty() || !left.is_empty()).then_some(left)
}

/// The requested part of the granted resources; all of them if the request names none (RFC 8707 §2.2).
///
/// # Errors
/// `invalid_target` if a resource was not granted.
pub(crate) fn select_requested(left: Vec<String>, wanted: &[String]) -> Result<Vec<String>> {
    if wanted.is_empty() {
        return Ok(left);
    }
    let granted = |wanted: &String| find_spelling(&left, wanted).cloned();
    wanted.iter().map(granted).collect::<Option<Vec<_>>>().ok_or_else(|| {
        Error::new(Code::InvalidTarget).detail("a resource was not granted: ask for it at a new login")
    })
}

/// Whether the tenant has the scope, and it belongs to the client or to an API among `resources`. The APIs add nothing
/// for a client with `only_listed_scopes`.
pub(crate) fn allows_scope_at_any(
    entry: &TenantEntry,
    client: &Client,
    resources: &[String],
    scope: &ScopeName,
) -> bool {
    let is_of_an_api =
        || entry.tenant.settings.apis_among(resources).any(|(_, api)| api.scopes.contains(scope));
    (client.scopes.contains(scope) || (!client.only_listed_scopes && is_of_an_api()))
        && entry.scopes.contains(scope)
}

/// Whether one token for all of `resources` may have the scope. Each of them would take it for its own.
pub(crate) fn allows_scope_at_all(
    entry: &TenantEntry,
    client: &Client,
    resources: &[String],
    scope: &ScopeName,
) -> bool {
    resources.chunks(1).all(|resource| allows_scope_at_any(entry, client, resource, scope))
}

/// The signing algorithm that the APIs among `resources` name, if one of them does.
///
/// # Errors
/// `invalid_target` if they name different ones.
pub(crate) fn find_signing_alg(tenant: &Tenant, resources: &[String]) -> Result<Option<Alg>> {
    let mut algs = tenant.settings.apis_among(resources).filter_map(|(_, api)| api.signing_alg);
    let first = algs.next();
    if algs.all(|alg| Some(alg) == first) {
        return Ok(first);
    }
    Err(Error::new(Code::InvalidTarget)
        .detail("these APIs have different signing algorithms: send one resource in the token request"))
}

/// The name and the URL of each API among `resources`, for a page that asks the user.
pub(crate) fn describe_apis(tenant: &Tenant, resources: &[String]) -> Vec<(String, String)> {
    let apis = tenant.settings.apis_among(resources);
    apis.map(|(name, api)| (api.display_name.as_ref().unwrap_or(name).clone(), api.resource.clone()))
        .collect()
}
