use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use super::patch::patched;
use super::path::parse_filter;
use super::schema::{ENTERPRISE, ScimKind};

fn after(kind: ScimKind, resource: &Value, operations: &Value) -> Result<Value, &'static str> {
    patched(kind, kind.read(resource).unwrap(), &json!({"Operations": operations}))
        .map(Value::Object)
        .map_err(|fault| fault.kind)
}

#[test]
fn the_operations_of_entra_id_and_okta_apply() {
    let operations = json!([
        {"op": "Replace", "path": "active", "value": "False"},
        {"op": "Replace", "path": "emails[type eq \"work\"].value", "value": "ada@corp.example"},
        {"op": "Add", "path": format!("{ENTERPRISE}:manager"), "value": "7"},
        {"op": "replace", "value": {"name.givenName": "Ada", "Name": {"middleName": "K"}, "password": "x", "id": "1"}},
        {"op": "Remove", "path": "urn:ietf:params:scim:schemas:core:2.0:User:title"},
    ]);
    let changed = after(
        ScimKind::User,
        &json!({"USERNAME": "ada", "title": "Dr", "name": {"familyName": "L"}}),
        &operations,
    );
    let expected = json!({"userName": "ada", "active": false, "emails": [{"type": "work", "value": "ada@corp.example"}],
        ENTERPRISE: {"manager": {"value": "7"}}, "name": {"givenName": "Ada", "middleName": "K", "familyName": "L"}});
    assert_eq!(changed, Ok(expected));

    let group = json!({"displayName": "g", "members": [{"value": "1"}, {"value": "2"}, {"value": "3"}]});
    let operations = json!([
        {"op": "Remove", "path": "members", "value": [{"$ref": null, "value": "1"}]},
        {"op": "remove", "path": "members[value eq \"2\"]"},
        {"op": "Remove", "path": "members", "value": []},
        {"op": "add", "path": "members", "value": [{"value": "3"}, {"value": "4", "display": "x"}]},
    ]);
    assert_eq!(
        after(ScimKind::Group, &group, &operations).unwrap()["members"],
        json!([{"value": "3"}, {"value": "4"}])
    );
}

#[test]
fn only_the_parts_that_are_sent_change() {
    let user = json!({"userName": "ada", "name": {"givenName": "Ada", "middleName": "K"}});
    for (sent, left) in [
        (json!({"middleName": null}), json!({"givenName": "Ada"})),
        (json!({"givenName": "A", "middleName": ""}), json!({"givenName": "A"})),
        (json!({"maidenName": "B"}), user["name"].clone()),
    ] {
        let operations = json!([{"op": "replace", "path": "name", "value": sent}]);
        assert_eq!(after(ScimKind::User, &user, &operations).unwrap()["name"], left);
    }
}

#[test]
fn a_wrong_operation_has_its_type() {
    for (operation, kind) in [
        (json!({"op": "move", "path": "title"}), "invalidSyntax"),
        (json!({"op": "remove"}), "noTarget"),
        (json!({"op": "remove", "path": "userName"}), "mutability"),
        (json!({"op": "add", "path": "active", "value": "maybe"}), "invalidValue"),
        (json!({"op": "remove", "path": "emails[type co \"w\"]"}), "invalidPath"),
    ] {
        assert_eq!(after(ScimKind::User, &json!({"userName": "ada"}), &json!([operation])), Err(kind));
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_value_stays_a_value_in_a_filter(value in "(\\\\|\"|\\]| and | eq |é|x){1,8}x") {
        let quoted = json!(value);
        let filter = format!("UserName Eq {quoted} AND emails[type eq {quoted}].value eq {quoted}");
        let expected = ["userName", "emails.value"].map(|name| (name.to_owned(), value.clone()));
        prop_assert_eq!(parse_filter(ScimKind::User, &filter).unwrap(), expected);
    }

    #[test]
    fn any_path_leaves_a_resource_of_the_schema(
        op in "add|replace|remove",
        path in "(emails|name|title|manager|id|value|type|\\.|\\[type eq \"w\"\\]|\\[|\\]|:){1,5}",
        value in prop::sample::select(vec![json!(null), json!("x"), json!([{"value": "x"}]), json!({"value": 1}), json!([[]])]),
    ) {
        let operation = json!({"op": op, "path": path, "value": value});
        let user = json!({"userName": "ada", "title": "Dr", "emails": [{"type": "w", "value": "a"}]});
        if let Ok(changed) = after(ScimKind::User, &user, &json!([operation, operation])) {
            prop_assert_eq!(Value::Object(ScimKind::User.read(&changed).unwrap()), changed);
        }
    }
}

#[test]
fn a_large_group_takes_many_usual_operations_and_few_others() {
    let group = json!({"displayName": "g", "members": (0..25_000).map(|n| n.to_string()).collect::<Value>()});
    let remove = |n| json!({"op": "remove", "path": format!("members[value eq \"{n}\"]")});
    let changed = after(ScimKind::Group, &group, &(0..1000).map(remove).collect()).unwrap();
    assert_eq!(changed["members"].as_array().unwrap().len(), 24_000);
    let search = json!({"op": "replace", "path": "members[value eq \"1\"].value", "value": "1"});
    assert_eq!(after(ScimKind::Group, &group, &vec![search; 1000].into()), Err("tooMany"));
    let edit_all = json!([{"op": "replace", "path": "members.value", "value": "1"}]);
    assert_eq!(after(ScimKind::Group, &group, &edit_all), Err("tooMany"));
}

proptest! {
    #[test]
    fn members_are_added_and_removed_in_the_order_of_the_operations(
        steps in prop::collection::vec((any::<bool>(), "[a-d]"), 0..12),
    ) {
        let (mut expected, mut operations) = (vec!["a".to_owned()], Vec::new());
        for (adds, id) in steps {
            operations.push(json!({"op": if adds { "add" } else { "remove" }, "path": "members", "value": id}));
            expected.retain(|known| adds || *known != id);
            expected.extend((adds && !expected.contains(&id)).then_some(id));
        }
        let group = |members: Value| json!({"displayName": "g", "members": members});
        let expected = ScimKind::Group.read(&group(expected.into())).unwrap();
        prop_assert_eq!(after(ScimKind::Group, &group(json!(["a"])), &operations.into()), Ok(expected.into()));
    }
}
