//! Security events.

use hellojohn_control::{Timestamp, named_schema};
use hellojohn_domain::audit::AuditChanges;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::Auth;
use crate::operation::operations;
use crate::page::{PageItem, PageOf};
use crate::parameter::{CURSOR, LIMIT};
use crate::response::body;
use crate::schema::IdSchema;

operations! {
    /// List security events
    ///
    /// The newest event comes first. Without `tenant_id` the answer has all events in the global database. With
    /// `tenant_id` it has the events of that tenant, also from the tenant's own database, and also after the tenant was
    /// deleted. Unknown parameters are refused.
    ListAuditEvents() = Get "/v1/admin/audit" {
        tag: "audit", plane: User, guard: Auth::READ,
        parameters: [LIMIT, CURSOR],
        query: AuditListQuery,
        response: PageOf<AuditItem>,
        statuses: [200: body("A page of events.")],
        codes: [InvalidSlug, TenantDbError],
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AuditListQuery {
    /// The slug of the tenant, or `_system` for events of the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<EventTenantSchema>", extend("example" = "acme"))]
    pub tenant_id: Option<String>,
    /// The user or client that acted, as `tenant/subject`, or a user's id or email address.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), extend("example" = "acme/6f1c2a54-0000-4000-8000-000000000001"))]
    pub actor: Option<String>,
    /// The action.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), extend("example" = "user.login"))]
    pub action: Option<String>,
    /// The object of the action, or a user's email address.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), extend("example" = "6f1c2a54-0000-4000-8000-000000000001"))]
    pub target: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("enum" = ["ok", "refused"], "example" = "ok"))]
    pub outcome: Option<String>,
    /// Events at this time or later (RFC 3339).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("format" = "date-time", "example" = "2026-01-31T12:00:00Z"))]
    pub from: Option<String>,
    /// Events before this time (RFC 3339).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("format" = "date-time", "example" = "2026-02-28T12:00:00Z"))]
    pub to: Option<String>,
    /// The id or email address of a user who is the actor or the target. Give `tenant_id` too.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), extend("example" = "6f1c2a54-0000-4000-8000-000000000001"))]
    pub user: Option<String>,
    /// The client that was used.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), extend("example" = "web"))]
    pub client_id: Option<String>,
    /// The reason of a refusal.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), extend("example" = "wrong_password"))]
    pub reason: Option<String>,
    /// A role, group, permission or field that the action changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), extend("example" = "sys:admin"))]
    pub changed: Option<String>,
    /// With `false`, successful refreshes and code exchanges are left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("example" = false))]
    pub routine: Option<bool>,
    /// With `true`, the search reads a few thousand rows at most. A page can then be short or empty, and still have a
    /// `next_cursor`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("example" = true))]
    pub quick: Option<bool>,
}

// Log collectors receive the same JSON.
/// An event never contains a password, a token or an email address.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SecurityEvent")]
pub struct AuditItem {
    #[schemars(with = "IdSchema")]
    pub id: Uuid,
    pub at: Timestamp,
    #[schemars(with = "EventTenantSchema")]
    pub tenant_id: String,
    #[schemars(length(max = 64), extend("example" = "user.login"))]
    pub action: String,
    #[schemars(extend("enum" = ["ok", "refused"]))]
    pub outcome: String,
    /// Why the action was refused.
    #[schemars(length(max = 64))]
    pub reason: Option<String>,
    /// The user or client that acted, as `tenant/subject`; `null` if unknown.
    #[schemars(length(max = 512))]
    pub actor: Option<String>,
    /// The object of the action, such as an account, a session, a client or a node.
    #[schemars(length(max = 512))]
    pub target: Option<String>,
    /// The client that was used.
    #[schemars(length(max = 128))]
    pub client_id: Option<String>,
    #[schemars(length(max = 256))]
    pub request_id: String,
    // Nodes of version 0.2 leave it out.
    /// The request's `X-Correlation-ID`, or else its request id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub correlation_id: Option<String>,
    #[schemars(length(max = 64))]
    pub ip: Option<String>,
    #[schemars(length(max = 1024))]
    pub user_agent: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changes: Option<AuditChanges>,
    /// The number of the write, for writes to the control plane.
    #[schemars(range(min = 1))]
    pub seq: Option<i64>,
    /// For writes to the control plane, a hash over this write and the hash of the one before.
    #[schemars(pattern("^[0-9a-f]{64}$"))]
    pub hash: Option<String>,
    // Its cursor in a list.
    #[serde(skip)]
    pub place: String,
}

impl PageItem for AuditItem {
    const PAGE: &'static str = "AuditPage";
}

#[derive(Debug)]
pub struct EventTenantSchema;
named_schema!(EventTenantSchema, "EventTenant", {
    "type": "string", "pattern": "^(?:_system|[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?)$", "example": "acme",
});
