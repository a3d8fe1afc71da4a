//! Refuses a misspelt filter of an administrator's list. Ignoring it would list everything, and a script would act on the wrong item.
//!
//! A parameter that resembles no filter stays ignored, because programs add their own, for example against caches.

use std::sync::{Arc, OnceLock};

use axum::extract::{Request, State};
use hellojohn_api::json::is_spelling_of;
use hellojohn_api::parameter::LIMIT;
use hellojohn_api::{OperationSpec, openapi};
use hellojohn_domain::suggest::nearest;
use hellojohn_service::{Code, Error};

use super::BoxedHandler;
use crate::ApiResult;

pub(super) fn refuse_misspelt_filters<S: Clone + Send + Sync + 'static>(
    operation: &'static OperationSpec,
    handler: BoxedHandler<S>,
) -> BoxedHandler<S> {
    if !operation.guard.administers() || !operation.takes(&LIMIT) {
        return handler;
    }
    let known = Arc::new(OnceLock::new());
    BoxedHandler::new(move |State(state): State<S>, request: Request| async move {
        check(
            request.uri().query().unwrap_or_default(),
            known.get_or_init(|| openapi::query_names(operation)),
        )?;
        ApiResult::Ok(handler.answer(request, state).await)
    })
}

fn check(query: &str, known: &[String]) -> Result<(), Error> {
    for (name, _) in url::form_urlencoded::parse(query.as_bytes()) {
        if known.iter().any(|filter| is_filter(&name, filter)) {
            continue;
        }
        if let Some(meant) = suggest_filter(&name, known) {
            let detail = format!("this list has no filter `{name}`; did you mean `{meant}`?");
            return Err(Error::bad_input(Code::InvalidParameter, detail));
        }
    }
    Ok(())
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
    use hellojohn_api::operations::users::SearchUsers;
    use hellojohn_api::{Operation as _, operations};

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
            let error = check(&format!("limit=1&{name}=x"), &known).unwrap_err();
            assert_eq!(error.code(), Code::InvalidParameter);
        }
    }

    #[test]
    fn filters_pass_in_both_spellings() {
        let query = "tenantId=a&lastLoginAfter=x&last_login_before=x&custom.team=x&custom.name=x";
        check(query, &openapi::query_names(SearchUsers::SPEC)).unwrap();
    }

    #[test]
    fn every_list_ignores_parameters_that_resemble_no_filter() {
        let query =
            "_=123&t=1&ts=1&top=1&=1&é=1&customer_id=1&tenant_id=a&tenantId=a&clientId=a&leader_redirect=1";
        for list in operations::all().filter(|operation| operation.takes(&LIMIT)) {
            check(query, &openapi::query_names(list)).expect(list.path);
        }
    }
}
