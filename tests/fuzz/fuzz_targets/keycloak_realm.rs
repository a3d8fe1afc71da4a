//! No realm export gives a reserved group, or a secret outside its tenant's directory.

#![no_main]

use std::collections::BTreeMap;

use hellojohn_control::Slug;
use hellojohn_fuzz::spliced;
use hellojohn_import::keycloak::{convert_realm, fill_placeholders, find_signing_key};
use libfuzzer_sys::fuzz_target;
use serde_json::Value;

const EXPORT: &[u8] = include_bytes!("../../../src/import/keycloak/testdata/realm-26.json");

fuzz_target!(|input: (u16, u8, &[u8])| {
    let (at, cut, new) = input;
    if let Ok(realm) = serde_json::from_slice::<Value>(&spliced(EXPORT, at, u16::from(cut), new)) {
        check(realm);
    }
});

fn check(mut realm: Value) {
    fill_placeholders(&mut realm, Some(&BTreeMap::new()));
    assert!(find_signing_key(&realm).is_none_or(|key| !key.kid.is_empty()));
    let converted = convert_realm(
        realm,
        &Slug::parse("shop").unwrap(),
        "https://sso.example/realms/shop",
        true,
        Some("sso.example"),
    );
    let groups = converted.tenant["settings"]["groups"].as_object().unwrap();
    assert!(groups.keys().all(|name| !name.starts_with("sys:")));
    for path in converted.secrets.keys() {
        assert!(path.strip_prefix(".secrets/shop/").is_some_and(|name| !name.contains('/')), "{path}");
    }
}
