//! Paging: `limit` and an opaque `cursor`.
//!
//! A cursor is the last key of the previous page, in base64url. It needs no signature, because authorisation and
//! filters are applied to every page.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_api::page::{DEFAULT_LIMIT, MAX_LIMIT, PageOf};
use hellojohn_service::{Code, Error};
use serde::Deserialize;

use super::Query;
use crate::server::error::{ApiError, ApiResult};

/// Longest key inside a cursor, in bytes.
const MAX_KEY: usize = 512;
/// Longest cursor: base64 of the longest key.
const MAX_CURSOR: usize = MAX_KEY.div_ceil(3) * 4;

/// Which page of a list is wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    /// Most items to answer with, 1 to [`MAX_LIMIT`].
    pub limit: usize,
    /// Key of the last item of the page before; `None` for the first page.
    after: Option<String>,
}

#[derive(Deserialize)]
struct PageQuery {
    limit: Option<String>,
    cursor: Option<String>,
}

impl Page {
    fn parse(raw: &PageQuery) -> Result<Self, Error> {
        let limit = match raw.limit.as_deref() {
            None => DEFAULT_LIMIT,
            Some(text) => text
                .parse()
                .ok()
                .filter(|limit| text.bytes().all(|b| b.is_ascii_digit()) && (1..=MAX_LIMIT).contains(limit))
                .ok_or_else(|| bad(format!("limit must be a number from 1 to {MAX_LIMIT}")))?,
        };
        Self::at(raw.cursor.as_deref().unwrap_or_default(), limit)
    }

    /// The page that begins at `cursor`, which is empty for the first one.
    pub(crate) fn at(cursor: &str, limit: usize) -> Result<Self, Error> {
        let after = if cursor.is_empty() { None } else { Some(decode(cursor).ok_or_else(bad_cursor)?) };
        Ok(Self { limit, after })
    }

    /// The key of the last item of the page before, as `parse` reads it.
    ///
    /// # Errors
    /// `invalid_parameter` if `parse` refuses the key.
    pub fn after<T, E>(&self, parse: impl FnOnce(&str) -> Result<T, E>) -> Result<Option<T>, Error> {
        self.after.as_deref().map(parse).transpose().map_err(|_| bad_cursor())
    }

    /// The cursor for the page after the item with this key.
    pub fn cursor_after(key: &str) -> String {
        encode(key)
    }

    /// Makes the answer from up to `limit + 1` items. The additional item shows that there is a next page.
    pub fn answer<T>(&self, mut items: Vec<T>, key: impl Fn(&T) -> &str) -> PageOf<T> {
        let more = items.len() > self.limit;
        items.truncate(self.limit);
        let next_cursor = items.last().filter(|_| more).map(|last| encode(key(last)));
        PageOf { items, next_cursor }
    }

    /// As [`Self::answer`], for a search that may have stopped early. The next page then begins after that key.
    pub fn answer_until<T>(
        &self,
        items: Vec<T>,
        key: impl Fn(&T) -> &str,
        stopped_at: Option<impl ToString>,
    ) -> PageOf<T> {
        let PageOf { items, next_cursor } = self.answer(items, key);
        PageOf { items, next_cursor: next_cursor.or_else(|| stopped_at.map(|key| encode(&key.to_string()))) }
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Page {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> ApiResult<Self> {
        let Query(raw) = Query::<PageQuery>::from_request_parts(parts, state).await?;
        Ok(Self::parse(&raw)?)
    }
}

fn encode(key: &str) -> String {
    URL_SAFE_NO_PAD.encode(key)
}

fn decode(cursor: &str) -> Option<String> {
    if cursor.len() > MAX_CURSOR {
        return None;
    }
    let key = String::from_utf8(URL_SAFE_NO_PAD.decode(cursor).ok()?).ok()?;
    (!key.is_empty() && key.len() <= MAX_KEY && !key.chars().any(char::is_control)).then_some(key)
}

fn bad_cursor() -> Error {
    bad("cursor is not one that this API gave")
}

fn bad(detail: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::bad_input(Code::InvalidParameter, detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(limit: Option<&str>, cursor: Option<&str>) -> Result<Page, Error> {
        Page::parse(&PageQuery { limit: limit.map(Into::into), cursor: cursor.map(Into::into) })
    }

    #[test]
    fn walking_the_pages_visits_every_item_once() {
        let all: Vec<String> = (0..7).map(|n| format!("item-{n}")).collect();
        let (mut seen, mut cursor) = (vec![], None::<String>);
        loop {
            let page = parse(Some("3"), cursor.as_deref()).unwrap();
            let rest: Vec<String> = all
                .iter()
                .filter(|item| page.after.as_ref().is_none_or(|after| *item > after))
                .take(page.limit + 1)
                .cloned()
                .collect();
            let answer = page.answer(rest, |item| item);
            assert!(answer.items.len() <= 3);
            seen.extend(answer.items);
            cursor = answer.next_cursor;
            if cursor.is_none() {
                break;
            }
        }
        assert_eq!(seen, all);
    }

    #[test]
    fn limits_and_cursors_out_of_bounds_are_refused() {
        assert_eq!(parse(None, None).unwrap(), Page { limit: DEFAULT_LIMIT, after: None });
        assert_eq!(parse(Some("200"), Some("")).unwrap().limit, 200);
        for bad in ["0", "201", "-1", "+5", "x", "", "99999999999999999999999"] {
            assert_eq!(parse(Some(bad), None).unwrap_err().code(), Code::InvalidParameter, "{bad}");
        }
        let long = encode(&"k".repeat(MAX_KEY + 1));
        for bad in ["*", "a=", &encode("a\0b"), &long, &"A".repeat(100_000), "_w"] {
            assert_eq!(parse(None, Some(bad)).unwrap_err().code(), Code::InvalidParameter, "{bad}");
        }
        assert!(parse(None, Some(&encode(&"k".repeat(MAX_KEY)))).is_ok());
    }
}
