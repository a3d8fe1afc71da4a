//! Providers, directories, SCIM sources and setup links, one by one, and their activity.

use axum::Json;
use axum::extract::State;
use axum::response::Response;
use hellojohn_api::operations::sources::{
    DeleteSource, GetSource, GetSourceActivity, ListSources, PutSource, ShownSource, SourceActivityList,
    SourceListFilter,
};
use hellojohn_control::documents::{SourceField, SourceKey, Tenant};
use hellojohn_control::{OrganizationId, Slug};
use hellojohn_service::audit::Administrator;
use hellojohn_service::control_plane::ControlPlaneService;
use hellojohn_service::upkeep::{DeletedDocument, TokenCleanup};
use hellojohn_service::users::UserService;
use hellojohn_service::{Code, Error, WriteContext};

use super::answer::{AdminAnswer, deletion_answer};
use super::body::{self, Object};
use crate::server::extract::{Caller, Extracted, JsonBody, Page, PageOf, PathParam, Query, Segment};
use crate::server::read_view::ReadView;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListSources, list)
        .serve(GetSource, get)
        .serve(PutSource, put)
        .serve(DeleteSource, delete)
        .serve(GetSourceActivity, activity)
}

struct SourceKindSegment(SourceField);

impl PathParam for SourceKindSegment {
    const NAME: &'static str = "kind";
    const CODE: Code = Code::InvalidParameter;
    fn parse(text: &str) -> Result<Self, String> {
        let found = SourceField::ALL.into_iter().find(|field| field.as_str() == text);
        found.map(Self).ok_or_else(|| {
            "the kind must be socialProviders, directories, scimSources or setupLinks".to_owned()
        })
    }
}

struct SourceSegment(String);

impl PathParam for SourceSegment {
    const NAME: &'static str = "name";
    const CODE: Code = Code::InvalidParameter;
    fn parse(text: &str) -> Result<Self, String> {
        (text.len() <= 32)
            .then(|| Self(text.to_owned()))
            .ok_or_else(|| "a source's name has at most 32 characters".to_owned())
    }
}

fn shown(tenant: &Tenant, field: SourceField, name: &str) -> Option<ShownSource> {
    Some(ShownSource { name: name.to_owned(), fields: field.show(&tenant.settings, name)? })
}

async fn list(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
    Segment(SourceKindSegment(field)): Segment<SourceKindSegment>,
    Query(filter): Query<SourceListFilter>,
    page: Page,
) -> ApiResult<AdminAnswer<PageOf<ShownSource>>> {
    let tenant = &caller.rights.tenant(&view, &slug)?.tenant;
    let organization =
        filter.organization.as_deref().map(OrganizationId::parse).transpose().map_err(|_| {
            Error::bad_input(
                Code::InvalidParameter,
                "organization must be the ID of an organization, which begins with org_",
            )
        })?;
    let key = organization.map(|id| SourceKey::organization(&id.to_string()));
    let after = page.after(str::parse::<String>)?.unwrap_or_default();
    let names = field.page(&tenant.settings, key, &after, page.limit + 1);
    let items = names.into_iter().filter_map(|name| shown(tenant, field, name)).collect();
    Ok(AdminAnswer::list(view.applied_index(), page.answer(items, |item: &ShownSource| &item.name)))
}

async fn get(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
    Segment(SourceKindSegment(field)): Segment<SourceKindSegment>,
    Segment(SourceSegment(name)): Segment<SourceSegment>,
) -> ApiResult<AdminAnswer<ShownSource>> {
    let tenant = &caller.rights.tenant(&view, &slug)?.tenant;
    let source = shown(tenant, field, &name).ok_or(Code::SourceNotFound)?;
    Ok(AdminAnswer::at(view.applied_index(), tenant.revision, source))
}

async fn put(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Segment(SourceKindSegment(field)): Segment<SourceKindSegment>,
    Segment(SourceSegment(name)): Segment<SourceSegment>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<Object>,
) -> ApiResult<AdminAnswer<ShownSource>> {
    let input = body::source(body, &slug, field, &name)?;
    let (tenant, created, index) =
        Box::pin(control_plane.put_source(&context, &slug, field, name.as_str(), input)).await?;
    let source = shown(&tenant, field, &name).ok_or(Code::SourceNotFound)?;
    Ok(AdminAnswer::at(index, tenant.revision, source).created(created))
}

async fn delete(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Segment(SourceKindSegment(field)): Segment<SourceKindSegment>,
    Segment(SourceSegment(name)): Segment<SourceSegment>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<Response> {
    let index = Box::pin(control_plane.delete_source(&context, &slug, field, name.as_str())).await?;
    Ok(deletion_answer(&DeletedDocument { index, cleanup: TokenCleanup::Done }))
}

async fn activity(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
    Segment(SourceSegment(name)): Segment<SourceSegment>,
) -> ApiResult<Json<SourceActivityList>> {
    Ok(Json(SourceActivityList { items: users.read_source_activity(&by, &slug, &name).await? }))
}
