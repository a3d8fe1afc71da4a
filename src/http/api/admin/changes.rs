//! Writes to the control plane with their differences, and their revert.

use std::net::IpAddr;
use std::ops::Range;

use axum::extract::State;
use hellojohn_control::audit::{AuditRecord, ChangedMember, DocumentFate};
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::audit::SYSTEM;
use hellojohn_domain::change_id::{ChangeId, InvalidChangeId};
use hellojohn_service::control_plane::{ControlPlaneService, RevertObstacle};
use hellojohn_service::user_store::UserStores;
use hellojohn_service::{Code, WriteContext};
use hellojohn_store::pg::control_audit::ChangeQuery;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::answer::AdminAnswer;
use super::audit::text;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, Page, PageOf, PathParam, Query, Segment};
use crate::server::read_view::ReadView;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ShownChange {
    id: String,
    at: Timestamp,
    pub(crate) tenant_id: String,
    pub(crate) action: String,
    pub(crate) target: Option<String>,
    pub(crate) actor: String,
    ip: Option<IpAddr>,
    request_id: String,
    pub(crate) document: Option<DocumentFate>,
    pub(crate) members: Vec<ShownMember>,
    no_revert: Option<RevertObstacle>,
    /// Whether a restore of the control plane has undone it.
    undone: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ShownMember {
    pub(crate) member: String,
    pub(crate) before: Value,
    pub(crate) after: Value,
    secret: bool,
}

impl ShownChange {
    fn marked(record: AuditRecord, undone: &[Range<u64>]) -> Self {
        Self { undone: undone.iter().any(|numbers| numbers.contains(&record.seq)), ..record.into() }
    }

    /// Whether it puts back exactly what `earlier` has changed. A revert is an ordinary write, so its record has no mark.
    pub(crate) fn undoes(&self, earlier: &Self) -> bool {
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

impl PathParam for ChangeId {
    const NAME: &'static str = "change_id";
    const CODE: Code = Code::InvalidParameter;
    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map_err(|error: InvalidChangeId| error.to_string())
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ChangeFilter {
    #[serde(alias = "tenantId")]
    tenant_id: String,
    target: String,
    action: String,
}

pub(super) async fn list(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Caller(caller): Caller,
    Query(filter): Query<ChangeFilter>,
    page: Page,
) -> ApiResult<AdminAnswer<PageOf<ShownChange>>> {
    let given = |value: String| Some(value).filter(|value| !value.is_empty());
    let query = ChangeQuery {
        tenant: given(filter.tenant_id).map(|slug| Slug::parse_input(&slug)).transpose()?,
        target: given(text("target", &filter.target)?),
        action: given(text("action", &filter.action)?),
        before: page.after(str::parse)?,
        ..ChangeQuery::default()
    };
    let changes = control_plane.changes(&caller.rights, query, page.limit + 1, &stores).await?;
    let undone =
        control_plane.undone_changes(changes.last().map_or(u64::MAX, |oldest| oldest.seq), &stores).await?;
    let items = changes.into_iter().map(|change| ShownChange::marked(change, &undone)).collect();
    Ok(AdminAnswer::list(view.applied_index(), page.answer(items, |item: &ShownChange| &item.id)))
}

pub(super) async fn get(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Caller(caller): Caller,
    Segment(id): Segment<ChangeId>,
) -> ApiResult<AdminAnswer<ShownChange>> {
    let change = control_plane.find_change(&caller.rights, id, &stores).await?;
    let undone = control_plane.undone_changes(change.seq, &stores).await?;
    Ok(AdminAnswer::list(view.applied_index(), ShownChange::marked(change, &undone)))
}

pub(super) async fn revert(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Segment(id): Segment<ChangeId>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<AdminAnswer<ShownChange>> {
    let (change, index) = control_plane.revert(&context, id, &stores).await?;
    Ok(AdminAnswer::list(index, change.into()))
}
