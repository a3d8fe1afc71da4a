//! GET /v1/admin/users/export.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::import::ExportedUser;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::ApiResult;
use crate::server::extract::{Extracted, Page, PageOf, QueryTenant};

pub(super) async fn export(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    page: Page,
) -> ApiResult<Json<PageOf<ExportedUser>>> {
    let users = users.export_users(&by, &tenant, page.after(str::parse)?, page.limit + 1).await?;
    Ok(Json(page.answer(users, |user: &ExportedUser| &user.id)))
}
