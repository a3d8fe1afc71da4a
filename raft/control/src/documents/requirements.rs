//! Login rules, and the lifetimes of browser sessions.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::TenantSettings;
use super::declaration::declare::object;
use super::declaration::value::{TextRule, choices};
use crate::Network;
use crate::validate::DocumentErrors;

const DAY: u32 = 86_400;

/// How strong a login must be.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginLevel {
    /// Every login method is enough.
    Any,
    /// Two factors.
    Mfa,
    /// A passkey, alone or as the second factor.
    Passkey,
}

choices! {
    LoginLevel { Any, Mfa, Passkey }
}

object! {
    /// A login rule. The rules of the tenant, the client and the requested APIs must all hold.
    pub struct LoginRequirement in "camelCase", patch LoginRequirementPatch {
        /// How strong the login must be. A passkey counts alone and as the second factor. Default: `any`.
        RecentLogin level: LoginLevel = LoginLevel::Any;
        /// The maximum age of the login, in seconds. Tokens expire by then, and no request can extend it. Default: no limit.
        RecentLogin max_age_seconds / "maxAgeSeconds": Option<u32> [60..=365 * DAY] = None;
        /// The only networks or IP addresses from which access is allowed. Default: all.
        RecentLogin networks: Vec<String> [TextRule::Network("192.0.2.0/24")] = Vec::new();
        /// If this list has an entry, users outside these networks need MFA.
        RecentLogin mfa_outside_networks / "mfaOutsideNetworks": Vec<String>
            [TextRule::Network("192.0.2.0/24")] = Vec::new();
        /// The groups or roles whose users the rule concerns. Default: all users.
        RecentLogin roles: Vec<String> [TextRule::Short("finance")] = Vec::new();
    }
}

object! {
    /// The lifetimes of browser sessions that differ from the node's configuration.
    pub struct SessionLifetimes in "camelCase", patch SessionLifetimesPatch {
        /// The lifetime of a new browser session, in seconds. Default: the node's setting.
        RecentLogin lifetime_seconds / "lifetimeSeconds": Option<u32> [300..=30 * DAY] = None;
        /// The time without use after which a browser session is refused, in seconds. Default: no limit.
        RecentLogin idle_seconds / "idleSeconds": Option<u32> [300..=365 * DAY] = None;
        /// The lifetime of the session of a user who chooses to stay logged in, in seconds. 0 hides the checkbox.
        /// Default: 0 if `lifetimeSeconds` is set, and otherwise the node's setting.
        RecentLogin stay_seconds / "staySeconds": Option<u32> [0..=365 * DAY] = None;
    }
}

impl LoginRequirement {
    /// The rule with the patch merged in, without a check of the result.
    #[must_use]
    pub fn merged(mut self, patch: &LoginRequirementPatch) -> Self {
        self.merge(patch);
        self
    }

    /// Whether the rule applies to a holder of roles.
    pub fn concerns(&self, holds: impl Fn(&String) -> bool) -> bool {
        self.roles.is_empty() || self.roles.iter().any(holds)
    }

    /// Whether `networks` allows the IP address. An unknown one is in no network.
    pub fn allows_ip(&self, ip: Option<IpAddr>) -> bool {
        is_within(&self.networks, ip)
    }

    /// Whether `mfa_outside_networks` asks for two factors at this IP address. An unknown one is in no network.
    pub fn needs_mfa_at(&self, ip: Option<IpAddr>) -> bool {
        !is_within(&self.mfa_outside_networks, ip)
    }
}

/// An empty list limits nothing.
fn is_within(networks: &[String], ip: Option<IpAddr>) -> bool {
    let mut parsed = networks.iter().filter_map(|text| Network::parse(text.trim()));
    networks.is_empty() || ip.is_some_and(|ip| parsed.any(|network| network.contains(ip)))
}

impl SessionLifetimes {
    /// `None` if the node's setting applies. A checkbox must not lift a lifetime that the tenant has chosen.
    pub fn stay_seconds_in_force(&self) -> Option<u32> {
        self.stay_seconds.or(self.lifetime_seconds.map(|_| 0))
    }
}

impl TenantSettings {
    /// No user could meet a rule that needs a passkey while passkeys are off.
    pub(crate) fn is_unmeetable(&self, rule: Option<&LoginRequirement>) -> bool {
        rule.is_some_and(|rule| rule.level == LoginLevel::Passkey) && self.passkey_domain().is_none()
    }

    /// `field` is the path of the rule.
    pub(crate) fn check_requirement(
        &self,
        field: &str,
        rule: Option<&LoginRequirement>,
        errors: &mut DocumentErrors,
    ) {
        if self.is_unmeetable(rule) {
            let message =
                "a passkey is required while passkeys are off: switch them on, or choose another level";
            errors.add(format!("{field}.level"), "invalid_value", message);
        }
    }

    pub(super) fn check_requirements(&self, errors: &mut DocumentErrors) {
        self.check_requirement("settings.require", self.require.as_ref(), errors);
        for (name, api) in &self.apis {
            self.check_requirement(&format!("settings.apis.{name}.require"), api.require.as_ref(), errors);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_ip_address_is_in_no_network() {
        let networks = vec!["0.0.0.0/0".to_owned(), " 2001:db8::/32 ".to_owned()];
        let open = LoginRequirement::default();
        let rule =
            LoginRequirement { networks: networks.clone(), mfa_outside_networks: networks, ..open.clone() };
        for (ip, is_inside) in
            [("192.0.2.1", true), ("2001:db8::1", true), ("::1", false), ("unknown", false)]
        {
            let ip = ip.parse().ok();
            assert_eq!((rule.allows_ip(ip), rule.needs_mfa_at(ip)), (is_inside, !is_inside), "{ip:?}");
            assert!(open.allows_ip(ip) && !open.needs_mfa_at(ip));
        }
    }
}
