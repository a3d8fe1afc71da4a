//! Corrects who created an account.

use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::accounts::user_origin::UserOrigin;
use hellojohn_domain::audit::AuditChanges;
use sqlx::query;

use super::users::Users;
use crate::error::StoreError;
use crate::pg::statement::statement;

const SET: &str = "UPDATE users SET account_origin = $3 WHERE tenant = $1 AND id = $2";

impl Users<'_> {
    /// Part of an edit, whose [`Users::update`] gives the account a new version. Outbound SCIM follows that.
    pub async fn set_origin(&mut self, id: UserId, origin: UserOrigin) -> Result<(), StoreError> {
        self.0.audit().note_changes(id.to_string(), AuditChanges::of_fields(["origin".to_owned()]))?;
        // As after a lost role, the commit ends the tokens at the clients that now refuse the user.
        self.0.roles().note_change([id.0])?;
        statement!(self.0, "users.set_origin", query(SET), [id.0, origin.as_str()], execute).map(drop)
    }
}
