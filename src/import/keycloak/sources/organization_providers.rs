//! The identity providers of organizations.
//!
//! Here such a provider reaches only its domains, and gives no role of the tenant. One whose users would lose a login or a
//! role by that, or gain a membership, stays a provider of the tenant.

use std::collections::{BTreeSet, HashMap};

use hellojohn_control::validate::DocumentErrors;
use serde_json::{Value, json};

use crate::keycloak::RealmConversion;
use crate::keycloak::export::{entries, find, is_on, is_on_or_absent, list, some_text, text, texts};
use crate::keycloak::organizations::{alias_of, domains_of, provisional_id};

/// The imported users who are not disabled, each by the index of their line.
#[derive(Default)]
pub(crate) struct EnabledRealmUsers {
    by_domain: HashMap<String, BTreeSet<usize>>,
    by_source: HashMap<String, BTreeSet<usize>>,
}

impl EnabledRealmUsers {
    pub(crate) fn of(lines: &[Value]) -> Self {
        let mut users = Self::default();
        for (index, line) in lines.iter().enumerate().filter(|(_, line)| line["status"].is_null()) {
            if let Some((_, domain)) = text(&line["email"]).rsplit_once('@') {
                users.by_domain.entry(domain.to_lowercase()).or_default().insert(index);
            }
            for link in list(&line["links"]) {
                users.by_source.entry(text(&link["source"]).to_owned()).or_default().insert(index);
            }
        }
        users
    }
}

impl RealmConversion<'_> {
    /// Returns the names of the providers that now belong to the organization.
    pub(crate) fn bind_providers(
        &mut self,
        organization: &Value,
        members: &[(usize, bool)],
        users: &EnabledRealmUsers,
    ) -> Vec<String> {
        let mut bound = Vec::new();
        for (alias, name) in self.providers_of(organization) {
            let exported = find(&self.realm["identityProviders"], "alias", alias).unwrap_or(&Value::Null);
            let (domains, unusable): (BTreeSet<String>, BTreeSet<String>) =
                provider_domains(organization, &exported["config"], &self.settings["socialProviders"][&name])
                    .into_iter()
                    .partition(|domain| is_domain(domain));
            for domain in unusable {
                self.note(
                    &format!("{alias}: {domain}"),
                    "Domains of organizations' providers are left out, because they have a wildcard or are invalid.",
                    "Add each domain to the provider's hostedDomains or trustedEmailDomains.",
                );
            }
            if let Some(obstacle) = self.find_obstacle(&name, &domains, members, users) {
                self.leave_provider_to_tenant(organization, &name, obstacle);
                continue;
            }
            let is_trusted = is_on(&exported["trustEmail"]);
            let provider = &mut self.settings["socialProviders"][&name];
            provider["organization"] = json!(provisional_id(alias_of(organization)));
            provider[if is_trusted { "trustedEmailDomains" } else { "hostedDomains" }] = json!(domains);
            self.note(
                &name,
                "Providers of organizations have no button, and a login there opens only their organization.",
                "Tell their users to enter their email address on the login page.",
            );
            if !is_trusted {
                self.note(
                    &name,
                    "Providers of organizations log in only users whose email address they call verified.",
                    "If a provider does not state that, rename its hostedDomains to trustedEmailDomains.",
                );
            }
            bound.push(name);
        }
        bound
    }

    pub(crate) fn disable_providers_of(&mut self, organization: &Value) {
        for (_, name) in self.providers_of(organization) {
            self.settings["socialProviders"][&name]["enabled"] = json!(false);
        }
    }

    /// Those that come along, each with its alias and its name in the tenant.
    fn providers_of<'o>(&self, organization: &'o Value) -> Vec<(&'o str, String)> {
        let aliases = list(&organization["identityProviders"]).map(|provider| text(&provider["alias"]));
        aliases.filter_map(|alias| Some((alias, self.providers.get(alias)?.name.clone()?))).collect()
    }

    fn find_obstacle(
        &self,
        name: &str,
        domains: &BTreeSet<String>,
        members: &[(usize, bool)],
        users: &EnabledRealmUsers,
    ) -> Option<&'static str> {
        let provider = &self.settings["socialProviders"][name];
        let linked = users.by_source.get(name).cloned().unwrap_or_default();
        let in_domains: BTreeSet<usize> =
            domains.iter().filter_map(|domain| users.by_domain.get(domain)).flatten().copied().collect();
        let active_members =
            members.iter().map(|(line, _)| line).filter(|line| self.result.users[**line]["status"].is_null());
        let has_other_users = active_members.chain(&in_domains).any(|line| !linked.contains(line));
        if domains.is_empty() {
            Some("they have no domain")
        } else if !linked.is_subset(&in_domains) {
            Some("they have users outside their domains")
        } else if !linked.is_subset(&members.iter().map(|(line, _)| *line).collect()) {
            // Here each login at the provider makes a member, so a removed one would return.
            Some("they have users who are no members")
        } else if entries(&provider["groupRoles"]).chain(entries(&provider["saml"]["groupRoles"])).count() > 0
        {
            Some("they give roles of the realm")
        } else if is_on(&provider["ssoOnly"]) && has_other_users {
            Some("their ssoOnly would lock out users with another login method")
        } else {
            None
        }
    }

    fn leave_provider_to_tenant(&mut self, organization: &Value, name: &str, obstacle: &str) {
        self.note(
            name,
            &format!("Providers belong to the tenant instead of their organization, because {obstacle}."),
            "They add no members, and work while the organization is disabled. Set their organization and domains if you can.",
        );
        // With registration, a customer's provider could create an account for an email address of any domain.
        if !is_on_or_absent(&organization["enabled"]) || is_on(&self.settings["selfRegistration"]) {
            self.settings["socialProviders"][name]["enabled"] = json!(false);
            self.note(
                name,
                "Identity providers are disabled, because their organization is disabled, or no longer limits their new users.",
                "Restrict them with hostedDomains, and enable them if their organization is enabled.",
            );
        }
    }
}

/// `converted` is the provider's document. Google's own list of domains is a further limit.
fn provider_domains(organization: &Value, config: &Value, converted: &Value) -> BTreeSet<String> {
    let chosen = some_text(&config["kc.org.domain"]).filter(|domain| *domain != "ANY");
    let mut domains: BTreeSet<String> = match chosen {
        Some(domain) => BTreeSet::from([domain.to_lowercase()]),
        None => domains_of(organization).map(str::to_lowercase).collect(),
    };
    for excluded in text(&config["kc.org.excluded.domains"]).split(',') {
        domains.remove(&excluded.trim().to_lowercase());
    }
    let hosted: Vec<&str> = texts(&converted["hostedDomains"]).collect();
    domains.retain(|domain| hosted.is_empty() || hosted.contains(&domain.as_str()));
    domains
}

fn is_domain(domain: &str) -> bool {
    let mut errors = DocumentErrors::default();
    errors.domain("domain", domain);
    errors.into_result().is_ok()
}
