//! What somebody logs in to, and whether the tenant and the client allow it.

use std::sync::Arc;

use hellojohn_control::documents::{Client, GrantType, Tenant};
use hellojohn_control::{ClientId, Slug, TenantEntry, View};
use hellojohn_domain::audit::truncate_visible;
use hellojohn_domain::browser_session::ClientRef;
use hellojohn_domain::first_factor::{FirstFactor, PASSWORD};
use hellojohn_domain::mfa::PendingTarget;
use hellojohn_domain::return_to::ReturnTo;
use hellojohn_domain::role::Role;
use hellojohn_domain::user::{User, UserId};
use hellojohn_store::UnitOfWork;

use super::LoginService;
use super::request_mail_link::check_tenant;
use crate::{Code, Error, Result};

/// A client and its tenant, from one view.
#[derive(Debug, Clone)]
pub(crate) struct TenantClient {
    pub(crate) view: Arc<View>,
    pub(crate) entry: Arc<TenantEntry>,
    pub(crate) client: Arc<Client>,
}

/// The target of a browser session: a tenant, and maybe a client.
#[derive(Debug)]
pub(crate) struct BrowserTarget {
    pub(crate) entry: Arc<TenantEntry>,
    pub(crate) client: Option<Arc<Client>>,
    /// The page to show afterwards.
    pub(crate) return_to: Option<ReturnTo>,
}

/// What a login leads to. Both kinds go through the same checks.
#[derive(Debug)]
pub(crate) enum LoginTarget {
    /// Tokens for a client.
    Tokens(TenantClient),
    /// The session of a browser.
    Browser(BrowserTarget),
}

impl LoginTarget {
    pub(crate) fn entry(&self) -> &Arc<TenantEntry> {
        match self {
            Self::Tokens(tenant_client) => &tenant_client.entry,
            Self::Browser(browser) => &browser.entry,
        }
    }

    pub(crate) fn client(&self) -> Option<&Client> {
        match self {
            Self::Tokens(tenant_client) => Some(&tenant_client.client),
            Self::Browser(browser) => browser.client.as_deref(),
        }
    }

    /// The client's id for audit events.
    pub(crate) fn client_id(&self) -> Option<&str> {
        self.client().map(|client| client.client_id.as_str())
    }

    /// The form that is stored with a pending login.
    pub(crate) fn pending(&self) -> PendingTarget {
        match self {
            Self::Tokens(tenant_client) => PendingTarget::Tokens(client_ref(&tenant_client.client)),
            Self::Browser(BrowserTarget { client, return_to, .. }) => PendingTarget::Browser {
                client: client.as_deref().map(client_ref),
                return_to: return_to.clone(),
            },
        }
    }
}

/// The reference that sessions store.
pub(crate) fn client_ref(client: &Client) -> ClientRef {
    ClientRef { uuid: client.id, client_id: client.client_id.clone() }
}

/// The client of a stored reference. A client that was deleted and created again has another id.
pub(super) fn referenced_client(entry: &TenantEntry, stored: &ClientRef) -> Option<Arc<Client>> {
    entry.clients.get(&stored.client_id).filter(|client| client.id == stored.uuid).cloned()
}

impl LoginService {
    /// The client of a request, if it allows logins with a password.
    ///
    /// # Errors
    /// As [`Self::client_for_people`], and what [`Self::check_login_policy`] refuses.
    pub(super) fn client_for_password_login(
        &self,
        tenant: &Slug,
        client_id: &ClientId,
    ) -> Result<TenantClient> {
        let tenant_client = self.client_for_people(tenant, client_id)?;
        self.check_login_policy(
            &tenant_client.entry,
            Some(&tenant_client.client),
            &FirstFactor::Password,
            None,
        )?;
        Ok(tenant_client)
    }

    /// The client of a request, if it is for people. The caller must check whether it allows the login.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `unauthorized_client`.
    pub(crate) fn client_for_people(&self, tenant: &Slug, client_id: &ClientId) -> Result<TenantClient> {
        let view = self.0.plane.view();
        let entry = view.tenant(tenant).cloned().ok_or(Code::TenantNotFound)?;
        let client = entry.clients.get(client_id).cloned().ok_or(Code::ClientNotFound)?;
        if client.grant_types == [GrantType::ClientCredentials] {
            let detail = "the client is for programs only: its grant_types have none for people";
            return Err(Error::new(Code::UnauthorizedClient).detail(detail));
        }
        Ok(TenantClient { view, entry, client })
    }

    /// The policy of every grant. It is checked at the login and again at each use of a session: the tenant is active, the client
    /// is enabled and allows this first factor, and a provider is available to both. `newcomer` is who gets a new grant of the
    /// client. It is none while nobody is known, and for a grant that goes on: an address that becomes unconfirmed ends no session.
    ///
    /// # Errors
    /// `tenant_suspended`, `client_disabled`, `provider_not_allowed`, `email_unverified`.
    pub(super) fn check_login_policy(
        &self,
        entry: &TenantEntry,
        client: Option<&Client>,
        first: &FirstFactor,
        newcomer: Option<&User>,
    ) -> Result<()> {
        match client {
            Some(client) => check_client(entry, client)?,
            None => check_tenant(&entry.tenant)?,
        }
        if !self.allows_way(entry, client, first) {
            return Err(Code::ProviderNotAllowed.into());
        }
        let needs_address = client.is_some_and(|client| client.require_verified_email);
        if needs_address && newcomer.is_some_and(|user| !user.email_verified) {
            let detail =
                "the e-mail address must be confirmed first: `/v1/auth/verify-email/start` mails a new link";
            return Err(Error::new(Code::EmailUnverified).detail(detail));
        }
        Ok(())
    }

    /// Whether tenant and client have this way to log in. The tenant's own ways come with `password`, or by name.
    pub(crate) fn allows_way(
        &self,
        entry: &TenantEntry,
        client: Option<&Client>,
        first: &FirstFactor,
    ) -> bool {
        let settings = &entry.tenant.settings;
        let lists =
            |name: &str| client.is_none_or(|client| client.providers.iter().any(|listed| listed == name));
        let tenant_has = match first {
            FirstFactor::Provider(name)
                if settings.social_providers.get(name).is_none_or(|own| own.button) =>
            {
                return lists(name) && self.0.social.has(entry, client, name);
            }
            // People get there through the form with the address.
            FirstFactor::Provider(name) => self.0.social.has(entry, client, name),
            FirstFactor::Password => settings.logins.as_ref().is_none_or(|logins| logins.password),
            FirstFactor::MailCode => settings.logins.as_ref().is_some_and(|logins| logins.mail_code),
            FirstFactor::Passkey => settings.passkey_domain().is_some(),
            FirstFactor::Directory(name) => {
                settings.directories.get(name).is_some_and(|directory| directory.enabled)
            }
        };
        tenant_has && (lists(PASSWORD) || lists(first.name()))
    }

    /// Whether the account has a role for which the tenant or the client demands two factors.
    pub(crate) async fn must_show_two_factors(
        &self,
        work: &mut UnitOfWork,
        (tenant, client): (&Tenant, Option<&Client>),
        user: &User,
    ) -> Result<bool> {
        let named = two_factor_roles(tenant, client);
        if named.is_empty() {
            return Ok(false);
        }
        let roles = work.roles().of_user(user.id).await?;
        let mut held = roles.iter().map(Role::as_str).chain(user.sys_admin.then_some(Role::ADMIN));
        Ok(held.any(|role| named.iter().any(|name| *name == role)))
    }

    /// As [`Self::must_show_two_factors`], for a session that exists.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn needs_two_factors(
        &self,
        tenant: &Tenant,
        client: Option<&Client>,
        user: UserId,
    ) -> Result<bool> {
        if two_factor_roles(tenant, client).is_empty() {
            return Ok(false);
        }
        let mut work = self.0.stores.read(tenant).await?;
        let Some(user) = work.users().find_by_id(user).await? else { return Ok(true) };
        self.must_show_two_factors(&mut work, (tenant, client), &user).await
    }

    /// Checks the policy again for a session with this `amr`.
    pub(crate) fn check_session_policy(
        &self,
        entry: &TenantEntry,
        client: Option<&Client>,
        amr: &[String],
        newcomer: Option<&User>,
    ) -> Result<()> {
        let first = FirstFactor::from_amr(amr).ok_or(Code::ProviderNotAllowed)?;
        self.check_login_policy(entry, client, &first, newcomer)
    }

    /// The target of a browser login. The caller must check whether it allows the login.
    ///
    /// # Errors
    /// As [`Self::client_for_people`].
    pub(super) fn browser_target(
        &self,
        tenant: &Slug,
        client_id: Option<&ClientId>,
        return_to: Option<ReturnTo>,
    ) -> Result<BrowserTarget> {
        if let Some(client_id) = client_id {
            let TenantClient { entry, client, .. } = self.client_for_people(tenant, client_id)?;
            return Ok(BrowserTarget { entry, client: Some(client), return_to });
        }
        let entry = self.0.plane.view().tenant(tenant).cloned().ok_or(Code::TenantNotFound)?;
        Ok(BrowserTarget { entry, client: None, return_to })
    }
}

fn two_factor_roles<'a>(tenant: &'a Tenant, client: Option<&'a Client>) -> Vec<&'a String> {
    let of_tenant = tenant.settings.logins.iter().flat_map(|logins| &logins.two_factor_roles);
    of_tenant.chain(client.into_iter().flat_map(|client| &client.two_factor_roles)).collect()
}

/// Whether the client has registered this redirect URI.
///
/// # Errors
/// `invalid_parameter`.
pub(crate) fn check_redirect_uri(client: &Client, sent: &str) -> Result<()> {
    if client.allows_redirect_uri(sent) {
        return Ok(());
    }
    let detail = "redirect_uri does not equal any registered redirect URI of the client: add the address that the \
        application sends to the client's redirect_uris here, character by character";
    // For the log. A query may have secrets in it.
    let address = sent.split(['?', '#']).next().unwrap_or_default();
    Err(Error::bad_input(Code::InvalidParameter, detail)
        .context(format!("it sent {}", truncate_visible(address, 256))))
}

/// Checks the documents: the tenant is active, and the client is enabled.
///
/// # Errors
/// `tenant_suspended`, `client_disabled`.
pub(crate) fn check_client(entry: &TenantEntry, client: &Client) -> Result<()> {
    check_tenant(&entry.tenant)?;
    if !client.enabled {
        return Err(Code::ClientDisabled.into());
    }
    Ok(())
}
