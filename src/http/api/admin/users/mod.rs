//! The accounts of a tenant, for administrators. User plane: every node answers.

mod access;
mod api_keys;
mod bulk;
mod export;
mod help_desk;
mod impersonations;
mod links;
mod list;
mod mfa;
mod passkeys;
mod receipt;
mod sessions;
mod status;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::api_keys::{ListUserApiKeys, RevokeUserApiKey};
use hellojohn_api::operations::data_export::ExportUserData;
use hellojohn_api::operations::import::ExportUsers;
use hellojohn_api::operations::rbac::{GetUserAccess, PreviewUserClaims};
use hellojohn_api::operations::receipt::GetUserReceipt;
use hellojohn_api::operations::users::{
    CreateUser, DeleteUser, DisableUser, EditUser, EnableUser, EndUserSession, EndUserSessions, GetUser,
    GetUserByUsername, GetUserMfa, Invitation, InvitationLink, InviteUser, ListUserLinks, ListUserPasskeys,
    ListUserSessions, NewUser, RemoveUserLink, RemoveUserPasskey, ResetUserMfa, SearchUsers, UnlockUser,
    UserAnswer, UserBody, UserPatch, UsernameQuery,
};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::server::extract::{Extracted, JsonBody, OptionalJsonBody, Query, QueryTenant, Segment};
use crate::server::router::TypedResponse;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(SearchUsers, list::list)
        .serve(CreateUser, create)
        .serve(ExportUsers, export::export)
        .serve(GetUser, get)
        .serve(GetUserByUsername, get_by_username)
        .serve(EditUser, edit)
        .serve(DeleteUser, delete)
        .serve(DisableUser, status::disable)
        .serve(EnableUser, status::enable)
        .serve(UnlockUser, status::unlock)
        .serve(InviteUser, invite)
        .serve(GetUserMfa, mfa::get)
        .serve(ResetUserMfa, mfa::reset)
        .serve(ListUserPasskeys, passkeys::list)
        .serve(RemoveUserPasskey, passkeys::remove)
        .serve(ListUserApiKeys, api_keys::list)
        .serve(RevokeUserApiKey, api_keys::revoke)
        .serve(ListUserLinks, links::list)
        .serve(RemoveUserLink, links::remove)
        .serve(GetUserReceipt, receipt::get)
        .serve(ExportUserData, export::export_one)
        .serve(GetUserAccess, access::get)
        .serve(PreviewUserClaims, access::preview)
        .serve(ListUserSessions, sessions::list)
        .serve(EndUserSessions, sessions::end_all)
        .serve(EndUserSession, sessions::end_one)
        .merge(bulk::surface())
        .merge(help_desk::surface())
        .merge(impersonations::surface())
}

fn user_body(user: User) -> UserBody {
    UserBody {
        id: user.id,
        email: user.email.shown().to_owned(),
        username: user.username,
        email_verified: user.email_verified,
        given_name: user.given_name,
        family_name: user.family_name,
        picture: user.picture,
        locale: user.locale,
        custom: user.custom,
        status: user.status,
        expires_at: user.expires_at,
        has_password: user.password_hash.is_some(),
        password_provenance: user.password_hash.is_some().then(|| user.password_provenance.into()),
        must_change_password: user.must_change_password,
        origin: user.origin,
        sys_admin: user.sys_admin,
        failed_logins: user.failed_logins,
        locked_until: user.locked_until,
        created_at: user.created_at,
        updated_at: user.updated_at,
        last_login_at: user.last_login_at,
        summary: None,
    }
}

fn user_response(user: User) -> Json<UserAnswer> {
    Json(UserAnswer { user: user_body(user) })
}

async fn create(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(user): JsonBody<NewUser>,
) -> ApiResult<(StatusCode, Json<UserAnswer>)> {
    Ok((StatusCode::CREATED, user_response(users.create_user(&by, &user).await?)))
}

async fn get(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
) -> ApiResult<Json<UserAnswer>> {
    Ok(user_response(users.read_user(&by, &tenant, id).await?))
}

async fn get_by_username(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Query(query): Query<UsernameQuery>,
) -> ApiResult<Json<UserAnswer>> {
    Ok(user_response(users.read_user_by_name(&by, &tenant, &query.username).await?))
}

async fn edit(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(patch): JsonBody<UserPatch>,
) -> ApiResult<Json<UserAnswer>> {
    Ok(user_response(users.edit_user(&by, &tenant, id, patch).await?))
}

async fn invite(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
    OptionalJsonBody(invitation): OptionalJsonBody<Invitation>,
) -> ApiResult<TypedResponse<InvitationLink>> {
    Ok(match users.invite_user(&by, &tenant, id, &invitation).await? {
        Some(link) => TypedResponse::json(StatusCode::OK, &InvitationLink { link: link.into() }),
        None => TypedResponse::other(StatusCode::NO_CONTENT),
    })
}

async fn delete(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<StatusCode> {
    users.delete_user(&by, &tenant, id).await?;
    Ok(StatusCode::NO_CONTENT)
}
