//! JSON without duplicate keys at any depth (RFC 8725 §2.6).
//!
//! Parsers disagree about which duplicate counts, so two programs could read different tokens. serde refuses
//! duplicates only for named fields.

use std::borrow::Cow;
use std::fmt;

use serde::Deserialize;
use serde::de::{self, DeserializeOwned, Deserializer, MapAccess, SeqAccess, Visitor};

/// Parses `json`. Refuses duplicate keys and trailing bytes.
pub(crate) fn parse<T: DeserializeOwned>(json: &[u8]) -> Result<T, serde_json::Error> {
    // One check of the whole text is faster than one for each string.
    let json = std::str::from_utf8(json).map_err(de::Error::custom)?;
    serde_json::from_str::<UniqueKeys>(json)?;
    serde_json::from_str(json)
}

/// Any JSON value without duplicate keys. Depth is bounded by serde_json (128).
struct UniqueKeys;

impl<'de> Deserialize<'de> for UniqueKeys {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(UniqueKeysVisitor)
    }
}

struct UniqueKeysVisitor;

impl<'de> Visitor<'de> for UniqueKeysVisitor {
    type Value = UniqueKeys;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON without duplicate keys")
    }

    fn visit_unit<E: de::Error>(self) -> Result<UniqueKeys, E> {
        Ok(UniqueKeys)
    }

    fn visit_bool<E: de::Error>(self, _: bool) -> Result<UniqueKeys, E> {
        Ok(UniqueKeys)
    }

    fn visit_i64<E: de::Error>(self, _: i64) -> Result<UniqueKeys, E> {
        Ok(UniqueKeys)
    }

    fn visit_u64<E: de::Error>(self, _: u64) -> Result<UniqueKeys, E> {
        Ok(UniqueKeys)
    }

    fn visit_f64<E: de::Error>(self, _: f64) -> Result<UniqueKeys, E> {
        Ok(UniqueKeys)
    }

    fn visit_str<E: de::Error>(self, _: &str) -> Result<UniqueKeys, E> {
        Ok(UniqueKeys)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<UniqueKeys, A::Error> {
        while seq.next_element::<UniqueKeys>()?.is_some() {}
        Ok(UniqueKeys)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<UniqueKeys, A::Error> {
        // This runs for every token. Sorting a few borrowed keys is cheaper than hashing copies.
        let mut keys = Vec::with_capacity(16);
        while let Some(JsonKey(key)) = map.next_key()? {
            keys.push(key);
            map.next_value::<UniqueKeys>()?;
        }
        keys.sort_unstable_by(|a, b| a.len().cmp(&b.len()).then_with(|| a.cmp(b)));
        if keys.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(de::Error::custom("duplicate key"));
        }
        Ok(UniqueKeys)
    }
}

/// A key as it stands in the text, or a copy if it has escapes.
#[derive(Deserialize)]
struct JsonKey<'a>(#[serde(borrow)] Cow<'a, str>);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;

    #[test]
    fn duplicate_keys_are_refused_at_any_depth_and_with_escapes() {
        for json in [
            r#"{"a":1,"a":1}"#,
            r#"{"a":1,"\u0061":2}"#,
            r#"{"x":{"a":1,"b":2,"a":3}}"#,
            r#"{"x":[1,{"a":1,"a":2}]}"#,
        ] {
            assert!(parse::<Value>(json.as_bytes()).unwrap_err().to_string().contains("duplicate"), "{json}");
        }
    }

    #[test]
    fn trailing_bytes_and_bottomless_nesting_are_refused() {
        assert!(parse::<Value>(b"{} {}").is_err());
        assert!(parse::<Value>("[".repeat(100_000).as_bytes()).is_err());
    }

    proptest! {
        #[test]
        fn any_bytes_are_parsed_or_refused_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            prop_assert_eq!(parse::<Value>(&bytes).ok(), serde_json::from_slice::<Value>(&bytes).ok());
        }
    }

    #[test]
    fn equal_keys_in_different_objects_are_fine() {
        assert!(parse::<Value>(br#"{"a":{"a":1},"b":[{"a":null},{"a":-1.5}],"c":true}"#).is_ok());
    }
}
