//! Tells the clients of programs from the applications of users.

use hellojohn_control::documents::{Client, GrantType};

/// Whether the client uses this grant in its own name, so that APIs trust its id and its scopes.
pub fn is_grant_of_service(grant: GrantType) -> bool {
    matches!(grant, GrantType::ClientCredentials | GrantType::TokenExchange)
}

/// Whether no user logs in to it.
pub fn is_service(client: &Client) -> bool {
    client.saml.is_none()
        && !client.grant_types.is_empty()
        && client.grant_types.iter().copied().all(is_grant_of_service)
        && !client.allows_password_grant()
}
