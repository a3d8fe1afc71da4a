//! The claims that a provider's `attributes` name.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

/// The value of each mapped attribute, under our name. It is `null` if the claim is missing.
pub(super) fn mapped_claims(
    mapping: &BTreeMap<String, String>,
    claims: &Map<String, Value>,
) -> Map<String, Value> {
    let value_of = |claim: &str| find_claim(claims, claim.trim()).cloned().unwrap_or_default();
    mapping.iter().map(|(name, claim)| (name.clone(), value_of(claim))).collect()
}

/// A name can be a URL, so a dot leads into an object only if no claim has the whole name.
fn find_claim<'a>(claims: &'a Map<String, Value>, name: &str) -> Option<&'a Value> {
    claims.get(name).or_else(|| {
        claims.iter().find_map(|(outer, value)| {
            find_claim(value.as_object()?, name.strip_prefix(outer.as_str())?.strip_prefix('.')?)
        })
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    proptest! {
        #[test]
        fn the_whole_name_of_a_claim_comes_before_a_path(outer in "[a-c./:é]{1,8}", inner in "[a-c./:é]{1,8}") {
            let name = format!("{outer}.{inner}");
            let mut claims = Map::from_iter([(outer, json!({inner: "nested"}))]);
            prop_assert_eq!(find_claim(&claims, &name).cloned(), Some(json!("nested")));
            claims.insert(name.clone(), json!("whole"));
            prop_assert_eq!(find_claim(&claims, &name).cloned(), Some(json!("whole")));
        }
    }
}
