//! Organizations, in the form that Keycloak 26.7 exports.

use std::collections::BTreeSet;

use hellojohn_control::documents::{Tenant, TenantPatch};
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_control::{Slug, Timestamp};
use serde_json::{Value, json};

use super::ConvertedRealm;
use super::organizations::provisional_id;
use super::short_realm_tests::{convert, noted};
use super::tests::{assert_fields, summary};

/// Hank comes from the provider of Globex. Ann has a password, and is in both organizations.
fn realm() -> Value {
    json!({
        "organizationsEnabled": true,
        "resetPasswordAllowed": true,
        "registrationAllowed": false,
        "groups": [{"name": "sales"}],
        "identityProviders": [{"alias": "sso", "providerId": "oidc", "trustEmail": false, "config": {
            "issuer": "https://idp.example", "clientId": "x", "clientSecret": "secret", "kc.org.domain": "ANY"}}],
        "identityProviderMappers": [],
        "users": [
            {"username": "ann", "enabled": true, "email": "ann@shop.example"},
            {"username": "hank", "enabled": true, "email": "hank@globex.example",
                "federatedIdentities": [{"identityProvider": "sso", "userId": "7"}]},
            {"username": "zoe", "enabled": true},
        ],
        "organizations": [
            {"id": "1", "name": "Globex Inc.", "alias": "Globex_Inc", "enabled": true, "redirectUrl": "https://g.example",
                "attributes": {"plan": ["pro"], "sites": ["a", "b"], "keycloak_alias": ["other"]},
                "domains": [{"name": "*.globex.test", "verified": false}, {"name": "globex.example", "verified": true}],
                "members": [{"username": "Ann", "membershipType": "UNMANAGED", "groups": ["2"]},
                    {"username": "hank", "membershipType": "MANAGED"}],
                "identityProviders": [{"alias": "sso"}],
                "groups": [{"id": "2", "name": "sales", "path": "/sales", "realmRoles": ["seller"]}]},
            {"name": "initech", "enabled": false, "members": [{"username": "ann", "membershipType": "UNMANAGED"}]},
        ],
    })
}

/// Converts the realm after replacing the values at these JSON pointers.
fn convert_with(changes: &Value) -> ConvertedRealm {
    let mut realm = realm();
    for (pointer, value) in changes.as_object().unwrap() {
        *realm.pointer_mut(pointer).unwrap() = value.clone();
    }
    let converted = convert(realm, false);
    let mut provider = converted.tenant["settings"]["socialProviders"]["sso"].clone();
    provider.as_object_mut().unwrap().remove("clientSecret");
    let settings = json!({"organizations": {}, "socialProviders": {"sso": provider}});
    let patch: TenantPatch = serde_json::from_value(json!({"settings": settings})).unwrap();
    let tenant = Tenant::new(Slug::parse("shop").unwrap(), Timestamp::default());
    assert_eq!(tenant.merged(&patch, CLAIMS_FORMAT).err().as_deref().map(super::describe), None);
    converted
}

#[test]
fn organizations_come_along_with_their_members_and_provider() {
    let converted = convert_with(&json!({}));
    let expected = json!({
        "/settings/organizations": {},
        "/settings/socialProviders/sso/organization": provisional_id("Globex_Inc"),
        "/settings/socialProviders/sso/hostedDomains": ["globex.example"],
        "/settings/socialProviders/sso/trustedEmailDomains": null,
        "/users/0/organizations": ["globex-inc", "initech"],
        "/users/0/account_origin": "tenant",
        "/users/0/groups": null,
        "/users/0/status": null,
        "/users/1/organizations": ["globex-inc"],
        "/users/1/account_origin": "organization",
        "/users/2/account_origin": null,
    });
    assert_fields(&summary(&converted), &expected);
    let [globex, initech] = converted.organizations.as_slice() else { panic!("two are expected") };
    assert!(globex.is_enabled && !initech.is_enabled);
    assert_eq!(globex.providers, ["sso"]);
    let custom = json!({"plan": "pro", "sites": ["a", "b"], "keycloak_alias": "Globex_Inc", "keycloak_id": "1",
        "keycloak_domains": ["*.globex.test", "globex.example"]});
    assert_eq!(json!(globex.custom), custom);
    assert!(globex.is_marked_in(&globex.custom) && !globex.is_marked_in(&initech.custom));
    assert_eq!(noted(&converted, "Groups of organizations"), ["Globex_Inc: /sales"]);
    assert_eq!(noted(&converted, "have a wildcard"), ["sso: *.globex.test"]);
    assert_eq!(noted(&converted, "does not read"), ["redirectUrl"]);

    let trusted = summary(&convert_with(&json!({"/identityProviders/0/trustEmail": true})));
    assert_eq!(
        trusted["settings"]["socialProviders"]["sso"]["trustedEmailDomains"],
        json!(["globex.example"])
    );
}

#[test]
fn a_disabled_organization_keeps_its_managed_members_out() {
    for switch in ["/organizations/0/enabled", "/organizationsEnabled"] {
        let converted = convert_with(&json!({switch: false}));
        assert_fields(&summary(&converted), &json!({"/users/0/status": null, "/users/1/status": "disabled"}));
    }
    let off = convert_with(&json!({"/organizationsEnabled": false}));
    let expected = json!({"/settings/organizations": null, "/settings/socialProviders/sso/enabled": false,
        "/users/0/organizations": null});
    assert_fields(&summary(&off), &expected);
    assert!(off.organizations.is_empty());
}

#[test]
fn a_provider_stays_with_the_tenant_if_its_users_would_lose_something() {
    let mapper = json!({"identityProviderAlias": "sso", "identityProviderMapper": "oidc-role-idp-mapper",
        "config": {"syncMode": "FORCE", "claim": "groups", "claim.value": "s", "group": "/sales"}});
    let mut with_password = realm()["users"][0].take();
    with_password["credentials"] = json!([{"type": "password", "value": "x"}]);
    for (mut changes, words) in [
        (json!({"/organizations/0/domains": []}), "have no domain"),
        (json!({"/users/1/email": "hank@else.example"}), "outside their domains"),
        (json!({"/organizations/0/members": []}), "are no members"),
        (json!({"/identityProviderMappers": [mapper]}), "give roles"),
        (json!({"/resetPasswordAllowed": false, "/users/0": with_password}), "would lock out"),
    ] {
        let converted = convert_with(&changes);
        assert_eq!(noted(&converted, words), ["sso"], "{words}");
        let open = json!({"/organization": null, "/hostedDomains": null, "/enabled": null});
        assert_fields(&converted.tenant["settings"]["socialProviders"]["sso"], &open);
        changes["/registrationAllowed"] = json!(true);
        assert_eq!(convert_with(&changes).tenant["settings"]["socialProviders"]["sso"]["enabled"], false);
    }
}

#[test]
fn no_two_organizations_share_a_slug() {
    let aliases = ["A_b", "a-b", "C_d", "c.d", "\u{682a}"];
    let converted = convert_with(&json!({"/organizations": aliases.map(|alias| json!({"alias": alias}))}));
    let slugs: Vec<&str> = converted.organizations.iter().map(|one| one.slug.as_str()).collect();
    assert_eq!([slugs[1], slugs[2]], ["a-b", "c-d"]);
    assert_eq!(slugs.into_iter().collect::<BTreeSet<_>>().len(), aliases.len());
}

#[test]
fn a_line_without_its_memberships_is_that_of_a_realm_without_organizations() {
    let mut converted = convert_with(&json!({}));
    converted.leave_out_memberships();
    assert_eq!(converted.users, convert_with(&json!({"/organizations": []})).users);
}

#[test]
fn an_organization_is_left_out_with_its_members() {
    let mut converted = convert_with(&json!({}));
    converted.leave_out_members(&BTreeSet::from(["initech".to_owned()]));
    let names: Vec<&Value> = converted.users.iter().map(|user| &user["username"]).collect();
    assert_eq!(names, ["hank", "zoe"]);
}
