//! The rules with which a reverse proxy serves a realm's URLs from its tenant.
//!
//! Browsers are redirected, because cookies and pages belong to hellojohn's host. Calls of applications are passed on,
//! because many follow no redirect, or drop their credentials at one.

use hellojohn_control::Slug;
use serde::Serialize;
use url::Url;

#[derive(Serialize)]
pub(super) struct KeycloakProxyRules {
    pub(super) nginx: String,
    pub(super) caddy: String,
}

impl KeycloakProxyRules {
    /// `installation` is the URL that hellojohn's endpoints begin with.
    pub(super) fn new(issuer: &Url, installation: &str, slug: &Slug) -> Self {
        let path_start = installation.match_indices('/').nth(2).map_or(installation.len(), |(at, _)| at);
        let (origin, prefix) = installation.split_at(path_start);
        let fill = |template: &str| {
            template
                .replace("<realm>", issuer.path())
                .replace("<origin>", origin)
                .replace("<prefix>", prefix)
                .replace("<slug>", slug.as_str())
        };
        Self {
            nginx: fill(include_str!("keycloak.nginx.conf")),
            caddy: fill(include_str!("keycloak.Caddyfile")),
        }
    }
}
