//! Opens the setup link of an organization for its owner.
//!
//! The link, with its domains, is an administrator's grant. The owner gets a token of their own, which is stored nowhere.
//! It works only in the browser session that has asked for it, and only while that session may manage the organization.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::documents::{SetupLink, SourceKey, Tenant};
use hellojohn_control::{OrganizationId, Slug, TenantEntry, Timestamp};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use serde::{Deserialize, Serialize};

use super::ConsoleService;
use super::tickets::TicketPurpose;
use crate::organizations::MemberLogin;
use crate::sessions::BrowserUser;
use crate::{Code, Error, Result};

/// How long an owner's token works.
const OWNER_TOKEN_LIFE: Duration = Duration::from_secs(60 * 60);

/// The content of an owner's token.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct OwnerSetup {
    tenant: Slug,
    organization: OrganizationId,
    pub(super) user: UserId,
    session: FamilyId,
}

/// The link that the organization's owners may open, with its name. One without an expiry lasts until it is removed.
pub fn granted_setup_link(
    tenant: &Tenant,
    organization: OrganizationId,
    now: Timestamp,
) -> Option<(&String, &SetupLink)> {
    let is_live = |end: &String| end.parse::<Timestamp>().is_ok_and(|end| now < end);
    let mut links = tenant.settings.setup_links.find(SourceKey::organization(&organization.to_string()));
    links.find(|(_, link)| link.expires_at.as_ref().is_none_or(is_live))
}

impl ConsoleService {
    /// The `token` with which an owner opens `/t/{slug}/setup` for an hour. The caller must have checked that the owner's
    /// login is recent.
    ///
    /// # Errors
    /// `forbidden` unless the user owns the active organization, and that has a setup link; `storage_unavailable`.
    pub async fn issue_owner_setup_token(
        &self,
        organization: OrganizationId,
        login: &BrowserUser,
    ) -> Result<SecretString> {
        let (tenant, user, session) = (login.session.tenant.clone(), login.user.id, login.session.id);
        let entry = self.stores.view().tenant(&tenant).cloned().ok_or(Code::TenantNotFound)?;
        let owner = OwnerSetup { tenant, organization, user, session };
        if self.link_of_owner(&entry, &owner, Some(login)).await?.is_none() {
            let why =
                "only an owner can do this, after an administrator has granted domains to the organization";
            return Err(Error::new(Code::Forbidden).detail(why));
        }
        self.tickets.seal(TicketPurpose::OwnerSetup, owner, self.stores.now().plus(OWNER_TOKEN_LIFE))
    }

    /// Whether this is an owner's token, also one that no longer works.
    pub fn is_owner_setup_token(&self, token: &str) -> bool {
        self.tickets.open::<OwnerSetup>(TicketPurpose::OwnerSetup, token).is_some()
    }

    /// The content of an owner's token that has not expired.
    pub(super) fn open_owner_token(&self, tenant: &Slug, token: &str) -> Option<OwnerSetup> {
        let ticket = self.tickets.open::<OwnerSetup>(TicketPurpose::OwnerSetup, token)?;
        (self.stores.now() < ticket.until && ticket.content.tenant == *tenant).then_some(ticket.content)
    }

    /// Asked at each request. `login` is that of the browser which presents the token.
    pub(super) async fn link_of_owner<'t>(
        &self,
        entry: &'t Arc<TenantEntry>,
        owner: &OwnerSetup,
        login: Option<&BrowserUser>,
    ) -> Result<Option<(&'t String, &'t SetupLink)>> {
        let Some(login) = login.filter(|login| login.session.id == owner.session) else { return Ok(None) };
        let (login, mut work) =
            (MemberLogin::of_browser(Arc::clone(entry), login), self.stores.read(&entry.tenant).await?);
        match login.check_owner(&self.access, &mut work, &owner.organization.into()).await {
            Ok(_) => Ok(granted_setup_link(&entry.tenant, owner.organization, self.stores.now())),
            Err(error) if matches!(error.code(), Code::StorageUnavailable | Code::Internal) => Err(error),
            Err(_) => Ok(None),
        }
    }
}
