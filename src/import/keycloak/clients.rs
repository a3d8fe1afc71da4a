//! The realm's clients: their secrets, grants, URLs and login rules.

use std::collections::BTreeSet;

use hellojohn_control::{ClientId, limits};
use hellojohn_domain::client_secret::check_client_secret;
use serde_json::{Value, json};
use url::Url;

use super::export::{compact, find, is_on, is_on_or_absent, label, list, positive, some_text, text, texts};
use super::flows::FlowDemands;
use super::{RealmConversion, check_client};

/// Keycloak's own pages and APIs.
pub(super) const BUILT_IN_CLIENTS: [&str; 6] =
    ["account", "account-console", "admin-cli", "broker", "realm-management", "security-admin-console"];

/// Switches of a client, as JSON pointers, each with its loss and the remedy.
const LEFT_OUT: [(&str, &str, &str); 6] = [
    ("/implicitFlowEnabled", "Clients lose the implicit flow.", "Use the code flow."),
    (
        "/directAccessGrantsEnabled",
        "Clients lose the password grant.",
        "Use the code flow, or POST /v1/auth/login.",
    ),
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
        "Request tokens with a resource.",
    ),
];

/// Attributes by which a client demands a proof that hellojohn would not check.
const PROOFS: [&str; 3] = [
    "dpop.bound.access.tokens",
    "tls.client.certificate.bound.access.tokens",
    "require.pushed.authorization.requests",
];

impl<'a> RealmConversion<'a> {
    pub(super) fn convert_clients(&mut self) {
        let mut all_get_profile = true;
        for client in list(&self.realm["clients"]) {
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
                    "SAML and Docker clients are left out.",
                    "Add each SAML application in the console, from its metadata.",
                );
            } else if ClientId::parse(id).is_err() {
                self.note(
                    id,
                    "Clients are left out for their ID.",
                    "Rename them in Keycloak, with letters, digits and ._~- only.",
                );
            } else {
                let scopes: Vec<_> = texts(&client["defaultClientScopes"]).collect();
                all_get_profile &=
                    !logs_users_in(client) || (scopes.contains(&"profile") && scopes.contains(&"email"));
                self.convert_client(id, client);
            }
        }
        self.convert_default_profile(all_get_profile);
    }

    fn convert_client(&mut self, id: &str, client: &'a Value) {
        let (attributes, is_public) = (&client["attributes"], is_on(&client["publicClient"]));
        let has_pkce = some_text(&attributes["pkce.code.challenge.method"]).is_some();
        let lifetime = positive(&attributes["access.token.lifespan"]);
        let mut document = compact(json!({
            "name": label(&client["name"]),
            "client_type": (!is_public).then_some("confidential"),
            "enabled": (!is_on_or_absent(&client["enabled"])).then_some(false),
            "require_pkce": has_pkce.then_some(true),
            "require_verified_email": is_on(&self.realm["verifyEmail"]).then_some(true),
            "access_ttl_seconds": lifetime.map(|seconds| seconds.min(u64::from(limits::ACCESS_TTL_SECONDS))),
        }));
        let consent = if is_on(&client["consentRequired"]) { "require_consent" } else { "first_party" };
        document[consent] = json!(true);
        document["grant_types"] = json!(self.convert_grants(id, client));
        self.convert_scopes(client, &mut document);
        if logs_users_in(client) {
            self.convert_urls(id, client, &mut document);
            self.convert_login_rules(id, client, &mut document);
        } else {
            // The JSON login needs no grant.
            document["access"] = json!({"allow": []});
        }
        if is_public && !has_pkce && has_code_flow(client) {
            self.note(id, "Public clients must use PKCE.", "Switch on S256 in the application.");
        }
        for (pointer, problem, remedy) in LEFT_OUT {
            if client.pointer(pointer).is_some_and(is_on) {
                self.note(id, problem, remedy);
            }
        }
        if PROOFS.iter().any(|proof| is_on(&attributes[*proof])) {
            document["enabled"] = json!(false);
            self.note(
                id,
                "Clients are disabled, because they require DPoP, mutual TLS or PAR.",
                "Enable them if they can do without.",
            );
        }
        if let Err(fault) = check_client(document.clone()) {
            self.note(id, &format!("Clients are left out: {fault}."), "Add them in the console.");
            return;
        }
        if !is_public {
            self.convert_secret(id, client, &mut document);
        }
        if let Value::Object(fields) = document {
            self.result.clients.insert(id.to_owned(), fields);
        }
    }

    fn convert_secret(&mut self, id: &str, client: &Value, document: &mut Value) {
        // A client with another authenticator can still have a secret, which Keycloak refuses.
        let usable = some_text(&client["secret"]).filter(|secret| {
            matches!(text(&client["clientAuthenticatorType"]), "" | "client-secret")
                && positive(&client["attributes"]["client.secret.expiration.time"]).is_none()
                && check_client_secret(secret).is_ok()
        });
        if let Some(secret) = usable.and_then(|secret| self.keep_secret(&format!("client-{id}"), secret)) {
            document["client_secret"] = secret;
        } else {
            document["enabled"] = json!(false);
            self.note(
                id,
                "Clients are disabled, because their secret is missing, weak, \
                 expiring, or not how they authenticate.",
                "Give them a new secret or jwks, and enable them.",
            );
        }
    }

    fn convert_grants(&mut self, id: &str, client: &Value) -> Vec<&'static str> {
        let mut grants = Vec::new();
        if has_code_flow(client) {
            grants.push("authorization_code");
        }
        if has_device_grant(client) {
            grants.push("device_code");
        }
        if logs_users_in(client) && is_on_or_absent(&client["attributes"]["use.refresh.tokens"]) {
            grants.push("refresh_token");
        }
        if is_on(&client["serviceAccountsEnabled"])
            && !is_on(&client["publicClient"])
            && !is_on(&client["bearerOnly"])
        {
            if find(&self.realm["users"], "serviceAccountClientId", id)
                .is_some_and(|user| is_on(&user["enabled"]))
            {
                grants.push("client_credentials");
                self.note(
                    id,
                    "Tokens of service accounts have no roles, and the client ID as subject.",
                    "Let APIs check scopes. Set admin_role for a client that administers users.",
                );
            } else {
                self.note(
                    id,
                    "Service accounts are off, because their user is disabled or not in the export.",
                    "Add client_credentials to grant_types.",
                );
            }
        }
        grants
    }

    fn convert_login_rules(&mut self, id: &str, client: &Value, document: &mut Value) {
        let own = &client["authenticationFlowBindingOverrides"]["browser"];
        let has_own = some_text(own).is_some();
        let named = if has_own { own } else { &self.realm["browserFlow"] };
        let mut flow = FlowDemands::of(self.realm, &self.roles, named, "browser");
        let providers = self.providers.values().filter_map(|provider| provider.name.as_deref());
        document["providers"] =
            flow.takes_password.then_some("password").into_iter().chain(providers).collect();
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
                "Add other roles to both access.allow and two_factor_roles.",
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
                "Name the users' groups or roles in access.allow. For MFA, also name them in two_factor_roles.",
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

    fn convert_urls(&mut self, id: &str, client: &Value, document: &mut Value) {
        let (root, attributes) = (text(&client["rootUrl"]).trim_end_matches('/'), &client["attributes"]);
        let absolute = |url: &str| if url.starts_with('/') { format!("{root}{url}") } else { url.to_owned() };
        let redirects: Vec<String> = texts(&client["redirectUris"]).map(absolute).collect();
        let origins: Vec<String> = redirects
            .iter()
            .filter_map(|url| Url::parse(url.trim_end_matches('*')).ok())
            .map(|url| url.origin())
            .filter(url::Origin::is_tuple)
            .map(|origin| origin.ascii_serialization())
            .collect();
        // `+` stands for the redirect URIs.
        let expand =
            |url: &str, plus: &[String]| if url == "+" { plus.to_vec() } else { vec![absolute(url)] };
        let after_logout = some_text(&attributes["post.logout.redirect.uris"]).unwrap_or("+").split("##");
        let lists: [(&str, Vec<String>); 3] = [
            ("redirect_uris", redirects.clone()),
            ("post_logout_redirect_uris", after_logout.flat_map(|url| expand(url, &redirects)).collect()),
            ("allowed_origins", texts(&client["webOrigins"]).flat_map(|url| expand(url, &origins)).collect()),
        ];
        for (field, urls) in lists {
            let mut kept = BTreeSet::new();
            for url in urls.iter().filter(|url| !matches!(url.as_str(), "" | "-")) {
                let exact = url.trim_end_matches('*');
                if exact.contains('*') || check_client(json!({field: [exact]})).is_err() {
                    self.note_unusable_url(id, url);
                    continue;
                }
                if url.ends_with('*') {
                    self.note(
                        &format!("{id}: {url}"),
                        "URLs lose their wildcard.",
                        "Add the application's exact URLs to the client's file.",
                    );
                }
                kept.insert(exact);
            }
            if !kept.is_empty() {
                document[field] = json!(kept);
            }
        }
        for (field, value) in [
            ("client_uri", &client["baseUrl"]),
            ("backchannel_logout_uri", &attributes["backchannel.logout.url"]),
        ] {
            match some_text(value).map(absolute) {
                Some(url) if check_client(json!({field: url})).is_ok() => document[field] = json!(url),
                Some(url) => self.note_unusable_url(id, &url),
                None => {}
            }
        }
    }

    fn note_unusable_url(&mut self, client: &str, url: &str) {
        self.note(
            &format!("{client}: {url}"),
            "URLs are left out.",
            "Add exact https URLs to the client's file.",
        );
    }
}

fn logs_users_in(client: &Value) -> bool {
    has_code_flow(client) || has_device_grant(client)
}

fn has_device_grant(client: &Value) -> bool {
    is_on(&client["attributes"]["oauth2.device.authorization.grant.enabled"]) && !is_on(&client["bearerOnly"])
}

fn has_code_flow(client: &Value) -> bool {
    is_on_or_absent(&client["standardFlowEnabled"]) && !is_on(&client["bearerOnly"])
}
