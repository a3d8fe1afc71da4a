//! Realm files that are written by hand, or by an older Keycloak.

use hellojohn_control::Slug;
use hellojohn_crypto::password::{HashParams, Hasher, Password};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::runtime::rng::OsRng;
use serde_json::{Value, json};

use super::tests::{assert_fields, summary};
use super::{ConvertedRealm, check_client, convert_realm};

const SECRET: &str = "q7Zr2LkV9xTb4NwHc8YdJ3mFs6GpA1eU";

pub(super) fn convert(mut realm: Value, compatible: bool) -> ConvertedRealm {
    realm["realm"] = json!("shop");
    realm["enabled"] = json!(true);
    let converted = convert_realm(
        realm,
        &Slug::parse("shop").unwrap(),
        "https://sso.example/realms/shop",
        compatible,
        None,
    );
    for (id, client) in &converted.clients {
        let mut fields = client.clone();
        fields.remove("client_secret");
        assert_eq!(check_client(Value::Object(fields)), Ok(()), "{id}");
    }
    converted
}

/// The subjects of the notes whose problem or remedy has these words.
pub(super) fn noted(converted: &ConvertedRealm, words: &str) -> Vec<String> {
    let notes = converted.notes.0.iter();
    let found = notes.filter(|((problem, remedy), _)| problem.contains(words) || remedy.contains(words));
    found.flat_map(|(_, subjects)| subjects.iter().cloned()).collect()
}

pub(super) fn mapper(kind: &str, mut config: Value) -> Value {
    config["access.token.claim"] = json!("true");
    json!({"name": kind, "protocolMapper": format!("oidc-{kind}-mapper"), "config": config})
}

/// A confidential client with the code flow, and these fields.
pub(super) fn app(mut fields: Value) -> Value {
    fields["clientId"] = json!("app");
    fields["secret"] = json!(SECRET);
    fields["redirectUris"] = json!(["https://app.example/cb"]);
    fields
}

fn user(name: &str, credentials: &Value) -> Value {
    json!({"username": name, "enabled": true, "credentials": credentials})
}

#[test]
fn the_organization_mapper_needs_a_realm_with_organizations() {
    for (is_enabled, mut config, source) in [
        (true, json!({"multivalued": "true"}), Some("keycloak.organization")),
        (true, json!({"addOrganizationId": "true"}), Some("keycloak.organization_with_id")),
        (true, json!({"addOrganizationAttributes": "true"}), None),
        (true, json!({"multivalued": "false"}), None),
        (false, json!({}), None),
    ] {
        config["claim.name"] = json!("organization");
        let scope =
            json!({"name": "organization", "protocolMappers": [mapper("organization-membership", config)]});
        let realm = json!({"organizationsEnabled": is_enabled, "clientScopes": [scope],
            "clients": [app(json!({"optionalClientScopes": ["organization"]}))]});
        let converted = convert(realm, false);
        let expected = json!({"/clients/app/claim_sources/organization/organization": source,
            "/clients/app/organizations": source.and(Some("optional"))});
        assert_fields(&summary(&converted), &expected);
        assert_eq!(noted(&converted, "Protocol mappers").is_empty(), source.is_some() || !is_enabled);
    }
}

#[test]
fn a_user_without_an_email_address_logs_in_by_username() {
    let converted =
        convert(json!({"users": [user("ann", &json!([{"type": "password", "value": "x"}]))]}), false);
    let expected =
        json!({"/settings/logins/username": true, "/users/0/username": "ann", "/users/0/status": null});
    assert_fields(&summary(&converted), &expected);
    assert_eq!(noted(&converted, "log in with their username"), ["ann"]);
}

#[test]
fn a_client_keeps_dpop_and_is_disabled_for_a_proof_that_nothing_checks() {
    for (attribute, value, expected) in [
        ("dpop.bound.access.tokens", "true", json!({"/app/require_dpop": true, "/app/enabled": null})),
        ("dpop.bound.access.tokens", "false", json!({"/app/require_dpop": null, "/app/enabled": null})),
        ("tls.client.certificate.bound.access.tokens", "true", json!({"/app/enabled": false})),
    ] {
        let realm = json!({"clients": [app(json!({"attributes": {attribute: value}}))]});
        assert_fields(&summary(&convert(realm, false))["clients"], &expected);
    }
}

#[test]
fn wildcards_schemes_and_short_secrets_need_the_option() {
    let uris = ["https://a.example*", "https://b.example/shop/*", "http://localhost:*", "oc://ios.example"];
    let refused = ["*", "https://*.example/", "https://c.example:*", "http://d.example/*"];
    let all = [uris, refused].concat();
    let realm = json!({"clients": [
        {"clientId": "spa", "publicClient": true, "redirectUris": all},
        {"clientId": "web", "secret": "secret", "redirectUris": ["http://localhost:*", "http://localhost:8080*"]},
    ]});
    let strict = convert(realm.clone(), false);
    let expected = json!({"/spa/exceptions": null, "/web/exceptions": null, "/web/enabled": false, "/web/client_secret": null,
        "/spa/redirect_uris": ["https://a.example", "https://b.example/shop/"]});
    assert_fields(&summary(&strict)["clients"], &expected);
    let needs_option = noted(&strict, "Pass --compatible");
    assert_eq!(needs_option.len(), uris.len() + 2, "{needs_option:?}");
    assert!(needs_option.contains(&"web".to_owned()) && strict.secrets.is_empty());

    let patterns =
        ["http://localhost/*", "https://a.example/*", "https://b.example/shop/*", "oc://ios.example"];
    let expected = json!({
        "/spa/exceptions": {"redirect_uris": patterns, "post_logout_redirect_uris": patterns},
        "/web/exceptions/redirect_uris": ["http://localhost:8080/*"],
        "/web/exceptions/short_secret": true,
        "/web/enabled": null,
    });
    assert_fields(&summary(&convert(realm, true))["clients"], &expected);
}

#[test]
fn the_password_grant_is_kept_where_it_is_the_only_grant() {
    let mut clients = [
        json!({"clientId": "cli", "publicClient": true}),
        json!({"clientId": "tool", "secret": "secret", "standardFlowEnabled": false,
            "redirectUris": ["https://tool.example/*"], "attributes": {"use.refresh.tokens": "false"}}),
        json!({"clientId": "job", "secret": SECRET, "serviceAccountsEnabled": true}),
        json!({"clientId": "third", "publicClient": true, "consentRequired": true}),
        app(json!({})),
    ];
    for client in &mut clients {
        client["directAccessGrantsEnabled"] = json!(true);
    }
    let realm = json!({"clients": clients});
    let strict = convert(realm.clone(), false);
    let expected = json!({"/cli/exceptions": null, "/cli/grant_types": [], "/cli/providers": []});
    assert_fields(&summary(&strict)["clients"], &expected);
    assert_eq!(noted(&strict, "Pass --compatible to keep it,"), ["cli", "tool"]);

    let compatible = convert(realm, true);
    let expected = json!({
        "/cli/exceptions": {"password_grant": true},
        "/cli/grant_types": ["refresh_token"],
        "/cli/providers": ["password"],
        "/cli/password_api": false,
        "/tool/exceptions": {"password_grant": true, "short_secret": true},
        "/tool/client_type": "confidential",
        "/tool/grant_types": [],
        "/tool/redirect_uris": null,
    });
    assert_fields(&summary(&compatible)["clients"], &expected);
    assert_eq!(noted(&compatible, "lose the password grant"), ["app", "job", "third"]);
}

#[test]
fn the_password_grant_is_the_only_grant_if_no_redirect_uri_comes_along() {
    let client = |id: &str, root: &str, uri: &str| {
        json!({"clientId": id, "publicClient": true, "directAccessGrantsEnabled": true, "rootUrl": root,
            "redirectUris": [uri]})
    };
    let realm = json!({"clients": [
        client("rootless", "", "/*"),
        client("rooted", "https://app.example", "/*"),
        client("native", "", "myapp://callback"),
    ]});
    let strict = convert(realm.clone(), false);
    assert_eq!(noted(&strict, "Pass --compatible to keep it,"), ["rootless"]);
    assert!(!strict.clients["rootless"].contains_key("exceptions"));

    let compatible = convert(realm, true);
    let expected = json!({"/exceptions": {"password_grant": true}, "/providers": ["password"],
        "/grant_types": ["authorization_code", "refresh_token"], "/redirect_uris": null});
    assert_fields(&summary(&compatible)["clients"]["rootless"], &expected);
    assert_eq!(noted(&compatible, "lose the password grant"), ["native", "rooted"]);
}

#[test]
fn a_password_grant_with_further_checks_stays_closed() {
    let step = |name: &str| json!({"authenticator": name, "requirement": "REQUIRED"});
    let otp = "direct-grant-validate-otp";
    let if_enrolled = json!({"flowAlias": "otp", "requirement": "CONDITIONAL"});
    for (last, is_kept) in
        [(if_enrolled, true), (step(otp), false), (step("deny-access-authenticator"), false)]
    {
        let steps = [step("direct-grant-validate-username"), step("direct-grant-validate-password"), last];
        let realm = json!({
            "clients": [{"clientId": "cli", "publicClient": true, "directAccessGrantsEnabled": true}],
            "authenticationFlows": [
                {"alias": "direct grant", "authenticationExecutions": steps},
                {"alias": "otp", "authenticationExecutions": [step("conditional-user-configured"), step(otp)]},
            ],
        });
        let converted = convert(realm, true);
        assert_eq!(converted.clients["cli"].contains_key("exceptions"), is_kept, "{steps:?}");
        assert_eq!(noted(&converted, "their password grant has further checks").is_empty(), is_kept);
    }
}

#[test]
fn a_password_grant_stays_closed_under_required_mfa_or_a_minimum_acr() {
    let step = |name: &str| json!({"authenticator": name, "requirement": "REQUIRED"});
    let cli = json!({"clientId": "cli", "publicClient": true, "directAccessGrantsEnabled": true});
    let with_mfa = json!({"clients": [cli], "authenticationFlows": [
        {"alias": "browser", "authenticationExecutions": [step("auth-username-password-form"), step("auth-otp-form")]},
        {"alias": "direct grant", "authenticationExecutions": [step("direct-grant-validate-password")]},
    ]});
    let mut with_acr = json!({"clients": [cli]});
    with_acr["clients"][0]["attributes"] = json!({"minimum.acr.value": "gold"});
    for (realm, words) in [(with_mfa, "takes no second factor"), (with_acr, "minimum ACR value")] {
        let converted = convert(realm, true);
        assert_fields(
            &summary(&converted)["clients"]["cli"],
            &json!({"/exceptions": null, "/providers": []}),
        );
        assert_eq!(noted(&converted, words), ["cli"]);
        assert!(noted(&converted, "password grant is kept").is_empty());
    }
}

#[test]
fn mappers_become_claims_and_audiences() {
    let audience = |name: &str| mapper("audience", json!({"included.custom.audience": name}));
    let fixed = |claim: &str, value: &str, kind: &str| {
        mapper("hardcoded-claim", json!({"claim.name": claim, "claim.value": value, "jsonType.label": kind}))
    };
    let own = [
        mapper(
            "usermodel-property",
            json!({"claim.name": "preferred_username", "user.attribute": "username"}),
        ),
        mapper(
            "usermodel-attribute",
            json!({"claim.name": "vip", "user.attribute": "v", "jsonType.label": "boolean"}),
        ),
        fixed("https://shop\\.example/plan", "gold", "String"),
        fixed("level", "3", "int"),
        fixed("email", "ceo@shop.example", "String"),
    ];
    let audiences = ["api", "stock", "https://pay.example", "no name"].map(audience);
    let realm = json!({
        "clients": [
            app(json!({"protocolMappers": own, "defaultClientScopes": ["orders"], "optionalClientScopes": ["more"]})),
            {"clientId": "api", "bearerOnly": true},
        ],
        "clientScopes": [
            {"name": "orders", "protocolMappers": audiences},
            {"name": "more", "protocolMappers": [audience("hr"), mapper("full-name", json!({}))]},
        ],
        "users": [{"username": "ann", "attributes": {"v": ["false"]}}],
    });
    let converted = convert(realm, true);
    let claims = json!({"preferred_username": "username", "vip": "custom.v", "https://shop.example/plan": "text:gold",
        "level": "json:3"});
    let expected = json!({
        "/clients/app/claims": claims,
        "/clients/app/claim_sources": {"more": {"name": "name"}},
        "/clients/app/default_scopes": ["orders"],
        "/clients/app/default_audiences": ["api", "https://pay.example", "stock"],
        "/clients/app/resources": ["https://pay.example"],
        "/clients/stock": {"grant_types": [], "providers": [], "password_api": false},
        "/clients/hr": null,
        "/users/0/custom": {"v": false},
    });
    assert_fields(&summary(&converted), &expected);
    let api = json!({"/client_type": "public", "/enabled": null, "/access": null, "/grant_types": [], "/providers": []});
    assert_fields(&summary(&converted)["clients"]["api"], &api);
    assert_eq!(noted(&converted, "Audiences of optional scopes"), ["app: hr"]);
    assert_eq!(noted(&converted, "Protocol mappers"), ["app: hardcoded-claim"]);
}

#[test]
fn a_service_account_keeps_its_roles_and_attributes() {
    let team = mapper("usermodel-attribute", json!({"claim.name": "team", "user.attribute": "team"}));
    let audience = mapper("audience", json!({"included.client.audience": "api"}));
    let realm = json!({
        "clients": [
            {"clientId": "job", "secret": SECRET, "serviceAccountsEnabled": true, "protocolMappers": [team],
                "optionalClientScopes": ["api"]},
            {"clientId": "new", "secret": SECRET, "serviceAccountsEnabled": true},
            {"clientId": "exported", "id": "1", "secret": SECRET, "serviceAccountsEnabled": true},
        ],
        "clientScopes": [{"name": "api", "protocolMappers": [audience]}],
        "groups": [{"name": "robots"}],
        "users": [{"username": "service-account-job", "serviceAccountClientId": "job", "enabled": true,
            "realmRoles": ["editor", "sys:admin"], "groups": ["/robots"], "attributes": {"team": ["blue"]}}],
    });
    let expected = json!({
        "/job/grant_types": ["client_credentials"],
        "/job/keycloak_profile": true,
        "/job/service_roles": ["/robots", "editor"],
        "/job/service_claims": {"team": "text:blue"},
        "/job/default_audiences": null,
        "/new/grant_types": ["client_credentials"],
    });
    assert_fields(&summary(&convert(realm.clone(), false))["clients"], &expected);
    let mut without_users = realm;
    without_users["users"] = Value::Null;
    let expected = json!({"/job/default_audiences": ["api"], "/exported/grant_types": []});
    assert_fields(&summary(&convert(without_users, true))["clients"], &expected);
}

#[test]
fn older_fields_and_undeclared_roles_come_along() {
    let realm = json!({
        "applications": [{"name": "api", "bearerOnly": true, "defaultRoles": ["reader"]}],
        "oauthClients": [{"name": "partner", "secret": SECRET}],
        "defaultRoles": ["member"],
        "users": [{"username": "ann", "realmRoles": ["user"], "applicationRoles": {"api": ["admin"]}}],
    });
    let converted = convert(realm, false);
    let expected = json!({
        "/clients/api/keycloak_profile": true,
        "/clients/partner/require_consent": true,
        "/clients/partner/visible_groups": [],
        "/settings/groups/default-roles-shop": {"roles": ["api/reader", "member"], "default": true},
        "/users/0/groups": ["api/admin", "user"],
    });
    assert_fields(&summary(&converted), &expected);
    assert_eq!(noted(&converted, "does not read"), Vec::<String>::new());
}

#[test]
fn a_clients_limits_and_signatures_come_along_or_close_it() {
    let cases = json!([
        [{"client.session.max.lifespan": "1800"}, {"/refresh_ttl_seconds": 1800, "/access_ttl_seconds": null}],
        [{"client.session.max.lifespan": "60"}, {"/refresh_ttl_seconds": 60, "/access_ttl_seconds": 60}],
        [{"client.session.max.lifespan": "1800", "client.session.idle.timeout": "600"}, {"/refresh_ttl_seconds": 600}],
        [{"client.session.max.lifespan": "99999", "client.session.idle.timeout": "-1"}, {"/refresh_ttl_seconds": null}],
        [{"id.token.signed.response.alg": "ES256"}, {"/id_token_signed_response_alg": "ES256", "/enabled": null}],
        [{"id.token.encrypted.response.alg": "RSA-OAEP"}, {"/enabled": false}],
        [{"request.object.required": "request only"}, {"/enabled": false}],
    ]);
    for case in cases.as_array().unwrap() {
        let converted = convert(json!({"clients": [app(json!({"attributes": case[0]}))]}), false);
        assert_fields(&summary(&converted)["clients"]["app"], &case[1]);
    }
}

#[test]
fn the_lifetimes_of_sessions_come_along_and_each_difference_is_named() {
    let (use_note, half, stay, range) =
        ("count as a use", "half its lifetime", "stay logged in", "nearest allowed");
    let cases = json!([
        [{}, {"lifetimeSeconds": 36_000, "idleSeconds": 1800}, [use_note]],
        [{"ssoSessionIdleTimeout": 36_000}, {"lifetimeSeconds": 36_000}, [half]],
        [{"ssoSessionMaxLifespanRememberMe": 99_000}, {"lifetimeSeconds": 36_000, "idleSeconds": 1800}, [use_note]],
        [{"rememberMe": true, "ssoSessionMaxLifespanRememberMe": 0},
            {"lifetimeSeconds": 36_000, "idleSeconds": 1800, "staySeconds": 36_000}, [use_note]],
        [{"rememberMe": true, "ssoSessionMaxLifespanRememberMe": 99_000},
            {"lifetimeSeconds": 36_000, "idleSeconds": 1800, "staySeconds": 99_000}, [use_note, stay]],
        [{"ssoSessionIdleTimeout": 60, "ssoSessionMaxLifespan": 9_000_000},
            {"lifetimeSeconds": 2_592_000, "idleSeconds": 300}, [use_note, range]],
    ]);
    for case in cases.as_array().unwrap() {
        let converted = convert(case[0].clone(), false);
        assert_eq!(converted.tenant["settings"]["sessions"], case[1]);
        let mut named = vec![use_note, half, stay, range];
        named.retain(|words| !noted(&converted, words).is_empty());
        assert_eq!(json!(named), case[2], "{case}");
    }
}

#[test]
fn a_field_that_nobody_reads_is_reported_without_its_value() {
    let realm = json!({
        "newSwitch": "planted", "newSwitchOff": false, "loginWithEmailAllowed": false, "accessCodeLifespan": 60,
        "clients": [app(json!({"newField": 1, "attributes": {"new.attribute": "planted", "use.jwks.url": "false"}}))],
        "clientScopes": [{"name": "orders", "attributes": {"is.dynamic.scope": "true"}}],
        "groups": [{"name": "a", "subGroups": [{"name": "b", "ofGroup": true}]}],
        "users": [{"username": "ann", "ofUser": ["planted"]}],
    });
    let converted = convert(realm, false);
    let mut unread = noted(&converted, "does not read");
    unread.sort();
    let expected = [
        "app: new.attribute",
        "app: newField",
        "loginWithEmailAllowed",
        "newSwitch",
        "ofGroup",
        "ofUser",
        "orders: is.dynamic.scope",
    ];
    assert_eq!(unread, expected);
    assert!(!summary(&converted).to_string().contains("planted"));
}

#[test]
fn a_short_file_has_the_built_in_scopes() {
    let attributes = json!({"picture": "https://img.example/a.png", "birthdate": ["1990-01-02"]});
    let users = json!([{"username": "ann", "attributes": attributes}, {"username": "bob", "attributes": {"picture": "a"}}]);
    let converted = convert(json!({"clients": [app(json!({}))], "users": users}), false);
    let expected = json!({
        "/clients/app/scopes": ["email", "offline_access", "openid", "profile"],
        "/clients/app/default_scopes": ["email", "profile"],
        "/clients/app/claims/realm_access": "keycloak.realm_access",
        "/clients/app/claims/preferred_username": "username",
        "/clients/app/allowed_origins": ["https://app.example"],
        "/settings/tokens": {"accessTtlSeconds": 300, "refreshTtlSeconds": 36_000},
        "/users/0/picture": "https://img.example/a.png",
        "/users/0/custom": {"birthdate": "1990-01-02"},
        "/users/1/picture": null,
    });
    assert_fields(&summary(&converted), &expected);
    assert!(converted.scopes["profile"]["claims"].as_array().unwrap().contains(&json!("birthdate")));
    assert_eq!(noted(&converted, "Protocol mappers"), Vec::<String>::new());
}

#[test]
fn plain_and_older_credentials_come_along() {
    let plain = json!([{"type": "password", "value": "alice"}]);
    let older = json!([
        {"type": "password", "algorithm": "pbkdf2-sha256", "hashIterations": 9, "salt": "MDEyMzQ1Njc4OWFiY2RlZg==",
            "hashedSaltedValue": "MDEyMzQ1Njc4OWFiY2RlZg=="},
        {"type": "totp", "hashedSaltedValue": "1234567890", "algorithm": "HmacSHA1", "digits": 6, "period": 30},
    ]);
    let mut federated = user("fed", &plain);
    federated["federationLink"] = json!("ldap");
    let realm = json!({"users": [
        user("ann", &plain),
        user("bob", &plain),
        user("old", &older),
        user("tmp", &json!([{"type": "password", "value": "alice", "temporary": true}])),
        user("env", &json!([{"type": "password", "value": "x${PASSWORD}"}])),
        federated,
    ]});
    let [first, second] = [realm.clone(), realm].map(|realm| {
        let mut converted = convert(realm, false);
        assert!(converted.users[0]["password_hash"].is_null());
        converted.hash_plain_passwords().unwrap();
        Value::Array(converted.users)
    });
    assert_eq!(first, second);
    assert_ne!(first[0]["password_hash"], first[1]["password_hash"]);
    assert!(!first.to_string().contains("alice"));
    let hasher = Hasher::new(HashParams::new(64, 1, 1).unwrap(), &OsRng).unwrap();
    let typed = Password::parse(&SecretString::from("alice")).unwrap();
    for line in [0, 3] {
        assert!(hasher.verify(&typed, first[line]["password_hash"].as_str()).unwrap().ok);
    }
    let expected = json!({
        "/2/password_hash": "$pbkdf2-sha256$i=9$MDEyMzQ1Njc4OWFiY2RlZg$MDEyMzQ1Njc4OWFiY2RlZg",
        "/2/totp_secret": "GEZDGNBVGY3TQOJQ",
        "/0/must_change_password": null,
        "/3/must_change_password": true,
        "/4/password_hash": null,
        "/5/password_hash": null,
    });
    assert_fields(&first, &expected);
}
