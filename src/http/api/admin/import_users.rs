//! POST /v1/admin/users/import: accounts from another system, in batches. User plane: every node answers.

use axum::Json;
use axum::extract::State;
use hellojohn_control::Slug;
use hellojohn_domain::user::UserId;
use hellojohn_service::FieldError;
use hellojohn_service::audit::Administrator;
use hellojohn_service::people::{ImportedLine, PeopleService, UserImport};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{MANAGE, import_line};
use crate::server::extract::{Extracted, JsonBody};
use crate::server::state::AppState;
use crate::{ApiResult, Plane, Surface, Verb};

/// The route.
pub(super) fn surface() -> Surface<AppState> {
    Surface::new().route(Verb::Post, "/v1/admin/users/import", Plane::User, MANAGE, import)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ImportBody {
    #[serde(alias = "tenantId")]
    tenant_id: Slug,
    /// Parsed one by one, so that one invalid account does not refuse the others.
    users: Vec<Value>,
    #[serde(default, alias = "dryRun")]
    dry_run: bool,
}

#[derive(Serialize)]
struct ImportAnswer {
    created: usize,
    unchanged: usize,
    refused: usize,
    dry_run: bool,
    results: Vec<ImportResult>,
}

#[derive(Serialize)]
struct ImportResult {
    /// Index in `users`, from 0.
    index: usize,
    status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<UserId>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    errors: Vec<ImportFieldError>,
}

#[derive(Serialize)]
struct ImportFieldError {
    field: String,
    code: String,
    message: String,
}

async fn import(
    State(people): State<PeopleService>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(body): JsonBody<ImportBody>,
) -> ApiResult<Json<ImportAnswer>> {
    let ImportBody { tenant_id: tenant, users, dry_run } = body;
    let lines = users.into_iter().map(import_line::read).collect();
    let results = people.import_users(&by, UserImport { tenant, lines, dry_run }).await?;
    let results: Vec<ImportResult> =
        results.into_iter().enumerate().map(|(index, result)| shown(index, result)).collect();
    let count = |status: &str| results.iter().filter(|shown| shown.status == status).count();
    let (created, unchanged, refused) = (count(CREATED), count(UNCHANGED), count(REFUSED));
    Ok(Json(ImportAnswer { created, unchanged, refused, dry_run, results }))
}

const CREATED: &str = "created";
const UNCHANGED: &str = "unchanged";
const REFUSED: &str = "refused";

fn shown(index: usize, result: ImportedLine) -> ImportResult {
    let (status, id, errors) = match result {
        ImportedLine::Created(id) => (CREATED, Some(id), Vec::new()),
        ImportedLine::Unchanged(id) => (UNCHANGED, Some(id), Vec::new()),
        ImportedLine::Refused(errors) => (REFUSED, None, errors),
    };
    let reason = |error: FieldError| ImportFieldError {
        field: error.field.into_owned(),
        code: error.code.into_owned(),
        message: error.message.into_owned(),
    };
    ImportResult { index, status, id, errors: errors.into_iter().map(reason).collect() }
}
