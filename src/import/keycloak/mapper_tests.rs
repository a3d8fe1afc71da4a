//! Mappers that give or rename roles, or fill attributes, and scopes that depend on a role.

use serde_json::{Value, json};

use super::short_realm_tests::{app, convert, mapper, noted};
use super::tests::{assert_fields, summary};

fn provider_mapper(name: &str, kind: &str, config: &Value) -> Value {
    json!({"name": name, "identityProviderAlias": "corp", "identityProviderMapper": format!("{kind}-idp-mapper"),
        "config": config})
}

fn realm_with(provider: &Value, mappers: &[Value]) -> Value {
    json!({"identityProviders": [provider], "identityProviderMappers": mappers, "groups": [{"name": "staff"}],
        "roles": {"realm": [{"name": "boss"}], "client": {"wiki": [{"name": "editor"}]}}})
}

#[test]
fn mappers_of_an_openid_provider_become_group_roles_and_attributes() {
    let role = |name: &str, claim: &str, mode: &str| {
        let config = json!({"claim": claim, "claim.value": name, "role": "wiki.editor", "syncMode": mode});
        provider_mapper(name, "oidc-role", &config)
    };
    let group = |name: &str, claims: &str, regex: &str| {
        let config = json!({"claims": claims, "are.claim.values.regex": regex, "group": "/staff"});
        provider_mapper(name, "oidc-advanced-group", &config)
    };
    let attribute = |name: &str, claim: &str| {
        provider_mapper(name, "oidc-user-attribute", &json!({"claim": claim, "user.attribute": name}))
    };
    let mappers = [
        role("nested", "a.b", "FORCE"),
        role("Writers", "teams", "INHERIT"),
        role("once", "teams", "IMPORT"),
        role("other", "groups", "FORCE"),
        group("one", r#"[{"key":"teams","value":"All"}]"#, "false"),
        group("pattern", r#"[{"key":"teams","value":"x.*"}]"#, "true"),
        group("two", r#"[{"key":"teams","value":"a"},{"key":"site","value":"b"}]"#, "false"),
        provider_mapper("fixed", "oidc-hardcoded-role", &json!({"role": "boss"})),
        attribute("department", "dept"),
        attribute("email", "email"),
        attribute("nickname", "nick"),
    ];
    let provider = json!({"alias": "corp", "providerId": "oidc",
        "config": {"issuer": "https://login.example", "clientId": "shop", "syncMode": "FORCE"}});
    let converted = convert(realm_with(&provider, &mappers), false);
    let expected = json!({"/groupsClaim": "teams", "/groupRoles": {"Writers": "wiki/editor", "All": "/staff"},
        "/attributes": {"department": "dept"}});
    assert_fields(&converted.tenant["settings"]["socialProviders"]["corp"], &expected);
    let lost = ["nested", "nickname", "once", "other", "pattern", "two"].map(|name| format!("corp: {name}"));
    assert_eq!(noted(&converted, "Mappers of identity providers"), lost);
    assert_eq!(noted(&converted, "Hardcoded roles"), ["corp: fixed"]);
}

#[test]
fn mappers_of_a_saml_provider_become_group_roles_and_attributes() {
    let providers: Value = serde_json::from_str(include_str!("testdata/providers.json")).unwrap();
    let mut provider = providers["/identityProviders"][2].clone();
    provider["alias"] = json!("corp");
    let role = json!({"attribute.name": "memberOf", "attribute.value": "Board", "role": "boss", "syncMode": "FORCE"});
    let mappers = [
        provider_mapper("a", "saml-role", &role),
        provider_mapper(
            "b",
            "saml-user-attribute",
            &json!({"attribute.name": "upn", "user.attribute": "email"}),
        ),
        provider_mapper(
            "c",
            "saml-user-attribute",
            &json!({"attribute.friendly.name": "ou", "user.attribute": "unit"}),
        ),
    ];
    let expected = json!({"/saml/groupsAttribute": "memberOf", "/saml/groupRoles": {"Board": "boss"},
        "/saml/emailAttribute": "upn", "/attributes": {"unit": "ou"}, "/groupRoles": null});
    let converted = convert(realm_with(&provider, &mappers), false);
    assert_fields(&converted.tenant["settings"]["socialProviders"]["corp"], &expected);
}

#[test]
fn mappers_of_a_directory_become_its_group_search_and_attributes() {
    let ldap = |name: &str, kind: &str, config: Value| {
        let mut mapper = json!({"name": name, "providerId": format!("{kind}-mapper")});
        mapper["config"] = config;
        mapper
    };
    let attribute = |name: &str, origin: &str| {
        ldap(name, "user-attribute-ldap", json!({"user.model.attribute": [name], "ldap.attribute": [origin]}))
    };
    let groups = json!({"groups.dn": ["ou=groups,dc=corp"], "group.object.classes": ["group"],
        "groups.ldap.filter": ["(ou=it)"], "groups.path": ["/ldap"], "mode": ["READ_ONLY"]});
    let roles =
        json!({"roles.dn": ["ou=roles,dc=corp"], "role.object.classes": ["group"], "mode": ["READ_ONLY"]});
    let mappers = [
        ldap("groups", "group-ldap", groups),
        ldap("roles", "role-ldap", roles),
        ldap("fixed", "hardcoded-ldap-role", json!({"role": ["member"]})),
        attribute("department", "departmentNumber"),
        attribute("lastName", "sn"),
        attribute("preferred_username", "cn"),
    ];
    let directory = json!({"id": "1", "name": "corp", "providerId": "ldap",
        "subComponents": {"org.keycloak.storage.ldap.mappers.LDAPStorageMapper": mappers},
        "config": {"connectionUrl": ["ldaps://dc.example"], "usersDn": ["ou=people,dc=corp"],
            "usernameLDAPAttribute": ["uid"], "uuidLDAPAttribute": ["entryUUID"]}});
    let realm = json!({
        "components": {"org.keycloak.storage.UserStorageProvider": [directory]},
        "roles": {"realm": [{"name": "member"}, {"name": "boss"}]},
        "groups": [{"name": "ldap", "subGroups": [{"name": "Sales"}]}, {"name": "local"}],
        "users": [{"username": "ann", "federationLink": "1", "realmRoles": ["boss"], "attributes": {"LDAP_ID": ["7"]}}],
    });
    let converted = convert(realm, false);
    let expected = json!({
        "/baseDn": "dc=corp",
        "/userSearchBase": "ou=people,dc=corp",
        "/groupSearchBase": "ou=groups,dc=corp",
        "/groupSearchFilter": "(&(objectClass=group)(ou=it)(member={dn}))",
        "/groupRoles": {"Sales": "/ldap/Sales"},
        "/attributes": {"department": "departmentNumber"},
        "/enabled": false,
    });
    assert_fields(&converted.tenant["settings"]["directories"]["corp"], &expected);
    assert_eq!(converted.users[0]["groups"], json!(["member"]));
    assert_eq!(noted(&converted, "LDAP mappers"), ["corp: preferred_username", "corp: roles"]);
}

#[test]
fn a_renamed_role_is_hidden_and_other_role_mappers_are_reported() {
    let prefixed = json!({"claim.name": "authorities", "usermodel.realmRoleMapping.rolePrefix": "ROLE_"});
    let mappers = [
        mapper("role-name", json!({"role": "admin", "new.role.name": "viewer"})),
        mapper("hardcoded-role", json!({"role": "user"})),
        mapper("usermodel-realm-role", prefixed),
    ];
    let realm = json!({"clients": [app(json!({"protocolMappers": mappers}))],
        "roles": {"realm": [{"name": "admin"}, {"name": "user"}]}});
    let converted = convert(realm, false);
    assert_fields(
        &summary(&converted)["clients"]["app"],
        &json!({"/visible_groups": ["user"], "/claims/authorities": null}),
    );
    assert_eq!(
        noted(&converted, "Role mappers"),
        ["app: hardcoded-role", "app: role-name", "app: usermodel-realm-role"]
    );
}

#[test]
fn a_default_scope_that_needs_a_role_comes_along_if_every_user_has_the_role() {
    let claim = mapper("usermodel-attribute", json!({"claim.name": "firm", "user.attribute": "firm"}));
    let mut realm = json!({
        "clients": [app(json!({"defaultClientScopes": ["firm"]}))],
        "clientScopes": [{"name": "firm", "protocolMappers": [claim]}],
        "scopeMappings": [{"clientScope": "firm", "roles": ["user"]}],
        "users": [{"username": "ann", "enabled": true, "realmRoles": ["user"]}, {"username": "bob"}],
    });
    let kept =
        json!({"/default_scopes": ["firm"], "/claims/firm": "custom.firm", "/access": {"allow": ["user"]}});
    assert_fields(&summary(&convert(realm.clone(), false))["clients"]["app"], &kept);
    let left_out = json!({"/default_scopes": [], "/claims": null, "/access": null});
    for (list, index, field) in [("users", 1_usize, "enabled"), ("clients", 0, "serviceAccountsEnabled")] {
        realm[list][index][field] = json!(true);
        assert_fields(&summary(&convert(realm.clone(), true))["clients"]["app"], &left_out);
        realm[list][index][field] = json!(false);
    }
}

#[test]
fn a_client_does_not_require_a_role_that_the_import_takes_from_a_user() {
    let provider = json!({"alias": "corp", "providerId": "oidc",
        "config": {"issuer": "https://login.example", "clientId": "shop", "syncMode": "FORCE"}});
    let role = json!({"claim": "teams", "claim.value": "Board", "role": "boss"});
    let mut realm = realm_with(&provider, &[provider_mapper("board", "oidc-role", &role)]);
    realm["clients"] = json!([app(json!({"defaultClientScopes": ["firm"]}))]);
    realm["clientScopes"] = json!([{"name": "firm"}]);
    realm["scopeMappings"] = json!([{"clientScope": "firm", "roles": ["boss"]}]);
    realm["users"] = json!([{"username": "ann", "enabled": true, "realmRoles": ["boss"]}]);
    assert_eq!(convert(realm.clone(), false).clients["app"]["access"], json!({"allow": ["boss"]}));

    realm["users"][0]["federatedIdentities"] = json!([{"identityProvider": "corp", "userId": "7"}]);
    let converted = convert(realm, false);
    assert_fields(&summary(&converted)["clients"]["app"], &json!({"/default_scopes": [], "/access": null}));
    assert_eq!(noted(&converted, "Scopes that depend on a role"), ["firm"]);
}

#[test]
fn no_claim_brings_an_identifying_attribute_along() {
    for name in ["preferred_username", "Nickname", "phone_number_verified"] {
        let claim = mapper("usermodel-attribute", json!({"claim.name": "alias", "user.attribute": name}));
        let realm = json!({"clients": [app(json!({"protocolMappers": [claim]}))],
            "users": [{"username": "ann", "attributes": {name: ["true"]}}]});
        let expected = json!({"/clients/app/claims/alias": null, "/users/0/custom": null});
        assert_fields(&summary(&convert(realm, false)), &expected);
    }
}
