//! The accounts of a tenant, for administrators.

mod account;
mod filter;
mod logins;

pub use self::account::{
    CustomSchema, Invitation, InvitationLink, ListedGroupMembership, ListedOrganizationMembership, NewUser,
    UserAnswer, UserBody, UserPatch, UserSearchPage, UserSummary,
};
use self::filter::CUSTOM_FILTER;
pub use self::filter::{UserFilter, UsernameQuery};
pub use self::logins::{
    AccountLink, EndedSessions, MethodProvenance, SessionBody, UserFactors, UserLinks, UserPasskey,
    UserPasskeys,
};
use crate::Auth;
use crate::operation::operations;
use crate::page::PageOf;
use crate::parameter::{CURSOR, LIMIT, Parameter, TENANT_ID, USER_ID};
use crate::request::{OptionalJson, RequiredJson};
use crate::response::{DONE, ResponseSpec, body};
use crate::schema::{IdSchema, schema_of};

const LINK_ID: Parameter = item_id("link_id").about("The `id` of the link in the list.");
pub(super) const SESSION_ID: Parameter = item_id("session_id").about("The `id` of the session in the list.");
pub(super) const PASSKEY_ID: Parameter = item_id("passkey_id").about("The `id` of the passkey in the list.");
const USER: ResponseSpec = body("The account.");

const fn item_id(name: &'static str) -> Parameter {
    Parameter::path(name, schema_of::<IdSchema>).example("6f1c2a54-0000-4000-8000-000000000002")
}

operations! {
    /// Search the accounts of a tenant
    ///
    /// Without `sort`, the order is by email address. With `q` and without `search`, matches of the email address come
    /// first, then of the family name, of the given name, and of the username. Each account occurs once.
    SearchUsers() = Get "/v1/admin/users" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID, LIMIT, CURSOR, CUSTOM_FILTER],
        query: UserFilter,
        response: UserSearchPage,
        statuses: [200: body("A page of accounts.")],
        codes: [TenantNotFound, OrganizationsOff, OrganizationNotFound, TenantDbMissing, TenantDbError],
    }

    /// Create an account
    ///
    /// The password is optional and must follow the password policy.
    CreateUser() = Post "/v1/admin/users" {
        tag: "users", plane: User, guard: Auth::MANAGE_USERS,
        request: RequiredJson<NewUser>,
        example: r#"{"tenant_id": "acme", "email": "bob@example.com", "email_verified": true, "custom": {"team": "blue"}}"#,
        response: UserAnswer,
        statuses: [201: USER],
        codes: [TenantNotFound, EmailTaken, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// Get an account
    GetUser(user_id: USER_ID) = Get "/v1/admin/users/{user_id}" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: UserAnswer,
        statuses: [200: USER],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Get an account by its username
    ///
    /// The name is compared as at a login, also if the tenant has no login by username. If several users have it in
    /// different spellings, only the stored spellings find them.
    GetUserByUsername() = Get "/v1/admin/users/by-username" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        query: UsernameQuery,
        response: UserAnswer,
        statuses: [200: USER],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Change an account
    ///
    /// The body is a merge patch (RFC 7396): `null` clears a field, and `custom` is merged. A new email address is
    /// unverified, unless the patch has `email_verified: true`. A new password ends every session.
    EditUser(user_id: USER_ID) = Patch "/v1/admin/users/{user_id}" {
        tag: "users", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        request: RequiredJson<UserPatch>,
        example: r#"{"family_name": "Lee", "custom": {"team": null}}"#,
        response: UserAnswer,
        statuses: [200: USER],
        codes: [TenantNotFound, UserNotFound, EmailTaken, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// Delete an account and all its data
    DeleteUser(user_id: USER_ID) = Delete "/v1/admin/users/{user_id}" {
        tag: "users", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        statuses: [204: DONE],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Disable an account
    ///
    /// The user can no longer log in. All sessions and tokens are invalid at once on every node.
    DisableUser(user_id: USER_ID) = Post "/v1/admin/users/{user_id}/disable" {
        tag: "users", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        response: UserAnswer,
        statuses: [200: USER],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Enable a disabled account
    ///
    /// Lifts a block that an administrator has set. Old sessions stay ended. The account stays disabled while its SCIM
    /// source blocks it. If only the source blocks it, the answer is `validation_failed`. An expiry that has passed is
    /// removed.
    EnableUser(user_id: USER_ID) = Post "/v1/admin/users/{user_id}/enable" {
        tag: "users", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        response: UserAnswer,
        statuses: [200: USER],
        codes: [ValidationFailed, TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Unlock an account
    ///
    /// Lifts a lockout after failed logins, and clears the status `locked`. A disabled account stays disabled.
    UnlockUser(user_id: USER_ID) = Post "/v1/admin/users/{user_id}/unlock" {
        tag: "users", plane: User, guard: Auth::HELP_USERS,
        parameters: [TENANT_ID],
        response: UserAnswer,
        statuses: [200: USER],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Mail a user a link to choose a login method
    ///
    /// An account without a password gets an invitation, which expires after `AUTH_VERIFY_TTL`. Other accounts get a
    /// password reset mail. The request needs a mail server and an active account (`validation_failed`), and works once
    /// a minute. It is also refused if the user can set up no login method.
    InviteUser(user_id: USER_ID) = Post "/v1/admin/users/{user_id}/invite" {
        tag: "users", plane: User, guard: Auth::HELP_USERS,
        parameters: [TENANT_ID],
        request: OptionalJson<Invitation>,
        example: r#"{"groups": ["engineering"], "client_id": "web"}"#,
        response: InvitationLink,
        statuses: [200: body("The link, if the request has `show_link`."), 204: DONE],
        codes: [TenantNotFound, UserNotFound, ValidationFailed, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// List the second factors of an account
    GetUserMfa(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/mfa" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: UserFactors,
        statuses: [200: body("The kinds of second factor that the account has. The list is empty without MFA.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Remove the second factor of an account
    ///
    /// For a user who has lost the second factor and the recovery codes. This also deletes the recovery codes, the
    /// passkeys and the phone number. Every session ends, and no device is trusted any more. Repeating this has no
    /// further effect.
    ResetUserMfa(user_id: USER_ID) = Delete "/v1/admin/users/{user_id}/mfa" {
        tag: "users", plane: User, guard: Auth::HELP_USERS,
        parameters: [TENANT_ID],
        statuses: [204: DONE],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// List the links of an account to providers, directories and SCIM sources
    ListUserLinks(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/links" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: UserLinks,
        statuses: [200: body("The links.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Remove a link of an account
    ///
    /// The roles that the source has mapped are removed with the link. If it was a login method, the user's sessions
    /// end. A later login can link the account again by its email address. Repeating this has no further effect.
    RemoveUserLink(user_id: USER_ID, link_id: LINK_ID) = Delete "/v1/admin/users/{user_id}/links/{link_id}" {
        tag: "users", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        statuses: [204: DONE],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// List the sessions of an account
    ListUserSessions(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/sessions" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID, LIMIT, CURSOR],
        response: PageOf<SessionBody>,
        statuses: [200: body("A page of sessions.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// End all sessions of an account
    EndUserSessions(user_id: USER_ID) = Delete "/v1/admin/users/{user_id}/sessions" {
        tag: "users", plane: User, guard: Auth::HELP_USERS,
        parameters: [TENANT_ID],
        response: EndedSessions,
        statuses: [200: body("The sessions have ended.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// End one session of an account
    ///
    /// Its tokens are invalid at once. Ending a browser session also revokes the tokens that clients got in it, except
    /// those with `offline_access`. Repeating this has no further effect.
    EndUserSession(user_id: USER_ID, session_id: SESSION_ID) = Delete "/v1/admin/users/{user_id}/sessions/{session_id}" {
        tag: "users", plane: User, guard: Auth::HELP_USERS,
        parameters: [TENANT_ID],
        statuses: [204: DONE],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// List the passkeys of an account
    ListUserPasskeys(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/passkeys" {
        tag: "users", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: UserPasskeys,
        statuses: [200: body("The passkeys.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }

    /// Remove a passkey of an account
    ///
    /// Every session of the user ends, and the user gets a notice by email. The recovery codes are deleted with the
    /// last second factor. Repeating this has no further effect.
    RemoveUserPasskey(user_id: USER_ID, passkey_id: PASSKEY_ID) = Delete "/v1/admin/users/{user_id}/passkeys/{passkey_id}" {
        tag: "users", plane: User, guard: Auth::HELP_USERS,
        parameters: [TENANT_ID],
        statuses: [204: DONE],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }
}
