//! Who gains and who loses access by a change that has not been made yet.

use hellojohn_control::ClientId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a change does to logins. It counts the login methods that each user has set up.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PredictedAccess {
    /// The applications at which a user gains or loses access.
    pub applications: Vec<PredictedClientAccess>,
    /// Whether the caller is a user of this tenant, and can no longer log in as its administrator.
    pub locks_out_author: bool,
    /// Whether an administrator of the tenant can log in before the change, and none after it.
    pub locks_out_administrators: bool,
    /// Why the users could not be counted. The other fields then say nothing.
    pub not_counted: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PredictedClientAccess {
    pub client_id: ClientId,
    /// The number of users who gain access.
    pub gaining: u64,
    /// The number of users who lose access.
    pub losing: u64,
}

impl PredictedAccess {
    /// Whether it is known that no user gains or loses anything.
    pub fn is_unchanged(&self) -> bool {
        *self == Self::default()
    }
}
