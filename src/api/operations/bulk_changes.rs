//! The progress of the changes that touch many rows of a tenant.

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::Auth;
use crate::operation::operations;
use crate::parameter::SLUG;
use crate::response::body;
use crate::schema::IdSchema;

operations! {
    /// List the running and recent bulk changes of a tenant
    ///
    /// Disabling an organization, deleting a group and similar writes count at once. A bulk change then ends the sessions or
    /// removes the rows in portions. The list has the latest change of each kind and subject. A finished change is listed for
    /// seven days, if it found any rows.
    ListBulkChanges(slug: SLUG) = Get "/v1/admin/tenants/{slug}/bulk-changes" {
        tag: "tenants", plane: User, guard: Auth::READ,
        response: BulkChanges,
        statuses: [200: body("At most 100 changes. The running ones come first, and then the newest.")],
        codes: [TenantNotFound, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct BulkChanges {
    pub items: Vec<BulkChange>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct BulkChange {
    /// What it does, such as `disable_organization`. A later release can add kinds.
    pub kind: String,
    /// The organization, client, login method, group or source. Null for the whole tenant.
    pub subject: Option<String>,
    /// The id of an action on many users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<IdSchema>")]
    pub action_id: Option<Uuid>,
    pub is_running: bool,
    /// The rows that it has gone through.
    pub done: u64,
    /// The rows in all. While the change runs, this is an estimate or null.
    pub total: Option<u64>,
    pub started_at: Timestamp,
    /// When its latest portion was done.
    pub progressed_at: Timestamp,
}
