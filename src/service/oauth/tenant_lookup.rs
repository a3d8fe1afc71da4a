//! Finds the tenant and client of a request. The `Host` header is not used.

use std::sync::Arc;

use hellojohn_control::{ClientId, Slug, TenantEntry, View};

use super::agents::is_metadata_url;
use super::grants::tenant_of_grant;
use super::{OAuthService, Params};
use crate::request::implied_tenant::tenants_of_client;
use crate::request::login_target::TenantClient;
use crate::{Code, Error, Result};

/// What a request says about its tenant. All of it must agree.
#[derive(Debug, Clone, Default)]
pub struct TenantHint {
    /// The slug in `/t/{slug}/…`.
    pub path: Option<Slug>,
    /// The parameter `tenant_id`.
    pub named: Option<String>,
    /// The tenant inside a code or token.
    pub token: Option<Slug>,
}

/// A client as a request names it, for logs and metrics. Nothing is proven.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedClient {
    /// Its tenant. None for a client that is not registered.
    pub tenant: Option<Slug>,
    /// Its name.
    pub client_id: ClientId,
}

impl TenantClient {
    /// The names of both.
    pub(super) fn name(&self) -> NamedClient {
        let (tenant, client_id) = (self.entry.tenant.slug.clone(), self.client.client_id.clone());
        NamedClient { tenant: Some(tenant), client_id }
    }
}

impl TenantHint {
    /// The named tenant, if any.
    ///
    /// # Errors
    /// `invalid_slug`; `invalid_parameter` if the request names two tenants.
    pub fn slug(&self) -> Result<Option<Slug>> {
        let named = self.named.as_deref().map(Slug::parse).transpose();
        let named =
            named.map_err(|error| Error::bad_input(Code::InvalidSlug, format!("tenant_id: {error}")))?;
        let mut said = [&self.path, &named, &self.token].into_iter().flatten();
        let Some(first) = said.next() else { return Ok(None) };
        if said.all(|other| other == first) {
            return Ok(Some(first.clone()));
        }
        Err(Error::bad_input(
            Code::InvalidParameter,
            "the request names two different tenants: compare the address with tenant_id and the token",
        ))
    }
}

impl OAuthService {
    /// Adds the tenant of a presented code or token, if the request names none. Where that tenant has no such client,
    /// the client is looked for elsewhere: a token of another tenant is an invalid grant, and says nothing about who
    /// the client is (RFC 6749 §5.2).
    ///
    /// # Errors
    /// As [`TenantHint::slug`].
    pub(super) fn with_tenant_of(
        &self,
        tenant_hint: TenantHint,
        client_id: &str,
        of_token: Option<Slug>,
    ) -> Result<TenantHint> {
        if tenant_hint.slug()?.is_some() {
            return Ok(tenant_hint);
        }
        let view = self.0.plane.view();
        let has_client =
            |slug: &Slug| view.tenant(slug).is_some_and(|entry| entry.clients.contains_key(client_id));
        Ok(TenantHint { token: of_token.filter(has_client), ..tenant_hint })
    }

    /// The client of a request, for its log line. None without a well-formed name.
    pub fn name_client(
        &self,
        tenant_hint: &TenantHint,
        client_id: Option<&str>,
        params: &Params,
    ) -> Option<NamedClient> {
        if let Some(url) = client_id.filter(|id| is_metadata_url(id)) {
            return self.find_agent(tenant_hint, url).ok().map(|agent| agent.name());
        }
        let client_id = ClientId::parse(client_id?).ok()?;
        let of_token = tenant_of_grant(params);
        let tenant_hint = self.with_tenant_of(tenant_hint.clone(), client_id.as_str(), of_token).ok();
        let tenant_client =
            tenant_hint.and_then(|tenant_hint| self.find_client(&tenant_hint, &client_id).ok());
        Some(
            tenant_client
                .map_or(NamedClient { tenant: None, client_id }, |tenant_client| tenant_client.name()),
        )
    }

    /// The name of the client that the parameter `client_id` stands for.
    ///
    /// # Errors
    /// `invalid_client_id`, and those of [`Self::find_agent`].
    pub(super) fn parse_client_id(&self, tenant_hint: &TenantHint, text: &str) -> Result<ClientId> {
        if is_metadata_url(text) {
            return Ok(self.find_agent(tenant_hint, text)?.client.client_id.clone());
        }
        ClientId::parse(text)
            .map_err(|error| Error::bad_input(Code::InvalidClientId, format!("client_id: {error}")))
    }

    /// The client in the named tenant, or in the tenant that its name means.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`; `invalid_parameter` if several tenants have such a client and none
    /// is named.
    pub(super) fn find_client(&self, tenant_hint: &TenantHint, client_id: &ClientId) -> Result<TenantClient> {
        let view = self.0.plane.view();
        let entry = match tenant_hint.slug()? {
            Some(slug) => view.tenant(&slug).cloned().ok_or_else(|| {
                let detail = "the tenant does not exist: compare the issuer in the application with that of the tenant";
                Error::new(Code::TenantNotFound).detail(detail)
            })?,
            None => tenant_of_client(&view, client_id)?,
        };
        let client = entry.clients.get(client_id).cloned().ok_or_else(unknown_client)?;
        Ok(TenantClient { view, entry, client })
    }
}

fn unknown_client() -> Error {
    let detail =
        "the client does not exist: compare client_id and tenant in the application with what is registered";
    Error::new(Code::ClientNotFound).detail(detail)
}

pub(super) fn tenant_of_client(view: &View, client_id: &ClientId) -> Result<Arc<TenantEntry>> {
    match &tenants_of_client(view, client_id)[..] {
        [only] => Ok(Arc::clone(only)),
        [] => Err(unknown_client()),
        _ => Err(Error::bad_input(
            Code::InvalidParameter,
            "several tenants have a client of this name; add tenant_id, or use the address below /t/{slug}",
        )),
    }
}
