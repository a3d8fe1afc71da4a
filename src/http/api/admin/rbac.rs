//! Roles of people and permissions of roles. User plane: every node answers.

use axum::Json;
use axum::extract::State;
use hellojohn_domain::role::{Permission, Role};
use hellojohn_domain::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::{CountedRole, NameChanges, UserService};
use serde::{Deserialize, Serialize};

use super::tenant_or_own::TenantOrOwn;
use super::{FIND_USERS, MANAGE, READ};
use crate::server::extract::{Extracted, JsonBody, Page, PageOf, Query, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    const ROLES: &str = "/v1/admin/rbac/users/{user_id}/roles";
    const PERMISSIONS: &str = "/v1/admin/rbac/roles/{role}/perms";
    Surface::new()
        .route(Verb::Get, "/v1/admin/rbac/roles", Plane::User, FIND_USERS, list_roles)
        .route(Verb::Get, ROLES, Plane::User, FIND_USERS, roles)
        .route(Verb::Post, ROLES, Plane::User, MANAGE, change_roles)
        .route(Verb::Get, PERMISSIONS, Plane::User, READ, permissions)
        .route(Verb::Post, PERMISSIONS, Plane::User, MANAGE, change_permissions)
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ChangeBody<T> {
    #[serde(default = "Vec::new")]
    add: Vec<T>,
    #[serde(default = "Vec::new")]
    remove: Vec<T>,
}

impl<T> From<ChangeBody<T>> for NameChanges<T> {
    fn from(ChangeBody { add, remove }: ChangeBody<T>) -> Self {
        Self { add, remove }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RolesAnswer {
    pub(crate) roles: Vec<Role>,
}

#[derive(Serialize)]
struct PermissionsAnswer {
    permissions: Vec<Permission>,
}

#[derive(Deserialize)]
struct RoleListQuery {
    count_up_to: Option<u32>,
}

async fn list_roles(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    TenantOrOwn(tenant): TenantOrOwn,
    Query(query): Query<RoleListQuery>,
    page: Page,
) -> ApiResult<Json<PageOf<CountedRole>>> {
    let roles = users
        .list_roles(&by, &tenant, page.after(Role::parse)?.as_ref(), page.limit + 1, query.count_up_to)
        .await?;
    Ok(Json(page.answer(roles, |role| &role.name)))
}

async fn roles(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(id): Segment<UserId>,
) -> ApiResult<Json<RolesAnswer>> {
    Ok(Json(RolesAnswer { roles: users.roles_of_user(&by, &tenant, id).await? }))
}

async fn change_roles(
    State(users): State<UserService>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(body): JsonBody<ChangeBody<Role>>,
) -> ApiResult<Json<RolesAnswer>> {
    Ok(Json(RolesAnswer { roles: users.change_roles(&by, &tenant, id, &body.into()).await? }))
}

async fn permissions(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(role): Segment<Role>,
) -> ApiResult<Json<PermissionsAnswer>> {
    Ok(Json(PermissionsAnswer { permissions: users.permissions_of_role(&by, &tenant, &role).await? }))
}

async fn change_permissions(
    State(users): State<UserService>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(role): Segment<Role>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(body): JsonBody<ChangeBody<Permission>>,
) -> ApiResult<Json<PermissionsAnswer>> {
    let permissions = users.change_permissions(&by, &tenant, &role, &body.into()).await?;
    Ok(Json(PermissionsAnswer { permissions }))
}
