//! The part of the decision that the login rules make: `require` of the tenant, the client, the APIs and the organization.
//!
//! All rules that apply must hold, so they have no order. A session stores nothing about them.

use std::net::IpAddr;
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{Client, LoginLevel, LoginRequirement, Tenant, is_same_resource};
use hellojohn_domain::login::first_factor::AMR_PASSKEY;
use hellojohn_domain::login::provider_mfa::counts_as_mfa;

use super::{AccessPoint, AccessRefusal, AccessRequest};

/// The rules of a client, and of the APIs among these resource indicators.
fn application_rules<'a>(
    tenant: &'a Tenant,
    client: Option<&'a Client>,
    resources: &'a [String],
) -> impl Iterator<Item = &'a LoginRequirement> {
    let of_apis =
        resources.iter().flat_map(move |resource| {
            tenant.settings.apis.values().filter_map(move |api| {
                api.require.as_ref().filter(|_| is_same_resource(&api.resource, resource))
            })
        });
    client.and_then(|client| client.require.as_ref()).into_iter().chain(of_apis)
}

/// All rules on the way to a client and its APIs, whomever they concern.
pub(crate) fn login_rules_of<'a>(
    tenant: &'a Tenant,
    client: Option<&'a Client>,
    resources: &'a [String],
) -> impl Iterator<Item = &'a LoginRequirement> {
    tenant.settings.require.iter().chain(application_rules(tenant, client, resources))
}

pub(super) fn names_roles(rule: Option<&LoginRequirement>) -> bool {
    rule.is_some_and(|rule| !rule.roles.is_empty())
}

pub(super) fn depend_on_roles(request: &AccessRequest<'_>) -> bool {
    let client = request.client.filter(|_| request.point != AccessPoint::AccountPages);
    login_rules_of(&request.entry.tenant, client, request.grant.audience()).any(|rule| !rule.roles.is_empty())
}

/// Returns when the login becomes too old, if it does. Of several refusals, one that the user cannot cure comes first.
///
/// `of_organization` is a rule that concerns the user. Its roles are not the tenant's.
pub(super) fn check(
    request: &AccessRequest<'_>,
    of_organization: Option<&LoginRequirement>,
    holds: impl Fn(&String) -> bool,
    now: Timestamp,
) -> Result<Option<Timestamp>, AccessRefusal> {
    let (tenant, point) = (&request.entry.tenant, request.point);
    // A browser session belongs to the tenant, so its login only asks for the factors that the application will need.
    let of_application = application_rules(tenant, request.client, request.grant.audience())
        .chain(request.actors().filter_map(|actor| actor.require.as_ref()))
        .map(|rule| (rule, point.uses_client()));
    let rules = tenant.settings.require.iter().map(|rule| (rule, true)).chain(of_application);
    let (mut refusal, mut end) = (None, None);
    let rules = rules.filter(|(rule, _)| rule.concerns(&holds));
    for (rule, is_whole) in rules.chain(of_organization.map(|rule| (rule, true))) {
        let found =
            if is_whole { find_refusal(rule, request, now) } else { find_missing_factor(rule, request) };
        refusal = refusal.into_iter().chain(found).min();
        end = end.into_iter().chain(end_of_login(rule, request).filter(|_| is_whole)).min();
    }
    refusal.map_or(Ok(end), Err)
}

fn find_refusal(
    rule: &LoginRequirement,
    request: &AccessRequest<'_>,
    now: Timestamp,
) -> Option<AccessRefusal> {
    if !checked_ips(request).all(|ip| rule.allows_ip(ip)) {
        Some(AccessRefusal::OutsideNetworks)
    } else if end_of_login(rule, request).is_some_and(|end| now >= end) {
        Some(AccessRefusal::LoginTooOld)
    } else {
        find_missing_factor(rule, request)
    }
}

fn find_missing_factor(rule: &LoginRequirement, request: &AccessRequest<'_>) -> Option<AccessRefusal> {
    let amr = request.grant.amr();
    if request.point.is_open_without_mfa() {
        None
    } else if rule.level == LoginLevel::Passkey {
        amr.iter().all(|name| name != AMR_PASSKEY).then_some(AccessRefusal::PasskeyRequired)
    } else {
        let needs_mfa = rule.level == LoginLevel::Mfa || checked_ips(request).any(|ip| rule.needs_mfa_at(ip));
        (needs_mfa && !counts_as_mfa(&request.entry.tenant, amr)).then_some(AccessRefusal::MfaRequired)
    }
}

fn end_of_login(rule: &LoginRequirement, request: &AccessRequest<'_>) -> Option<Timestamp> {
    let max_age = rule.max_age_seconds.filter(|_| !request.grant.is_api_key());
    max_age.map(|seconds| request.grant.auth_time().plus(Duration::from_secs(seconds.into())))
}

/// Forward auth checks the request too. That alone would not do, because a proxy that is not trusted shows its own IP address.
fn checked_ips(request: &AccessRequest<'_>) -> impl Iterator<Item = Option<IpAddr>> {
    let ip = request.grant.ip();
    let of_grant = (ip.is_some() || !request.grant.is_predicted()).then_some(ip);
    of_grant.into_iter().chain((request.point == AccessPoint::ForwardAuth).then_some(request.ip))
}
