//! Reads strict JSON into types: 400 for invalid JSON, 422 with the field for an unacceptable value.
//!
//! Stricter than serde alone: an array is not accepted for an object. A repeated key is refused at every depth,
//! because two parsers could read two different documents. Nesting is limited. Errors never contain the caller's
//! values.

mod misfit;
mod reader;

use std::fmt;

use serde::de::{DeserializeOwned, DeserializeSeed, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

use self::reader::ValueReader;
pub use self::reader::is_spelling_of;
use crate::FieldError;

/// Deepest nesting that is read. The deepest document of the API has five levels.
const MAX_DEPTH: u8 = 32;

/// Why a document was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JsonError {
    /// Bad syntax, a repeated key or deep nesting.
    #[error("{0}")]
    Malformed(String),
    /// Its code is `unknown_field`, `duplicate_field`, `required`, `wrong_type`, `unsupported_value` or `invalid`.
    #[error("{0}")]
    Field(#[from] FieldError),
}

/// Parses `bytes` as one JSON document of type `T`.
pub fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, JsonError> {
    Ok(from_value(&parse_value(bytes)?)?)
}

/// Makes a `T` from a parsed document.
pub fn from_value<T: DeserializeOwned>(value: &Value) -> Result<T, FieldError> {
    T::deserialize(ValueReader { value, is_query: false }).map_err(FieldError::from)
}

/// Makes a `T` from the query of a URL. A parameter that `T` knows must not be repeated.
pub fn from_query<T: DeserializeOwned>(query: &str) -> Result<T, FieldError> {
    T::deserialize(ValueReader { value: &parse_query(query), is_query: true }).map_err(FieldError::from)
}

/// A repeated parameter becomes an empty list, which the reader refuses.
fn parse_query(query: &str) -> Value {
    let mut parameters = Map::new();
    for (name, value) in url::form_urlencoded::parse(query.as_bytes()) {
        parameters.entry(name).and_modify(|first| *first = Value::Array(Vec::new())).or_insert(value.into());
    }
    Value::Object(parameters)
}

fn parse_value(bytes: &[u8]) -> Result<Value, JsonError> {
    // RFC 8259 §8.1 lets a parser ignore the mark, which Notepad and PowerShell write into files.
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    if matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) {
        return Err(JsonError::Malformed("the body is UTF-16; send it as UTF-8".to_owned()));
    }
    let mut json = serde_json::Deserializer::from_slice(bytes);
    Shape { depth: MAX_DEPTH }
        .deserialize(&mut json)
        .and_then(|value| json.end().map(|()| value))
        .map_err(|error| JsonError::Malformed(error.to_string()))
}

/// Builds a document that is not too deep and repeats no key.
struct Shape {
    depth: u8,
}

impl Shape {
    fn deeper<E: serde::de::Error>(&self) -> Result<Self, E> {
        match self.depth.checked_sub(1) {
            Some(depth) => Ok(Self { depth }),
            None => Err(E::custom(format_args!("nested deeper than {MAX_DEPTH} levels"))),
        }
    }
}

impl<'de> DeserializeSeed<'de> for Shape {
    type Value = Value;
    fn deserialize<D: serde::Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Shape {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }
    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }
    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = seq.next_element_seed(self.deeper()?)? {
            items.push(item);
        }
        Ok(Value::Array(items))
    }
    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let mut fields = Map::new();
        while let Some(key) = map.next_key::<String>()? {
            if fields.contains_key(&key) {
                return Err(A::Error::custom("a key is repeated"));
            }
            fields.insert(key, map.next_value_seed(self.deeper()?)?);
        }
        Ok(Value::Object(fields))
    }
}

#[cfg(test)]
mod tests;
