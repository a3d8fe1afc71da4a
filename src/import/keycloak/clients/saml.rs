//! The realm's SAML clients: their URLs, NameID, signatures and demands.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::ClientId;
use hellojohn_crypto::x509::PinnedCertificate;
use serde_json::{Value, json};

use super::BUILT_IN_CLIENTS;
use super::saml_attributes::{NAME_ID_MAPPER, mappers_of_kind};
use super::urls::absolute_url;
use crate::keycloak::export::{
    compact, is_demanded, is_on, is_on_or_absent, label, list, some_text, text, texts,
};
use crate::keycloak::{RealmConversion, check_client};

/// Switches by which a client demands what hellojohn would not do, as JSON pointers.
const DEMANDS: [(&str, &str); 4] = [
    ("/attributes/saml.encrypt", "encrypted assertions"),
    ("/attributes/saml.artifact.binding", "the artifact binding"),
    ("/attributes/saml.onetimeuse.condition", "the condition OneTimeUse"),
    ("/consentRequired", "consent"),
];

pub(crate) fn is_saml(client: &Value) -> bool {
    client["protocol"] == "saml"
}

/// A free client ID for each entity ID that cannot be one. `https://crm.example/saml` gets `crm-example-saml`.
pub(crate) fn derive_client_ids(realm: &Value) -> BTreeMap<String, String> {
    let all = list(&realm["clients"]).map(|client| text(&client["clientId"]));
    let mut taken: BTreeSet<String> = all.chain(BUILT_IN_CLIENTS).map(str::to_lowercase).collect();
    let mut ids = BTreeMap::new();
    for client in list(&realm["clients"]).filter(|client| is_saml(client)) {
        let entity_id = text(&client["clientId"]);
        if ClientId::parse(entity_id).is_ok() {
            continue;
        }
        let rest = entity_id.split_once("://").map_or(entity_id, |(_, rest)| rest).to_ascii_lowercase();
        let words: Vec<&str> =
            rest.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
        // The ID is part of the names of the client's roles, which have at most 64 bytes.
        let start: String = words.join("-").chars().take(24).collect();
        let stem = if start.is_empty() { "saml" } else { start.trim_end_matches('-') };
        let (mut id, mut number) = (stem.to_owned(), 1);
        while !taken.insert(id.clone()) {
            number += 1;
            id = format!("{stem}-{number}");
        }
        ids.insert(entity_id.to_owned(), id);
    }
    ids
}

impl<'a> RealmConversion<'a> {
    pub(crate) fn convert_saml_clients(&mut self) {
        for client in list(&self.realm["clients"]).filter(|client| is_saml(client)) {
            self.convert_saml_client(client);
        }
    }

    fn convert_saml_client(&mut self, client: &'a Value) {
        let entity_id = text(&client["clientId"]);
        let id = self.roles.client_id(entity_id).to_owned();
        let logs_in = is_on_or_absent(&client["enabled"])
            && is_on_or_absent(&client["standardFlowEnabled"])
            && !is_on(&client["bearerOnly"]);
        let mut document = compact(json!({
            "name": label(&client["name"]),
            "enabled": (!logs_in).then_some(false),
            "require_verified_email": is_demanded(&self.realm["verifyEmail"]).then_some(true),
            // A name such as ann@corp.example is no username here, so the import keeps it in `preferred_username`.
            "saml": {"entity_id": entity_id, "use_preferred_username": true, "default_attributes": false},
        }));
        document["grant_types"] = json!([]);
        self.convert_saml_urls(&id, client, &mut document);
        if let Err(fault) = check_client(document.clone()) {
            self.note(
                entity_id,
                &format!("SAML clients are left out: {fault}."),
                "Add them in the console, from their metadata.",
            );
            return;
        }
        let mappers = self.saml_mappers(client);
        self.convert_name_id(&id, &client["attributes"], &mappers, &mut document);
        self.convert_saml_signatures(&id, &client["attributes"], &mut document);
        self.convert_saml_attributes(&id, client, &mappers, &mut document);
        self.convert_login_rules(&id, client, &mut document);
        document["password_api"] = json!(false);
        for (pointer, demand) in DEMANDS {
            if client.pointer(pointer).is_some_and(is_demanded) {
                self.disable_saml_client(&id, demand, &mut document);
            }
        }
        self.note(
            &format!("{id}: {entity_id}"),
            "Service providers must trust a new entity ID, certificate, login URL and logout URL.",
            "Give each the tenant's metadata at /t/TENANT/saml/metadata.",
        );
        if some_text(&client["attributes"]["saml_idp_initiated_sso_url_name"]).is_some() {
            self.note(&id, "IdP-initiated logins have a new URL.", "Link to /t/TENANT/saml/start/CLIENT.");
        }
        // The node then generates the tenant's SAML key.
        self.settings["saml"] = json!({});
        self.add_client(&id, document);
    }

    fn disable_saml_client(&mut self, id: &str, demand: &str, document: &mut Value) {
        document["enabled"] = json!(false);
        self.note(
            id,
            &format!("SAML clients are disabled, because they require {demand}."),
            "Enable them if they can do without.",
        );
    }

    fn convert_saml_urls(&mut self, id: &str, client: &Value, document: &mut Value) {
        let attributes = &client["attributes"];
        // Keycloak's console calls it the master SAML processing URL.
        let master = some_text(&client["adminUrl"]);
        let by_post = some_text(&attributes["saml_assertion_consumer_url_post"]).or(master);
        let by_redirect = some_text(&attributes["saml_assertion_consumer_url_redirect"]);
        let mut acs_urls: Vec<String> = Vec::new();
        for written in by_post.into_iter().chain(by_redirect).chain(texts(&client["redirectUris"])) {
            let url = absolute_url(client, written);
            if url.contains('*') {
                self.note(
                    &format!("{id}: {url}"),
                    "ACS URLs with a wildcard are left out.",
                    "Check that saml.acs_urls has each URL that the service provider asks for.",
                );
            } else if !written.is_empty()
                && !acs_urls.contains(&url)
                && self.accepts_url(id, &url, json!({"saml": {"entity_id": "any", "acs_urls": [url]}}))
            {
                acs_urls.push(url);
            }
        }
        document["saml"]["acs_urls"] = json!(acs_urls);
        if by_redirect.is_some() || !is_on_or_absent(&attributes["saml.force.post.binding"]) {
            self.note(
                id,
                "SAML responses always use the POST binding.",
                "Let the service provider accept it.",
            );
        }
        if let Some(written) = some_text(&attributes["saml_single_logout_service_url_redirect"]) {
            let url = absolute_url(client, written);
            let saml = json!({"entity_id": "any", "acs_urls": [url], "slo_url": url});
            if self.accepts_url(id, &url, json!({"saml": saml})) {
                document["saml"]["slo_url"] = json!(url);
            }
        } else if some_text(&attributes["saml_single_logout_service_url_post"]).or(master).is_some() {
            self.note(
                id,
                "SAML clients lose single logout, because they have no logout URL for the redirect binding.",
                "Set saml.slo_url if the service provider accepts that binding.",
            );
        }
        if let Some(url) = some_text(&client["baseUrl"]).map(|url| absolute_url(client, url))
            && self.accepts_url(id, &url, json!({"client_uri": url}))
        {
            document["client_uri"] = json!(url);
        }
    }

    fn convert_name_id(&mut self, id: &str, attributes: &Value, mappers: &[&Value], document: &mut Value) {
        let (usual, format) = match text(&attributes["saml_name_id_format"]) {
            "email" => ("email", ":emailAddress"),
            "transient" => ("transient", ":transient"),
            "persistent" => ("id", ":persistent"),
            _ => ("username", ":unspecified"),
        };
        let mut name_id = usual;
        for config in mappers_of_kind(mappers, NAME_ID_MAPPER) {
            match text(&config["user.attribute"]) {
                field @ ("username" | "email") if text(&config["mapper.nameid.format"]).ends_with(format) => {
                    name_id = field;
                }
                // With another value, a user could get the account of somebody else.
                _ => self.disable_saml_client(id, "a NameID from a mapper", document),
            }
        }
        document["saml"]["name_id"] = json!(name_id);
        if name_id == "id" {
            self.note(
                id,
                "Persistent NameIDs change to the user's id.",
                "Replace them at the service provider before the first login. The export has the old ones in \
                 the users' attributes saml.persistent.name.id.for.*.",
            );
        } else if name_id != usual {
            self.note(
                id,
                "NameIDs from a mapper keep their value, and get the format of that value.",
                "Let the service provider accept unspecified for a username, or emailAddress.",
            );
        }
        if !is_on(&attributes["saml_force_name_id_format"]) {
            self.note(
                id,
                "SAML requests can no longer choose the NameID format.",
                "If the service provider asks for another format than Keycloak's setting, change saml.name_id.",
            );
        }
    }

    /// Keycloak switches on both the response's and the client's signature if a file names neither.
    fn convert_saml_signatures(&mut self, id: &str, attributes: &Value, document: &mut Value) {
        let signs_response = is_on_or_absent(&attributes["saml.server.signature"]);
        let sign = match (signs_response, is_demanded(&attributes["saml.assertion.signature"])) {
            (true, true) => "both",
            (false, true) => "assertion",
            (_, false) => "response",
        };
        document["saml"]["sign"] = json!(sign);
        let demand = &attributes["saml.client.signature"];
        if !demand.is_null() && !is_demanded(demand) {
            return;
        }
        self.disable_saml_client(id, "a check of the signature of login requests", document);
        let certificates = PinnedCertificate::read_all(text(&attributes["saml.signing.certificate"]));
        match certificates.unwrap_or_default().first() {
            Some(certificate) => document["saml"]["certificate"] = json!(certificate.pem()),
            None => self.note(
                id,
                "The export lacks the certificates of SAML clients.",
                "Set saml.certificate, so that their logout requests must be signed.",
            ),
        }
    }
}
