//! Keeps a form of the console while its author logs in again or answers a question.
//!
//! A login leaves the console's host, and a form is too long for a cookie. So it waits in the database of its author's tenant.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::TenantEntry;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use uuid::Uuid;

use super::tickets::TicketPurpose;
use super::{ConsoleService, ConsoleUser};
use crate::{Code, Result};

/// How long a form is kept.
pub const KEPT_FORM_LIFE: Duration = Duration::from_secs(30 * 60);

impl ConsoleService {
    /// Returns the id of the form. Only this session of the console can read it, also after another login of its user.
    ///
    /// # Errors
    /// `invalid_token` after a console link; `storage_unavailable`.
    pub async fn keep_form(&self, user: &ConsoleUser, form: &str) -> Result<Uuid> {
        let (entry, author) = self.author_of_form(user)?;
        let (id, until) = (self.tickets.new_id(), self.stores.now().plus(KEPT_FORM_LIFE));
        let sealed =
            self.tickets.seal(TicketPurpose::KeptForm { place: &place_of(user, id) }, form, until)?;
        let mut work = self.stores.begin(&entry.tenant).await?;
        work.kept_forms().insert(author, id, sealed.expose(), until).await?;
        work.commit().await?;
        Ok(id)
    }

    /// `None` if the form was removed, has expired, or is of another session.
    ///
    /// # Errors
    /// As [`Self::keep_form`].
    pub async fn find_kept_form(&self, user: &ConsoleUser, id: Uuid) -> Result<Option<SecretString>> {
        let (entry, author) = self.author_of_form(user)?;
        let mut work = self.stores.read(&entry.tenant).await?;
        let Some(sealed) = work.kept_forms().find(author, id).await? else { return Ok(None) };
        let opened = self.open::<String>(TicketPurpose::KeptForm { place: &place_of(user, id) }, &sealed);
        Ok(opened.ok().map(|ticket| SecretString::from(ticket.content)))
    }

    /// # Errors
    /// As [`Self::keep_form`].
    pub async fn remove_kept_form(&self, user: &ConsoleUser, id: Uuid) -> Result<()> {
        let (entry, author) = self.author_of_form(user)?;
        let mut work = self.stores.begin(&entry.tenant).await?;
        work.kept_forms().remove(author, id).await?;
        work.commit().await?;
        Ok(())
    }

    fn author_of_form(&self, user: &ConsoleUser) -> Result<(Arc<TenantEntry>, UserId)> {
        let (tenant, author) = user.holder.account().ok_or(Code::InvalidToken)?;
        Ok((self.stores.view().tenant(tenant).cloned().ok_or(Code::TenantNotFound)?, author))
    }
}

fn place_of(user: &ConsoleUser, id: Uuid) -> String {
    format!("{} {id}", user.form_token)
}
