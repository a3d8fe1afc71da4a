//! Roles of users, permissions of roles, and access to applications.

use std::collections::BTreeMap;

use hellojohn_control::{ClientId, Timestamp};
use hellojohn_domain::organizations::OrganizationRef;
use hellojohn_domain::roles::role::{Permission, Role};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::tenants::MAX_SEARCH;
use crate::Auth;
use crate::operation::operations;
use crate::page::{PageItem, PageOf};
use crate::parameter::{CURSOR, LIMIT, Parameter, TENANT_ID, TENANT_ID_OR_OWN, USER_ID};
use crate::request::RequiredJson;
use crate::response::{ResponseSpec, body};
use crate::schema::schema_of;

const ROLE: Parameter = Parameter::path("role", schema_of::<Role>).example("editor");
const ROLES: ResponseSpec = body("The roles of the account.");
const PERMISSIONS: ResponseSpec = body("The permissions of the role.");

operations! {
    /// List the roles and groups with their number of holders
    ListRoles() = Get "/v1/admin/rbac/roles" {
        tag: "rbac", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID_OR_OWN, LIMIT, CURSOR],
        query: RoleListQuery,
        response: PageOf<CountedRole>,
        statuses: [200: body("A page of roles.")],
        codes: [TenantNotFound, TenantDbMissing, TenantDbError],
    }

    /// List the roles of an account
    GetUserRoles(user_id: USER_ID) = Get "/v1/admin/rbac/users/{user_id}/roles" {
        tag: "rbac", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID_OR_OWN],
        response: RolesAnswer,
        statuses: [200: ROLES],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Add and remove roles of an account
    ///
    /// An account can have 64 roles. A token has them in `roles` if its scope has `roles`. In a tenant in
    /// `ADMIN_TENANTS`, the role `sys:admin` makes the user an administrator, starting with the next token. Removing
    /// the role affects existing tokens at once. In all other tenants, adding or removing `sys:tenant-admin`,
    /// `sys:tenant-users`, `sys:tenant-support`, `sys:tenant-auditor` or `sys:tenant-impersonator` takes effect at once.
    /// Other names that begin
    /// with `sys:` are refused (`reserved`). `sys:tenant-users` cannot give a `sys:` role.
    ChangeUserRoles(user_id: USER_ID) = Post "/v1/admin/rbac/users/{user_id}/roles" {
        tag: "rbac", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID_OR_OWN],
        request: RequiredJson<RoleChange>,
        example: r#"{"add": ["editor"], "remove": ["viewer"]}"#,
        response: RolesAnswer,
        statuses: [200: ROLES],
        codes: [TenantNotFound, UserNotFound, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// Change the expiry of a role or membership
    ///
    /// The account must have the role or group directly (`not_member`), and not from a source (`from_source`). A permanent
    /// one can get an expiry too.
    SetUserRoleExpiry(user_id: USER_ID, role: ROLE) = Put "/v1/admin/rbac/users/{user_id}/roles/{role}/expiry" {
        tag: "rbac", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID_OR_OWN],
        request: RequiredJson<RoleExpiryChange>,
        example: r#"{"until": "2030-01-31T17:00:00Z"}"#,
        response: RolesAnswer,
        statuses: [200: ROLES],
        codes: [TenantNotFound, UserNotFound, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// List the permissions of a role
    ///
    /// An unknown role has no permissions.
    GetRolePermissions(role: ROLE) = Get "/v1/admin/rbac/roles/{role}/perms" {
        tag: "rbac", plane: User, guard: Auth::READ,
        parameters: [TENANT_ID_OR_OWN],
        response: PermissionsAnswer,
        statuses: [200: PERMISSIONS],
        codes: [TenantNotFound, TenantDbMissing, TenantDbError],
    }

    /// Add and remove permissions of a role
    ///
    /// A role can have 256 permissions. A token has the permissions of all roles of the account in `permissions`, if
    /// its scope has `permissions` and there are at most 256.
    ChangeRolePermissions(role: ROLE) = Post "/v1/admin/rbac/roles/{role}/perms" {
        tag: "rbac", plane: User, guard: Auth::MANAGE,
        parameters: [TENANT_ID_OR_OWN],
        request: RequiredJson<PermissionChange>,
        example: r#"{"add": ["posts:write"]}"#,
        response: PermissionsAnswer,
        statuses: [200: PERMISSIONS],
        codes: [TenantNotFound, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// Ask whether a user may open an application
    ///
    /// The answer assumes that the user shows a second factor where one is required.
    GetUserAccess(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/access" {
        tag: "rbac", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        query: AccessQuery,
        response: UserAccess,
        statuses: [200: body("The decision.")],
        codes: [TenantNotFound, UserNotFound, ClientNotFound, TenantDbMissing, TenantDbError],
    }

    /// Preview what an application would receive about a user
    ///
    /// Nothing is signed or stored. The preview assumes that the user consents, and shows a second factor only where one is
    /// required. The claims `jti`, `sid`, `nonce` and `at_hash` are left out.
    PreviewUserClaims(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/claims" {
        tag: "rbac", plane: User, guard: Auth::READ,
        parameters: [TENANT_ID],
        query: ClaimsPreviewQuery,
        response: ClaimsPreview,
        statuses: [200: body("What the application would receive, or why the login would be refused.")],
        codes: [TenantNotFound, UserNotFound, ClientNotFound, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RoleListQuery {
    /// Words of the name. Each must begin a word, in any order. Case, accents and punctuation do not count.
    #[schemars(length(max = MAX_SEARCH), extend("example" = "edit"))]
    pub search: Option<String>,
    /// Stops counting the holders of a role at this number, which is faster for large groups.
    #[schemars(range(max = u32::MAX), extend("example" = 1000))]
    pub count_up_to: Option<u32>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CountedRole {
    #[schemars(with = "Role")]
    pub name: String,
    pub is_group: bool,
    /// The users who hold it directly and not through a group.
    pub holders: i64,
}

impl PageItem for CountedRole {
    const PAGE: &'static str = "CountedRolePage";
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoleChange {
    #[schemars(length(max = 64))]
    pub add: Vec<Role>,
    #[schemars(length(max = 64))]
    pub remove: Vec<Role>,
    /// When the roles in `add` expire. A role that the account has without an expiry is refused (`permanent`). Without this
    /// field, the roles in `add` become permanent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", extend("format" = "date-time", "example" = "2030-01-31T17:00:00Z"))]
    pub until: Option<Timestamp>,
    /// A role in `add` that has an expiry keeps it, with or without `until`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keep_expiry: bool,
    /// Set it if you found the user by the email address. A self-registered user whose email address is not confirmed then gets
    /// no role (`email_unverified`).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub by_email: bool,
}

/// Send one of the two fields.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(extend("x-minimal" = ["until"]))]
#[schemars(extend("x-exclusive" = ["until", "permanent"]))]
pub struct RoleExpiryChange {
    /// The new expiry.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", extend("format" = "date-time", "example" = "2030-01-31T17:00:00Z"))]
    pub until: Option<Timestamp>,
    /// Removes the expiry.
    pub permanent: bool,
}

impl RoleExpiryChange {
    /// `None` makes the role permanent.
    pub fn to(until: Option<Timestamp>) -> Self {
        Self { until, permanent: until.is_none() }
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "UserRoles")]
pub struct RolesAnswer {
    #[schemars(extend("uniqueItems" = true))]
    pub roles: Vec<Role>,
    /// The expiry of each role that has one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub expires_at: BTreeMap<String, Timestamp>,
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PermissionChange {
    #[schemars(length(max = 256))]
    pub add: Vec<Permission>,
    #[schemars(length(max = 256))]
    pub remove: Vec<Permission>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "RolePermissions")]
pub struct PermissionsAnswer {
    #[schemars(extend("uniqueItems" = true))]
    pub permissions: Vec<Permission>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AccessQuery {
    #[schemars(extend("example" = "web"))]
    pub client_id: ClientId,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UserAccess {
    pub allowed: bool,
    /// The login methods that lead into the application.
    pub login_methods: Vec<String>,
    /// The reason of a refusal as a stable name.
    #[schemars(extend("example" = "not_allowed"))]
    pub reason: Option<String>,
    /// The reason as a sentence.
    pub detail: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ClaimsPreviewQuery {
    #[schemars(extend("example" = "web"))]
    pub client_id: ClientId,
    /// The requested scopes, separated by spaces. Default: those of a request without `scope`.
    #[schemars(extend("example" = "openid"))]
    pub scope: Option<String>,
    /// The slug or id of the organization that the application requests. Default: the first one that the user can log in to.
    #[schemars(with = "Option<String>", extend("example" = "globex"))]
    pub organization: Option<OrganizationRef>,
}

/// Each part is `null` if the application does not receive it.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ClaimsPreview {
    pub allowed: bool,
    /// The reason of a refusal as a stable name.
    #[schemars(extend("example" = "not_allowed"))]
    pub reason: Option<String>,
    /// The reason as a sentence.
    pub detail: Option<String>,
    /// The login method that the preview assumes.
    #[schemars(extend("example" = "password"))]
    pub login_method: Option<String>,
    pub access_token: Option<Map<String, Value>>,
    pub id_token: Option<Map<String, Value>>,
    pub userinfo: Option<Map<String, Value>>,
    /// The NameID, unless it is transient.
    pub saml_name_id: Option<String>,
    pub saml_attributes: Option<BTreeMap<String, Vec<String>>>,
    /// The headers of forward auth.
    pub headers: Option<BTreeMap<String, String>>,
    /// What the hook for claims has supplied, if the tokens use it.
    #[serde(default)]
    pub hook_values: Option<Map<String, Value>>,
    /// Why the call of that hook has failed.
    #[serde(default)]
    pub hook_failure: Option<String>,
}
