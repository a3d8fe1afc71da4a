//! What an identity provider, directory or SCIM source has done lately. The OpenAPI description publishes the doc comments.

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::accounts::user::UserId;

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct SourceActivity {
    #[schemars(extend("enum" = ["provider", "ldap", "scim"]))]
    pub kind: String,
    /// The linked users. The count stops at 10,000.
    pub users: i64,
    /// The last login at the provider or directory.
    #[schemars(with = "Option<String>", extend("format" = "date-time"))]
    pub last_login_at: Option<Timestamp>,
    /// When the SCIM source last changed a user or a group.
    #[schemars(with = "Option<String>", extend("format" = "date-time"))]
    pub last_sync_at: Option<Timestamp>,
    /// The last error of a directory. A later login, test or check of its sessions that succeeds removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_error: Option<SourceFailure>,
    /// The users that the SCIM source changed last.
    #[schemars(length(max = 10))]
    pub recent_users: Vec<ProvisionedUser>,
    /// The groups that the SCIM source changed last.
    #[schemars(length(max = 50))]
    pub recent_groups: Vec<ProvisionedGroup>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SourceFailure {
    pub at: Timestamp,
    /// What went wrong, in English.
    pub message: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ProvisionedUser {
    #[schemars(with = "UserId")]
    pub id: Uuid,
    /// The `userName` in lower case.
    pub name: String,
    /// False if the source has disabled or deleted the user.
    pub active: bool,
    pub updated_at: Timestamp,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ProvisionedGroup {
    pub name: String,
    /// The count stops at 1,000.
    pub members: i64,
    pub updated_at: Timestamp,
}
