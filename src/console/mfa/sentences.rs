//! Says in sentences what a tenant, an application, an API or an organization demands of a login.

use std::time::Duration;

use hellojohn_api::operations::organizations::OrganizationBody;
use hellojohn_control::documents::{Client, LoginLevel, LoginRequirement, TenantApi, TenantSettings};
use hellojohn_domain::applications::client_kind::is_service;
use hellojohn_texts::{Language, duration, fill, text};
use serde::Serialize;
use serde_json::{Value, json};

use crate::audit::names::client_label;
use crate::frame::api::segment;
use crate::frame::visit::Visit;

/// A line of the page MFA, and the value `login_rule` of the template with that name.
#[derive(Serialize)]
pub(crate) struct RuleLine {
    /// Where its owners are in URLs, and the end of the name of their text. Empty for the tenant.
    kind: &'static str,
    name: String,
    /// The URL of its form.
    form: String,
    /// Empty if it demands nothing.
    pub(super) sentences: Vec<String>,
}

impl RuleLine {
    pub(super) fn of_tenant(visit: &Visit, settings: &TenantSettings) -> Self {
        let mut words = RuleWords::new(visit, "users");
        if let Some(logins) = &settings.logins {
            if logins.require_mfa {
                words.say("mfa", &[], "");
            }
            words.say_roles_need_mfa(&logins.two_factor_roles);
        }
        words.say_rule(settings.require.as_ref());
        let name = text(words.language, "console_mfa_everywhere").to_owned();
        Self { kind: "", name, form: "#editor".to_owned(), sentences: words.sentences }
    }

    pub(crate) fn of_client(visit: &Visit, client: &Client) -> Self {
        let mut words = RuleWords::new(visit, if is_service(client) { "requests" } else { "users" });
        if is_service(client) {
            // A service has no login, so only the networks concern it.
            words.say_networks(client.require.as_ref());
        } else {
            words.say_roles_need_mfa(&client.two_factor_roles);
            words.say_rule(client.require.as_ref());
        }
        words.into_line(visit, "applications", client.client_id.as_str(), client_label(client))
    }

    pub(crate) fn of_api(visit: &Visit, name: &str, api: &TenantApi) -> Self {
        let mut words = RuleWords::new(visit, "users");
        words.say_rule(api.require.as_ref());
        words.into_line(visit, "apis", name, api.display_name.as_deref().unwrap_or(name))
    }

    pub(crate) fn of_organization(visit: &Visit, organization: &OrganizationBody) -> Self {
        let mut words = RuleWords::new(visit, "members");
        words.say_rule(organization.require.as_ref());
        words.into_line(visit, "organizations", organization.slug.as_str(), &organization.name)
    }

    /// Its row in the table of rules. `place` is its position in the order by kind.
    pub(super) fn to_row(&self, visit: &Visit, place: usize) -> Value {
        let kind = match self.kind {
            "" => "console_nav_tenant".to_owned(),
            owners => format!("console_mfa_of_{owners}"),
        };
        json!({
            "place": place,
            "name": self.name,
            "kind": text(visit.requester.language, &kind),
            "rule": self.sentences.join(" "),
            "form": self.form,
        })
    }
}

struct RuleWords {
    language: Language,
    /// Whom the sentences are about, as the end of the names of two texts.
    about: &'static str,
    sentences: Vec<String>,
}

impl RuleWords {
    fn new(visit: &Visit, about: &'static str) -> Self {
        Self { language: visit.requester.language, about, sentences: Vec::new() }
    }

    fn say_roles_need_mfa(&mut self, roles: &[String]) {
        // Unlike in a rule, an empty list means nobody here.
        if !roles.is_empty() {
            self.say("mfa", roles, "");
        }
    }

    fn say_rule(&mut self, rule: Option<&LoginRequirement>) {
        let Some(rule) = rule else { return };
        match rule.level {
            LoginLevel::Mfa => self.say("mfa", &rule.roles, ""),
            LoginLevel::Passkey => self.say("passkey", &rule.roles, ""),
            LoginLevel::Any if rule.mfa_outside_networks.is_empty() => {}
            LoginLevel::Any => self.say("outside", &rule.roles, &rule.mfa_outside_networks.join(", ")),
        }
        self.say_networks(Some(rule));
        if let Some(seconds) = rule.max_age_seconds {
            let age = duration(self.language, Duration::from_secs(seconds.into()));
            self.say("age", &rule.roles, &age);
        }
    }

    fn say_networks(&mut self, rule: Option<&LoginRequirement>) {
        if let Some(rule) = rule.filter(|rule| !rule.networks.is_empty()) {
            self.say("networks", &rule.roles, &rule.networks.join(", "));
        }
    }

    /// Adds the text `console_mfa_rule_DEMAND` about the holders of any of these roles, or about all.
    fn say(&mut self, demand: &str, roles: &[String], value: &str) {
        let (language, share) = (self.language, if roles.is_empty() { "all" } else { "some" });
        let roles = roles.iter().map(|role| label_role(language, role)).collect::<Vec<_>>().join(", ");
        let who = fill(language, &format!("console_mfa_{share}_{}", self.about), &[("roles", &roles)]);
        let sentence =
            fill(language, &format!("console_mfa_rule_{demand}"), &[("who", &who), ("value", value)]);
        if !self.sentences.contains(&sentence) {
            self.sentences.push(sentence);
        }
    }

    fn into_line(self, visit: &Visit, kind: &'static str, id: &str, name: &str) -> RuleLine {
        let form = visit.tenant_page(&format!("/mfa/{kind}/{}", segment(id)));
        RuleLine { kind, name: name.to_owned(), form, sentences: self.sentences }
    }
}

/// The console shows `sys:` roles by name.
fn label_role(language: Language, role: &str) -> &str {
    let label = |name: &str| text(language, &format!("console_sys_role_{}", name.replace('-', "_")));
    role.strip_prefix("sys:").map(label).filter(|label| !label.is_empty()).unwrap_or(role)
}
