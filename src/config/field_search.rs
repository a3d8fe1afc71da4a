//! Finds a field in a document. The parser gives places only to errors, so the search fails where the field is.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};

const FOUND: &str = "the field is here";

/// The rest of the field's path. It fails at any scalar.
pub(super) struct FieldSearch<'a>(pub(super) &'a str);

impl<'de> DeserializeSeed<'de> for FieldSearch<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for FieldSearch<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a mapping or a sequence")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(below) = map.next_key_seed(KeySearch(self.0.trim_start_matches('.')))? {
            if let Some(rest) = below {
                return map.next_value_seed(FieldSearch(rest));
            }
            map.next_value::<IgnoredAny>()?;
        }
        Err(Error::custom(FOUND))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        if let Some((index, rest)) = self.0.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            for _ in 0..index.parse::<u16>().unwrap_or(0) {
                items.next_element::<IgnoredAny>()?;
            }
            items.next_element_seed(FieldSearch(rest))?;
        }
        Err(Error::custom(FOUND))
    }
}

/// Gives the rest of the path, if the path leads through this key.
struct KeySearch<'a>(&'a str);

impl<'de, 'a> DeserializeSeed<'de> for KeySearch<'a> {
    type Value = Option<&'a str>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Option<&'a str>, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'a> Visitor<'_> for KeySearch<'a> {
    type Value = Option<&'a str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: Error>(self, key: &str) -> Result<Option<&'a str>, E> {
        if key == self.0 {
            return Err(E::custom(FOUND));
        }
        Ok(self.0.strip_prefix(key).filter(|rest| rest.starts_with(['.', '['])))
    }
}
