//! `/openapi.json` describes every route (`structure`) and every answer of the other tests (`checked`).
//! `api::generated` sends the bodies that it describes as valid or invalid.

pub(crate) mod checked;
pub(crate) mod description;
pub(crate) mod instances;
pub(crate) mod released;
pub(crate) mod requests;
mod served;
mod structure;

/// Pages for people, at the root and below a tenant.
const PAGES: [&str; 18] = [
    "logged-out",
    "docs",
    "login",
    "code",
    "register",
    "mfa",
    "recover",
    "join",
    "password",
    "terms",
    "consent",
    "device",
    "impersonate",
    "account",
    "forgot",
    "verify-email",
    "reset",
    "error",
];

/// Whether the document leaves the path out: pages and their well-known URLs; OAuth, SAML and SCIM, which their standards describe; the
/// WebSocket and its script; and the route that stops a test server.
fn is_left_out(path: &str) -> bool {
    let segments: Vec<&str> = path.split('/').skip(1).collect();
    let is_page = match segments.as_slice() {
        [""] | ["t", _] | ["t", _, "pictures" | "saml" | "scim" | "setup", ..] | ["__dev", "shutdown"] => {
            true
        }
        [".well-known", "change-password" | "passkey-endpoints"] => true,
        [".well-known", "apple-app-site-association" | "assetlinks.json" | "webauthn"] => true,
        ["v1", "me", "events"] | ["client", "events.js"] => true,
        [page] | ["t", _, page] => PAGES.contains(page),
        ["account", _] | ["t", _, "account", _] | ["t", _, "login", "console"] => true,
        _ => false,
    };
    is_page || hellojohn_http::server::error::oauth::speaks_at(path)
}
