//! Turns serde's errors into field errors with a stable code. They never contain the caller's value.

use std::fmt::Display;

use serde::de::{Error, Expected, Unexpected};

use crate::FieldError;

/// Most characters of a caller's key that an error repeats.
const MAX_NAME: usize = 128;

/// Boxed, because every derived reader moves it around.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Misfit(Box<FieldError>);

impl Misfit {
    fn new(field: &'static str, code: &'static str, message: String) -> Self {
        Self(Box::new(FieldError::new(field, code, message)))
    }

    /// Puts a key, or an index in brackets, in front of the path.
    #[cold]
    pub(super) fn below(mut self, parent: &str) -> Self {
        let (parent, path): (String, _) = (parent.chars().take(MAX_NAME).collect(), &self.0.field);
        let dot = if path.is_empty() || path.starts_with('[') { "" } else { "." };
        self.0.field = format!("{parent}{dot}{path}").into();
        self
    }

    /// Names the key that was refused, unless the error names it already.
    #[cold]
    pub(super) fn at_key(self, key: &str) -> Self {
        if self.0.field.is_empty() { self.below(key) } else { self }
    }
}

impl From<Misfit> for FieldError {
    fn from(misfit: Misfit) -> Self {
        *misfit.0
    }
}

impl Error for Misfit {
    fn custom<T: Display>(message: T) -> Self {
        Self::new("", "invalid", message.to_string())
    }

    fn invalid_type(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::new("", "wrong_type", expectation(expected))
    }

    fn invalid_value(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::new("", "invalid", expectation(expected))
    }

    fn invalid_length(_: usize, expected: &dyn Expected) -> Self {
        Self::new("", "invalid", expectation(expected))
    }

    fn unknown_variant(_: &str, expected: &'static [&'static str]) -> Self {
        let message = match expected {
            [only] => format!("expected `{only}`"),
            [first, second] => format!("expected `{first}` or `{second}`"),
            _ => format!("expected one of `{}`", expected.join("`, `")),
        };
        Self::new("", "unsupported_value", message)
    }

    fn unknown_field(name: &str, _: &'static [&'static str]) -> Self {
        Self::new("", "unknown_field", "there is no such field".to_owned()).below(name)
    }

    fn missing_field(name: &'static str) -> Self {
        Self::new(name, "required", "this field is required".to_owned())
    }

    fn duplicate_field(name: &'static str) -> Self {
        Self::new(name, "duplicate_field", "this field is given twice".to_owned())
    }
}

/// What a caller has to write, instead of the name of a Rust type.
fn expectation(expected: &dyn Expected) -> String {
    let expected = expected.to_string();
    let kind = match expected.as_str() {
        "u8" | "u16" | "u32" | "u64" | "usize" | "i8" | "i16" | "i32" | "i64" => "a whole number",
        "a sequence" => "an array",
        other if other == "a map" || other.starts_with("struct ") => "an object",
        other if other.starts_with("enum ") => "a string",
        other => other,
    };
    format!("expected {kind}")
}
