//! The accounts of a tenant, for administrators. User plane: every node answers.

mod access;
mod create;
mod edit;
mod export;
mod links;
mod list;
mod mfa;
mod passkeys;
mod sessions;
mod status;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::Timestamp;
use hellojohn_domain::user::{User, UserId, UserStatus};
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::{Invitation, UserService};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub(crate) use self::links::UserLinks;
pub(crate) use self::list::UserItem;
pub(crate) use self::mfa::UserFactors;
pub(crate) use self::passkeys::UserPasskeys;
use super::{FIND_USERS, HELP_USERS, MANAGE};
use crate::server::extract::{Extracted, OptionalJsonBody, QueryTenant, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Plane::User;
    use Verb::{Delete, Get, Patch, Post};
    const USERS: &str = "/v1/admin/users";
    const USER: &str = "/v1/admin/users/{user_id}";
    const SESSIONS: &str = "/v1/admin/users/{user_id}/sessions";
    Surface::new()
        .route(Get, USERS, User, FIND_USERS, list::list)
        .route(Post, USERS, User, MANAGE, create::create)
        .route(Get, "/v1/admin/users/export", User, MANAGE, export::export)
        .route(Get, USER, User, FIND_USERS, get)
        .route(Patch, USER, User, MANAGE, edit::edit)
        .route(Delete, USER, User, MANAGE, delete)
        .route(Post, "/v1/admin/users/{user_id}/disable", User, MANAGE, status::disable)
        .route(Post, "/v1/admin/users/{user_id}/enable", User, MANAGE, status::enable)
        .route(Post, "/v1/admin/users/{user_id}/unlock", User, HELP_USERS, status::unlock)
        .route(Post, "/v1/admin/users/{user_id}/invite", User, HELP_USERS, invite)
        .route(Get, "/v1/admin/users/{user_id}/mfa", User, FIND_USERS, mfa::get)
        .route(Delete, "/v1/admin/users/{user_id}/mfa", User, HELP_USERS, mfa::reset)
        .route(Get, "/v1/admin/users/{user_id}/passkeys", User, FIND_USERS, passkeys::list)
        .route(Delete, "/v1/admin/users/{user_id}/passkeys/{passkey_id}", User, HELP_USERS, passkeys::remove)
        .route(Get, "/v1/admin/users/{user_id}/links", User, FIND_USERS, links::list)
        .route(Delete, "/v1/admin/users/{user_id}/links/{link_id}", User, MANAGE, links::remove)
        .route(Get, "/v1/admin/users/{user_id}/access", User, FIND_USERS, access::get)
        .route(Get, SESSIONS, User, FIND_USERS, sessions::list)
        .route(Delete, SESSIONS, User, HELP_USERS, sessions::end_all)
        .route(Delete, "/v1/admin/users/{user_id}/sessions/{session_id}", User, HELP_USERS, sessions::end_one)
}

/// An account, as an administrator may see it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct UserBody {
    pub(crate) id: UserId,
    pub(crate) email: String,
    pub(crate) username: Option<String>,
    email_verified: bool,
    pub(crate) given_name: Option<String>,
    pub(crate) family_name: Option<String>,
    picture: Option<String>,
    locale: Option<String>,
    custom: Map<String, Value>,
    pub(crate) status: UserStatus,
    pub(crate) has_password: bool,
    sys_admin: bool,
    failed_logins: u32,
    pub(crate) locked_until: Option<Timestamp>,
    created_at: Timestamp,
    updated_at: Timestamp,
    pub(crate) last_login_at: Option<Timestamp>,
}

impl From<User> for UserBody {
    fn from(user: User) -> Self {
        Self {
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
            has_password: user.password_hash.is_some(),
            sys_admin: user.sys_admin,
            failed_logins: user.failed_logins,
            locked_until: user.locked_until,
            created_at: user.created_at,
            updated_at: user.updated_at,
            last_login_at: user.last_login_at,
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct UserAnswer {
    pub(crate) user: UserBody,
}

fn shown(user: User) -> Response {
    Json(UserAnswer { user: user.into() }).into_response()
}

async fn get(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
) -> ApiResult<Response> {
    Ok(shown(users.read_user(&by, &tenant, id).await?))
}

#[derive(Serialize, Deserialize)]
pub(crate) struct InvitationLink {
    pub(crate) link: String,
}

async fn invite(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
    OptionalJsonBody(invitation): OptionalJsonBody<Invitation>,
) -> ApiResult<Response> {
    Ok(match users.invite_user(&by, &tenant, id, &invitation).await? {
        Some(link) => Json(InvitationLink { link }).into_response(),
        None => StatusCode::NO_CONTENT.into_response(),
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
