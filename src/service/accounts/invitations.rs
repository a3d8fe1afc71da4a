//! What invitations to an account and to an organization share: the limit, the inviter's name and the application.

use hellojohn_control::documents::Client;
use hellojohn_control::{ClientId, Slug, TenantEntry};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::applications::start_url::invitation_url;

use super::AccountChanges;
use crate::access::check_client;
use crate::audit::Administrator;
use crate::{Error, Result};

/// Invitations to one email address within the pause. An account's pause ends when its address changes or its link is used.
pub(crate) const INVITATIONS_AT_ONCE: i64 = 3;
/// Most characters of an inviter's name in a mail.
const MAX_INVITER: usize = 80;

impl AccountChanges {
    /// The name of the user who invites, or else the email address. `None` for a service and for the console's link.
    ///
    /// The address of another tenant's user stays hidden, because an administrator of the installation logs in with it.
    pub(crate) async fn name_inviter(&self, by: &Administrator, tenant: &Slug) -> Result<Option<String>> {
        let account = by.actor.split_once('/').and_then(|(slug, id)| {
            let entry = self.stores.view().tenant(&Slug::parse(slug).ok()?).cloned()?;
            Some((entry, id.parse::<UserId>().ok()?))
        });
        let Some((entry, id)) = account else { return Ok(None) };
        let mut work = self.stores.read(&entry.tenant).await?;
        let user = work.users().find_by_id(id).await?;
        work.commit().await?;
        let name = user.and_then(|user| {
            user.name().or_else(|| (entry.tenant.slug == *tenant).then(|| user.label().to_owned()))
        });
        // Users choose their names, and mail programs would make a link of a URL.
        Ok(name.map(|name| name.replace("://", " ").chars().take(MAX_INVITER).collect()))
    }
}

pub(crate) fn no_mail_server() -> Error {
    let why = "there is no mail server: set settings.smtp of the tenant, or SMTP_HOST";
    Error::invalid_field("tenant_id", "no_mail_server", why)
}

pub(crate) fn unknown_client() -> Error {
    Error::invalid_field("client_id", "unknown_client", "is no client of the tenant")
}

/// The client, if an invitation can lead into it.
pub(crate) fn invited_client<'a>(entry: &'a TenantEntry, id: &ClientId) -> Result<&'a Client> {
    let Some(client) = entry.clients.get(id) else {
        return Err(unknown_client());
    };
    let client: &Client = client;
    if let Err(refusal) = check_client(entry, client) {
        return Err(Error::invalid_field("client_id", "no_password_login", refusal.explanation_at(client)));
    }
    if client.initiate_login_uri.is_none() && invitation_url(&entry.tenant.slug, client).is_none() {
        let why = "the client has no URL that users can open; set its initiate_login_uri or client_uri";
        return Err(Error::invalid_field("client_id", "no_url", why));
    }
    Ok(client)
}
