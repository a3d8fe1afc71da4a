//! The tenant and client of a hosted page.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::documents::{Branding, Client, ClientOrganizations, Tenant, TenantStatus};
use hellojohn_control::{ClientId, Slug, TenantEntry};
use hellojohn_domain::applications::start_url::{initiate_login_url, invitation_url, only_product};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_domain::organizations::{Organization, OrganizationRef};

use super::tenant_lookup::tenant_of_client;
use super::{NamedClient, OAuthService, TenantHint, find_organization_in_scope};
use crate::login::LoginMethod;
use crate::{Code, Error, Result};

/// How long a page waits for the logo of an organization.
const LOGO_TIMEOUT: Duration = Duration::from_secs(1);

/// The tenant of a hosted page, with the client if one is named.
#[derive(Debug, Clone)]
pub struct PageTenant {
    pub(super) entry: Arc<TenantEntry>,
    client: Option<Arc<Client>>,
    /// The console's preview shows it in place of the stored branding.
    draft: Option<Arc<Branding>>,
    organization_logo: Option<Arc<OrganizationLogo>>,
}

/// The logo of the organization that a page is about.
#[derive(Debug)]
pub struct OrganizationLogo {
    /// The organization's name.
    pub name: String,
    pub url: String,
}

impl PageTenant {
    /// The tenant.
    pub fn slug(&self) -> &Slug {
        &self.entry.tenant.slug
    }

    /// The tenant with its clients and scopes.
    pub fn entry(&self) -> &TenantEntry {
        &self.entry
    }

    /// Whether one of its clients has API keys.
    pub fn offers_api_keys(&self) -> bool {
        crate::sessions::offers_api_keys(&self.entry)
    }

    /// The same page for the tenant alone.
    #[must_use]
    pub fn without_client(&self) -> Self {
        Self { client: None, ..self.clone() }
    }

    /// The same page for the application that the user has come from: the page's own, else that of the login, else the
    /// tenant's product.
    #[must_use]
    pub fn with_home(&self, of_login: Option<&ClientId>) -> Self {
        let named = of_login.or(only_product(&self.entry).map(|client| &client.client_id));
        let client = self.client.as_ref().or_else(|| self.entry.clients.get(named?));
        let client = client.filter(|client| client.enabled && !client.is_agent()).cloned();
        Self { client, ..self.clone() }
    }

    /// The same page with a branding that is not saved.
    #[must_use]
    pub fn with_draft(self, draft: Option<Arc<Branding>>) -> Self {
        Self { draft, ..self }
    }

    /// The same page with the logo of this organization, if it has one.
    #[must_use]
    pub fn with_organization(self, organization: &Organization) -> Self {
        let name = organization.name.clone();
        let organization_logo =
            organization.logo_url.clone().map(|url| Arc::new(OrganizationLogo { name, url }));
        Self { organization_logo, ..self }
    }

    pub fn organization_logo(&self) -> Option<&OrganizationLogo> {
        self.organization_logo.as_deref()
    }

    /// The tenant's document.
    pub fn document(&self) -> &Tenant {
        &self.entry.tenant
    }

    /// The name in the page's branding, or else that of the tenant.
    pub fn display_name(&self) -> &str {
        let shown = self.brandings().into_iter().find_map(|branding| branding?.display_name.as_deref());
        shown.unwrap_or(&self.entry.tenant.name)
    }

    /// The branding of the page's client, completed by that of the tenant.
    pub fn branding(&self) -> Branding {
        let [own, inherited] = self.brandings();
        Branding::inherit(own, inherited)
    }

    fn brandings(&self) -> [Option<&Branding>; 2] {
        match self.draft.as_deref() {
            Some(draft) => [Some(draft), None],
            None => [
                self.client().and_then(|client| client.branding.as_ref()),
                self.document().settings.branding.as_ref(),
            ],
        }
    }

    /// Whether any application allows impersonation.
    pub fn offers_impersonation(&self) -> bool {
        self.entry.clients.values().any(|client| client.impersonation)
    }

    /// The display name of a client of the tenant.
    pub fn client_name(&self, client_id: &ClientId) -> Option<&str> {
        self.entry.clients.get(client_id).map(|client| client.name.as_str())
    }

    /// Whether users may register here. A registration needs a client.
    pub fn may_register(&self) -> bool {
        self.client.is_some() && self.entry.tenant.settings.self_registration
    }

    /// The client that the user comes from, by name.
    pub fn name_client(&self) -> Option<NamedClient> {
        let client_id = self.client.as_ref()?.client_id.clone();
        Some(NamedClient { tenant: Some(self.slug().clone()), client_id })
    }

    /// The client that the user comes from.
    pub fn client(&self) -> Option<&Client> {
        self.client.as_deref()
    }
}

impl OAuthService {
    /// Issues the challenges of the pages.
    pub fn bots(&self) -> &crate::protection::BotGuard {
        self.0.login_service.bots()
    }

    /// The ways to log in there.
    pub fn login_methods(&self, hosted: &PageTenant) -> Vec<LoginMethod> {
        self.0.login_service.login_methods(&hosted.entry, hosted.client())
    }

    /// The same, with the providers of this email address and those with these names.
    pub fn login_methods_for(
        &self,
        hosted: &PageTenant,
        address: Option<&str>,
        names: &[String],
    ) -> Vec<LoginMethod> {
        self.0.login_service.login_methods_for(&hosted.entry, hosted.client(), address, names)
    }

    /// Whether this is one of them.
    pub fn allows_way(&self, hosted: &PageTenant, first: &FirstFactor) -> bool {
        self.0.access.allows_method(&hosted.entry, hosted.client(), first)
    }

    /// The URL at which an invitation to the page's client ends. One that begins with a slash is a path of this server.
    pub fn end_of_invitation(&self, hosted: &PageTenant) -> Option<String> {
        let (client, issuer) = (hosted.client()?, self.0.plane.view().issuer_of(&hosted.entry));
        initiate_login_url(&issuer, client).or_else(|| invitation_url(hosted.slug(), client))
    }

    /// Finds the tenant of a page, and its client if one is named. If the request names no tenant, it is the only
    /// one with this client, or the only active tenant.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`; `invalid_parameter` if the tenant is ambiguous.
    pub fn find_page_tenant(
        &self,
        tenant_hint: &TenantHint,
        client_id: Option<&ClientId>,
    ) -> Result<PageTenant> {
        let view = self.0.plane.view();
        let entry = match (tenant_hint.slug()?, client_id) {
            (Some(slug), _) => view.tenant(&slug).cloned().ok_or(Code::TenantNotFound)?,
            (None, Some(client_id)) => tenant_of_client(&view, client_id)?,
            (None, None) => {
                let mut open =
                    view.tenants().values().filter(|entry| entry.tenant.status == TenantStatus::Active);
                let (Some(only), None) = (open.next(), open.next()) else {
                    let text = "the address does not say which tenant is meant: add tenant_id, or use the page below /t/{tenant}";
                    return Err(Error::bad_input(Code::InvalidParameter, text));
                };
                Arc::clone(only)
            }
        };
        let client = match client_id {
            None => None,
            Some(id) => Some(entry.clients.get(id).cloned().ok_or(Code::ClientNotFound)?),
        };
        Ok(PageTenant { entry, client, draft: None, organization_logo: None })
    }

    /// The page with the logo of the organization that its authorization request names. A login page must also appear
    /// while the database is down, so it does without the logo then.
    pub async fn add_organization_logo(&self, page: PageTenant, request: Option<&ReturnTo>) -> PageTenant {
        let Some(named) = request.and_then(|request| find_named_organization(&page, request)) else {
            return page;
        };
        let read = Box::pin(async {
            let mut work = self.0.stores.read(page.document()).await.ok()?;
            work.organizations().find(&named).await.ok()?
        });
        let found = tokio::time::timeout(LOGO_TIMEOUT, read).await;
        match found {
            Ok(Some(organization)) if organization.is_active() => page.with_organization(&organization),
            _ => page,
        }
    }
}

fn find_named_organization(page: &PageTenant, request: &ReturnTo) -> Option<OrganizationRef> {
    let client = page.client().filter(|client| client.organizations != ClientOrganizations::Off)?;
    match request.authorization_parameter("organization") {
        Some(named) => OrganizationRef::parse(&named).ok(),
        None => find_organization_in_scope(page.entry(), client, &request.authorization_parameter("scope")?),
    }
}
