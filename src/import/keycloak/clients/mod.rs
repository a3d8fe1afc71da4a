//! The realm's clients: their secrets, grants, tokens and login rules.

mod audiences;
mod claims;
pub(super) mod mappers;
mod password_grant;
pub(super) mod saml;
mod saml_attributes;
mod service_accounts;
mod urls;

use hellojohn_control::{ClientId, limits};
use hellojohn_domain::applications::client_secret::{check_client_secret, check_short_client_secret};
use serde_json::{Value, json};

use self::password_grant::needs_password_grant;
use self::saml::is_saml;
use super::export::{
    compact, is_demanded, is_on, is_on_or_absent, label, list, positive, some_text, text, texts,
};
use super::flows::FlowDemands;
use super::placeholders::is_real_secret;
use super::{RealmConversion, check_client};

/// Keycloak's own pages and APIs.
pub(super) const BUILT_IN_CLIENTS: [&str; 7] = [
    "_system",
    "account",
    "account-console",
    "admin-cli",
    "broker",
    "realm-management",
    "security-admin-console",
];

/// Switches of a client, as JSON pointers, each with its loss and the remedy.
const LEFT_OUT: [(&str, &str, &str); 5] = [
    ("/implicitFlowEnabled", "Clients lose the implicit flow.", "Use the code flow."),
    (
        "/authorizationServicesEnabled",
        "Clients lose their authorization services.",
        "Give permissions to roles.",
    ),
    ("/frontchannelLogout", "Clients lose front-channel logout.", "Set backchannel_logout_uri."),
    ("/attributes/oidc.ciba.grant.enabled", "Clients lose CIBA.", "Use the code flow."),
    (
        "/attributes/standard.token.exchange.enabled",
        "Clients lose token exchange.",
        "List the client in the clients of its API, and give it the grant token_exchange.",
    ),
];

/// Attributes by which a client demands that tokens or userinfo are encrypted.
const ENCRYPTIONS: [&str; 2] = ["id.token.encrypted.response.alg", "user.info.encrypted.response.alg"];

/// Limits of a client's sessions: the client's attribute, and the realm's default for it.
const MAX_LIFESPAN: (&str, &str) = ("client.session.max.lifespan", "clientSessionMaxLifespan");
const MAX_OFFLINE_LIFESPAN: (&str, &str) =
    ("client.offline.session.max.lifespan", "clientOfflineSessionMaxLifespan");
const IDLE_TIMEOUTS: [(&str, &str); 2] = [
    ("client.session.idle.timeout", "clientSessionIdleTimeout"),
    ("client.offline.session.idle.timeout", "clientOfflineSessionIdleTimeout"),
];

impl<'a> RealmConversion<'a> {
    pub(super) fn convert_clients(&mut self) {
        for client in list(&self.realm["clients"]).filter(|client| !is_saml(client)) {
            let id = text(&client["clientId"]);
            if BUILT_IN_CLIENTS.contains(&id) {
                self.note(
                    id,
                    "Keycloak's own clients are left out.",
                    "Use hellojohn's account pages, console and API.",
                );
            } else if some_text(&client["protocol"]).is_some_and(|protocol| protocol != "openid-connect") {
                self.note(
                    id,
                    "Clients of other protocols than OpenID Connect and SAML, such as Docker's, are left out.",
                    "Let the application use one of the two.",
                );
            } else if ClientId::parse(id).is_err() {
                self.note(
                    id,
                    "Clients are left out for their ID.",
                    "Rename them in Keycloak, with letters, digits and ._~- only.",
                );
            } else {
                self.convert_client(id, client);
            }
        }
        self.add_audience_clients();
    }

    fn convert_client(&mut self, id: &str, client: &'a Value) {
        let (attributes, is_public) = (&client["attributes"], is_on(&client["publicClient"]));
        let has_pkce = some_text(&attributes["pkce.code.challenge.method"]).is_some();
        let mut document = compact(json!({
            "name": label(&client["name"]),
            "client_type": (!is_public).then_some("confidential"),
            "enabled": (!is_on_or_absent(&client["enabled"])).then_some(false),
            "require_pkce": has_pkce.then_some(true),
            "require_verified_email": is_demanded(&self.realm["verifyEmail"]).then_some(true),
            "require_dpop": is_demanded(&attributes["dpop.bound.access.tokens"]).then_some(true),
            "keycloak_profile": true,
            "response_modes": ["query", "form_post", "fragment"],
        }));
        let consent = if is_demanded(&client["consentRequired"]) { "require_consent" } else { "first_party" };
        document[consent] = json!(true);
        let mapped = self.convert_scopes(client, &mut document);
        let has_password_grant = self.keeps_password_grant(id, client);
        let mut grants = user_grants(client, has_password_grant);
        if self.convert_service_account(client, &mapped, &mut document) {
            grants.push("client_credentials");
        }
        document["grant_types"] = json!(grants);
        self.convert_lifetimes(id, client, &mut document);
        self.convert_signatures(id, attributes, &mut document);
        if uses_browser(client) {
            self.convert_urls(id, client, &mut document);
            self.convert_login_rules(id, client, &mut document);
        } else if has_password_grant {
            self.allow_only_passwords(id, client, &mut document);
        } else {
            close_logins(&mut document);
        }
        if has_password_grant {
            document["exceptions"]["password_grant"] = json!(true);
        }
        if is_public && !has_pkce && has_code_flow(client) {
            self.note(id, "Public clients must use PKCE.", "Switch on S256 in the application.");
        }
        for (pointer, problem, remedy) in LEFT_OUT {
            if client.pointer(pointer).is_some_and(is_on) {
                self.note(id, problem, remedy);
            }
        }
        self.disable_for_demands(id, attributes, &mut document);
        if let Err(fault) = check_client(document.clone()) {
            self.note(id, &format!("Clients are left out: {fault}."), "Add them in the console.");
            return;
        }
        if !is_public {
            self.convert_secret(id, client, has_password_grant || !grants.is_empty(), &mut document);
        }
        self.add_client(id, document);
    }

    pub(super) fn add_client(&mut self, id: &str, document: Value) {
        if let Value::Object(fields) = document {
            self.result.clients.insert(id.to_owned(), fields);
        }
    }

    fn disable_for_demands(&mut self, id: &str, attributes: &Value, document: &mut Value) {
        let needs_request_object =
            !matches!(text(&attributes["request.object.required"]), "" | "not required");
        let needs_proof = is_demanded(&attributes["tls.client.certificate.bound.access.tokens"]);
        let needs_push = is_demanded(&attributes["require.pushed.authorization.requests"]);
        let needs_encryption = ENCRYPTIONS.iter().any(|name| some_text(&attributes[*name]).is_some());
        let do_without = "Enable them if they can do without.";
        for (is_needed, demand, remedy) in [
            (needs_proof || needs_request_object, "mutual TLS or request objects", do_without),
            (needs_encryption, "encrypted ID tokens or userinfo", do_without),
            (
                needs_push,
                "PAR",
                "Set settings.pushedRequests and their require_pushed_requests, and enable them.",
            ),
        ] {
            if is_needed {
                document["enabled"] = json!(false);
                self.note(id, &format!("Clients are disabled, because they require {demand}."), remedy);
            }
        }
    }

    fn convert_secret(&mut self, id: &str, client: &Value, gets_tokens: bool, document: &mut Value) {
        // A client with another authenticator can still have a secret, which Keycloak refuses.
        let secret = some_text(&client["secret"]).filter(|secret| {
            matches!(text(&client["clientAuthenticatorType"]), "" | "client-secret")
                && positive(&client["attributes"]["client.secret.expiration.time"]).is_none()
                && is_real_secret(secret)
        });
        let is_strong = secret.is_some_and(|secret| check_client_secret(secret).is_ok());
        let is_short = !is_strong && secret.is_some_and(|secret| check_short_client_secret(secret).is_ok());
        let usable = secret.filter(|_| is_strong || (is_short && self.compatible));
        if let Some(reference) = usable.and_then(|secret| self.keep_secret(&format!("client-{id}"), secret)) {
            document["client_secret"] = reference;
            if is_short {
                document["exceptions"]["short_secret"] = json!(true);
                self.note(
                    id,
                    "Short or guessable secrets are kept as exceptions.",
                    "Give these clients new secrets, and remove exceptions.short_secret.",
                );
            }
            return;
        }
        let outcome = if gets_tokens {
            document["enabled"] = json!(false);
            "are disabled"
        } else {
            // A disabled client would count as no audience.
            document["client_type"] = json!("public");
            "without grants become public and cannot introspect tokens"
        };
        if is_short {
            self.note(
                id,
                &format!("Clients {outcome}, because their secret is short or can be guessed."),
                "Pass --compatible to keep the secret, or give them a new one and check enabled and client_type.",
            );
        } else {
            self.note(
                id,
                &format!(
                    "Clients {outcome}, because their secret is missing, invalid, expiring, or not how they authenticate."
                ),
                "Give them a new secret or jwks, and check enabled and client_type.",
            );
        }
    }

    /// No token lives longer than in Keycloak. A refresh does not extend a lifetime here, so an idle timeout becomes one.
    fn convert_lifetimes(&mut self, id: &str, client: &Value, document: &mut Value) {
        let (realm, attributes) = (self.realm, &client["attributes"]);
        let limit = |(own, default): (&str, &str)| positive(&attributes[own]).or(positive(&realm[default]));
        let of_realm = |field: &str| positive(&realm[field]).unwrap_or(u64::MAX);
        let (usual_access, usual_refresh) =
            (of_realm("accessTokenLifespan"), of_realm("ssoSessionMaxLifespan"));
        let session = limit(MAX_LIFESPAN).unwrap_or(u64::MAX);
        let access = positive(&attributes["access.token.lifespan"]).unwrap_or(usual_access).min(session);
        if access != usual_access {
            document["access_ttl_seconds"] = json!(access.min(u64::from(limits::ACCESS_TTL_SECONDS)));
        }
        if !logs_users_in(client) {
            return;
        }
        let longest = session.min(limit(MAX_OFFLINE_LIFESPAN).unwrap_or(u64::MAX)).min(usual_refresh);
        let refresh = IDLE_TIMEOUTS.into_iter().filter_map(limit).fold(longest, u64::min);
        if refresh < usual_refresh {
            document["refresh_ttl_seconds"] = json!(refresh.min(u64::from(limits::REFRESH_TTL_SECONDS)));
        }
        if refresh < longest {
            self.note(
                id,
                "Refresh tokens expire after the client's idle timeout, also while they are in use.",
                "Raise refresh_ttl_seconds if a longer idle time is acceptable.",
            );
        }
    }

    fn convert_signatures(&mut self, id: &str, attributes: &Value, document: &mut Value) {
        let realm = self.realm;
        for (attribute, field) in [
            ("id.token.signed.response.alg", "id_token_signed_response_alg"),
            ("access.token.signed.response.alg", "access_token_signed_response_alg"),
        ] {
            match some_text(&attributes[attribute]).or(some_text(&realm["defaultSignatureAlgorithm"])) {
                None | Some("RS256") => {}
                Some("ES256") => {
                    document[field] = json!("ES256");
                    self.settings["signingAlgs"] = json!(["RS256", "ES256"]);
                }
                Some(other) => self.note(
                    id,
                    &format!("Tokens are signed with RS256 in place of {other}."),
                    "Let the applications accept it.",
                ),
            }
        }
        if !matches!(text(&attributes["user.info.response.signature.alg"]), "" | "unsigned") {
            self.note(
                id,
                "Clients receive userinfo as JSON, without a signature.",
                "Let the application accept it.",
            );
        }
    }

    pub(super) fn convert_login_rules(&mut self, id: &str, client: &Value, document: &mut Value) {
        let own = &client["authenticationFlowBindingOverrides"]["browser"];
        let has_own = some_text(own).is_some();
        let named = if has_own { own } else { &self.realm["browserFlow"] };
        let mut flow = FlowDemands::of(self.realm, &self.roles, named, "browser");
        let passkey = self.convert_passkey_login(&mut flow).then_some("passkey");
        let providers = self.providers.values().filter_map(|provider| provider.name.as_deref());
        document["providers"] =
            flow.takes_password.then_some("password").into_iter().chain(passkey).chain(providers).collect();
        // The password API follows the rules of the browser flow, so another flow for passwords would be lost.
        let has_password_flow = some_text(&client["authenticationFlowBindingOverrides"]["direct_grant"])
            .is_some()
            || !matches!(text(&self.realm["directGrantFlow"]), "" | "direct grant");
        // Keycloak asks a confidential client for its secret. The password API would not.
        if has_password_flow
            || !is_on(&client["publicClient"])
            || !is_on(&client["directAccessGrantsEnabled"])
        {
            document["password_api"] = json!(false);
        }
        if !flow.takes_password {
            flow.unknown_steps.insert("a login without a password".to_owned());
        }
        if has_own && flow.mfa_for_all {
            // A client requires MFA by role, so a user without that role must stay out.
            document["access"] = json!({"allow": self.roles.default_role.as_slice()});
            flow.mfa_roles.extend(self.roles.default_role.clone());
            self.note(
                id,
                "Clients that require MFA allow only users with the realm's default role.",
                "To allow all users, set require.level to mfa, and remove access.",
            );
        }
        if has_own && !flow.mfa_roles.is_empty() {
            document["two_factor_roles"] = json!(flow.mfa_roles);
        }
        for step in &flow.unknown_steps {
            document["access"] = json!({"allow": []});
            self.note(
                id,
                &format!("Clients allow no user, because their browser flow has {step}."),
                "Check their providers, and name the users' groups or roles in access.allow.",
            );
        }
        if some_text(&client["attributes"]["minimum.acr.value"]).is_some() {
            document["access"] = json!({"allow": []});
            self.note(
                id,
                "Clients allow no user, because they have a minimum ACR value.",
                "Name the users' groups or roles in access.allow. For MFA or passkeys, also set require.level.",
            );
        }
        for method in &flow.other_methods {
            self.note(
                method,
                "Login methods are left out.",
                "Use passwords, passkeys or an identity provider.",
            );
        }
    }
}

/// Closes every login method. An empty `access` would also keep the client out of the audience of other clients' tokens.
pub(super) fn close_logins(document: &mut Value) {
    document["providers"] = json!([]);
    document["password_api"] = json!(false);
}

fn user_grants(client: &Value, has_password_grant: bool) -> Vec<&'static str> {
    let refreshes = (has_password_grant || uses_browser(client))
        && is_on_or_absent(&client["attributes"]["use.refresh.tokens"]);
    let grants = [
        has_code_flow(client).then_some("authorization_code"),
        has_device_grant(client).then_some("device_code"),
        refreshes.then_some("refresh_token"),
    ];
    grants.into_iter().flatten().collect()
}

pub(super) fn logs_users_in(client: &Value) -> bool {
    uses_browser(client) || needs_password_grant(client)
}

pub(super) fn uses_browser(client: &Value) -> bool {
    has_code_flow(client) || has_device_grant(client)
}

fn has_device_grant(client: &Value) -> bool {
    is_on(&client["attributes"]["oauth2.device.authorization.grant.enabled"]) && !is_on(&client["bearerOnly"])
}

fn has_code_flow(client: &Value) -> bool {
    is_on_or_absent(&client["standardFlowEnabled"])
        && !is_on(&client["bearerOnly"])
        && texts(&client["redirectUris"]).any(|uri| !uri.is_empty())
}
