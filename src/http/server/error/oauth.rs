//! Errors of `/oauth2` and `/userinfo`, in the form of RFC 6749 §5.2 and RFC 6750 §3.

use axum::http::StatusCode;
use hellojohn_service::{Code, Error};
use serde::Serialize;

use crate::server::error::{area_of, status_from};

#[derive(Serialize)]
struct OAuthErrorBody<'a> {
    error: &'static str,
    error_description: &'a str,
}

/// Marks a response whose error has this form, although its route is a page.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ErrorForProgram;

/// Whether errors at `path` have this form, at the root or under `/t/{slug}`.
pub fn speaks_at(path: &str) -> bool {
    matches!(area_of(path), Some("oauth2" | "userinfo"))
}

/// The status and the RFC's error name for `code`.
pub fn error_of(code: Code) -> (StatusCode, &'static str) {
    let (status, name) = code.oauth();
    (status_from(status), name)
}

/// Whether `path` is one that clients call or send users to, below `/oauth2`. Their refusals are logged and counted
/// by client.
pub fn serves_clients(path: &str) -> bool {
    area_of(path) == Some("oauth2")
}

/// The JSON body for `error`.
pub fn body(error: &Error) -> Vec<u8> {
    let description = described(error);
    let body = OAuthErrorBody { error: error_of(error.code()).1, error_description: &description };
    // Strings only: serialisation cannot fail, and an empty body is the safe answer if it did.
    serde_json::to_vec(&body).unwrap_or_default()
}

/// The public text in the characters that an `error_description` may have (RFC 6749 §5.2).
pub fn described(error: &Error) -> String {
    printable(error.public_text())
}

/// The text with other characters replaced.
pub fn printable(text: &str) -> String {
    let allowed = |character: char| match character {
        '"' | '\\' => '\'',
        ' '..='~' => character,
        _ => '?',
    };
    text.chars().map(allowed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_oauth_prefixes_speak_this_dialect() {
        for yes in ["/oauth2/token", "/oauth2", "/userinfo", "/t/acme/oauth2/token", "/t/acme/userinfo"] {
            assert!(speaks_at(yes), "{yes}");
        }
        for no in ["/v1/admin/oauth2", "/oauth2x", "/t/oauth2", "/t/oauth2/x", "/", "", "/.well-known/x"] {
            assert!(!speaks_at(no), "{no}");
        }
    }
}
