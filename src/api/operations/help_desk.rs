//! What a help desk needs when a user cannot log in.

use hellojohn_control::Timestamp;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::terms::UserTerms;
use hellojohn_domain::delivery::mail_log::{MailFailures, UserMails};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::audit::AuditItem;
use crate::Auth;
use crate::operation::operations;
use crate::page::PageOf;
use crate::parameter::{CURSOR, LIMIT, SLUG, TENANT_ID, USER_ID};
use crate::response::body;
use crate::schema::expose;

operations! {
    /// List the history of a user
    ///
    /// The security events of the user's own account, newest first, without successful refreshes and code exchanges.
    /// What the user did as an administrator is left out, and so are the IP address and the user agent of another
    /// actor. A page can be short or empty, and still have a `next_cursor`.
    ListUserHistory(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/history" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID, LIMIT, CURSOR],
        response: PageOf<AuditItem>,
        statuses: [200: body("A page of events.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// List the emails to a user, and what became of each
    ListUserMails(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/mails" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: UserMails,
        statuses: [200: body("The emails, without their recipients and contents.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// List the terms that a user has accepted
    ListUserTerms(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/terms" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: UserTerms,
        statuses: [200: body("The acceptances, and the version that is still open.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Count the emails of a tenant that have failed in the last 24 hours
    GetMailFailures(slug: SLUG) = Get "/v1/admin/tenants/{slug}/mail-failures" {
        tag: "users", plane: User, guard: Auth::READ,
        response: MailFailures,
        statuses: [200: body("The counts.")],
        codes: [TenantNotFound, TenantDbMissing, TenantDbError],
    }

    /// Make a recovery link for a user who has lost the second factor
    ///
    /// The link stands in for the second factor in one login, for 30 minutes. The user still needs the first factor. A
    /// new link replaces the last one. The caller must be a user who has logged in within ten minutes, with every
    /// factor. A user with a `sys:` role gets no link (`forbidden`).
    MakeRecoveryLink(user_id: USER_ID) = Post "/v1/admin/users/{user_id}/recovery-link" {
        tag: "users", plane: User, guard: Auth::HELP_USERS,
        parameters: [TENANT_ID],
        response: NewRecoveryLink,
        statuses: [200: body("The link. It is shown only once.")],
        codes: [
            TenantNotFound, UserNotFound, ValidationFailed, MfaNotEnabled, ReauthenticationRequired, UpgradePending,
            TenantDbMissing, TenantDbError,
        ],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct NewRecoveryLink {
    /// Pass this URL on to the user. hellojohn does not mail it.
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String")]
    pub link: SecretString,
    pub expires_at: Timestamp,
    /// Whether a notice to the user is queued. That needs a mail server and a confirmed email address.
    pub notified: bool,
}
