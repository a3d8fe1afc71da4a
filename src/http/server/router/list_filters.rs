//! Refuses a filter that a list does not have: that of another list, or a misspelt one. Ignoring it would list everything,
//! and a script would act on the wrong item.
//!
//! Any other parameter stays ignored, because programs add their own, for example against caches.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock, OnceLock};

use axum::extract::{Request, State};
use hellojohn_api::json::is_spelling_of;
use hellojohn_api::parameter::LIMIT;
use hellojohn_api::{OperationSpec, openapi, operations};
use hellojohn_domain::values::suggest::nearest;
use hellojohn_service::{Code, Error};

use super::BoxedHandler;
use crate::ApiResult;

/// The parameters of lists that page, order or describe the items. Programs add `tenant_id` to every request.
const NO_FILTERS: [&str; 11] = [
    "tenant_id",
    "limit",
    "cursor",
    "after",
    "wait",
    "consistency",
    "sort",
    "total",
    "summary",
    "quick",
    "count_up_to",
];

/// The filters of all lists.
static FILTERS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let names = operations::all().filter(|operation| operation.is_list()).flat_map(openapi::query_names);
    names.filter(|name| !NO_FILTERS.contains(&name.as_str())).collect()
});

pub(super) fn refuse_unknown_filters<S: Clone + Send + Sync + 'static>(
    operation: &'static OperationSpec,
    handler: BoxedHandler<S>,
) -> BoxedHandler<S> {
    if !operation.is_list() {
        return handler;
    }
    let known = Arc::new(OnceLock::new());
    BoxedHandler::new(move |State(state): State<S>, request: Request| async move {
        check(
            request.uri().query().unwrap_or_default(),
            operation,
            known.get_or_init(|| openapi::query_names(operation)),
        )?;
        ApiResult::Ok(handler.answer(request, state).await)
    })
}

/// `known` has the query parameters of the list.
fn check(query: &str, list: &OperationSpec, known: &[String]) -> Result<(), Error> {
    let finds_misspellings = list.guard.administers() && list.takes(&LIMIT);
    for (name, _) in url::form_urlencoded::parse(query.as_bytes()) {
        if known.iter().any(|filter| is_filter(&name, filter)) {
            continue;
        }
        let remedy = match suggest_filter(&name, known).filter(|_| finds_misspellings) {
            Some(meant) => format!("did you mean `{meant}`?"),
            None if FILTERS.iter().any(|filter| is_filter(&name, filter)) => name_own_filters(known),
            None => continue,
        };
        let detail = format!("this list has no filter `{name}`; {remedy}");
        return Err(Error::bad_input(Code::InvalidParameter, detail));
    }
    Ok(())
}

fn name_own_filters(known: &[String]) -> String {
    let own: Vec<&str> = known.iter().map(String::as_str).filter(|name| !NO_FILTERS.contains(name)).collect();
    if own.is_empty() {
        "leave it out, and select the items yourself".to_owned()
    } else {
        format!("its filters are `{}`", own.join("`, `"))
    }
}

/// A filter such as `custom.NAME` stands for all names with its prefix.
fn is_filter(name: &str, filter: &str) -> bool {
    filter
        .strip_suffix("NAME")
        .map_or_else(|| is_spelling_of(name, filter), |prefix| name.starts_with(prefix))
}

fn suggest_filter<'a>(name: &str, known: &'a [String]) -> Option<&'a str> {
    let lower = name.to_ascii_lowercase();
    let filters = || known.iter().map(String::as_str);
    // One edit turns a short filter into an unrelated name, such as `to` into `ts`.
    let comparable = filters().filter(|filter| filter.len() > 2 || *filter == lower);
    nearest(&lower, comparable, (name.len() / 4).clamp(1, 2)).or_else(|| {
        let word = first_word(name).to_ascii_lowercase();
        if let Some(exact) = filters().find(|filter| filter.len() > 2 && *filter == word) {
            return Some(exact);
        }
        let prefix = nearest(&word, filters().filter_map(|filter| filter.strip_suffix(".NAME")), 1)?;
        filters().find(|filter| filter.strip_suffix(".NAME") == Some(prefix))
    })
}

/// `custom` of `custom_team`, `custom[team]` and `customTeam`.
fn first_word(name: &str) -> &str {
    let rest = name.trim_start_matches(char::is_uppercase).trim_start_matches(char::is_lowercase);
    name.strip_suffix(rest).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use hellojohn_api::Operation as _;
    use hellojohn_api::operations::organizations::ListOrganizationMembers;
    use hellojohn_api::operations::users::SearchUsers;

    use super::*;

    #[test]
    fn a_misspelt_filter_is_refused_with_a_suggestion() {
        let known = openapi::query_names(SearchUsers::SPEC);
        for (name, meant) in [
            ("staus", "status"),
            ("emial", "email"),
            ("Email", "email"),
            ("EMAIL", "email"),
            ("email_address", "email"),
            ("email[]", "email"),
            ("Q", "q"),
            ("rol", "role"),
            ("userName", "username"),
            ("last-login-after", "last_login_after"),
            ("custom", "custom.NAME"),
            ("custom_team", "custom.NAME"),
            ("customTeam", "custom.NAME"),
            ("custom[team]", "custom.NAME"),
            ("Custom.team", "custom.NAME"),
            ("custm.team", "custom.NAME"),
        ] {
            assert_eq!(suggest_filter(name, &known), Some(meant), "{name}");
            let error = check(&format!("limit=1&{name}=x"), SearchUsers::SPEC, &known).unwrap_err();
            assert_eq!(error.code(), Code::InvalidParameter);
        }
    }

    #[test]
    fn the_filter_of_another_list_is_refused_with_those_of_this_one() {
        let list = ListOrganizationMembers::SPEC;
        for name in ["status", "clientId", "custom.team"] {
            let error = check(&format!("{name}=x"), list, &openapi::query_names(list)).unwrap_err();
            let expected = format!("this list has no filter `{name}`; its filters are `");
            assert!(error.public_text().starts_with(&expected), "{}", error.public_text());
        }
    }

    #[test]
    fn filters_pass_in_both_spellings() {
        let query = "tenantId=a&lastLoginAfter=x&last_login_before=x&custom.team=x&custom.name=x";
        check(query, SearchUsers::SPEC, &openapi::query_names(SearchUsers::SPEC)).unwrap();
    }

    #[test]
    fn every_list_ignores_parameters_that_resemble_no_filter() {
        let query = "_=123&t=1&ts=1&top=1&=1&é=1&customer_id=1&tenant_id=a&tenantId=a&leader_redirect=1";
        for list in operations::all().filter(|operation| operation.is_list()) {
            check(query, list, &openapi::query_names(list)).expect(list.path);
        }
    }
}
