//! Roles of users and permissions of roles. User plane: every node answers.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::rbac::{
    ChangeRolePermissions, ChangeUserRoles, CountedRole, GetRolePermissions, GetUserRoles, ListRoles,
    PermissionChange, PermissionsAnswer, RoleChange, RoleExpiryChange, RoleListQuery, RolesAnswer,
    SetUserRoleExpiry,
};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::roles::role::Role;
use hellojohn_service::audit::Administrator;
use hellojohn_service::roles::{AdditionTerms, NameChanges, RoleService};

use super::filters::parse_search;
use super::tenant_or_own::TenantOrOwn;
use crate::server::extract::{Extracted, JsonBody, Page, PageOf, Query, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListRoles, list_roles)
        .serve(GetUserRoles, user_roles)
        .serve(ChangeUserRoles, change_roles)
        .serve(SetUserRoleExpiry, set_expiry)
        .serve(GetRolePermissions, permissions)
        .serve(ChangeRolePermissions, change_permissions)
}

async fn list_roles(
    State(roles): State<RoleService>,
    Extracted(by): Extracted<Administrator>,
    TenantOrOwn(tenant): TenantOrOwn,
    Query(query): Query<RoleListQuery>,
    page: Page,
) -> ApiResult<Json<PageOf<CountedRole>>> {
    let (words, after) = (parse_search(query.search.as_deref())?, page.after(Role::parse)?);
    let found =
        roles.list_roles(&by, &tenant, &words, after.as_ref(), page.limit + 1, query.count_up_to).await?;
    Ok(Json(page.answer(found, |role| &role.name)))
}

async fn user_roles(
    State(roles): State<RoleService>,
    Extracted(by): Extracted<Administrator>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(id): Segment<UserId>,
) -> ApiResult<Json<RolesAnswer>> {
    Ok(Json(roles.roles_of_user(&by, &tenant, id).await?))
}

async fn change_roles(
    State(roles): State<RoleService>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(RoleChange { add, remove, until, keep_expiry, by_email }): JsonBody<RoleChange>,
) -> ApiResult<Json<RolesAnswer>> {
    let terms = AdditionTerms { by_email, until, keep_expiry };
    Ok(Json(roles.change_roles(&by, &tenant, id, &NameChanges { add, remove }, terms).await?))
}

async fn set_expiry(
    State(roles): State<RoleService>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(id): Segment<UserId>,
    Segment(role): Segment<Role>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(change): JsonBody<RoleExpiryChange>,
) -> ApiResult<Json<RolesAnswer>> {
    Ok(Json(roles.set_role_expiry(&by, &tenant, id, &role, change).await?))
}

async fn permissions(
    State(roles): State<RoleService>,
    Extracted(by): Extracted<Administrator>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(role): Segment<Role>,
) -> ApiResult<Json<PermissionsAnswer>> {
    Ok(Json(PermissionsAnswer { permissions: roles.permissions_of_role(&by, &tenant, &role).await? }))
}

async fn change_permissions(
    State(roles): State<RoleService>,
    TenantOrOwn(tenant): TenantOrOwn,
    Segment(role): Segment<Role>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(PermissionChange { add, remove }): JsonBody<PermissionChange>,
) -> ApiResult<Json<PermissionsAnswer>> {
    let permissions = roles.change_permissions(&by, &tenant, &role, &NameChanges { add, remove }).await?;
    Ok(Json(PermissionsAnswer { permissions }))
}
