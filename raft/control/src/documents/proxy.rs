//! Forward auth: the sites that a reverse proxy protects with a client.

use super::declare::object;
use super::value::TextRule;
use crate::validate::{DocumentErrors, is_application_origin, is_below_localhost};

/// The path on a protected site at which a login returns.
pub const PROXY_CALLBACK_PATH: &str = "/_hellojohn/callback";

object! {
    /// The sites that a reverse proxy protects with a client.
    pub struct ClientProxy in "snake_case", patch ClientProxyPatch {
        /// The origins of the protected sites. Each uses https, or http on a loopback host.
        RecentLogin origins: Vec<String> [TextRule::Origin("https://app.example.com")] = Vec::new();
    }
}

impl ClientProxy {
    /// Whether the list has exactly this origin.
    pub fn protects(&self, origin: &str) -> bool {
        self.origins.iter().any(|listed| listed == origin)
    }

    /// Whether codes for this redirect URI go to a protected site.
    pub fn is_callback(&self, uri: &str) -> bool {
        uri.strip_suffix(PROXY_CALLBACK_PATH).is_some_and(|origin| self.protects(origin))
    }

    /// An origin receives codes and the cookie, so it needs what a redirect URI of a web site needs.
    pub(super) fn check_rules(&self, errors: &mut DocumentErrors) {
        for (index, origin) in self.origins.iter().enumerate() {
            let field = format!("proxy.origins[{index}]");
            if is_application_origin(origin) || origin.starts_with("http:") && !is_below_localhost(origin) {
                errors.web_url(&field, origin);
            }
        }
    }
}
