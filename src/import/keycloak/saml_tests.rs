//! SAML clients.

use serde_json::{Value, json};

use super::short_realm_tests::{convert, noted};
use super::tests::{assert_fields, summary};

const CRM: &str = "https://crm.example/saml";

fn mapper(kind: &str, config: &Value) -> Value {
    json!({"name": kind, "protocolMapper": format!("saml-{kind}-mapper"), "config": config})
}

/// A client that needs nothing that hellojohn lacks, unless these attributes say so.
fn crm(attributes: &Value, mappers: &[Value]) -> Value {
    let mut all = json!({"saml.client.signature": "false", "saml_assertion_consumer_url_post": "/acs"});
    all.as_object_mut().unwrap().extend(attributes.as_object().unwrap().clone());
    json!({"clientId": CRM, "protocol": "saml", "rootUrl": "https://crm.example", "attributes": all,
        "protocolMappers": mappers})
}

#[test]
fn a_saml_client_keeps_its_urls_name_id_and_attributes() {
    let attributes = json!({"saml_name_id_format": "email", "saml.assertion.signature": "true",
        "saml_single_logout_service_url_redirect": "https://crm.example/slo", "saml.assertion.lifespan": "30"});
    let mappers = [
        mapper(
            "user-property",
            &json!({"attribute.name": "mail", "user.attribute": "email", "friendly.name": "m"}),
        ),
        mapper("user-attribute", &json!({"attribute.name": "teams", "user.attribute": "team"})),
        mapper("group-membership", &json!({"attribute.name": "member", "full.path": "true"})),
        mapper("hardcode-attribute", &json!({"attribute.name": "plan", "attribute.value": "gold"})),
        mapper("hardcode-role", &json!({"role": "guest"})),
        mapper("javascript", &json!({"attribute.name": "x"})),
    ];
    let mut client = crm(&attributes, &mappers);
    client["redirectUris"] =
        json!(["https://crm.example/acs", "https://crm.example/b", "https://crm.example/*"]);
    let user =
        json!({"username": "ann", "clientRoles": {CRM: ["seller"]}, "attributes": {"team": ["a", "b"]}});
    let converted = convert(json!({"clients": [client], "users": [user]}), false);
    let saml = json!({
        "entity_id": CRM,
        "acs_urls": ["https://crm.example/acs", "https://crm.example/b"],
        "slo_url": "https://crm.example/slo",
        "name_id": "email",
        "sign": "both",
        "use_preferred_username": true,
        "default_attributes": false,
        "attributes": {"mail": "email", "teams": "custom.team", "member": "keycloak.group_paths",
            "Role": "keycloak.realm_roles"},
        "fixed_attributes": {"plan": "gold", "Role": "guest"},
        "role_attributes": {"Role": {"crm-example-saml/seller": "seller"}},
    });
    let expected = json!({
        "/clients/crm-example-saml": {"saml": saml, "grant_types": [], "providers": ["password"], "password_api": false},
        "/settings/saml": {},
        "/users/0/groups": ["crm-example-saml/seller"],
        "/users/0/custom": {"team": ["a", "b"]},
    });
    assert_fields(&summary(&converted), &expected);
    for (words, subject) in [
        ("new entity ID", "crm-example-saml: https://crm.example/saml"),
        ("ACS URLs with a wildcard", "crm-example-saml: https://crm.example/*"),
        ("Mappers of SAML clients", "crm-example-saml: javascript"),
        ("friendly name", "crm-example-saml: user-property"),
        ("does not read", "https://crm.example/saml: saml.assertion.lifespan"),
    ] {
        assert_eq!(noted(&converted, words), [subject]);
    }
}

#[test]
fn a_saml_client_lists_only_the_roles_of_its_scope_under_their_new_names() {
    let mut client =
        crm(&json!({}), &[mapper("role-name", &json!({"role": "boss", "new.role.name": "Admin"}))]);
    client["fullScopeAllowed"] = json!(false);
    let realm = json!({
        "clients": [client, {"clientId": "crm-example-saml", "bearerOnly": true}],
        "roles": {"realm": [{"name": "boss"}, {"name": "other"}], "client": {CRM: [{"name": "seller"}]}},
        "scopeMappings": [{"client": CRM, "roles": ["boss"]}],
    });
    let expected = json!({
        "/visible_groups": ["boss", "crm-example-saml-2/seller"],
        "/saml/attributes": null,
        "/saml/role_attributes/Role": {"boss": "Admin", "crm-example-saml-2/seller": "seller"},
    });
    assert_fields(&summary(&convert(realm, false))["clients"]["crm-example-saml-2"], &expected);
}

#[test]
fn a_demand_of_a_saml_client_that_cannot_be_met_disables_it() {
    let name_id = mapper("user-attribute-nameid", &json!({"user.attribute": "staff-number"}));
    let mut with_consent = crm(&json!({}), &[]);
    with_consent["consentRequired"] = json!(true);
    for (client, demand) in [
        (crm(&json!({"saml.encrypt": "true"}), &[]), "encrypted assertions"),
        (crm(&json!({"saml.client.signature": "true"}), &[]), "signature of login requests"),
        (crm(&json!({"saml.client.signature": null}), &[]), "signature of login requests"),
        (crm(&json!({"saml.artifact.binding": "true"}), &[]), "artifact binding"),
        (crm(&json!({"saml.onetimeuse.condition": "true"}), &[]), "OneTimeUse"),
        (crm(&json!({}), &[name_id]), "NameID from a mapper"),
        (with_consent, "require consent"),
    ] {
        let converted = convert(json!({"clients": [client]}), true);
        assert_eq!(converted.clients["crm-example-saml"]["enabled"], false, "{demand}");
        assert_eq!(noted(&converted, demand), ["crm-example-saml"]);
    }
    let closed = convert(json!({"clients": [crm(&json!({}), &[])], "browserFlow": "unknown"}), true);
    assert_eq!(closed.clients["crm-example-saml"]["access"], json!({"allow": []}));
}

#[test]
fn a_saml_client_keeps_its_certificate_and_reports_its_persistent_name_ids() {
    let providers: Value = serde_json::from_str(include_str!("testdata/providers.json")).unwrap();
    let attributes = json!({"saml.client.signature": "true", "saml_name_id_format": "persistent",
        "saml.signing.certificate": providers["/identityProviders"][2]["config"]["signingCertificate"],
        "saml.signing.private.key": "planted"});
    let converted = convert(json!({"clients": [crm(&attributes, &[])]}), false);
    let saml = &converted.clients["crm-example-saml"]["saml"];
    assert_fields(saml, &json!({"/name_id": "id", "/sign": "response"}));
    assert!(saml["certificate"].as_str().unwrap().starts_with("-----BEGIN CERTIFICATE-----"));
    assert_eq!(noted(&converted, "Persistent NameIDs"), ["crm-example-saml"]);
    assert!(!summary(&converted).to_string().contains("planted"));
}
