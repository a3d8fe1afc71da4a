//! Any text is a path, a filter or refused, and any patch leaves a resource of the schema or is refused.

#![no_main]

use hellojohn_domain::sources::scim::mapping::{keep_custom_attributes, mapped_values};
use hellojohn_domain::sources::scim::patch::{patched, project};
use hellojohn_domain::sources::scim::path::{ScimPath, parse_filter};
use hellojohn_domain::sources::scim::schema::{ENTERPRISE, ScimKind};
use libfuzzer_sys::fuzz_target;
use serde_json::{Value, json};

// A line with a path or filter, and then a value.
fuzz_target!(|text: &str| {
    let (path, value) = text.split_once('\n').unwrap_or((text, "x"));
    let value = serde_json::from_str(value).unwrap_or_else(|_| json!(value));
    let stored = json!({"userName": "ada", "displayName": "Ada", "name": {"givenName": "Ada"}, "members": [{"value": "1"}],
        "emails": [{"type": "w", "value": "a", "primary": true}], ENTERPRISE: {"manager": {"value": "1"}}});
    let (mapping, before) =
        ([("ours".to_owned(), path.to_owned())].into(), ScimKind::User.read(&stored).unwrap());
    let (mut mapped, request) =
        (before.clone(), json!({"Operations": [{"op": "add", "path": path, "value": value}]}));
    keep_custom_attributes(&mapping, None, &value, &mut mapped);
    keep_custom_attributes(&mapping, Some(&mapped.clone()), &request, &mut mapped);
    assert_eq!(mapped_values(&mapping, &mapped).len(), 1);
    assert_eq!(ScimKind::User.read(&Value::Object(mapped)), Ok(before));
    for kind in ScimKind::ALL {
        assert!(parse_filter(kind, path).ok().is_none_or(|comparisons| !comparisons.is_empty()));
        let stored = kind.read(&stored).unwrap();
        if let Ok(Some(path)) = ScimPath::parse(kind, path) {
            project(&mut stored.clone(), std::slice::from_ref(&path), std::slice::from_ref(&path));
        }
        let with_path =
            ["add", "replace", "remove"].map(|op| json!({"op": op, "path": path, "value": value}));
        for operation in with_path.into_iter().chain([json!({"op": "replace", "value": value})]) {
            if let Ok(changed) = patched(kind, stored.clone(), &json!({"Operations": [operation, operation]}))
            {
                assert_eq!(kind.read(&Value::Object(changed.clone())), Ok(changed));
            }
        }
    }
});
