//! The realm's identity providers.

use std::collections::BTreeSet;

use hellojohn_crypto::x509::PinnedCertificate;
use hellojohn_domain::login::first_factor::FirstFactor;
use serde_json::{Value, json};

use crate::keycloak::export::{
    compact, find, is_demanded, is_on, is_on_or_absent, label, list, some_text, text,
};
use crate::keycloak::flows::FlowDemands;
use crate::keycloak::{RealmConversion, RealmSource};

impl RealmConversion<'_> {
    pub(crate) fn convert_providers(&mut self) {
        for provider in list(&self.realm["identityProviders"]) {
            let (alias, config) = (text(&provider["alias"]), &provider["config"]);
            let name = self.convert_provider(alias, provider);
            let managed_roles = self.convert_provider_mappers(provider, name.as_deref());
            self.providers
                .insert(alias, RealmSource { name, config, managed_roles, fixed_roles: BTreeSet::new() });
        }
    }

    /// A name for a provider or a directory that no other login method has.
    pub(super) fn free_source_name(&self, alias: &str) -> String {
        let plain = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
        let stem: String = alias.chars().map(plain).take(28).collect();
        let (mut name, mut number) = (stem.clone(), 1);
        while FirstFactor::provider(&name).is_none()
            || ["password", "passkey"].contains(&name.as_str())
            || ["socialProviders", "directories"].iter().any(|kind| self.settings[*kind].get(&name).is_some())
        {
            number += 1;
            name = format!("{stem}-{number}");
        }
        name
    }

    fn convert_provider(&mut self, alias: &str, provider: &Value) -> Option<String> {
        let Some(mut document) = protocol_fields(provider, self.issuer) else {
            self.note(
                alias,
                "Identity providers of this kind, or without an issuer or a certificate, are left out.",
                "Add them in the console. Their users must link them again.",
            );
            return None;
        };
        // Keycloak asks for a proof of the account before it links by email address.
        document["linkByEmail"] = json!(false);
        document["displayName"] = json!(label(&provider["displayName"]));
        document["ssoOnly"] = json!(self.is_only_login_method(alias).then_some(true));
        let (name, mut document) = (self.free_source_name(alias), compact(document));
        if !self.accepts_settings(alias, &json!({"socialProviders": {name.as_str(): document}})) {
            return None;
        }
        let mut is_enabled = is_on_or_absent(&provider["enabled"]);
        if document["kind"] != "saml" {
            if let Some(secret) =
                self.keep_secret(&format!("provider-{name}"), text(&provider["config"]["clientSecret"]))
            {
                document["clientSecret"] = secret;
            } else {
                is_enabled = false;
                self.note(
                    alias,
                    "Identity providers are disabled, because the export lacks their secret.",
                    "Set clientSecret, and enable them.",
                );
            }
        }
        if self.has_own_checks(provider) {
            is_enabled = false;
            self.note(
                alias,
                "Identity providers are disabled, because they only link, filter \
                 users, or have their own flows.",
                "Restrict them with hostedDomains or the clients' access, and enable them.",
            );
        }
        if requests_authn_context(&provider["config"]) {
            is_enabled = false;
            self.note(
                alias,
                "SAML providers are disabled, because Keycloak asked them for a login method, such as MFA.",
                "Require that method at the provider, and enable them.",
            );
        }
        self.note_saml_losses(alias, &provider["config"]);
        if document["kind"] == "saml" && document["saml"]["subjectAttribute"].is_null() {
            self.note(
                alias,
                "SAML providers are not asked for a NameID format. The users' links need the same NameID as before.",
                "Set the format at the provider.",
            );
        }
        if !is_enabled {
            document["enabled"] = json!(false);
        }
        self.note(
            &name,
            "Identity providers need a new redirect URI or ACS URL, and accept \
                 new users only with selfRegistration.",
            "Register the URL that the console shows at each provider.",
        );
        self.settings["socialProviders"][&name] = document;
        Some(name)
    }

    fn note_saml_losses(&mut self, alias: &str, config: &Value) {
        if some_text(&config["singleLogoutServiceUrl"]).is_some() {
            self.note(
                alias,
                "SAML providers lose their logout URL.",
                "Register hellojohn's metadata at the provider, then set saml.sloUrl.",
            );
        }
        if is_on(&config["forceAuthn"]) {
            self.note(
                alias,
                "SAML providers lose forceAuthn, so a session at the provider is enough to log in.",
                "Require a new login at the provider.",
            );
        }
    }

    fn has_own_checks(&self, provider: &Value) -> bool {
        let config = &provider["config"];
        let own = &provider["firstBrokerLoginFlowAlias"];
        let named = if some_text(own).is_some() { own } else { &self.realm["firstBrokerLoginFlow"] };
        let first_login = FlowDemands::of(self.realm, &self.roles, named, "first broker login");
        is_demanded(&provider["linkOnly"])
            || is_demanded(&config["filteredByClaim"])
            || text(&config["hostedDomain"]) == "*"
            || some_text(&provider["postBrokerLoginFlowAlias"]).is_some()
            || (self.settings["selfRegistration"] == true
                && !(first_login.is_open() && first_login.creates_users))
    }

    /// Whether its users had no way to a password. A reset must then not open an account that the provider has closed.
    fn is_only_login_method(&self, alias: &str) -> bool {
        !is_on(&self.realm["resetPasswordAllowed"])
            && list(&self.realm["users"])
                .filter(|user| find(&user["federatedIdentities"], "identityProvider", alias).is_some())
                .all(|user| find(&user["credentials"], "type", "password").is_none())
    }
}

/// Each of the two settings is a JSON list in a string.
fn requests_authn_context(config: &Value) -> bool {
    ["authnContextClassRefs", "authnContextDeclRefs"]
        .iter()
        .any(|field| text(&config[*field]).contains(char::is_alphanumeric))
}

/// `None` for a provider whose links would not fit here. For example, Keycloak knows Microsoft's users by another id than `sub`.
fn protocol_fields(provider: &Value, issuer: &str) -> Option<Value> {
    let config = &provider["config"];
    let client_id = text(&config["clientId"]);
    Some(match text(&provider["providerId"]) {
        "google" => {
            let domains = text(&config["hostedDomain"]).split(',').map(str::trim);
            let domains: BTreeSet<_> =
                domains.filter(|domain| !["", "*"].contains(domain)).map(str::to_lowercase).collect();
            json!({"kind": "google", "clientId": client_id, "hostedDomains": domains})
        }
        "github" => json!({"kind": "github", "clientId": client_id, "issuer": some_text(&config["baseUrl"])}),
        "oidc" | "keycloak-oidc" => {
            let scopes: BTreeSet<_> = text(&config["defaultScope"])
                .split_whitespace()
                .chain(["openid", "email", "profile"])
                .collect();
            let issuer = some_text(&config["issuer"])?;
            json!({"kind": "oidc", "clientId": client_id, "issuer": issuer, "scopes": scopes})
        }
        "saml" => {
            let mut certificates = String::new();
            for base64 in text(&config["signingCertificate"]).split(',') {
                certificates.extend(PinnedCertificate::read_all(base64)?.iter().map(PinnedCertificate::pem));
            }
            let has_attribute = text(&config["principalType"]).ends_with("ATTRIBUTE");
            let saml = compact(json!({
                "entityId": some_text(&config["idpEntityId"])?,
                "ssoUrl": text(&config["singleSignOnServiceUrl"]),
                "ssoBinding": is_on(&config["postBindingAuthnRequest"]).then_some("post"),
                "certificate": certificates,
                "subjectAttribute": has_attribute.then(|| text(&config["principalAttribute"])),
            }));
            json!({"kind": "saml", "clientId": some_text(&config["entityId"]).unwrap_or(issuer), "saml": saml})
        }
        _ => return None,
    })
}
