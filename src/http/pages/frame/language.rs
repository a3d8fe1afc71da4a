//! The language of a page. The first of these counts: the switch at the foot of the pages, `ui_locales`, the profile of
//! the user, `Accept-Language`, English.

use axum::http::{HeaderMap, HeaderValue, Uri, header};
use hellojohn_texts::Language;
use url::form_urlencoded;

use crate::server::cookies::value_of;

/// Longest accepted `ui_locales`, in bytes.
pub(super) const MAX_LOCALES: usize = 128;
/// The parameter in the links of the switch.
const SWITCH: &str = "language";
/// Keeps the switch's choice until the browser closes, because the way leads through the application's addresses.
const COOKIE: &str = "hj_language";

/// How a request chooses its [`Language`].
pub trait RequestLanguage: Sized {
    /// The language of a request with this `ui_locales`.
    fn of(ui_locales: Option<&str>, headers: &HeaderMap) -> Self;

    /// The language of a request for this address.
    fn at(uri: &Uri, headers: &HeaderMap) -> Self;

    /// The language that comes before the profile's, if there is one.
    fn asked_at(uri: &Uri, headers: &HeaderMap) -> Option<Self>;

    /// The language that this address of the switch names.
    fn switched_to(uri: &Uri) -> Option<Self>;

    /// `ui_locales` is a list in order of preference, separated by spaces (OpenID Connect Core §3.1.2.1).
    fn asked(ui_locales: Option<&str>, headers: &HeaderMap) -> Option<Self>;

    /// The language with the greatest weight; the first of equal ones.
    fn accepted(headers: &HeaderMap) -> Self;

    /// The link to the page at the relative address `here` in this language.
    fn link_from(self, here: &str) -> String;
}

impl RequestLanguage for Language {
    fn of(ui_locales: Option<&str>, headers: &HeaderMap) -> Self {
        Self::asked(ui_locales, headers).unwrap_or_else(|| Self::accepted(headers))
    }

    fn at(uri: &Uri, headers: &HeaderMap) -> Self {
        Self::asked_at(uri, headers).unwrap_or_else(|| Self::accepted(headers))
    }

    fn asked_at(uri: &Uri, headers: &HeaderMap) -> Option<Self> {
        Self::switched_to(uri).or_else(|| Self::asked(parameter(uri, "ui_locales").as_deref(), headers))
    }

    fn switched_to(uri: &Uri) -> Option<Self> {
        Self::parse(&parameter(uri, SWITCH)?)
    }

    fn asked(ui_locales: Option<&str>, headers: &HeaderMap) -> Option<Self> {
        let kept = value_of(headers, COOKIE).and_then(|tag| Self::parse(tag.expose()));
        let asked = ui_locales.filter(|tags| tags.len() <= MAX_LOCALES);
        kept.or_else(|| asked?.split_ascii_whitespace().find_map(Self::parse))
    }

    fn accepted(headers: &HeaderMap) -> Self {
        best_accepted(headers, Self::parse)
    }

    fn link_from(self, here: &str) -> String {
        let (path, query) = here.split_once('?').unwrap_or((here, ""));
        let others =
            query.split('&').filter(|pair| !pair.is_empty() && pair.split('=').next() != Some(SWITCH));
        format!("{path}?{}{SWITCH}={}", others.flat_map(|pair| [pair, "&"]).collect::<String>(), self.tag())
    }
}

/// The same order of choices among the languages that the console has. `locale` is that of the user's profile.
pub fn console_language(uri: &Uri, headers: &HeaderMap, locale: Option<&str>) -> Language {
    let parse = |tag: &str| Language::parse(tag).and_then(Language::in_console);
    let asked = Language::asked_at(uri, headers).and_then(Language::in_console);
    asked.or_else(|| locale.and_then(parse)).unwrap_or_else(|| best_accepted(headers, parse))
}

fn best_accepted(headers: &HeaderMap, parse: impl Fn(&str) -> Option<Language>) -> Language {
    let items = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
    let mut best = (0.0, Language::ENGLISH);
    for item in items.into_iter().flat_map(|items| items.split(',')) {
        let (tag, weight) = item.split_once(';').unwrap_or((item, "q=1"));
        let weight: f32 = weight.trim().strip_prefix("q=").and_then(|q| q.parse().ok()).unwrap_or(0.0);
        if let Some(language) = parse(tag.trim()).filter(|_| weight > best.0) {
            best = (weight, language);
        }
    }
    best.1
}

/// Adds the cookie that keeps the switch's choice, or forgets it.
pub(crate) fn keep_language(answer: &mut HeaderMap, language: Option<Language>, is_https: bool) {
    let (tag, life) = language.map_or(("", "; Max-Age=0"), |language| (language.tag(), ""));
    let secure = if is_https { "; Secure" } else { "" };
    if let Ok(cookie) =
        HeaderValue::try_from(format!("{COOKIE}={tag}; Path=/{life}; HttpOnly; SameSite=Lax{secure}"))
    {
        answer.append(header::SET_COOKIE, cookie);
    }
}

fn parameter(uri: &Uri, wanted: &str) -> Option<String> {
    let mut query = form_urlencoded::parse(uri.query()?.as_bytes());
    query.find(|(name, _)| name == wanted).map(|(_, value)| value.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_console_passes_over_languages_that_it_lacks() {
        let (uri, mut headers) = (Uri::from_static("/?language=fr"), HeaderMap::new());
        assert_eq!(console_language(&uri, &headers, Some("pt")).tag(), "en");
        headers.insert(header::ACCEPT_LANGUAGE, "de-AT, es;q=0.5".parse().unwrap());
        assert_eq!(Language::accepted(&headers).tag(), "de");
        assert_eq!(console_language(&uri, &headers, None).tag(), "es");
    }

    #[test]
    fn the_switch_comes_before_ui_locales_and_those_before_accept_language() {
        let mut headers = HeaderMap::new();
        let at = |query: &str, headers: &HeaderMap| {
            Language::at(&format!("/?{query}").parse().unwrap(), headers).tag()
        };
        assert_eq!(at("", &headers), "en");
        headers.insert(header::ACCEPT_LANGUAGE, "ja, en;q=0.5, es-AR;q=0.9".parse().unwrap());
        assert_eq!(at("", &headers), "es");
        assert_eq!(at("ui_locales=ja+EN-gb+es", &headers), "en");
        assert_eq!(at("ui_locales=en_US", &headers), "en");
        headers.insert(header::ACCEPT_LANGUAGE, "es;q=0, xx".parse().unwrap());
        assert_eq!(at("ui_locales=ja", &headers), "en");
        headers.insert(header::COOKIE, "hj_language=es".parse().unwrap());
        assert_eq!(at("ui_locales=en", &headers), "es");
        assert_eq!(at("language=en", &headers), "en");
    }

    #[test]
    fn a_link_of_the_switch_names_one_language() {
        assert_eq!(Language::ENGLISH.link_from("login"), "login?language=en");
        assert_eq!(Language::ENGLISH.link_from("?a=1&language=es&b="), "?a=1&b=&language=en");
    }
}
