//! Reverse proxies that protect a site by forward auth: the document of their client, and their configuration.

use serde_json::{Map, Value, json};
use url::{Position, Url};

use super::ProviderMetadata;

/// The scopes of a proxy's client.
pub const PROXY_SCOPES: [&str; 3] = ["openid", "profile", "email"];

/// Stands before and after lines that apply only if hellojohn's URL is https.
const IF_HTTPS: &str = "<if-https>\n";

/// A reverse proxy that `--for` and the console know.
#[derive(Debug)]
pub struct ProxyPreset {
    /// What `--for` calls it.
    pub name: &'static str,
    pub title: &'static str,
    /// Each place in its configuration, with the lines.
    steps: &'static [(&'static str, &'static str)],
}

pub static PROXY_PRESETS: [ProxyPreset; 4] = [
    ProxyPreset {
        name: "traefik",
        title: "Traefik",
        steps: &[("Traefik's dynamic configuration", include_str!("traefik.txt"))],
    },
    ProxyPreset { name: "caddy", title: "Caddy", steps: &[("the Caddyfile", include_str!("caddy.txt"))] },
    ProxyPreset {
        name: "nginx",
        title: "nginx",
        steps: &[
            ("nginx's http block", include_str!("nginx_upstream.txt")),
            ("the site's server block", include_str!("nginx_locations.txt")),
        ],
    },
    // Not `ext_authz`, which asks with the caller's method and host. A CORS preflight would get 200 from any node.
    ProxyPreset {
        name: "envoy",
        title: "Envoy",
        steps: &[
            ("the site's http_filters, before the router", include_str!("envoy_filter.txt")),
            ("Envoy's clusters", include_str!("envoy_cluster.txt")),
        ],
    },
];

/// The fields of a new client that protects this origin.
pub fn proxy_client(origin: &str) -> Map<String, Value> {
    let fields = [
        ("proxy", json!({"origins": [origin]})),
        ("scopes", json!(PROXY_SCOPES)),
        ("grant_types", json!(["authorization_code"])),
        ("first_party", json!(true)),
    ];
    fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

impl ProxyPreset {
    /// Each place in the proxy's configuration, with the lines that protect `origin`. Empty if that is no URL.
    pub fn steps(
        &self,
        origin: &str,
        client_id: &str,
        provider: &ProviderMetadata,
    ) -> Vec<(&'static str, String)> {
        let check = format!("{}/oauth2/proxy/{client_id}", provider.endpoints);
        let (Ok(site), Ok(check)) = (Url::parse(origin), Url::parse(&check)) else { return Vec::new() };
        let name = site[Position::BeforeHost..Position::AfterPort]
            .replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
        let values: [(&str, &str); 8] = [
            ("<name>", &format!("hellojohn-{name}")),
            ("<origin>", origin),
            ("<site-host>", site.host_str().unwrap_or_default()),
            ("<scheme>", check.scheme()),
            ("<authority>", &check[Position::BeforeHost..Position::AfterPort]),
            ("<host>", check.host_str().unwrap_or_default()),
            ("<port>", &check.port_or_known_default().unwrap_or_default().to_string()),
            ("<path>", check.path()),
        ];
        let fill = |lines: &str| {
            let lines: String =
                lines.split(IF_HTTPS).step_by(if check.scheme() == "https" { 1 } else { 2 }).collect();
            values.iter().fold(lines.trim_end().to_owned(), |lines, (name, value)| lines.replace(name, value))
        };
        self.steps.iter().map(|&(place, lines)| (place, fill(lines))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lines_of_every_proxy_are_complete_and_verify_certificates() {
        for scheme in ["http", "https"] {
            let discovery =
                json!({"issuer": "", "userinfo_endpoint": format!("{scheme}://id.example/auth/userinfo")});
            let provider = ProviderMetadata::new(&json!({"slug": "acme"}), &discovery).unwrap();
            for preset in &PROXY_PRESETS {
                let steps = preset.steps("https://wiki.example", "wiki", &provider);
                let lines: String = steps.into_iter().map(|(_, lines)| lines).collect();
                assert!(!lines.contains('<') && lines.contains("/auth/t/acme/oauth2/proxy/wiki"), "{lines}");
                // The others verify by default.
                let needs_roots = scheme == "https" && matches!(preset.name, "nginx" | "envoy");
                assert_eq!(lines.contains("ca-certificates"), needs_roots, "{lines}");
            }
        }
    }
}
