//! The one deserializer of the API's bodies and queries. Each further one would compile every type again.

use std::iter::Enumerate;
use std::slice;

use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{
    DeserializeSeed, Deserializer, Error as _, Expected, MapAccess, SeqAccess, Unexpected, Visitor,
};
use serde_json::{Map, Value, map};

use super::misfit::Misfit;

/// Whether `written` is the field `declared`, in `snake_case` or in `camelCase`.
pub fn is_spelling_of(written: &str, declared: &str) -> bool {
    let is_camel_case_of = |camel: &str, snake: &str| {
        let letters = camel.bytes().flat_map(|letter| {
            letter.is_ascii_uppercase().then_some(b'_').into_iter().chain([letter.to_ascii_lowercase()])
        });
        !camel.contains('_') && letters.eq(snake.bytes())
    };
    written == declared || is_camel_case_of(written, declared) || is_camel_case_of(declared, written)
}

#[derive(Clone, Copy)]
pub(super) struct ValueReader<'a> {
    pub(super) value: &'a Value,
    /// In a query, numbers and booleans are texts.
    pub(super) is_query: bool,
}

impl<'a> ValueReader<'a> {
    #[cold]
    fn refuse(self, expected: &dyn Expected) -> Misfit {
        if self.is_query && self.value.is_array() {
            return Misfit::duplicate_field("");
        }
        Misfit::invalid_type(Unexpected::Unit, expected)
    }

    fn query_text(self) -> Option<&'a str> {
        self.value.as_str().filter(|_| self.is_query)
    }

    fn fields(self, object: &'a Map<String, Value>, declared: &'static [&'static str]) -> FieldReader<'a> {
        FieldReader { rest: object.iter(), declared, key: "", next: self }
    }
}

macro_rules! forward {
    ($target:ident: $($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
            self.$target(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for ValueReader<'de> {
    type Error = Misfit;

    forward!(deserialize_i64: deserialize_i8 deserialize_i16 deserialize_i32);
    forward!(deserialize_i64: deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64);
    forward!(deserialize_str: deserialize_char deserialize_string deserialize_identifier);
    serde::forward_to_deserialize_any!(f32 f64 bytes byte_buf unit unit_struct tuple tuple_struct);

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        match self.value {
            Value::Null => visitor.visit_unit(),
            Value::Bool(value) => visitor.visit_bool(*value),
            Value::Number(number) if number.is_f64() => {
                visitor.visit_f64(number.as_f64().unwrap_or_default())
            }
            Value::Number(_) => self.deserialize_i64(visitor),
            Value::String(text) => visitor.visit_borrowed_str(text),
            Value::Array(_) => self.deserialize_seq(visitor),
            Value::Object(_) => self.deserialize_map(visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        let value = self.value.as_bool().or_else(|| self.query_text()?.parse().ok());
        let value = value.ok_or_else(|| self.refuse(&visitor))?;
        visitor.visit_bool(value)
    }

    fn deserialize_i64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        if let Some(value) = self.value.as_u64().or_else(|| self.query_text()?.parse().ok()) {
            return visitor.visit_u64(value);
        }
        let value = self.value.as_i64().or_else(|| self.query_text()?.parse().ok());
        let value = value.ok_or_else(|| self.refuse(&visitor))?;
        visitor.visit_i64(value)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        let Value::String(text) = self.value else { return Err(self.refuse(&visitor)) };
        visitor.visit_borrowed_str(text)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        if self.value.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Misfit> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        let (Value::Array(items), false) = (self.value, self.is_query) else {
            return Err(self.refuse(&visitor));
        };
        let mut reader = ItemReader(items.iter().enumerate());
        let value = visitor.visit_seq(&mut reader)?;
        if reader.0.len() > 0 { Err(Misfit::invalid_length(items.len(), &"fewer items")) } else { Ok(value) }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        self.deserialize_struct("", &[], visitor)
    }

    /// serde would also read an array as the fields in their order. Its meaning would change with every new field.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        declared: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        let Value::Object(object) = self.value else { return Err(self.refuse(&visitor)) };
        visitor.visit_map(self.fields(object, declared))
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Misfit> {
        match self.value {
            Value::String(text) => visitor.visit_enum(StrDeserializer::new(text)),
            Value::Object(object) if object.len() == 1 => {
                visitor.visit_enum(MapAccessDeserializer::new(self.fields(object, &[])))
            }
            _ => Err(self.refuse(&visitor)),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        visitor.visit_unit()
    }
}

struct ItemReader<'a>(Enumerate<slice::Iter<'a, Value>>);

impl<'de> SeqAccess<'de> for ItemReader<'de> {
    type Error = Misfit;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Misfit> {
        let Some((index, value)) = self.0.next() else { return Ok(None) };
        let item = seed.deserialize(ValueReader { value, is_query: false });
        item.map(Some).map_err(|misfit| misfit.below(&format!("[{index}]")))
    }
}

struct FieldReader<'a> {
    rest: map::Iter<'a>,
    /// Empty for a map, whose keys stay as they are written.
    declared: &'static [&'static str],
    key: &'a str,
    next: ValueReader<'a>,
}

impl<'a> FieldReader<'a> {
    /// The next key in its declared spelling.
    fn advance(&mut self) -> Option<&'a str> {
        let (key, value) = self.rest.next()?;
        (self.key, self.next.value) = (key, value);
        if self.declared.contains(&self.key) {
            return Some(key);
        }
        Some(self.declared.iter().copied().find(|name| is_spelling_of(key, name)).unwrap_or(key))
    }
}

impl<'de> MapAccess<'de> for FieldReader<'de> {
    type Error = Misfit;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Misfit> {
        let Some(name) = self.advance() else { return Ok(None) };
        seed.deserialize(StrDeserializer::<Misfit>::new(name))
            .map(Some)
            .map_err(|misfit| misfit.at_key(self.key))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Misfit> {
        seed.deserialize(self.next).map_err(|misfit| misfit.below(self.key))
    }
}
