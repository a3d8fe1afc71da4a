use hellojohn_control::Slug;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::{ConvertedRealm, convert_realm, find_signing_key};

const EXPORTS: [&str; 2] = [include_str!("testdata/realm-22.json"), include_str!("testdata/realm-26.json")];
const PROVIDERS: &str = include_str!("testdata/providers.json");

/// Converts an export after setting the fields at these JSON pointers.
fn converted(export: &str, changes: &Value) -> Value {
    let mut realm: Value = serde_json::from_str(export).unwrap();
    for (pointer, value) in changes.as_object().unwrap() {
        let (parent, field) = pointer.rsplit_once('/').unwrap();
        realm.pointer_mut(parent).unwrap()[field] = value.clone();
    }
    summary(&convert_realm(
        realm,
        &Slug::parse("shop").unwrap(),
        "https://sso.example/realms/shop",
        false,
        None,
    ))
}

pub(super) fn summary(converted: &ConvertedRealm) -> Value {
    let ConvertedRealm { tenant, clients, users, notes, .. } = converted;
    json!({"settings": tenant["settings"], "status": tenant.get("status"), "clients": clients, "users": users,
        "notes": format!("{notes:?}")})
}

pub(super) fn assert_fields(result: &Value, expected: &Value) {
    for (pointer, value) in expected.as_object().unwrap() {
        assert_eq!(result.pointer(pointer).unwrap_or(&Value::Null), value, "{pointer} in {result:#}");
    }
}

#[test]
fn realms_of_keycloak_22_and_26_are_converted() {
    for (export, default_role) in EXPORTS.into_iter().zip(["default-roles-shop", "default-roles-works"]) {
        let result = converted(export, &json!({}));
        let settings = json!({
            "/selfRegistration": false,
            "/logins": {"username": true, "twoFactorRoles": ["_import/mfa"]},
            "/passwordPolicy": {"minLength": 12, "requireDigit": true},
            "/groups/~1staff~1it": {"roles": ["Manager"]},
            "/groups/Manager": {"roles": ["reader", "wiki/editor"]},
            "/socialProviders/corp-sso/linkByEmail": false,
            "/directories/staff/enabled": false,
            "/directories/staff/userSearchFilter":
                "(&(objectClass=person)(objectClass=user)(ou=it)(|(cn={username})(mail={username})))",
        });
        assert_fields(&result["settings"], &settings);
        let clients = json!({
            "/wiki/client_secret": {"fromFile": ".secrets/shop/client-wiki"},
            "/wiki/redirect_uris": ["https://wiki.example/oauth2/callback"],
            "/wiki/scopes": ["email", "offline_access", "openid", "profile"],
            "/wiki/access": null,
            "/wiki/password_api": false,
            "/wiki/keycloak_profile": true,
            "/wiki/response_modes": ["query", "form_post", "fragment"],
            "/wiki/default_scopes": ["email", "profile"],
            "/wiki/claims/groups": "keycloak.group_paths",
            "/wiki/claim_sources": null,
            "/spa/password_api": null,
            "/spa/redirect_uris": ["https://spa.example/"],
            "/spa/allowed_origins": ["https://spa.example"],
            "/spa/visible_groups": ["reader"],
            "/backup/grant_types": ["client_credentials"],
            "/backup/access": null,
            "/backup/providers": [],
            "/backup/password_api": false,
            "/admin-cli": null,
        });
        assert_fields(&result["clients"], &clients);
        let users = json!({
            "/0/custom": {"team": "blue"},
            "/1/groups": [default_role],
            "/2/links": [{"source": "corp-sso", "subject": "4711"}],
            "/3/links/0/subject": "objectGUID:33221100554477668899aabbccddeeff",
            "/3/groups": [default_role],
            "/4": null,
        });
        assert_fields(&result["users"], &users);
        for lost in
            ["loginTheme", "passwordHistory", "realm-management", "crm.example", "spa: *", "password grant"]
        {
            assert!(result["notes"].as_str().unwrap().contains(lost), "{lost}");
        }
        assert!(!result["notes"].as_str().unwrap().contains("does not read"));
        assert!(!result.to_string().contains("secret of the"));
    }
}

#[test]
fn the_advice_names_the_setting_that_replaces_a_loss() {
    let changes = json!({
        "/localizationTexts": {"en": {"loginTitle": "Welcome"}},
        "/users/1/requiredActions": ["terms_and_conditions"],
        "/clients/0/attributes": {"require.pushed.authorization.requests": "true"},
        "/clients/1/attributes": {"minimum.acr.value": "gold"},
    });
    let result = converted(EXPORTS[0], &changes);
    assert_fields(&result, &json!({"/clients/wiki/enabled": false, "/users/1/status": "disabled"}));
    for advice in
        ["Set settings.texts", "Set settings.terms", "Set settings.pushedRequests", "set require.level"]
    {
        assert!(result["notes"].as_str().unwrap().contains(advice), "{advice}");
    }
}

#[test]
fn the_optional_scopes_of_a_service_account_are_listed() {
    let changes = json!({
        "/clients/2/defaultClientScopes": ["orders"],
        "/clients/2/optionalClientScopes": ["refunds", "offline_access"],
    });
    let result = converted(EXPORTS[0], &changes);
    let notes = result["notes"].as_str().unwrap();
    assert!(notes.contains(r#"the client's scopes."): {"backup: refunds"}"#), "{notes}");
}

#[test]
fn what_keycloak_kept_closed_stays_closed() {
    let cases: Vec<Value> = serde_json::from_str(include_str!("testdata/closed.json")).unwrap();
    for case in cases {
        let result = converted(EXPORTS[0], &case["with"]);
        assert_fields(&result, &case["then"]);
        let note = case["note"].as_str().unwrap_or_default();
        assert!(result["notes"].as_str().unwrap().contains(note), "{case}");
    }
}

#[test]
fn providers_and_the_mail_server_are_converted() {
    let result = converted(EXPORTS[0], &serde_json::from_str(PROVIDERS).unwrap());
    let providers = json!({
        "/google/hostedDomains": ["acme.example", "b.example"],
        "/github/issuer": "https://git.example",
        "/github/clientSecret/fromFile": ".secrets/shop/provider-github",
        "/adfs/enabled": null,
        "/adfs/clientId": "https://sso.example/realms/shop",
        "/adfs/saml/entityId": "https://idp.example",
        "/adfs/saml/ssoBinding": "post",
        "/adfs/saml/subjectAttribute": "uid",
    });
    assert_fields(&result["settings"]["socialProviders"], &providers);
    let smtp = json!({"host": "mail.example", "port": 587, "from": "sso@acme.example", "tls": "starttls",
        "username": "sso", "password": {"fromFile": ".secrets/shop/smtp"}});
    assert_eq!(result["settings"]["smtp"], smtp);
    assert!(!result.to_string().contains("secret of the"));
}

#[test]
fn a_saml_provider_that_was_asked_for_mfa_is_disabled() {
    let mut changes: Value = serde_json::from_str(PROVIDERS).unwrap();
    let config = &mut changes["/identityProviders"][2]["config"];
    config["authnContextClassRefs"] = json!(r#"["https://refeds.org/profile/mfa"]"#);
    config["principalType"] = json!("SUBJECT");
    let result = converted(EXPORTS[0], &changes);
    assert_fields(&result, &json!({"/settings/socialProviders/adfs/enabled": false}));
    for note in ["such as MFA", "NameID format"] {
        assert!(result["notes"].as_str().unwrap().contains(note), "{note}");
    }
}

#[test]
fn a_saml_providers_logout_url_and_forced_login_are_listed() {
    let mut changes: Value = serde_json::from_str(PROVIDERS).unwrap();
    let without = converted(EXPORTS[0], &changes);
    let config = &mut changes["/identityProviders"][2]["config"];
    config["singleLogoutServiceUrl"] = json!("https://idp.example/slo");
    config["forceAuthn"] = json!("true");
    let with = converted(EXPORTS[0], &changes);
    for note in ["lose their logout URL", "lose forceAuthn"] {
        let listed = [&without, &with].map(|result| result["notes"].as_str().unwrap().contains(note));
        assert_eq!(listed, [false, true], "{note}");
    }
}

#[test]
fn a_device_client_keeps_its_grant_and_the_rules_of_its_flow() {
    let mut changes = json!({"/clients/1/standardFlowEnabled": false,
        "/clients/1/attributes": {"oauth2.device.authorization.grant.enabled": "true"}});
    let open = json!({"/grant_types": ["device_code", "refresh_token"], "/access": null});
    assert_fields(&converted(EXPORTS[1], &changes)["clients"]["spa"], &open);
    changes["/browserFlow"] = json!("unknown");
    assert_fields(&converted(EXPORTS[1], &changes), &json!({"/clients/spa/access": {"allow": []}}));
}

#[test]
fn users_whom_a_providers_domain_keeps_out_are_listed() {
    let mut changes: Value = serde_json::from_str(PROVIDERS).unwrap();
    changes["/users/1/email"] = json!("bob@acme.example");
    changes["/users/2/email"] = json!("linked@acme.example");
    changes["/users/2/federatedIdentities"] = json!([{"identityProvider": "google", "userId": "7"}]);
    let result = converted(EXPORTS[0], &changes);
    let notes = result["notes"].as_str().unwrap();
    assert!(notes.contains(r#"then set a password by email."): {"bob"}"#), "{notes}");
}

#[test]
fn the_realms_key_keeps_its_kid() {
    let [without, with] = EXPORTS.map(|export| find_signing_key(&serde_json::from_str(export).unwrap()));
    assert!(without.is_none());
    // By `openssl pkey -pubout -outform der | openssl dgst -sha256`.
    assert_eq!(with.unwrap().kid, "RkOVoS7Ix-NM3deDkQRmOud26-WXWQM-Yk5zBwpor6w");
}

fn field_pointers(value: &Value, at: &str) -> Vec<String> {
    let mut found = Vec::new();
    for (name, field) in super::export::entries(value) {
        found.push(format!("{at}/{name}"));
        found.extend(field_pointers(field, &format!("{at}/{name}")));
    }
    for (index, item) in super::export::list(value).enumerate() {
        found.extend(field_pointers(item, &format!("{at}/{index}")));
    }
    found
}

proptest! {
    #[test]
    fn a_damaged_export_gives_only_declared_groups_and_no_reserved_one(
        pointer in prop::sample::select(field_pointers(&serde_json::from_str(EXPORTS[1]).unwrap(), "")),
        text in prop_oneof!["\\PC{0,8}", "(sys:admin|browser|Manager|\\.\\./x)"],
        shape in 0..5_usize,
    ) {
        let values = [json!(text), json!([text]), json!({"name": text}), json!(-1), Value::Null];
        let result = converted(EXPORTS[1], &json!({pointer: values[shape]}));
        let groups = result["settings"]["groups"].as_object().unwrap();
        prop_assert!(groups.keys().all(|name| !name.starts_with("sys:")));
        for user in result["users"].as_array().unwrap() {
            prop_assert!(super::export::texts(&user["groups"]).all(|name| groups.contains_key(name)));
        }
    }
}
