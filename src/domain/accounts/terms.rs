//! The terms that users have accepted. The OpenAPI description publishes the doc comments.

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UserTerms {
    /// The newest 100 acceptances, newest first.
    #[schemars(length(max = 100))]
    pub items: Vec<TermsAcceptance>,
    /// The version that the user's next login asks for. It is `null` if there is nothing to accept.
    pub pending_version: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TermsAcceptance {
    pub version: String,
    /// The URL that the terms had at that time.
    pub url: String,
    pub accepted_at: Timestamp,
}
