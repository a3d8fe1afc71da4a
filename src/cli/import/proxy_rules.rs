//! The rule with which a reverse proxy passes a realm's URLs on. The node finds the tenant by `Host` and the path.

use hellojohn_control::Slug;
use percent_encoding::percent_decode_str;
use serde::Serialize;
use url::{Position, Url};

#[derive(Serialize)]
pub(super) struct KeycloakProxyRules {
    pub(super) nginx: String,
    pub(super) caddy: String,
}

impl KeycloakProxyRules {
    /// `passed_on` is the issuer, or Keycloak's whole origin. `installation` is the URL that hellojohn's endpoints begin with.
    pub(super) fn new(passed_on: &Url, installation: &str, slug: &Slug) -> Self {
        let path = passed_on.path().trim_end_matches('/');
        let path_start = installation.match_indices('/').nth(2).map_or(installation.len(), |(at, _)| at);
        let (origin, prefix) = installation.split_at(path_start);
        let fill = |template: &str| {
            let lines = template
                .split_inclusive('\n')
                .filter(|line| !prefix.is_empty() || !line.contains("<prefix>"));
            lines
                .collect::<String>()
                .replace("<realm>", path)
                .replace("<pattern>", &nginx_pattern(path))
                .replace("<host>", &passed_on[Position::BeforeHost..Position::AfterPort])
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

/// nginx compares the decoded path. The escapes keep a realm's name from being read as configuration.
fn nginx_pattern(path: &str) -> String {
    let escape = |byte: u8| {
        if byte.is_ascii_alphanumeric() || b"/_-".contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("\\x{byte:02x}")
        }
    };
    percent_decode_str(path).map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rule_has_the_host_of_the_realm_and_the_prefix_of_the_installation() {
        let issuer = Url::parse("https://sso.example:8443/auth/realms/My%20Shop").unwrap();
        let slug = Slug::parse("shop").unwrap();
        let rules = KeycloakProxyRules::new(&issuer, "https://id.example", &slug);
        assert!(rules.nginx.contains(r"location ~ ^/auth/realms/My\x20Shop(/|$) {"), "{}", rules.nginx);
        for rule in [rules.nginx, rules.caddy] {
            assert!(rule.contains("Host sso.example:8443") && !rule.contains("rewrite"), "{rule}");
        }
        let rules = KeycloakProxyRules::new(&issuer, "https://www.example/id", &slug);
        assert!(rules.nginx.contains(" /id$1 break;") && rules.caddy.contains("rewrite * /id{uri}"));
        let rules = KeycloakProxyRules::new(&issuer.join("/").unwrap(), "https://id.example", &slug);
        assert!(rules.nginx.contains("location ~ ^(/|$) {") && rules.caddy.contains("path  /*\n"));
    }
}
