//! The search field of every page. It finds things by name, and explains any other text.
//!
//! The text can be a live token or a password, so the field posts it. It reaches a URL or a page only if it has found something.

use axum::http::StatusCode;
use hellojohn_api::operations::explain::Explanation;
use hellojohn_api::operations::tenants::MAX_SEARCH;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::search_text::SearchWords;
use serde_json::json;

use super::api::ApiProblem;
use super::search_results::{SearchArea, SearchResults};
use super::visit::{Visit, go_to};
use crate::Shown;
use crate::audit::explain::read_explanation;

/// The random part of every token has more characters.
const MAX_WORD: usize = 42;

/// The page of results. Its URL is the end of a search for names, so that Back and a reload work.
pub(crate) async fn show(visit: Visit) -> Shown {
    let (area, typed) = (SearchArea::of(&visit)?, visit.value("q"));
    let found = find_by_name(&area, typed).await?;
    let has_searched = !typed.is_empty() || visit.value("found") == "nothing";
    let search_text = (!found.sections.is_empty()).then_some(typed);
    visit.show("search", json!({"found": found, "search_text": search_text, "has_searched": has_searched}))
}

pub(crate) async fn submit(visit: Visit) -> Shown {
    let (area, typed) = (SearchArea::of(&visit)?, visit.value("q"));
    let found = if can_be_name(typed) { Box::pin(area.has_result(typed)).await } else { Ok(false) };
    if matches!(found, Ok(true)) {
        return go_to(&area.page_with("q", typed));
    }
    // A request id is explained even if a database is down.
    match Box::pin(explain(&visit, typed)).await? {
        Some(told) => visit.show("search", json!({"told": told, "has_searched": true})),
        None => found.and_then(|_| go_to(&area.page_with("found", "nothing"))),
    }
}

/// The options that the field's script loads while the visitor types.
pub(crate) async fn list_options(visit: Visit) -> Shown {
    let area = SearchArea::of(&visit)?;
    let found = find_by_name(&area, visit.value("q")).await?;
    visit.show("search_options", json!({"found": found}))
}

async fn find_by_name(area: &SearchArea<'_>, typed: &str) -> Result<SearchResults, ApiProblem> {
    if can_be_name(typed) { Box::pin(area.find(typed)).await } else { Ok(SearchResults::default()) }
}

/// A token, or the beginning of one, is not sought: PostgreSQL can log the values of a statement.
fn can_be_name(typed: &str) -> bool {
    let is_token = |word: &str| {
        word.len() > MAX_WORD || matches!(word.as_bytes(), [b'e', b'y', b'J', ..] | [b'h', b'j', _, b'_', ..])
    };
    let mut words = typed.split(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_');
    // A text without a word would find everything.
    typed.chars().count() <= MAX_SEARCH
        && !SearchWords::parse(typed).is_empty()
        && (Email::parse(typed).is_ok() || !words.any(is_token))
}

/// `None` if there is nothing to say about the text.
async fn explain(visit: &Visit, typed: &str) -> Result<Option<Explanation>, ApiProblem> {
    if Email::parse(typed).is_ok() {
        return Ok(None);
    }
    match read_explanation(visit, typed).await {
        // Any word could be a request id, so one that no node remembers is no result.
        Ok(told) if told.kind == "request_id" && told.refusals.is_empty() && told.silent_nodes.is_empty() => {
            Ok(None)
        }
        Err(problem) if problem.status == StatusCode::UNPROCESSABLE_ENTITY => Ok(None),
        answer => answer.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_and_their_beginnings_are_no_names() {
        let random = "a".repeat(MAX_WORD + 1);
        let (in_json, email) = (
            format!(r#"{{"email":"ann@example.com","secret":"{random}"}}"#),
            format!("{random}@example.com"),
        );
        for text in ["hjr_ac", "eyJhbG", "Bearer eyJh", "/cb?code=hjc_a", &random, &in_json, "!?#", ""] {
            assert!(!can_be_name(text), "{text}");
        }
        let (japanese, long) = ("山田".repeat(MAX_WORD), "Globex Logistics ".repeat(5));
        for text in ["Eyjólfur", "eyal.cohen", "Hjalmar", "@globex.example", &email, &japanese, &long] {
            assert!(can_be_name(text), "{text}");
        }
    }
}
