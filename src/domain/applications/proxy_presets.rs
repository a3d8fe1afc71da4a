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
/// The same for lines that apply only to a client with `proxy.headers`.
const IF_HEADERS: &str = "<if-headers>\n";
/// A line with a placeholder that begins like this is printed once for each of these headers.
const HEADER: &str = "<header";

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
    /// `headers` has the names in the client's `proxy.headers`.
    pub fn steps(
        &self,
        origin: &str,
        client_id: &str,
        headers: &[&str],
        provider: &ProviderMetadata,
    ) -> Vec<(&'static str, String)> {
        let (Ok(site), Ok(check)) = (Url::parse(origin), Url::parse(&provider.endpoints)) else {
            return Vec::new();
        };
        let authority = &site[Position::BeforeHost..Position::AfterPort];
        let name = authority.replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
        let path = format!("/oauth2/site/{client_id}/{}/{authority}", site.scheme());
        let slug = check.path().rsplit('/').next().unwrap_or_default();
        let listed: Vec<String> = headers.iter().map(|header| format!(",{header}")).collect();
        // Many servers take any sign for a hyphen, so a caller's header of such a name must go too.
        let patterns: Vec<String> =
            headers.iter().map(|header| format!("|^(?i:{})$", header.replace('-', "[^a-zA-Z0-9]"))).collect();
        let values: [(&str, &str); 13] = [
            ("<comma-headers>", &listed.concat()),
            ("<or-headers>", &patterns.concat()),
            ("<name>", &format!("hellojohn-{name}")),
            ("<origin>", origin),
            ("<site-host>", site.host_str().unwrap_or_default()),
            ("<site-scheme>", site.scheme()),
            ("<site-authority>", authority),
            ("<scheme>", check.scheme()),
            ("<authority>", &check[Position::BeforeHost..Position::AfterPort]),
            ("<host>", check.host_str().unwrap_or_default()),
            ("<port>", &check.port_or_known_default().unwrap_or_default().to_string()),
            ("<path>", &format!("{}{path}", check.path())),
            // A call to the nodes themselves lacks the prefix of the public URL.
            ("<node-path>", &format!("/t/{slug}{path}")),
        ];
        let fill = |lines: &str| {
            let lines: String = format!("{lines}\n")
                .split(IF_HTTPS)
                .step_by(if check.scheme() == "https" { 1 } else { 2 })
                .collect();
            let lines = fill_headers(&lines, headers);
            values.iter().fold(lines.trim_end().to_owned(), |lines, (name, value)| lines.replace(name, value))
        };
        self.steps.iter().map(|step| (step.place, fill(step.lines))).collect()
    }
}

fn fill_headers(lines: &str, headers: &[&str]) -> String {
    let lines: String = lines.split(IF_HEADERS).step_by(if headers.is_empty() { 2 } else { 1 }).collect();
    let mut filled = String::new();
    for line in lines.split_inclusive('\n') {
        if !line.contains(HEADER) {
            filled.push_str(line);
            continue;
        }
        for (number, header) in headers.iter().enumerate() {
            let lower = header.to_ascii_lowercase();
            filled += &line
                .replace("<header>", header)
                .replace("<header-lower>", &lower)
                .replace("<header-variable>", &lower.replace('-', "_"))
                .replace("<header-number>", &number.to_string());
        }
    }
    filled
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
                let steps = preset.steps("https://wiki.example", "wiki", &[], &provider);
                let lines: String = steps.into_iter().map(|(_, lines)| lines).collect();
                assert!(
                    !lines.contains('<') && lines.contains("/t/acme/oauth2/site/wiki/https/wiki.example/"),
                    "{lines}"
                );
                assert_eq!(lines.contains("/auth/t/"), !lines.contains("the Service of"), "{lines}");
                // The others verify by default.
                let needs_roots =
                    scheme == "https" && matches!(preset.name, "nginx" | "envoy" | "envoy-ext-authz");
                assert_eq!(lines.contains("ca-certificates"), needs_roots, "{lines}");
            }
        }
    }

    #[test]
    fn the_proxy_presets_carry_websockets_and_uploads_and_keep_to_their_site() {
        let discovery = json!({"issuer": "", "userinfo_endpoint": "https://id.example/userinfo"});
        let provider = ProviderMetadata::new(&json!({"slug": "acme"}), &discovery).unwrap();
        for (name, part) in [
            ("nginx", "proxy_set_header Upgrade"),
            ("nginx", "client_max_body_size 0;"),
            ("nginx", "Host wiki.example:8443;"),
            ("envoy", "typed_per_filter_config"),
            ("envoy-ext-authz", "typed_per_filter_config"),
        ] {
            let preset = PROXY_PRESETS.iter().find(|preset| preset.name == name).unwrap();
            let steps = preset.steps("https://wiki.example:8443", "wiki", &[], &provider);
            assert!(steps.iter().any(|(_, lines)| lines.contains(part)), "{name}: {part}");
        }
    }

    #[test]
    fn each_part_of_a_kubernetes_recipe_begins_a_yaml_document() {
        for name in ["envoy-gateway", "istio", "ingress-nginx", "traefik-middleware"] {
            let preset = PROXY_PRESETS.iter().find(|preset| preset.name == name).unwrap();
            assert!(preset.steps.iter().all(|step| step.lines.starts_with("---\n")), "{name}");
        }
    }

    #[test]
    fn every_proxy_preset_replaces_each_configured_header() {
        let discovery = json!({"issuer": "", "userinfo_endpoint": "https://id.example/userinfo"});
        let provider = ProviderMetadata::new(&json!({"slug": "acme"}), &discovery).unwrap();
        for preset in PROXY_PRESETS.iter() {
            let steps = preset.steps("https://wiki.example", "wiki", &["X-Level", "X-Team"], &provider);
            let lines: String = steps.into_iter().map(|(_, lines)| lines).collect();
            let expected = match preset.name {
                "caddy" => ["request_header -X-Level\n", "copy_headers X-Team\n"],
                "envoy" => ["== \"x-level\" then", "replace(\"x-team\", answer[\"x-team\"]"],
                "nginx" => ["_header_0 $upstream_http_x_level;", "X-Team $hellojohn_header_1;"],
                "envoy-ext-authz" => ["|^(?i:X[^a-zA-Z0-9]Level)$", "- exact: x-team"],
                "envoy-gateway" | "istio" => ["- x-level\n", "- x-team"],
                "ingress-nginx" => ["Remote-Groups,X-Level", ",X-Team\""],
                _ => ["|^(?i:X[^a-zA-Z0-9]Level)$", "|^(?i:X[^a-zA-Z0-9]Team)$"],
            };
            assert!(!lines.contains('<') && expected.iter().all(|part| lines.contains(part)), "{lines}");
        }
    }
}
