//! The roles and claims of a client's own tokens.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::documents::ClaimSource;
use hellojohn_control::limits;
use serde_json::{Value, json};

use super::mappers::{MappedClaims, accepts_claim, fixed_source};
use crate::keycloak::RealmConversion;
use crate::keycloak::export::{entries, find, is_on, list, text, texts};

impl RealmConversion<'_> {
    /// Returns whether the client gets the grant `client_credentials`.
    pub(super) fn convert_service_account(
        &mut self,
        client: &Value,
        mapped: &MappedClaims<'_>,
        document: &mut Value,
    ) -> bool {
        if !is_on(&client["serviceAccountsEnabled"])
            || is_on(&client["publicClient"])
            || is_on(&client["bearerOnly"])
        {
            return false;
        }
        let (realm, id) = (self.realm, text(&client["clientId"]));
        let account = find(&realm["users"], "serviceAccountClientId", id);
        // An export keeps its users in other files, where the account may be disabled.
        let lacks_users = !client["id"].is_null() && account.is_none();
        if lacks_users || account.is_some_and(|user| !is_on(&user["enabled"])) {
            self.note(
                id,
                "Service accounts are off, because their user is disabled, or not in the export.",
                "Add client_credentials to grant_types.",
            );
            return false;
        }
        self.note(
            id,
            "Tokens of service accounts have the client ID as subject.",
            "Update the APIs that know a service account by its sub.",
        );
        self.note_optional_scopes(id, document);
        let roles = self.service_roles(id, account);
        if !roles.is_empty() {
            document["service_roles"] = json!(roles);
        }
        let claims = self.service_claims(id, &account.unwrap_or(&Value::Null)["attributes"], mapped);
        if !claims.is_empty() {
            document["service_claims"] = json!(claims);
        }
        true
    }

    /// Without `scope`, Keycloak grants the default scopes, and hellojohn all of the client's (RFC 6749 §3.3).
    fn note_optional_scopes(&mut self, id: &str, document: &Value) {
        let mut usual: BTreeSet<&str> = texts(&document["default_scopes"]).collect();
        // A token without a user never has these.
        usual.extend(["openid", "offline_access"]);
        for scope in texts(&document["scopes"]).filter(|scope| !usual.contains(scope)) {
            self.note(
                &format!("{id}: {scope}"),
                "Service accounts that ask for no scope also get their optional scopes.",
                "Let the service name the scopes that it needs, or remove the others from the client's scopes.",
            );
        }
    }

    fn service_roles(&mut self, id: &str, account: Option<&Value>) -> BTreeSet<String> {
        let Some(account) = account else {
            self.note(
                id,
                "Service accounts have only the default role, because the file lacks their user.",
                "Add other roles to service_roles.",
            );
            return self.roles.default_role.iter().cloned().collect();
        };
        if list(&account["clientRoles"]["realm-management"]).next().is_some() {
            self.note(
                id,
                "Service accounts lose their roles of realm-management.",
                "Set admin_role, and let the application call hellojohn's admin API.",
            );
        }
        let roles = self.roles.held_by(account);
        if roles.len() > limits::LIST {
            self.note(
                id,
                "Service accounts keep only 100 roles and groups.",
                "Choose them in service_roles.",
            );
        }
        roles.into_iter().take(limits::LIST).collect()
    }

    fn service_claims(
        &mut self,
        id: &str,
        attributes: &Value,
        mapped: &MappedClaims<'_>,
    ) -> BTreeMap<String, ClaimSource> {
        let mut claims = BTreeMap::new();
        for claim in &mapped.client_id_claims {
            let source = ClaimSource::Text(id.to_owned());
            if !claim.contains('.') && accepts_claim(claim, &source) {
                claims.insert((*claim).to_owned(), source);
            }
        }
        for (name, values) in entries(attributes) {
            let attribute = ClaimSource::Custom(name.to_owned());
            let value = self.attributes.get(name).and_then(|shape| shape.convert(values));
            let mut is_kept = false;
            if let Some(fixed) = value.as_ref().and_then(fixed_source) {
                for (claim, _) in mapped.claims.iter().filter(|(_, source)| **source == attribute) {
                    claims.insert(claim.clone(), fixed.clone());
                    is_kept = true;
                }
            }
            if !is_kept {
                self.note(
                    &format!("{id}: {name}"),
                    "Attributes of service accounts are left out, because no default claim has them.",
                    "Set service_claims.",
                );
            }
        }
        claims
    }
}
