//! The realm's own settings: issuer, MFA, registration, lifetimes, password policy and mail server.

use hellojohn_control::limits;
use serde_json::{Value, json};

use super::RealmConversion;
use super::export::{compact, is_demanded, is_on, label, list, positive, some_text, text};
use super::flows::FlowDemands;
use super::roles::MFA_ROLE;

/// Fields of a realm that have no equivalent, as JSON pointers, each with its remedy.
const LEFT_OUT: [(&str, &str); 9] = [
    ("/loginTheme", "Set settings.branding and settings.texts."),
    ("/emailTheme", "Set settings.branding and settings.texts."),
    ("/accountTheme", "Set settings.branding."),
    ("/localizationTexts", "Set settings.texts."),
    ("/eventsEnabled", "Read the audit log, or set settings.events."),
    ("/bruteForceProtected", "Check the lockout of the nodes, which applies instead."),
    ("/offlineSessionIdleTimeout", "Raise refresh_ttl_seconds of the clients that use offline tokens."),
    ("/clientPolicies/policies", "Check each client's file against your policies."),
    ("/federatedUsers", "These users get new ids at their first login. Give them their roles again."),
];

impl RealmConversion<'_> {
    pub(super) fn convert_settings(&mut self) {
        let realm = self.realm;
        if let Some(name) = label(&realm["displayName"]) {
            self.result.tenant.insert("name".to_owned(), json!(name));
        }
        if !is_on(&realm["enabled"]) {
            self.result.tenant.insert("status".to_owned(), json!("suspended"));
            self.note(
                "realm",
                "The realm is disabled, so the tenant is suspended.",
                "Remove status from tenant.yaml.",
            );
        }
        let seconds =
            |field: &str, most: u32| positive(&realm[field]).map(|seconds| seconds.min(u64::from(most)));
        self.settings = json!({
            "issuerMode": "path",
            "issuerOverride": self.issuer,
            "discoveryEndpoints": "tenant",
            "clientDefaults": "compatible",
            "signingAlgs": ["RS256"],
            "groups": self.roles.to_groups(realm),
            "tokens": compact(json!({
                "accessTtlSeconds": seconds("accessTokenLifespan", limits::ACCESS_TTL_SECONDS),
                "refreshTtlSeconds": seconds("ssoSessionMaxLifespan", limits::REFRESH_TTL_SECONDS),
            })),
        });
        self.convert_sessions();
        self.convert_logins();
        self.convert_registration();
        self.convert_password_policy();
        self.convert_smtp();
        self.note_differences();
    }

    fn convert_logins(&mut self) {
        let mut flow = FlowDemands::of(self.realm, &self.roles, &self.realm["browserFlow"], "browser");
        flow.mfa_roles.insert(MFA_ROLE.to_owned());
        let for_all = flow.mfa_for_all.then_some(true);
        self.settings["logins"] =
            compact(json!({"username": true, "requireMfa": for_all, "twoFactorRoles": flow.mfa_roles}));
        if flow.mfa_for_all {
            self.note(
                "realm",
                "All users need MFA, without the exceptions that the browser flow may have.",
                "For fewer users, replace requireMfa by twoFactorRoles.",
            );
        }
        let default = default_actions(self.realm).any(|action| action == "CONFIGURE_TOTP").then_some(true);
        self.settings["groups"][MFA_ROLE] =
            compact(json!({"description": "Users who need MFA", "default": default}));
    }

    fn convert_registration(&mut self) {
        let realm = self.realm;
        let mut profiles = list(&realm["components"]["org.keycloak.userprofile.UserProfileProvider"]);
        // A pattern in the user profile often limits registration to a domain.
        let has_checks = profiles.any(|profile| profile["config"].to_string().contains("pattern"))
            || default_actions(realm).any(|action| action != "CONFIGURE_TOTP")
            || !FlowDemands::of(realm, &self.roles, &realm["registrationFlow"], "registration").is_open();
        let was_open = is_on(&realm["registrationAllowed"]);
        self.settings["selfRegistration"] = json!(was_open && !has_checks);
        if was_open && has_checks {
            self.note(
                "realm",
                "Registration is closed, because its flow, user profile or default \
                 actions have checks of their own.",
                "Set selfRegistration, perhaps with registrationDomains or settings.terms.",
            );
        }
    }

    /// Reads `length(12) and digits(1)`.
    fn convert_password_policy(&mut self) {
        for rule in
            text(&self.realm["passwordPolicy"]).split(" and ").map(str::trim).filter(|rule| !rule.is_empty())
        {
            let (name, argument) = rule.split_once('(').unwrap_or((rule, ""));
            let number: u64 = argument.trim_end_matches(')').parse().unwrap_or(1);
            let class = |field: &'static str| Some((field, json!(number > 0), number <= 1));
            let converted = match name {
                "length" => Some(("minLength", json!(number.clamp(8, 64)), (8..=64).contains(&number))),
                "maxLength" => {
                    Some(("maxLength", json!(number.clamp(64, 256)), (64..=256).contains(&number)))
                }
                "upperCase" => class("requireUpper"),
                "lowerCase" => class("requireLower"),
                "digits" => class("requireDigit"),
                "specialChars" => class("requireSymbol"),
                "hashAlgorithm" | "hashIterations" => continue,
                _ => None,
            };
            if !matches!(converted, Some((_, _, true))) {
                self.note(rule, "Password rules have no exact equivalent.", "Check settings.passwordPolicy.");
            }
            if let Some((field, value, _)) = converted {
                self.settings["passwordPolicy"][field] = value;
            }
        }
    }

    fn convert_smtp(&mut self) {
        let server = &self.realm["smtpServer"];
        let Some(host) = some_text(&server["host"]) else { return };
        let username = some_text(&server["user"]).filter(|_| is_on(&server["auth"]));
        let (tls, port) = match (is_demanded(&server["ssl"]), is_demanded(&server["starttls"])) {
            (true, _) => ("implicit", 465),
            (false, true) => ("starttls", 25),
            (false, false) => ("none", 25),
        };
        let port = positive(&server["port"]).unwrap_or(port);
        let mut smtp = compact(json!({"host": host, "port": port, "from": text(&server["from"]),
            "username": username, "tls": tls}));
        if !self.accepts_settings("smtpServer", &json!({"smtp": smtp})) {
            return;
        }
        if username.is_some() {
            let Some(password) = self.keep_secret("smtp", text(&server["password"])) else {
                self.note(
                    host,
                    "The mail server is left out, because the export lacks its password.",
                    "Set settings.smtp.",
                );
                return;
            };
            smtp["password"] = password;
        }
        self.settings["smtp"] = smtp;
    }

    fn note_differences(&mut self) {
        let realm = self.realm;
        let unset = [Value::Null, json!(false), json!(0), json!(""), json!([]), json!({})];
        for (pointer, remedy) in LEFT_OUT {
            if realm.pointer(pointer).is_some_and(|value| !unset.contains(value)) {
                self.note(pointer.trim_start_matches('/'), "Settings of the realm are left out.", remedy);
            }
        }
        self.note("realm", "Sessions, tokens and consents are left out.", "Users log in again.");
        if !is_on(&realm["resetPasswordAllowed"]) {
            self.note(
                "realm",
                "Users can reset their password by email, which the realm did not allow.",
                "Check the users' email addresses before the import.",
            );
        }
    }
}

/// The required actions that every new user gets.
fn default_actions(realm: &Value) -> impl Iterator<Item = &str> {
    list(&realm["requiredActions"])
        .filter(|action| is_on(&action["enabled"]) && is_on(&action["defaultAction"]))
        .map(|action| text(&action["alias"]))
}
