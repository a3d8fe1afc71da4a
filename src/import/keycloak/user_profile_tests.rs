//! The declarative user profile.

use serde_json::{Value, json};

use super::short_realm_tests::{app, convert, mapper, noted};
use super::tests::{assert_fields, summary};

/// An attribute that users may edit, with these fields.
fn editable(name: &str, mut fields: Value) -> Value {
    fields["name"] = json!(name);
    fields["permissions"] = json!({"edit": ["admin", "user"]});
    fields
}

/// `values` are the attributes of its only user.
fn realm_with(attributes: &[Value], values: &Value) -> Value {
    let profile = json!({"attributes": attributes}).to_string();
    json!({
        "components": {"org.keycloak.userprofile.UserProfileProvider": [{"config": {"kc.user.profile.config": [profile]}}]},
        "users": [{"username": "ann", "attributes": values}],
        "registrationAllowed": true,
    })
}

#[test]
fn the_user_profile_declares_attributes_and_keeps_their_values() {
    let validations = json!({"options": {"options": ["Sales", "IT"]}, "length": {"max": 255}});
    let attributes = [
        editable("email", json!({})),
        editable(
            "unit",
            json!({"displayName": "Unit", "required": {"roles": ["user"]}, "validations": validations}),
        ),
        editable("skills", json!({"multivalued": true, "required": {"roles": ["admin"]}})),
        json!({"name": "floor", "permissions": {"view": ["user"]}, "validations": {"integer": {}}}),
        json!({"name": "vip", "defaultValue": "true"}),
    ];
    let values = json!({"unit": ["IT"], "skills": ["a"], "floor": ["3"], "vip": ["true"]});
    let mut realm = realm_with(&attributes, &values);
    let vip = mapper(
        "usermodel-attribute",
        json!({"claim.name": "vip", "user.attribute": "vip", "jsonType.label": "boolean"}),
    );
    realm["clients"] = json!([app(json!({"protocolMappers": [vip]}))]);
    let converted = convert(realm, false);
    let expected = json!({
        "/settings/attributes": {
            "unit": {"kind": "text", "label": "Unit", "choices": ["Sales", "IT"], "required": true, "user": "write"},
            "skills": {"kind": "list", "user": "write"},
            "floor": {"kind": "number", "user": "read"},
            "vip": {"kind": "boolean", "user": "hidden"},
        },
        "/settings/selfRegistration": true,
        "/users/0/custom": {"unit": "IT", "skills": ["a"], "floor": 3, "vip": true},
    });
    assert_fields(&summary(&converted), &expected);
    assert_eq!(noted(&converted, "does not read"), ["vip: defaultValue"]);
}

#[test]
fn users_get_no_more_than_the_user_profile_gave_them() {
    let attributes = [
        editable("code", json!({"required": {}, "validations": {"length": {"max": 4}}})),
        editable("phone_number", json!({})),
        editable("scoped", json!({"selector": {"scopes": ["hr"]}})),
        editable("unit", json!({})),
        editable("nickname", json!({})),
        editable("Sub", json!({})),
        editable("cost center", json!({})),
        json!({"name": "lastName", "permissions": {"edit": ["admin"]}}),
    ];
    let mut realm = realm_with(&attributes, &json!({"nickname": ["root"]}));
    realm["identityProviders"] = json!([{"alias": "corp"}]);
    realm["identityProviderMappers"] =
        json!([{"identityProviderAlias": "corp", "config": {"user.attribute": "unit"}}]);
    let converted = convert(realm, true);
    let read = json!({"kind": "text", "user": "read"});
    let expected = json!({
        "/settings/attributes": {"code": read, "phone_number": read, "unit": read, "scoped": {"kind": "text", "user": "hidden"}},
        "/settings/selfRegistration": false,
        "/users/0/custom": null,
    });
    assert_fields(&summary(&converted), &expected);
    assert_eq!(noted(&converted, "their name is invalid"), ["Sub", "cost center", "nickname"]);
    assert_eq!(noted(&converted, "the account's own fields"), ["lastName"]);
}

#[test]
fn a_value_that_does_not_fit_the_user_profile_still_comes_along() {
    let attributes = [
        editable("unit", json!({"validations": {"options": {"options": ["Sales"]}}})),
        editable("about", json!({})),
        json!({"name": "floor", "validations": {"integer": {}}}),
        json!({"name": "room"}),
    ];
    let values = json!({"unit": ["Gone"], "about": ["a\nb"], "floor": ["ground"], "room": ["1", "2"]});
    let converted = convert(realm_with(&attributes, &values), false);
    let expected = json!({
        "/settings/attributes": {"floor": {"kind": "text", "user": "hidden"}, "room": {"kind": "list", "user": "hidden"}},
        "/users/0/custom": {"unit": "Gone", "about": "a\nb", "floor": "ground", "room": ["1", "2"]},
    });
    assert_fields(&summary(&converted), &expected);
    assert_eq!(noted(&converted, "keep their values"), ["about", "unit"]);
}
