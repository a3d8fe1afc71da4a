//! Writes to the control plane with their differences, and their revert.

use axum::extract::State;
use hellojohn_api::operations::changes::{ChangeFilter, GetChange, ListChanges, RevertChange, ShownChange};
use hellojohn_control::Slug;
use hellojohn_domain::control_plane::change_id::{ChangeId, InvalidChangeId};
use hellojohn_service::control_plane::ControlPlaneService;
use hellojohn_service::{Code, WriteContext};
use hellojohn_store::pg::audit::control_plane::ChangeQuery;

use super::answer::AdminAnswer;
use super::audit::text;
use crate::server::extract::{Caller, Extracted, Page, PageOf, PathParam, Query, Segment};
use crate::server::read_view::ReadView;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(ListChanges, list).serve(GetChange, get).serve(RevertChange, revert)
}

impl PathParam for ChangeId {
    const NAME: &'static str = "change_id";
    const CODE: Code = Code::InvalidParameter;
    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map_err(|error: InvalidChangeId| error.to_string())
    }
}

async fn list(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    Caller(caller): Caller,
    Query(filter): Query<ChangeFilter>,
    page: Page,
) -> ApiResult<AdminAnswer<PageOf<ShownChange>>> {
    let given = |value: String| Some(value).filter(|value| !value.is_empty());
    let query = ChangeQuery {
        tenant: given(filter.tenant_id.unwrap_or_default())
            .map(|slug| Slug::parse_input(&slug))
            .transpose()?,
        target: given(text("target", &filter.target.unwrap_or_default())?),
        action: given(text("action", &filter.action.unwrap_or_default())?),
        before: page.after(str::parse)?,
        ..ChangeQuery::default()
    };
    let changes = control_plane.changes(&caller.rights, query, page.limit + 1).await?;
    let undone = control_plane.undone_changes(changes.last().map_or(u64::MAX, |oldest| oldest.seq)).await?;
    let items = changes.into_iter().map(|change| ShownChange::marked(change, &undone)).collect();
    Ok(AdminAnswer::list(view.applied_index(), page.answer(items, |item: &ShownChange| &item.id)))
}

async fn get(
    ReadView(view): ReadView,
    State(control_plane): State<ControlPlaneService>,
    Caller(caller): Caller,
    Segment(id): Segment<ChangeId>,
) -> ApiResult<AdminAnswer<ShownChange>> {
    let change = control_plane.find_change(&caller.rights, id).await?;
    let undone = control_plane.undone_changes(change.seq).await?;
    Ok(AdminAnswer::list(view.applied_index(), ShownChange::marked(change, &undone)))
}

async fn revert(
    State(control_plane): State<ControlPlaneService>,
    Segment(id): Segment<ChangeId>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<AdminAnswer<ShownChange>> {
    let (change, index) = control_plane.revert(&context, id).await?;
    Ok(AdminAnswer::list(index, change.into()))
}
