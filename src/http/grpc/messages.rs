//! The messages of `deployments/grpc/auth.proto`, which explains their fields.

use std::fmt;

use prost::Message;

/// `TokenRequest`, the request of `VerifyToken`. `Debug` hides the token.
#[derive(Clone, Message)]
#[prost(skip_debug)]
pub struct VerifyTokenRequest {
    #[prost(string, tag = "1")]
    pub token: String,
    #[prost(string, tag = "2")]
    pub permission: String,
    #[prost(string, tag = "3")]
    pub audience: String,
}

impl fmt::Debug for VerifyTokenRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VerifyTokenRequest").field("permission", &self.permission).finish_non_exhaustive()
    }
}

/// `TokenResponse`, the response of `VerifyToken`.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct VerifyTokenResponse {
    #[prost(bool, tag = "1")]
    pub active: bool,
    #[prost(string, tag = "2")]
    pub tenant_id: String,
    #[prost(string, tag = "3")]
    pub sub: String,
    #[prost(string, tag = "4")]
    pub client_id: String,
    #[prost(string, repeated, tag = "5")]
    pub scopes: Vec<String>,
    #[prost(string, repeated, tag = "6")]
    pub roles: Vec<String>,
    #[prost(int64, tag = "7")]
    pub exp: i64,
    #[prost(bool, tag = "8")]
    pub allowed: bool,
    #[prost(string, repeated, tag = "9")]
    pub audience: Vec<String>,
    #[prost(string, tag = "10")]
    pub org_id: String,
    #[prost(string, tag = "11")]
    pub org_name: String,
    #[prost(string, repeated, tag = "12")]
    pub org_roles: Vec<String>,
    #[prost(string, repeated, tag = "13")]
    pub org_permissions: Vec<String>,
    #[prost(string, tag = "14")]
    pub impersonator_id: String,
}

/// The request of `GetUserPermissions`.
#[derive(Clone, Message)]
pub struct UserRequest {
    #[prost(string, tag = "1")]
    pub tenant_id: String,
    #[prost(string, tag = "2")]
    pub user_id: String,
}

/// The response of `GetUserPermissions`.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct PermissionResponse {
    #[prost(string, repeated, tag = "1")]
    pub roles: Vec<String>,
    #[prost(string, repeated, tag = "2")]
    pub permissions: Vec<String>,
}
