//! Read what became of the emails to users.

use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::delivery::mail_log::{MailFailures, UserMails};

use super::UserService;
use crate::Result;
use crate::accounts::lookup::find_user;
use crate::audit::Administrator;

impl UserService {
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn list_mails_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
    ) -> Result<UserMails> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        find_user(&mut work, id).await?;
        let items = work.list_mails(id, self.0.clock.now()).await?;
        Ok(UserMails { items, has_mail_server: self.0.mails.has_server(&entry.tenant) })
    }

    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn count_mail_failures(&self, by: &Administrator, tenant: &Slug) -> Result<MailFailures> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        Ok(work.count_mail_failures(self.0.clock.now()).await?)
    }
}
