//! The passkeys and security keys of the realm's users. Browsers bind them to a domain, so they come along only if the
//! tenant's login page lies in it.

use data_encoding::BASE64URL_NOPAD;
use hellojohn_api::operations::import::ImportedPasskey;
use hellojohn_control::Timestamp;
use hellojohn_crypto::webauthn::{PasskeyCredential, is_passkey_domain_of};
use serde_json::{Value, json};
use url::Url;

use super::RealmConversion;
use super::export::{find, is_on, list, some_text, text, texts};
use super::flows::FlowDemands;

const SECOND_FACTOR: &str = "webauthn";
const PASSWORDLESS: &str = "webauthn-passwordless";
const PASSWORDLESS_STEP: &str = "webauthn-authenticator-passwordless";
/// Adds passkeys to the form with the password.
const PASSKEYS_ENABLED: &str = "webAuthnPolicyPasswordlessPasskeysEnabled";

/// The types of credentials, each with the realm's field for its RP ID. A tenant has one RP ID. Second factors choose it
/// first, because their users are disabled without them.
const TYPES: [(&str, &str); 2] =
    [(SECOND_FACTOR, "webAuthnPolicyRpId"), (PASSWORDLESS, "webAuthnPolicyPasswordlessRpId")];

impl RealmConversion<'_> {
    /// Switches passkeys on if some work at `login_host`.
    pub(super) fn convert_passkey_settings(&mut self, login_host: Option<&str>) {
        let (realm, issuer) = (self.realm, Url::parse(self.issuer).ok());
        let keycloak_host = issuer.as_ref().and_then(Url::host_str).unwrap_or_default();
        for (kind, field) in TYPES {
            if !list(&realm["users"]).any(|user| find(&user["credentials"], "type", kind).is_some()) {
                continue;
            }
            let domain = some_text(&realm[field]).unwrap_or(keycloak_host).to_lowercase();
            if some_text(&self.settings["passkeys"]["rpId"]).is_some_and(|chosen| chosen != domain) {
                self.note(
                    kind,
                    &format!(
                        "Passkeys for {domain} are left out, because a tenant has one domain for passkeys."
                    ),
                    "Their users add them again.",
                );
            } else if login_host.is_some_and(|host| is_passkey_domain_of(&domain, host)) {
                self.settings["passkeys"] = json!({"rpId": domain});
                self.passkey_types.push(kind);
            } else {
                self.note(
                    kind,
                    &format!("Passkeys are left out, because they work only on a login page at {domain} or below it."),
                    "To keep them, pass such a URL as --public-url in the first run. A later run adds none to existing users.",
                );
            }
        }
    }

    /// Whether a client with this browser flow takes a passkey in place of the password. Removes that step from the
    /// flow's lost methods.
    pub(super) fn convert_passkey_login(&self, flow: &mut FlowDemands) -> bool {
        self.passkey_types.contains(&PASSWORDLESS)
            && (flow.other_methods.remove(PASSWORDLESS_STEP)
                || (flow.takes_password && is_on(&self.realm[PASSKEYS_ENABLED])))
    }

    /// Those of the user's credentials that work after the move.
    pub(super) fn convert_passkeys(&mut self, user: &Value) -> Vec<ImportedPasskey> {
        let (name, mut passkeys) = (text(&user["username"]), Vec::new());
        for credential in list(&user["credentials"]) {
            if !self.passkey_types.iter().any(|kind| credential["type"] == *kind) {
                continue;
            }
            match self.read_passkey(user, credential) {
                Some(passkey) => passkeys.push(passkey),
                None => self.note(
                    name,
                    "Passkeys are left out, because they are unreadable, or use neither ES256, EdDSA nor RS256.",
                    "These users add them again.",
                ),
            }
        }
        let has = |kind: &str| find(&user["credentials"], "type", kind).is_some();
        if !passkeys.is_empty() && has("password") && !has(SECOND_FACTOR) && !has("otp") {
            self.note(
                name,
                "Users are asked for their passkey after their password.",
                "If one has lost it, remove it in the console.",
            );
        }
        passkeys
    }

    fn read_passkey(&self, user: &Value, credential: &Value) -> Option<ImportedPasskey> {
        let data: Value = serde_json::from_str(text(&credential["credentialData"])).ok()?;
        let (id, public_key) = (text(&data["credentialId"]), text(&data["credentialPublicKey"]));
        let sign_count = u32::try_from(data["counter"].as_u64().unwrap_or(0)).ok()?;
        let transports: Vec<String> = texts(&data["transports"]).map(str::to_owned).collect();
        let checked = PasskeyCredential::imported(id, public_key, sign_count, &transports)?;
        Some(ImportedPasskey {
            id: id.to_owned(),
            public_key: public_key.to_owned(),
            rp_id: text(&self.settings["passkeys"]["rpId"]).to_owned(),
            // Keycloak gives authenticators the text of the user's id.
            user_handle: some_text(&user["id"]).map(|id| BASE64URL_NOPAD.encode(id.as_bytes())),
            sign_count,
            transports: checked.transports,
            name: text(&credential["userLabel"]).to_owned(),
            created_at: credential["createdDate"].as_i64().map(Timestamp::from_millis),
            second_factor_only: credential["type"] != PASSWORDLESS || !has_passwordless_login(self.realm),
        })
    }
}

fn has_passwordless_login(realm: &Value) -> bool {
    is_on(&realm[PASSKEYS_ENABLED])
        || list(&realm["authenticationFlows"])
            .flat_map(|flow| list(&flow["authenticationExecutions"]))
            .any(|step| step["authenticator"] == PASSWORDLESS_STEP && step["requirement"] != "DISABLED")
}

#[cfg(test)]
mod tests {
    use hellojohn_control::Slug;

    use super::*;
    use crate::keycloak::convert_realm;
    use crate::keycloak::tests::{assert_fields, summary};

    const ES256: &str = "pQECAyYgASFYIAXbXS9mkbENnq-T7ddeLA5bPP1FiQtosPBzhRc5DW9-Ilggpk9BlLGU1VnzzXjPx8OeWp3NIgLU5y51Hoo8kcVusVU";

    fn credential(kind: &str, key: &str) -> Value {
        let data =
            json!({"credentialId": "+/8A", "counter": 2, "credentialPublicKey": key, "transports": ["usb"]});
        json!({"type": kind, "userLabel": "Laptop", "createdDate": 1_800_000_000_000_u64, "credentialData": data.to_string()})
    }

    /// Ann has a password and a security key, Bob only a passkey, and Cem a key of an unknown form.
    fn converted(mut realm: Value, login_host: Option<&str>) -> Value {
        let password = json!({"type": "password", "value": "quartz lantern meadow"});
        realm["users"] = json!([
            {"id": "1", "username": "ann", "enabled": true, "credentials": [password, credential(SECOND_FACTOR, ES256)]},
            {"id": "2", "username": "bob", "enabled": true, "credentials": [credential(PASSWORDLESS, ES256)]},
            {"id": "3", "username": "cem", "enabled": true, "credentials": [password, credential(SECOND_FACTOR, "oA")]},
        ]);
        realm["clients"] =
            json!([{"clientId": "web", "publicClient": true, "redirectUris": ["https://app.example/"]}]);
        let slug = Slug::parse("shop").unwrap();
        summary(&convert_realm(realm, &slug, "https://sso.acme.example/realms/shop", false, login_host))
    }

    #[test]
    fn passkeys_come_along_to_a_login_page_in_their_domain() {
        let key = json!({"id": "+/8A", "public_key": ES256, "rp_id": "sso.acme.example", "user_handle": "MQ",
            "sign_count": 2, "transports": ["usb"], "name": "Laptop", "created_at": "2027-01-15T08:00:00.000Z",
            "second_factor_only": true});
        let expected = json!({
            "/settings/passkeys": {"rpId": "sso.acme.example"},
            "/clients/web/providers": ["password", "passkey"],
            "/users/0/passkeys": [key],
            "/users/0/status": null,
            "/users/1/passkeys/0/second_factor_only": false,
            "/users/1/status": null,
            "/users/2/passkeys": null,
            "/users/2/status": "disabled",
        });
        for host in ["sso.acme.example", "login.sso.acme.example"] {
            assert_fields(&converted(json!({PASSKEYS_ENABLED: true}), Some(host)), &expected);
        }
    }

    #[test]
    fn at_another_host_their_users_stay_closed() {
        for host in [None, Some("id.acme.example"), Some("evilsso.acme.example")] {
            let result = converted(json!({PASSKEYS_ENABLED: true}), host);
            let expected = json!({"/settings/passkeys": null, "/clients/web/providers": ["password"],
                "/users/0/passkeys": null, "/users/0/status": "disabled", "/users/1/status": "disabled"});
            assert_fields(&result, &expected);
            assert!(text(&result["notes"]).contains("login page at sso.acme.example or below"));
        }
    }

    #[test]
    fn a_passkey_logs_in_alone_only_where_it_did() {
        let expected = json!({"/clients/web/providers": ["password"],
            "/users/1/passkeys/0/second_factor_only": true, "/users/1/status": "disabled"});
        assert_fields(&converted(json!({}), Some("sso.acme.example")), &expected);

        let steps = ["auth-username-password-form", PASSWORDLESS_STEP]
            .map(|step| json!({"authenticator": step, "requirement": "ALTERNATIVE"}));
        let realm = json!({"authenticationFlows": [{"alias": "browser", "authenticationExecutions": steps}]});
        let result = converted(realm, Some("sso.acme.example"));
        let expected = json!({"/clients/web/providers": ["password", "passkey"], "/users/1/status": null});
        assert_fields(&result, &expected);
        assert!(!text(&result["notes"]).contains(PASSWORDLESS_STEP));
    }

    #[test]
    fn of_two_domains_that_of_the_second_factors_stays() {
        let realm = json!({"webAuthnPolicyRpId": "acme.example", PASSKEYS_ENABLED: true});
        let expected = json!({"/settings/passkeys/rpId": "acme.example", "/users/0/passkeys/0/rp_id": "acme.example",
            "/users/1/passkeys": null});
        assert_fields(&converted(realm, Some("sso.acme.example")), &expected);
    }
}
