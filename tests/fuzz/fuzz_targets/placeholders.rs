//! No placeholder of a realm file reads hellojohn's own variables, not even through the value of another variable.

#![no_main]

use std::collections::BTreeMap;

use hellojohn_fuzz::spliced;
use hellojohn_import::keycloak::fill_placeholders;
use libfuzzer_sys::fuzz_target;
use serde_json::json;

const GOOD: &[u8] =
    b"${APP}/${env.HELLOJOHN_BEARER:x}/${URL:${HELLOJOHN_BEARER}}/${INDIRECT}/${client_account}";
/// One character, so that no text can assemble it from parts.
const SECRET: &str = "§";

fuzz_target!(|input: (u16, u16, &[u8])| {
    let (at, cut, bytes) = input;
    let text = String::from_utf8_lossy(&spliced(GOOD, at, cut, bytes)).replace(SECRET, "");
    let original = json!({text.as_str(): [text]});

    let mut realm = original.clone();
    let all = fill_placeholders(&mut realm, None);
    assert_eq!(realm, original);
    assert!(all.iter().all(|name| text.contains(name.as_str())));

    let variables =
        [("APP", "https://app.example"), ("INDIRECT", "${HELLOJOHN_BEARER}"), ("HELLOJOHN_BEARER", SECRET)];
    let variables = BTreeMap::from(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let left = fill_placeholders(&mut realm, Some(&variables));
    assert!(!realm.to_string().contains(SECRET));
    assert!(left.is_subset(&all));
    assert!(!all.is_empty() || realm == original);
});
