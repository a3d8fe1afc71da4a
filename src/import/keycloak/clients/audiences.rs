//! The audiences that mappers add to a client's access tokens.

use std::collections::BTreeSet;

use hellojohn_control::ClientId;
use serde_json::{Value, json};

use super::{close_logins, logs_users_in};
use crate::keycloak::export::text;
use crate::keycloak::{RealmConversion, check_client};

impl<'a> RealmConversion<'a> {
    /// `on_request` has the audiences of optional scopes.
    pub(super) fn convert_audiences(
        &mut self,
        client: &Value,
        always: &BTreeSet<&'a str>,
        on_request: &BTreeSet<&'a str>,
        document: &mut Value,
    ) {
        let (mut defaults, mut resources) = (Vec::new(), Vec::new());
        for &audience in always.union(on_request) {
            let subject = format!("{}: {audience}", text(&client["clientId"]));
            let is_client = ClientId::parse(audience).is_ok();
            let fields = json!({"resources": [audience], "default_audiences": [audience]});
            if !is_client && check_client(fields).is_err() {
                self.note(
                    &subject,
                    "Audiences are left out, because they are neither a client ID nor a URI.",
                    "Let the API expect another audience, and add that to default_audiences.",
                );
                continue;
            }
            if always.contains(audience) || self.keeps_optional_audience(client, &subject) {
                defaults.push(audience);
                resources.extend((!is_client).then_some(audience));
                self.audiences.extend(is_client.then_some(audience));
            }
        }
        for (field, values) in [("default_audiences", defaults), ("resources", resources)] {
            if !values.is_empty() {
                document[field] = json!(values);
            }
        }
    }

    /// A default audience is in every token. A service account could always ask for it, but a user may not have agreed.
    fn keeps_optional_audience(&mut self, client: &Value, subject: &str) -> bool {
        let is_kept = self.compatible && !logs_users_in(client);
        if is_kept {
            self.note(
                subject,
                "Every token of these service accounts has an audience that needed an optional scope in Keycloak.",
                "If one API must not be able to use a token at another, give each its own client.",
            );
        } else {
            self.note(
                subject,
                "Audiences of optional scopes are left out.",
                "Add them to default_audiences. --compatible does that for clients that log no user in.",
            );
        }
        is_kept
    }

    /// Only a client of the tenant counts as an audience.
    pub(super) fn add_audience_clients(&mut self) {
        for audience in std::mem::take(&mut self.audiences) {
            if self.result.clients.contains_key(audience) {
                continue;
            }
            let mut document = json!({"grant_types": []});
            close_logins(&mut document);
            self.add_client(audience, document);
            self.note(
                audience,
                "Audiences become clients without grants.",
                "Make one confidential if its API introspects tokens.",
            );
        }
    }

    /// Keycloak names each client as audience of which the user has a role.
    pub(super) fn note_resolved_audiences(&mut self, client: &str) {
        let owners = self.roles.names().filter_map(|name| name.split_once('/')).map(|(owner, _)| owner);
        for owner in owners.filter(|owner| !owner.is_empty() && *owner != client) {
            self.result.notes.add(
                owner,
                "A role of these clients no longer makes them the audience of another client's token.",
                "If such an API checks aud, add it to default_audiences of the clients that call it.",
            );
        }
    }
}
