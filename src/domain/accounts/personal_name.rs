//! The rule for the given and family name of a user.

use crate::values::pasted;

/// Most characters of a name.
pub const MAX_NAME: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidPersonalName {
    #[error("must not contain control characters")]
    ControlCharacter,
    #[error("must have at most {MAX_NAME} characters")]
    TooLong,
}

impl InvalidPersonalName {
    /// The code of the field error.
    pub fn code(self) -> &'static str {
        match self {
            Self::ControlCharacter => "invalid",
            Self::TooLong => "too_long",
        }
    }
}

pub fn check_name(name: &str) -> Result<(), InvalidPersonalName> {
    if name.chars().any(char::is_control) {
        Err(InvalidPersonalName::ControlCharacter)
    } else if name.chars().count() > MAX_NAME {
        Err(InvalidPersonalName::TooLong)
    } else {
        Ok(())
    }
}

/// A name from another system, if it is valid here.
pub fn valid_name(text: Option<&str>) -> Option<String> {
    text.map(pasted::trim).filter(|name| !name.is_empty() && check_name(name).is_ok()).map(str::to_owned)
}
