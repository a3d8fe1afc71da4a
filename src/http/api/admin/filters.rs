//! Reads the filters that several lists share.

use std::collections::BTreeMap;
use std::fmt::Display;

use hellojohn_api::operations::tenants::MAX_SEARCH;
use hellojohn_control::Slug;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::organizations::OrganizationRef;
use hellojohn_domain::search_text::SearchWords;
use hellojohn_service::audit::Administrator;
use hellojohn_service::organizations::OrganizationService;
use hellojohn_service::{Code, Error};
use hellojohn_store::pg::users::criteria::UserCriterion;

/// Each one adds a condition to the statement.
const MAX_CUSTOM_FILTERS: usize = 16;

/// Reads the parameter `search`.
pub(super) fn parse_search(typed: Option<&str>) -> Result<SearchWords, Error> {
    let typed = typed.unwrap_or_default();
    if typed.chars().count() > MAX_SEARCH {
        return Err(bad(format!("search may have at most {MAX_SEARCH} characters")));
    }
    Ok(SearchWords::parse(typed))
}

/// A parameter that is `true` or `false`. The default is `false`.
pub(super) fn parse_switch(name: &str, value: Option<String>) -> Result<bool, Error> {
    Ok(parse_filter(name, value, str::parse::<bool>)?.unwrap_or(false))
}

pub(super) fn parse_email_filter(value: Option<String>) -> Result<Option<Email>, Error> {
    check_exact_filter("email", value.as_deref())?;
    parse_filter("email", value, Email::parse)
}

/// Looks the organization up first. With its id, PostgreSQL can tell a small organization from a large one.
pub(super) async fn find_organization_filter(
    organizations: &OrganizationService,
    by: &Administrator,
    tenant: &Slug,
    named: Option<&OrganizationRef>,
) -> Result<Option<UserCriterion>, Error> {
    let Some(named) = named else { return Ok(None) };
    let organization = Box::pin(organizations.read_organization(by, tenant, named)).await?;
    Ok(Some(UserCriterion::Organization(organization.id)))
}

pub(super) fn read_custom_filters(query: &str) -> Result<BTreeMap<String, String>, Error> {
    let mut filters = BTreeMap::new();
    for (parameter, value) in url::form_urlencoded::parse(query.as_bytes()) {
        let Some(name) = parameter.strip_prefix("custom.") else { continue };
        check_exact_filter("the NAME of custom.NAME", Some(name))?;
        check_exact_filter(&parameter, Some(&*value))?;
        if filters.insert(name.to_owned(), value.into_owned()).is_some() {
            return Err(bad(format!("{parameter} is repeated")));
        }
        if filters.len() > MAX_CUSTOM_FILTERS {
            return Err(bad(format!("a search can have at most {MAX_CUSTOM_FILTERS} custom filters")));
        }
    }
    Ok(filters)
}

/// A script whose variable is unset must not get all users. PostgreSQL refuses NUL in a text.
pub(super) fn check_exact_filter(name: &str, value: Option<&str>) -> Result<(), Error> {
    match value {
        Some("") => Err(bad(format!("{name} must not be empty"))),
        Some(text) if text.contains('\0') => Err(bad(format!("{name} must not contain a NUL character"))),
        _ => Ok(()),
    }
}

pub(super) fn bad(detail: String) -> Error {
    Error::bad_input(Code::InvalidParameter, detail)
}

/// An empty value counts as absent, because a form sends all of its fields.
pub(super) fn parse_filter<T, E: Display>(
    name: &str,
    value: Option<String>,
    parse: impl Fn(&str) -> Result<T, E>,
) -> Result<Option<T>, Error> {
    let parsed = value.filter(|value| !value.is_empty()).map(|value| parse(&value)).transpose();
    parsed.map_err(|why| bad(format!("{name}: {why}")))
}
