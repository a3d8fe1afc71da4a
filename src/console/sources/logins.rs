//! Login methods: a switch for each method and provider, the other connections, and who may register.

use hellojohn_control::documents::{SocialKind, Tenant, TenantSettings};
use hellojohn_control::{TenantEntry, field};
use hellojohn_domain::control_plane::config_warnings::find_warnings;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_texts::text;
use serde::Serialize;
use serde_json::json;

use super::connections::{describe_own, free_name};
use super::offers::{is_sent, posted_values};
use super::provider_presets::{PRESETS, provider_label};
use crate::Shown;
use crate::applications::pages::shown_tenant;
use crate::frame::visit::{Visit, go_to};
use crate::tenants::setting_places::editor_for;

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WhoRegisters {
    Nobody,
    Domains,
    Anybody,
}

impl WhoRegisters {
    pub(crate) fn of(settings: &TenantSettings) -> Self {
        match (settings.self_registration, settings.registration_domains.is_empty()) {
            (false, _) => Self::Nobody,
            (true, false) => Self::Domains,
            (true, true) => Self::Anybody,
        }
    }
}

/// A provider that has a button on the login page.
#[derive(Serialize)]
struct ProviderSwitch<'a> {
    name: &'a str,
    label: &'a str,
    kind: SocialKind,
    /// How many applications offer it.
    applications: usize,
    is_enabled: bool,
    is_ticked: bool,
}

pub(crate) async fn edit(visit: Visit) -> Shown {
    let editor = editor_for(&visit, "/logins").only_if(
        &["settings.registrationDomains"],
        "settings.selfRegistration",
        &["true"],
    );
    let mut problem = None;
    if visit.is_post() {
        let mut patch = editor.patch();
        for name in [posted_values(&visit, "provider"), posted_values(&visit, "was.provider")].concat() {
            if let Some(is_on) = switched(&visit, name) {
                field!(Tenant.settings.social_providers[name].enabled).set(&mut patch, json!(is_on));
            }
        }
        match editor.save_tenant(patch).await {
            Ok(_) => return go_to(&visit.tenant_page("/logins?done=saved")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let entry = visit.read_tenant().await?;
    let (tenant, settings) = (shown_tenant(&entry), &entry.tenant.settings);
    let values = json!({
        "form": editor.view(&tenant, entry.tenant.revision, problem.as_ref()),
        "providers": provider_switches(&visit, &entry),
        // The name is needed before the form opens, because it is part of the redirect URI.
        "tiles": PRESETS.iter().map(|preset| (preset, free_name(settings, preset.name))).collect::<Vec<_>>(),
        "connections": describe_own(&visit, settings),
        "registration": WhoRegisters::of(settings),
        "login_page": format!("{}/t/{}/login", visit.public_url(), visit.slug),
        "warnings": find_warnings(&tenant, None),
    });
    visit.show_again("logins", values, problem.as_ref())
}

/// The position of a provider's switch, if the visitor has moved it.
fn switched(visit: &Visit, name: &str) -> Option<bool> {
    let [is_on, was_on] = ["provider", "was.provider"].map(|field| is_sent(visit, field, name));
    (is_on != was_on).then_some(is_on)
}

fn provider_switches<'a>(visit: &Visit, entry: &'a TenantEntry) -> Vec<ProviderSwitch<'a>> {
    let with_button =
        entry.tenant.settings.social_providers.iter().filter(|(_, provider)| provider.has_button());
    with_button
        .map(|(name, provider)| ProviderSwitch {
            name,
            label: provider_label(name, provider),
            kind: provider.kind,
            applications: entry.clients.values().filter(|client| client.providers.contains(name)).count(),
            is_enabled: provider.enabled,
            is_ticked: switched(visit, name).unwrap_or(provider.enabled),
        })
        .collect()
}

/// The names and labels of the login methods that an application can list.
pub(crate) fn method_choices(visit: &Visit, entry: &TenantEntry) -> Vec<(String, String)> {
    let (settings, mut choices) = (&entry.tenant.settings, Vec::new());
    for own in [FirstFactor::Password, FirstFactor::Passkey, FirstFactor::MailCode] {
        let label = text(visit.requester.language, &format!("console_logins_method_{}", own.name()));
        choices.push((own.name().to_owned(), label.to_owned()));
    }
    for (name, provider) in &settings.social_providers {
        choices.push((name.clone(), provider_label(name, provider).to_owned()));
    }
    choices.extend(settings.directories.keys().map(|name| (name.clone(), name.clone())));
    // The installation's Google is in no tenant's settings.
    for method in visit.app().login_service.login_methods(entry, None) {
        if choices.iter().all(|(name, _)| *name != method.name) {
            choices.push((method.name, method.label));
        }
    }
    choices
}
