//! Signing keys of a tenant and of the global issuer.

use axum::extract::State;
use hellojohn_api::operations::keys::{
    ImportGlobalKey, ImportTenantKey, KeyImport, ListGlobalKeys, ListTenantKeys, RetiringKey,
    RotateGlobalKeys, RotateTenantKeys, RotatedKey, RotationOptions, SigningKeyPage,
};
use hellojohn_control::documents::KeySet;
use hellojohn_control::{Slug, View};
use hellojohn_service::control_plane::{FinishedRotation, KeyService};
use hellojohn_service::{Code, Error, WriteContext};

use super::answer::AdminAnswer;
use crate::server::extract::{Caller, Extracted, JsonBody, OptionalJsonBody, Segment};
use crate::server::read_view::ReadView;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListGlobalKeys, list_global)
        .serve(RotateGlobalKeys, rotate_global)
        .serve(ImportGlobalKey, import_global)
        .serve(ListTenantKeys, list_tenant)
        .serve(RotateTenantKeys, rotate_tenant)
        .serve(ImportTenantKey, import_tenant)
}

async fn list_tenant(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<SigningKeyPage>> {
    caller.rights.check_tenant(&slug)?;
    list(&view, &KeySet::Tenant(slug))
}

async fn list_global(ReadView(view): ReadView) -> ApiResult<AdminAnswer<SigningKeyPage>> {
    list(&view, &KeySet::Global)
}

fn list(view: &View, set: &KeySet) -> ApiResult<AdminAnswer<SigningKeyPage>> {
    let ring = view.keys(set).ok_or_else(|| Error::new(Code::TenantNotFound))?;
    let items = ring.keys().values().map(|key| key.as_ref().into()).collect();
    Ok(AdminAnswer::list(view.applied_index(), SigningKeyPage { items, next_cursor: () }))
}

async fn rotate_tenant(
    State(keys): State<KeyService>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(wanted): OptionalJsonBody<RotationOptions>,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    Ok(show_rotation(&keys.rotate_keys(&context, KeySet::Tenant(slug), wanted).await?))
}

async fn rotate_global(
    State(keys): State<KeyService>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(wanted): OptionalJsonBody<RotationOptions>,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    Ok(show_rotation(&keys.rotate_keys(&context, KeySet::Global, wanted).await?))
}

async fn import_tenant(
    State(keys): State<KeyService>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<KeyImport>,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    import(&keys, &context, KeySet::Tenant(slug), &body).await
}

async fn import_global(
    State(keys): State<KeyService>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<KeyImport>,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    import(&keys, &context, KeySet::Global, &body).await
}

async fn import(
    keys: &KeyService,
    context: &WriteContext,
    set: KeySet,
    body: &KeyImport,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    let rotation = RotationOptions { grace_seconds: body.grace_seconds, ..RotationOptions::default() };
    Ok(show_rotation(&keys.import_key(context, set, &body.key, body.kid.as_deref(), rotation).await?))
}

fn show_rotation(rotated: &FinishedRotation) -> AdminAnswer<RotatedKey> {
    let retiring =
        rotated.retiring.iter().map(|key| RetiringKey { kid: key.kid.clone(), retire_at: key.retire_at });
    let body = RotatedKey {
        kid: rotated.key.kid.clone(),
        alg: rotated.key.alg,
        state: rotated.key.state,
        retiring: retiring.collect(),
    };
    AdminAnswer::list(rotated.index, body)
}
