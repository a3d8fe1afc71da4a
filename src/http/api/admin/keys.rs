//! Signing keys of a tenant and of the global issuer.

use axum::extract::State;
use hellojohn_control::documents::{Alg, KeySet, KeyState};
use hellojohn_control::{Kid, Slug, Timestamp, View};
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::control_plane::{
    ActivationTime, ControlPlaneService, FinishedRotation, RotationOptions,
};
use hellojohn_service::{Code, Error, WriteContext};
use serde::{Deserialize, Serialize};

use super::answer::AdminAnswer;
use super::shown::ShownKey;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody, OptionalJsonBody, PageOf, Segment};
use crate::server::read_view::ReadView;

pub(super) async fn list_tenant(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<PageOf<ShownKey>>> {
    caller.rights.check_tenant(&slug)?;
    list(&view, &KeySet::Tenant(slug))
}

pub(super) async fn list_global(ReadView(view): ReadView) -> ApiResult<AdminAnswer<PageOf<ShownKey>>> {
    list(&view, &KeySet::Global)
}

/// The state machine limits the number of keys, so there is always one page.
fn list(view: &View, set: &KeySet) -> ApiResult<AdminAnswer<PageOf<ShownKey>>> {
    let ring = view.keys(set).ok_or_else(|| Error::new(Code::TenantNotFound))?;
    let items = ring.keys().values().map(|key| key.as_ref().into()).collect();
    Ok(AdminAnswer::list(view.applied_index(), PageOf { items, next_cursor: None }))
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RotateKeysBody {
    #[serde(default, alias = "graceSeconds")]
    grace_seconds: Option<u32>,
    #[serde(default, alias = "prepublishSeconds")]
    prepublish_seconds: u32,
    #[serde(default)]
    activate: ActivationTime,
    #[serde(default)]
    alg: Option<Alg>,
}

#[derive(Debug, Serialize)]
pub(super) struct RotatedKey {
    kid: Kid,
    alg: Alg,
    state: KeyState,
    retiring: Vec<Retiring>,
}

#[derive(Debug, Serialize)]
struct Retiring {
    kid: Kid,
    retire_at: Option<Timestamp>,
}

pub(super) async fn rotate_tenant(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(wanted): OptionalJsonBody<RotateKeysBody>,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    rotate(&control_plane, &context, KeySet::Tenant(slug), &wanted).await
}

pub(super) async fn rotate_global(
    State(control_plane): State<ControlPlaneService>,
    Extracted(context): Extracted<WriteContext>,
    OptionalJsonBody(wanted): OptionalJsonBody<RotateKeysBody>,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    rotate(&control_plane, &context, KeySet::Global, &wanted).await
}

async fn rotate(
    control_plane: &ControlPlaneService,
    context: &WriteContext,
    set: KeySet,
    wanted: &RotateKeysBody,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    let rotation = RotationOptions {
        grace_seconds: wanted.grace_seconds,
        prepublish_seconds: wanted.prepublish_seconds,
        activate: wanted.activate,
        alg: wanted.alg,
    };
    Ok(show_rotation(&control_plane.rotate_keys(context, set, rotation).await?))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ImportKeyBody {
    key: SecretString,
    #[serde(default)]
    kid: Option<String>,
    #[serde(default, alias = "graceSeconds")]
    grace_seconds: Option<u32>,
}

pub(super) async fn import_tenant(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<ImportKeyBody>,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    import(&control_plane, &context, KeySet::Tenant(slug), &body).await
}

pub(super) async fn import_global(
    State(control_plane): State<ControlPlaneService>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<ImportKeyBody>,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    import(&control_plane, &context, KeySet::Global, &body).await
}

async fn import(
    control_plane: &ControlPlaneService,
    context: &WriteContext,
    set: KeySet,
    body: &ImportKeyBody,
) -> ApiResult<AdminAnswer<RotatedKey>> {
    let rotation = RotationOptions { grace_seconds: body.grace_seconds, ..RotationOptions::default() };
    Ok(show_rotation(
        &control_plane.import_key(context, set, &body.key, body.kid.as_deref(), rotation).await?,
    ))
}

fn show_rotation(rotated: &FinishedRotation) -> AdminAnswer<RotatedKey> {
    let retiring =
        rotated.retiring.iter().map(|key| Retiring { kid: key.kid.clone(), retire_at: key.retire_at });
    let body = RotatedKey {
        kid: rotated.key.kid.clone(),
        alg: rotated.key.alg,
        state: rotated.key.state,
        retiring: retiring.collect(),
    };
    AdminAnswer::list(rotated.index, body)
}
