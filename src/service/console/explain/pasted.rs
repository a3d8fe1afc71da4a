//! Tells what kind of thing somebody has pasted, as it comes from a header, a log, an answer or an address bar.

use hellojohn_crypto::opaque_token::OpaqueToken;
use serde_json::Value;
use url::form_urlencoded;

/// Longest text, in bytes. Two tokens of the largest size fit in.
pub(super) const MAX_PASTED: usize = 32 * 1024;
/// Longest request id that nodes accept.
const MAX_REQUEST_ID: usize = 128;
/// What stands in front of a value in headers and log lines.
const LABELS: [&str; 7] =
    ["authorization:", "bearer ", "dpop ", "dpop:", "x-request-id:", "request_id=", "request_id:"];
/// The members of a JSON answer that can be explained, the best first.
const MEMBERS: [&str; 4] = ["request_id", "access_token", "id_token", "refresh_token"];

/// Has no `Debug`, because it may be a live token.
#[derive(PartialEq, Eq)]
#[cfg_attr(test, derive(Debug))]
pub(super) enum Pasted {
    Jwt(String),
    /// One of our tokens that are no JWT, by its prefix.
    Opaque(String),
    /// An address with a query. That of a login page stands for the request that it leads back to.
    Address {
        path: String,
        parameters: Vec<(String, String)>,
    },
    RequestId(String),
}

impl Pasted {
    /// `None` for a text that is none of these.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let answer: Value = serde_json::from_str(text).unwrap_or_default();
        let mut text = unquoted(MEMBERS.iter().find_map(|name| answer.get(name)?.as_str()).unwrap_or(text));
        for label in LABELS {
            if let Some((start, rest)) = text.split_at_checked(label.len())
                && start.eq_ignore_ascii_case(label)
            {
                text = unquoted(rest);
            }
        }
        // Terminals and mails break long lines.
        let joined: String = text.lines().map(str::trim).collect();
        if let Some(address) = address(&joined) {
            return Some(address);
        }
        if joined.is_empty() || !joined.bytes().all(|byte| byte.is_ascii_graphic()) {
            return None;
        }
        match joined.as_bytes() {
            _ if OpaqueToken::parse(&joined).is_ok() => Some(Self::Opaque(joined)),
            [b'e', b'y', ..] if joined.contains('.') => Some(Self::Jwt(joined)),
            [b'h', b'j', _, b'_', ..] => Some(Self::Opaque(joined)),
            id => (id.len() <= MAX_REQUEST_ID).then_some(Self::RequestId(joined)),
        }
    }
}

fn unquoted(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || "\"'`<>,\u{feff}\u{200b}".contains(c))
}

fn address(text: &str) -> Option<Pasted> {
    let split = |text: &str| {
        let (path, query) = text.split('#').next()?.split_once('?')?;
        let pairs = form_urlencoded::parse(query.replace("&amp;", "&").as_bytes()).into_owned().collect();
        Some((path.to_owned(), pairs))
    };
    let (path, parameters): (String, Vec<(String, String)>) = split(text)?;
    // The answer to a login that has succeeded.
    if let Some((_, code)) = parameters.iter().find(|(name, code)| name == "code" && code.starts_with("hj")) {
        return Some(Pasted::Opaque(code.clone()));
    }
    let inner = parameters.iter().find(|(name, _)| name == "return_to").and_then(|(_, inner)| split(inner));
    let (path, parameters) = inner.unwrap_or((path, parameters));
    Some(Pasted::Address { path, parameters })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_token_is_found_however_it_was_copied(head in "ey[A-Za-z0-9_-]{8,40}", rest in "[A-Za-z0-9_-]{9}\\.[A-Za-z0-9_-]{9}") {
            let token = format!("{head}.{rest}");
            for text in [
                format!(" {token}\r\n"),
                format!("-H \"Authorization: Bearer {token}\"").replace("-H ", ""),
                format!("\"{token}\","),
                format!("{head}\n  .{rest}"),
                format!(r#"{{"token_type": "Bearer", "access_token": "{token}"}}"#),
            ] {
                prop_assert_eq!(Pasted::parse(&text), Some(Pasted::Jwt(token.clone())));
            }
        }

        #[test]
        fn a_request_id_is_one_that_a_node_could_have(text in "\\PC{0,160}") {
            if let Some(Pasted::RequestId(id)) = Pasted::parse(&text) {
                prop_assert!((1..=MAX_REQUEST_ID).contains(&id.len()) && id.is_ascii() && !id.contains(' '));
            }
        }
    }

    #[test]
    fn ids_and_addresses_are_found_in_what_surrounds_them() {
        for text in ["X-Request-ID: abc", "request_id=\"abc\"", r#"{"code":"busy","request_id":"abc"}"#] {
            assert_eq!(Pasted::parse(text), Some(Pasted::RequestId("abc".to_owned())), "{text}");
        }
        let parameters =
            [("client_id", "web"), ("scope", "a b")].map(|(name, value)| (name.into(), value.into()));
        let expected =
            Some(Pasted::Address { path: "/oauth2/authorize".to_owned(), parameters: parameters.into() });
        for text in [
            "</oauth2/authorize?client_id=web&amp;scope=a b#top>",
            "https://id.example/login?return_to=%2Foauth2%2Fauthorize%3Fclient_id%3Dweb%26scope%3Da%2Bb",
        ] {
            assert_eq!(Pasted::parse(text), expected, "{text}");
        }
        assert_eq!(Pasted::parse("it does not work"), None);
    }
}
