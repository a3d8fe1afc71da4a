//! A client's redirect URIs, origins and other URLs.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use url::Url;

use crate::keycloak::export::{is_on, some_text, text, texts};
use crate::keycloak::{RealmConversion, check_client};

impl RealmConversion<'_> {
    pub(super) fn convert_urls(&mut self, id: &str, client: &Value, document: &mut Value) {
        let attributes = &client["attributes"];
        let absolute = |url: &str| absolute_url(client, url);
        let redirects: Vec<String> = texts(&client["redirectUris"]).map(absolute).collect();
        // `+` stands for the redirect URIs.
        let after_logout: Vec<String> = some_text(&attributes["post.logout.redirect.uris"])
            .unwrap_or("+")
            .split("##")
            .flat_map(|url| if url == "+" { redirects.clone() } else { vec![absolute(url)] })
            .collect();
        self.convert_redirects(client, "redirect_uris", &redirects, document);
        self.convert_redirects(client, "post_logout_redirect_uris", &after_logout, document);

        let mut origins: BTreeSet<String> = texts(&client["webOrigins"]).map(absolute).collect();
        // Of all origins, those of the redirect URIs are kept.
        if origins.remove("+") || origins.contains("*") {
            let urls = redirects.iter().filter_map(|url| Url::parse(url.trim_end_matches('*')).ok());
            let of_redirects = urls.map(|url| url.origin()).filter(url::Origin::is_tuple);
            origins.extend(of_redirects.map(|origin| origin.ascii_serialization()));
        }
        origins.retain(|origin| {
            !origin.is_empty() && self.accepts_url(id, origin, json!({"allowed_origins": [origin]}))
        });
        if !origins.is_empty() {
            document["allowed_origins"] = json!(origins);
        }

        for (field, value) in [
            ("client_uri", &client["baseUrl"]),
            ("backchannel_logout_uri", &attributes["backchannel.logout.url"]),
            ("logo_uri", &attributes["logoUri"]),
            ("policy_uri", &attributes["policyUri"]),
            ("tos_uri", &attributes["tosUri"]),
        ] {
            if let Some(url) = some_text(value).map(absolute)
                && self.accepts_url(id, &url, json!({field: url}))
            {
                document[field] = json!(url);
            }
        }
    }

    fn convert_redirects(&mut self, client: &Value, field: &str, urls: &[String], document: &mut Value) {
        let id = text(&client["clientId"]);
        let (mut exact, mut patterns) = (BTreeSet::new(), BTreeSet::new());
        for url in urls.iter().filter(|url| !matches!(url.as_str(), "" | "-")) {
            let start = url.trim_end_matches('*');
            if check_client(json!({field: [start]})).is_ok() {
                exact.insert(start);
                if start == url.as_str() {
                    continue;
                }
            }
            let pattern = pattern_of(url, is_on(&client["publicClient"]));
            if !self.accepts_url(id, url, json!({"exceptions": {field: [pattern]}})) {
                continue;
            }
            let subject = format!("{id}: {url}");
            if self.compatible {
                patterns.insert(pattern);
                self.note(
                    &subject,
                    "Redirect URIs with a wildcard or an application's own scheme are kept as exceptions.",
                    "Replace each wildcard by the application's exact URIs when you know them.",
                );
            } else {
                self.note(
                    &subject,
                    "Redirect URIs lose their wildcard, or are left out for their scheme.",
                    "Pass --compatible to keep them, or add the application's exact URIs to the client's file.",
                );
            }
        }
        if !exact.is_empty() {
            document[field] = json!(exact);
        }
        if !patterns.is_empty() {
            document["exceptions"][field] = json!(patterns);
        }
    }

    /// Whether a node takes the URL in these fields of a client. Otherwise it is reported.
    pub(super) fn accepts_url(&mut self, client: &str, url: &str, fields: Value) -> bool {
        let is_valid = check_client(fields).is_ok();
        if !is_valid {
            self.note(
                &format!("{client}: {url}"),
                "URLs are left out, because they are relative, match any host or port, or use http on another host.",
                "Add exact https URLs to the client's file.",
            );
        }
        is_valid
    }
}

/// Whether a redirect URI comes along, at least as an exception.
pub(super) fn has_usable_redirect(client: &Value) -> bool {
    texts(&client["redirectUris"]).map(|url| absolute_url(client, url)).any(|url| {
        let pattern = pattern_of(&url, is_on(&client["publicClient"]));
        check_client(json!({"redirect_uris": [url.trim_end_matches('*')]})).is_ok()
            || check_client(json!({"exceptions": {"redirect_uris": [pattern]}})).is_ok()
    })
}

pub(super) fn absolute_url(client: &Value, url: &str) -> String {
    let root = if url.starts_with('/') { text(&client["rootUrl"]).trim_end_matches('/') } else { "" };
    format!("{root}{url}")
}

/// Keycloak compares the text before the wildcard, so `https://app*` also matches other hosts. Here it means one origin.
fn pattern_of(url: &str, is_public: bool) -> String {
    let origin = url.strip_suffix('*').filter(|start| {
        start
            .split_once("://")
            .is_some_and(|(_, authority)| !authority.is_empty() && !authority.contains('/'))
    });
    let Some(origin) = origin else { return url.to_owned() };
    // Only a public client on a loopback host may choose its port (RFC 8252 §7.3).
    let any_port = origin.strip_suffix(':').filter(|_| is_public && origin.starts_with("http://"));
    format!("{}/*", any_port.unwrap_or(origin))
}
