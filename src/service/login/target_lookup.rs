//! Finds the tenant and the client that a login names.

use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::applications::client_kind::is_service;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::return_to::ReturnTo;

use super::LoginService;
use crate::request::login_target::{BrowserTarget, TenantClient};
use crate::{Code, Error, Result};

impl LoginService {
    /// The client of a request, if it allows logins with a password.
    ///
    /// # Errors
    /// As [`Self::client_for_users`], and what the access policy refuses.
    pub(crate) fn client_for_password_login(
        &self,
        tenant: &Slug,
        client_id: &ClientId,
    ) -> Result<TenantClient> {
        let tenant_client = self.client_for_users(tenant, client_id)?;
        self.0.access.check_method(
            &tenant_client.entry,
            Some(&tenant_client.client),
            &FirstFactor::Password,
        )?;
        Ok(tenant_client)
    }

    /// The client of a request, if it is for users. The caller must check whether it allows the login.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `unauthorized_client`.
    pub(crate) fn client_for_users(&self, tenant: &Slug, client_id: &ClientId) -> Result<TenantClient> {
        let view = self.0.plane.view();
        let entry = view.tenant(tenant).cloned().ok_or(Code::TenantNotFound)?;
        let client = entry.clients.get(client_id).cloned().ok_or(Code::ClientNotFound)?;
        if is_service(&client) {
            let detail = "the client is for programs only: its grant_types have none for users";
            return Err(Error::new(Code::UnauthorizedClient).detail(detail));
        }
        Ok(TenantClient { view, entry, client })
    }

    /// The target of a browser login. The caller must check whether it allows the login.
    ///
    /// # Errors
    /// As [`Self::client_for_users`].
    pub(super) fn browser_target(
        &self,
        tenant: &Slug,
        client_id: Option<&ClientId>,
        return_to: Option<ReturnTo>,
    ) -> Result<BrowserTarget> {
        if let Some(client_id) = client_id {
            let TenantClient { entry, client, .. } = self.client_for_users(tenant, client_id)?;
            return Ok(BrowserTarget { entry, client: Some(client), return_to });
        }
        let entry = self.0.plane.view().tenant(tenant).cloned().ok_or(Code::TenantNotFound)?;
        Ok(BrowserTarget { entry, client: None, return_to })
    }
}
