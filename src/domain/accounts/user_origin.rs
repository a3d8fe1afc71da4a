//! Whether an organization created an account.

use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// Who created an account. Joining or leaving an organization does not change it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UserOrigin {
    /// An administrator, a registration, or a source of the whole tenant.
    Tenant,
    /// An organization's provider, directory, SCIM source or invitation.
    Organization,
    /// An older node or an import, which recorded nothing.
    #[default]
    Unknown,
}

/// A text is not the name of a [`UserOrigin`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be tenant, organization or unknown")]
pub struct InvalidUserOrigin;

impl UserOrigin {
    pub const ALL: [Self; 3] = [Self::Tenant, Self::Organization, Self::Unknown];

    /// The name in JSON and in the database.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Tenant => "tenant",
            Self::Organization => "organization",
            Self::Unknown => "unknown",
        }
    }
}

impl FromStr for UserOrigin {
    type Err = InvalidUserOrigin;
    fn from_str(text: &str) -> Result<Self, InvalidUserOrigin> {
        Self::ALL.into_iter().find(|origin| origin.as_str() == text).ok_or(InvalidUserOrigin)
    }
}
