//! Who may open an application, and which applications a user may open.

use hellojohn_control::Timestamp;
use hellojohn_domain::values::spreadsheet::write_csv;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Auth;
use crate::operation::operations;
use crate::page::CountedPage;
use crate::parameter::{CLIENT_ID, CURSOR, LIMIT, SLUG, TENANT_ID, USER_ID};
use crate::response::body;

operations! {
    /// List the users who may open an application
    ///
    /// The list assumes that each user shows a second factor where one is required. It is empty for a service account.
    ListAllowedUsers(slug: SLUG, client_id: CLIENT_ID) = Get "/v1/admin/tenants/{slug}/clients/{client_id}/users" {
        tag: "rbac", plane: User, guard: Auth::READ,
        parameters: [LIMIT, CURSOR],
        response: CountedPage<AllowedUser>,
        statuses: [200: body("A page of users, in the order of their ids. Only the first page has a `total`.")],
        codes: [TenantNotFound, ClientNotFound, TenantDbMissing, TenantDbError],
    }

    /// List the applications that a user may open
    ///
    /// The list assumes that the user shows a second factor where one is required.
    ListAllowedApplications(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/applications" {
        tag: "rbac", plane: User, guard: Auth::READ,
        parameters: [TENANT_ID, LIMIT, CURSOR],
        response: CountedPage<AllowedApplication>,
        statuses: [200: body("A page of applications, in the order of their client ids.")],
        codes: [TenantNotFound, UserNotFound, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AllowedUser {
    #[schemars(extend("format" = "uuid"))]
    pub id: String,
    /// The email address. A directory's user who has none is shown by login name.
    pub email: String,
    pub name: Option<String>,
    /// The user's own groups and roles that give the access. Empty if the application allows everybody.
    pub through: Vec<String>,
    /// The last login, authorization or refresh at the application. `null` if the audit log has none.
    pub last_used_at: Option<Timestamp>,
}

impl AllowedUser {
    pub fn to_csv(users: &[Self]) -> String {
        let rows = users.iter().map(|user| {
            let name = user.name.clone().unwrap_or_default();
            [user.id.clone(), user.email.clone(), name, user.through.join(", "), time_cell(user.last_used_at)]
        });
        write_csv(["id", "email", "name", "through", "last_used_at"], rows)
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AllowedApplication {
    pub client_id: String,
    pub name: String,
    /// The user's own groups and roles that give the access. Empty if the application allows everybody.
    pub through: Vec<String>,
    /// The last login, authorization or refresh at the application. `null` if the audit log has none.
    pub last_used_at: Option<Timestamp>,
}

impl AllowedApplication {
    pub fn to_csv(applications: &[Self]) -> String {
        let rows = applications.iter().map(|one| {
            [one.client_id.clone(), one.name.clone(), one.through.join(", "), time_cell(one.last_used_at)]
        });
        write_csv(["client_id", "name", "through", "last_used_at"], rows)
    }
}

fn time_cell(time: Option<Timestamp>) -> String {
    time.map(|time| time.to_string()).unwrap_or_default()
}
