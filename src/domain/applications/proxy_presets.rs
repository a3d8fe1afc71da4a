//! Reverse proxies that protect a site by forward auth: the document of their client, and their configuration.

use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Map, Value, json};
use url::{Position, Url};

use super::files::{PROXY_FILES, load};
use super::{ProviderMetadata, Step};

/// The scopes of a proxy's client.
pub const PROXY_SCOPES: [&str; 3] = ["openid", "profile", "email"];

/// Stands before and after lines that apply only if hellojohn's URL is https.
const IF_HTTPS: &str = "<if-https>\n";

/// A reverse proxy that `--for` and the console know.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProxyPreset {
    /// What `--for` calls it.
    pub name: &'static str,
    pub title: &'static str,
    /// Each place in its configuration, with the lines.
    #[serde(skip)]
    steps: Vec<Step>,
}

pub static PROXY_PRESETS: LazyLock<Vec<ProxyPreset>> =
    LazyLock::new(|| load(PROXY_FILES, |preset, steps| ProxyPreset { steps, ..preset }));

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
            let lines: String = format!("{lines}\n")
                .split(IF_HTTPS)
                .step_by(if check.scheme() == "https" { 1 } else { 2 })
                .collect();
            values.iter().fold(lines.trim_end().to_owned(), |lines, (name, value)| lines.replace(name, value))
        };
        self.steps.iter().map(|step| (step.place, fill(step.lines))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lines_of_every_proxy_preset_are_complete_and_verify_certificates() {
        for scheme in ["http", "https"] {
            let discovery =
                json!({"issuer": "", "userinfo_endpoint": format!("{scheme}://id.example/auth/userinfo")});
            let provider = ProviderMetadata::new(&json!({"slug": "acme"}), &discovery).unwrap();
            for preset in PROXY_PRESETS.iter() {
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
