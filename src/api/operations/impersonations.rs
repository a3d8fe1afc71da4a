//! Support opens an application as a user.

use hellojohn_control::{ClientId, Timestamp};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::OrganizationRef;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::users::SESSION_ID;
use crate::Auth;
use crate::operation::operations;
use crate::parameter::{TENANT_ID, USER_ID};
use crate::request::RequiredJson;
use crate::response::{DONE, body};
use crate::schema::IdSchema;

operations! {
    /// Impersonate a user at one application
    ///
    /// The caller must be a user of the tenant with the role `sys:tenant-impersonator`, who has logged in within ten minutes
    /// in a browser, with MFA. Open `url` in that browser. The impersonation lasts 30 minutes, and ends the former one of
    /// that browser. The user gets an email.
    StartImpersonation(user_id: USER_ID) = Post "/v1/admin/users/{user_id}/impersonations" {
        tag: "users", plane: User, guard: Auth::IMPERSONATE,
        parameters: [TENANT_ID],
        request: RequiredJson<NewImpersonation>,
        example: r#"{"client_id": "web", "reason": "Ticket 4711: the invoice does not load"}"#,
        response: StartedImpersonation,
        statuses: [201: body("The impersonation has begun.")],
        codes: [
            TenantNotFound, UserNotFound, ClientNotFound, ValidationFailed, ReauthenticationRequired, ImpersonationRefused,
            OrganizationRequired, UpgradePending, TenantDbMissing, TenantDbError,
        ],
    }

    /// List the impersonations of a user
    ///
    /// The newest 50 of the last 90 days.
    ListImpersonations(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/impersonations" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: ImpersonationList,
        statuses: [200: body("The impersonations, newest first.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// End an impersonation
    ///
    /// Its tokens are revoked, and the application gets a logout token. Ending it again changes nothing.
    EndImpersonation(user_id: USER_ID, session_id: SESSION_ID) = Delete "/v1/admin/users/{user_id}/impersonations/{session_id}" {
        tag: "users", plane: User, guard: Auth::IMPERSONATE,
        parameters: [TENANT_ID],
        statuses: [204: DONE],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewImpersonation {
    /// The application. It needs `impersonation` and `initiate_login_uri`.
    pub client_id: ClientId,
    /// Why you need it, such as the number of a ticket. The user sees it.
    #[schemars(length(min = 1, max = 300))]
    pub reason: String,
    /// The organization to open. A user with several needs it, if the application uses organizations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organization: Option<OrganizationRef>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct StartedImpersonation {
    #[schemars(with = "IdSchema")]
    pub id: String,
    /// It leads to the application. It works only in the browser in which the caller has logged in, so it is no secret.
    pub url: String,
    pub expires_at: Timestamp,
    /// Whether an email to the user is queued. That needs a mail server and a verified email address.
    pub notified: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ImpersonationBody {
    /// Also the id of its session, and the `sid` of its ID tokens.
    #[schemars(with = "IdSchema")]
    pub id: String,
    pub impersonator_id: UserId,
    /// `null` if that account was deleted.
    pub impersonator_email: Option<String>,
    pub client_id: ClientId,
    pub reason: String,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    /// `null` while it lasts, and for a few seconds after an end that was no request to end it.
    pub ended_at: Option<Timestamp>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ImpersonationList {
    pub items: Vec<ImpersonationBody>,
}
