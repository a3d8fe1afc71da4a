//! Resources of SCIM 2.0 as JSON (RFC 7643), and the filters and patches on them (RFC 7644), as Entra ID and Okta send them.

pub mod mapping;
mod members;
pub mod patch;
pub mod path;
pub mod schema;

/// Why a request is refused (RFC 7644 §3.12).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub struct ScimFault {
    /// `scimType`.
    pub kind: &'static str,
    pub detail: String,
}

impl ScimFault {
    pub fn new(kind: &'static str, detail: impl AsRef<str>) -> Self {
        Self { kind, detail: crate::audit::truncate_visible(detail.as_ref(), 300) }
    }
}

pub type ScimResult<T> = Result<T, ScimFault>;

/// The attributes of a resource, by the names of its schema.
pub type ScimObject = serde_json::Map<String, serde_json::Value>;

/// A member of what a client has sent. Names ignore case (RFC 7643 §2.1).
pub fn member<'a>(object: &'a serde_json::Value, name: &str) -> Option<&'a serde_json::Value> {
    object.as_object()?.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

#[cfg(test)]
mod tests;
