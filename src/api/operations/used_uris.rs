//! The redirect URIs that a client used through a wildcard.

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::clients::ShownClient;
use crate::Auth;
use crate::operation::operations;
use crate::parameter::{CLIENT_ID, IDEMPOTENCY_KEY, IF_MATCH, SLUG};
use crate::request::OptionalJson;
use crate::response::{APPLIED_INDEX, ETAG, REPLAYED, body};

operations! {
    /// List the redirect URIs that a client used through a wildcard
    ///
    /// A URI is recorded when the client redeems a code, or when a logout ends a session. It is listed for 90 days after its
    /// last use.
    ListUsedUris(slug: SLUG, client_id: CLIENT_ID) = Get "/v1/admin/tenants/{slug}/clients/{client_id}/used-uris" {
        tag: "clients", plane: User, guard: Auth::READ,
        response: UsedUris,
        statuses: [200: body("The URIs in alphabetical order.")],
        codes: [TenantNotFound, ClientNotFound, TenantDbMissing, TenantDbError],
    }

    /// Replace the wildcards of a client with the URIs in use
    ///
    /// This adds the chosen URIs to the client, and removes the wildcards from its `exceptions`. The wildcards of logins
    /// stay if no URI of a login is added, and so do those of logouts. Without a choice it adds all recorded URIs.
    /// It then refuses a list that is full (`list_full`) or has a URI with parameters (`has_parameters`).
    AdoptUsedUris(slug: SLUG, client_id: CLIENT_ID) = Post "/v1/admin/tenants/{slug}/clients/{client_id}/used-uris/adopt" {
        tag: "clients", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IDEMPOTENCY_KEY],
        request: OptionalJson<ChosenUris>,
        example: r#"{"redirect_uris": ["https://app.example.com/callback"]}"#,
        response: ShownClient,
        statuses: [200: body("The client.").headers(&[ETAG, APPLIED_INDEX, REPLAYED])],
        codes: [
            TenantNotFound, ClientNotFound, ValidationFailed, PreconditionFailed, LimitReached, TenantDbMissing,
            TenantDbError,
        ],
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct UsedUris {
    /// The URIs of logins.
    pub redirect_uris: Vec<UsedUri>,
    /// The URIs of logouts.
    pub post_logout_redirect_uris: Vec<UsedUri>,
    /// Whether a list has reached its limit, so that URIs in use may be missing.
    pub is_full: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UsedUri {
    /// The URI without its parameters.
    pub uri: String,
    /// Whether the requests had a query, a fragment or a path parameter. Such an entry cannot be chosen.
    pub has_parameters: bool,
    pub first_used_at: Timestamp,
    /// It can be up to a minute behind.
    pub last_used_at: Timestamp,
}

/// If one list is given, only the URIs in the given lists are added.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChosenUris {
    /// Recorded URIs of logins.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("items" = {"type": "string", "example": "https://app.example.com/callback"}))]
    pub redirect_uris: Option<Vec<String>>,
    /// Recorded URIs of logouts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("items" = {"type": "string", "example": "https://app.example.com/"}))]
    pub post_logout_redirect_uris: Option<Vec<String>>,
}
