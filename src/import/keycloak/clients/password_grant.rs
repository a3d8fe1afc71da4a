//! Direct access grants. They are kept only for a client that has no other way to a token.

use serde_json::{Value, json};

use super::urls::has_usable_redirect;
use super::{has_code_flow, has_device_grant};
use crate::keycloak::RealmConversion;
use crate::keycloak::export::{is_demanded, is_on, some_text};
use crate::keycloak::flows::FlowDemands;

/// Keycloak refuses the grant to a client that is bearer-only or requires consent.
pub(super) fn needs_password_grant(client: &Value) -> bool {
    let has_service_account = is_on(&client["serviceAccountsEnabled"]) && !is_on(&client["publicClient"]);
    let has_browser_login =
        has_device_grant(client) || (has_code_flow(client) && has_usable_redirect(client));
    is_on(&client["directAccessGrantsEnabled"])
        && !is_on(&client["bearerOnly"])
        && !is_demanded(&client["consentRequired"])
        && !has_browser_login
        && !has_service_account
}

impl RealmConversion<'_> {
    /// Decides whether the client gets the exception, and reports that.
    pub(super) fn keeps_password_grant(&mut self, id: &str, client: &Value) -> bool {
        if !is_on(&client["directAccessGrantsEnabled"]) {
            return false;
        }
        let (is_kept, problem, remedy) = if !needs_password_grant(client) {
            (
                false,
                "Clients lose the password grant.",
                "Use their other grants, or set exceptions.password_grant.",
            )
        } else if !self.has_plain_password_flow(client) {
            (
                false,
                "Clients get no token, because the flow of their password grant has further checks.",
                "Use the code flow or the device grant, and set access and two_factor_roles.",
            )
        } else if some_text(&client["attributes"]["minimum.acr.value"]).is_some() {
            (
                false,
                "Clients get no token, because the password grant cannot meet their minimum ACR value.",
                "Use the code flow or the device grant, and set access and two_factor_roles.",
            )
        } else if is_on(&self.settings["logins"]["requireMfa"]) {
            (
                false,
                "Clients get no token, because all users need MFA, and the password grant takes no second factor.",
                "Use the code flow or the device grant, or replace requireMfa by twoFactorRoles and set exceptions.password_grant.",
            )
        } else if self.compatible {
            (
                true,
                "The password grant is kept as an exception, where it is a client's only grant.",
                "Move these applications to the code flow or the device grant, and remove exceptions.password_grant.",
            )
        } else {
            (
                false,
                "Clients get no token, because the password grant is their only grant.",
                "Pass --compatible to keep it, or use the code flow or the device grant.",
            )
        };
        self.note(id, problem, remedy);
        is_kept
    }

    /// Whether the password is enough for every user without a second factor.
    fn has_plain_password_flow(&self, client: &Value) -> bool {
        let own = &client["authenticationFlowBindingOverrides"]["direct_grant"];
        let named = if some_text(own).is_some() { own } else { &self.realm["directGrantFlow"] };
        let flow = FlowDemands::of(self.realm, &self.roles, named, "direct grant");
        flow.takes_password && flow.is_open()
    }

    /// For a client without a browser flow. It gets no redirect URI, no identity provider and no password API.
    pub(super) fn allow_only_passwords(&mut self, id: &str, client: &Value, document: &mut Value) {
        let origins = json!({"rootUrl": client["rootUrl"], "webOrigins": client["webOrigins"]});
        self.convert_urls(id, &origins, document);
        document["providers"] = json!(["password"]);
        document["password_api"] = json!(false);
    }
}
