//! The claims of a JWT, each with what it means. Nothing is verified here.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_api::operations::explain::ExplainedValue;
use hellojohn_control::Timestamp;
use hellojohn_texts::{Language, text};
use serde_json::{Map, Value};

/// Claims that are seconds since 1970 (RFC 7519 §2).
const TIMES: [&str; 5] = ["exp", "iat", "nbf", "auth_time", "updated_at"];
/// The claims that administrators look for first.
const FIRST: [&str; 6] = ["iss", "sub", "aud", "exp", "scope", "email"];

pub(super) fn explain_value(language: Language, name: &str, value: impl Into<String>) -> ExplainedValue {
    ExplainedValue {
        name: name.to_owned(),
        value: value.into(),
        meaning: text(language, &format!("claim_{name}")).to_owned(),
    }
}

/// Header and claims of a JWT.
#[derive(Debug)]
pub struct DecodedJwt {
    pub(super) header: Map<String, Value>,
    pub(super) claims: Map<String, Value>,
}

impl DecodedJwt {
    /// `None` unless both parts are JSON objects in base64url.
    pub fn of(token: &str) -> Option<Self> {
        let mut parts = token.split('.').map(|part| {
            serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part.trim_end_matches('=')).ok()?).ok()
        });
        Some(Self { header: parts.next()??, claims: parts.next()?? })
    }

    /// Claims without a header.
    pub fn unsigned(claims: Map<String, Value>) -> Self {
        Self { header: Map::new(), claims }
    }

    /// Its claims, then its header.
    pub fn explained(&self, language: Language) -> Vec<ExplainedValue> {
        let mut claims: Vec<_> = self.claims.iter().collect();
        claims.sort_by_key(|(name, _)| FIRST.iter().position(|first| first == name).unwrap_or(FIRST.len()));
        let explained = claims.into_iter().chain(&self.header).map(|(name, value)| {
            let time = value.as_i64().filter(|_| TIMES.contains(&name.as_str()));
            let shown = match (time, value) {
                (Some(seconds), _) => Timestamp::from_secs(seconds).to_string(),
                (None, Value::String(text)) => text.clone(),
                (None, other) => other.to_string(),
            };
            explain_value(language, name, shown)
        });
        explained.collect()
    }
}
