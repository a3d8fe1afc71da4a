//! Writes to the control plane with their differences, and their revert.

use std::net::IpAddr;
use std::ops::Range;

use hellojohn_control::audit::{AuditRecord, ChangedMember, DocumentFate};
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::audit::SYSTEM;
use hellojohn_domain::control_plane::change_id::ChangeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::audit::EventTenantSchema;
use crate::Auth;
use crate::operation::operations;
use crate::page::{PageItem, PageOf};
use crate::parameter::{CONSISTENCY, CURSOR, IDEMPOTENCY_KEY, LIMIT, MIN_INDEX, Parameter};
use crate::response::{APPLIED_INDEX, REPLAYED, ResponseSpec, body};
use crate::schema::schema_of;

const CHANGE_ID: Parameter =
    Parameter::path("change_id", schema_of::<ChangeId>).about("The id of a change.").example("42-9f3ac1");
const CHANGE: ResponseSpec = body("The change that the path names.").headers(&[APPLIED_INDEX, REPLAYED]);

operations! {
    /// List writes to the control plane
    ///
    /// The newest change comes first. Refused writes appear only as security events. Changes are kept as long as
    /// security events.
    ListChanges() = Get "/v1/admin/changes" {
        tag: "audit", plane: Control, guard: Auth::READ,
        parameters: [LIMIT, CURSOR, CONSISTENCY, MIN_INDEX],
        query: ChangeFilter,
        response: PageOf<ShownChange>,
        statuses: [200: body("A page of changes.").headers(&[APPLIED_INDEX])],
        codes: [InvalidSlug],
    }

    /// Get a write to the control plane
    GetChange(change_id: CHANGE_ID) = Get "/v1/admin/changes/{change_id}" {
        tag: "audit", plane: Control, guard: Auth::READ,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: ShownChange,
        statuses: [200: CHANGE],
        codes: [ChangeNotFound],
    }

    /// Revert the fields that a change touched
    ///
    /// The revert is a new change, with the checks and rights of a PUT. It is refused with 409 `changed_again` if one
    /// of the fields no longer has the value that the change gave it; `detail` names the later change. Sessions that
    /// the change has ended stay ended.
    RevertChange(change_id: CHANGE_ID) = Post "/v1/admin/changes/{change_id}/revert" {
        tag: "audit", plane: Control, guard: Auth::MANAGE,
        parameters: [IDEMPOTENCY_KEY],
        response: ShownChange,
        statuses: [200: CHANGE],
        codes: [
            ChangeNotFound, ChangedAgain, NoRevert, ScopeInUse, ValidationFailed, PreconditionFailed,
            TenantDbMissing, TenantDbError,
        ],
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ChangeFilter {
    /// Changes of this tenant, also after it was deleted.
    #[schemars(with = "Option<Slug>", extend("example" = "acme"))]
    pub tenant_id: Option<String>,
    /// Changes of this client, key or node.
    #[schemars(length(max = 512), extend("example" = "web"))]
    pub target: Option<String>,
    /// Changes of this kind.
    #[schemars(length(max = 512), extend("example" = "client.put"))]
    pub action: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Change")]
pub struct ShownChange {
    #[schemars(with = "ChangeId")]
    pub id: String,
    pub at: Timestamp,
    #[schemars(with = "EventTenantSchema")]
    pub tenant_id: String,
    #[schemars(length(max = 64), extend("example" = "client.put"))]
    pub action: String,
    /// The client, key or node, or the message of `tenant.apply`.
    #[schemars(length(max = 512))]
    pub target: Option<String>,
    /// `tenant/subject`, or `system`.
    #[schemars(length(max = 512))]
    pub actor: String,
    #[schemars(with = "Option<String>", length(max = 64))]
    pub ip: Option<IpAddr>,
    #[schemars(length(max = 256))]
    pub request_id: String,
    // Changes before format 5 have no fields either.
    /// `created`, `changed` or `deleted`. `null` if no fields were recorded. That applies to keys, to the cluster, to
    /// `tenant.apply`, whose writes are changes of their own, and to changes above 128 KiB.
    /// It also applies while 32 MiB of differences waited for PostgreSQL.
    #[schemars(with = "Option<String>")]
    pub document: Option<DocumentFate>,
    /// For a document that was created or deleted, the fields that differ from the defaults.
    pub members: Vec<ShownMember>,
    /// Why the change has no revert: `not_recorded`, `created`, `deleted`, `secret` or `empty`. `null` if it has one.
    #[schemars(with = "Option<String>")]
    pub no_revert: Option<RevertObstacle>,
    /// Whether a restore of the control plane has undone the change.
    // Nodes of version 0.2 leave it out, so the schema does not require it.
    #[serde(default)]
    #[schemars(skip_serializing_if = "std::ops::Not::not")]
    pub undone: bool,
}

impl PageItem for ShownChange {
    const PAGE: &'static str = "ChangePage";
}

impl ShownChange {
    /// `undone` has the numbers of the changes that restores have undone.
    pub fn marked(record: AuditRecord, undone: &[Range<u64>]) -> Self {
        Self { undone: undone.iter().any(|numbers| numbers.contains(&record.seq)), ..record.into() }
    }

    /// Whether it puts back exactly what `earlier` has changed. A revert is an ordinary write, so its record has no mark.
    pub fn undoes(&self, earlier: &Self) -> bool {
        let is_inverse = |(new, old): (&ShownMember, &ShownMember)| {
            (&new.member, &new.before, &new.after) == (&old.member, &old.after, &old.before)
        };
        self.no_revert.is_none()
            && earlier.no_revert.is_none()
            && (&self.tenant_id, &self.target) == (&earlier.tenant_id, &earlier.target)
            && self.members.len() == earlier.members.len()
            && self.members.iter().zip(&earlier.members).all(is_inverse)
    }
}

impl From<AuditRecord> for ShownChange {
    fn from(record: AuditRecord) -> Self {
        let shown = |ChangedMember { path, before, after, secret }| ShownMember {
            member: path.join("."),
            before,
            after,
            secret,
        };
        Self {
            id: ChangeId::of(&record).to_string(),
            no_revert: RevertObstacle::check(&record).err(),
            undone: false,
            at: record.at,
            tenant_id: record.tenant.as_ref().map_or(SYSTEM, Slug::as_str).to_owned(),
            action: record.action,
            target: record.target,
            actor: record.actor,
            ip: record.ip,
            request_id: record.request_id,
            document: record.difference.as_ref().map(|difference| difference.document),
            members: record
                .difference
                .into_iter()
                .flat_map(|difference| difference.members)
                .map(shown)
                .collect(),
        }
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ChangedMember")]
pub struct ShownMember {
    #[schemars(extend("example" = "settings.smtp.host"))]
    pub member: String,
    /// The former value; `null` if it was not set.
    pub before: Value,
    /// The new value; `null` if it is not set.
    pub after: Value,
    /// Whether a value is or contains a secret. The text `changed` replaces the secret.
    pub secret: bool,
}

/// Why a change has no revert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum RevertObstacle {
    #[error("its members were not recorded: it is about keys or the cluster, or older than format 5")]
    NotRecorded,
    #[error("it made the document; delete that instead")]
    Created,
    #[error("deletions have no revert; make the document again from the members that the change shows")]
    Deleted,
    #[error("it touched a secret, and former secrets are not kept; set the members again")]
    Secret,
    #[error("it changed nothing")]
    Empty,
}

impl RevertObstacle {
    /// The members that a revert puts back.
    ///
    /// # Errors
    /// Why the change has no revert.
    pub fn check(change: &AuditRecord) -> Result<&[ChangedMember], Self> {
        let difference = change.difference.as_ref().ok_or(Self::NotRecorded)?;
        match (difference.document, difference.members.as_slice()) {
            (DocumentFate::Created, _) => Err(Self::Created),
            (DocumentFate::Deleted, _) => Err(Self::Deleted),
            (DocumentFate::Changed, []) => Err(Self::Empty),
            // With the other members alone, the new secret could go to the former address.
            (DocumentFate::Changed, members) if members.iter().any(|member| member.secret) => {
                Err(Self::Secret)
            }
            (DocumentFate::Changed, members) => Ok(members),
        }
    }
}
