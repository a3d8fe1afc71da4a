//! The consent of an authorization request: whether to ask the user, what the page shows, and what is stored.

use hellojohn_domain::accounts::user::User;
use hellojohn_domain::oauth::consent::ACCOUNT_SCOPE;
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::oauth::consents::ConsentReach;

use super::ConsentButton;
use super::code::CodeRequest;
use super::outcome::ConsentPrompt;
use crate::access::AccountFacts;
use crate::access::resources::describe_apis;
use crate::oauth::{AuthorizeOutcome, OAuthService};
use crate::request::login_target::TenantClient;
use crate::{Code, Error, Result};

/// How the user's consent stands to the requested scopes.
pub(super) struct ConsentStanding {
    pub(super) must_ask: bool,
    /// A stored consent already has all requested scopes.
    is_stored: bool,
}

impl ConsentStanding {
    /// Stores the consent that the user has given, or that the client does not need to ask for.
    pub(super) async fn record(
        &self,
        work: &mut UnitOfWork,
        case: &CodeRequest<'_>,
        organization: Option<OrganizationId>,
    ) -> Result<()> {
        let (user, client, scope) =
            (case.login.user, &case.checked.tenant_client.client, &case.request.scope);
        if !self.is_stored && !scope.is_empty() {
            let document = (client.id, &client.client_id);
            work.consents().upsert(user, document, scope, case.now).await?.ok_or(Code::LoginRequired)?;
        }
        // A consent from version 0.3 names no organization, and counts in one only while a session there lasts. So the
        // organization is recorded for a stored consent too.
        if organization.is_some() || !self.is_stored {
            work.consents()
                .extend_to(user, client.id, ConsentReach::Logins(organization), scope, case.now)
                .await?;
        }
        Ok(())
    }
}

impl OAuthService {
    /// `organization` is the one that the code would be for.
    pub(super) async fn read_consent(
        &self,
        work: &mut UnitOfWork,
        case: &CodeRequest<'_>,
        organization: Option<OrganizationId>,
    ) -> Result<ConsentStanding> {
        let (client, request) = (&case.checked.tenant_client.client, case.request);
        let known = work.consents().find_in(case.login.user, client.id, organization, case.now).await?;
        let held = known.as_ref().filter(|known| known.revoked_at.is_none());
        let is_stored =
            request.scope.iter().all(|scope| held.is_some_and(|held| held.scopes.contains(scope)));
        let policy = self.0.login_service.consent_policy();
        let is_given = request.scope.iter().all(|scope| policy.allows(client, known.as_ref(), scope));
        let must_ask = match case.input.consent_answer {
            // The user's memberships may have changed while the page was open.
            Some(answer) => answer != ConsentButton::Allow(organization),
            // A consent is for all APIs and redirect URIs of its client, and any local program can pose as an agent.
            None => request.prompt.consent || !is_given || client.is_agent(),
        };
        Ok(ConsentStanding { must_ask, is_stored })
    }

    /// The consent page.
    ///
    /// # Errors
    /// `consent_required` for a request with `prompt=none`.
    pub(super) fn ask_for_consent(
        &self,
        case: &CodeRequest<'_>,
        user: &User,
        facts: &AccountFacts,
        organization: Option<OrganizationId>,
    ) -> Result<AuthorizeOutcome> {
        let CodeRequest { input, checked, request, begun, now, .. } = *case;
        if request.prompt.none {
            return Err(Error::new(Code::ConsentRequired).detail(
                "the user must consent: the application asks again without prompt=none, if it wants that",
            ));
        }
        let TenantClient { entry, client, .. } = &checked.tenant_client;
        let described = entry.scopes.scopes.iter().filter(|known| request.scope.contains(&known.name));
        let mut organizations = facts.memberships.iter().map(|membership| &membership.organization);
        Ok(AuthorizeOutcome::Consent(Box::new(ConsentPrompt {
            tenant: entry.tenant.slug.clone(),
            client_id: client.client_id.clone(),
            client_name: client.name.clone(),
            scopes: described.map(|known| (known.name.clone(), known.description.clone())).collect(),
            apis: describe_apis(
                &entry.tenant,
                if request.resources.is_empty() { &client.default_audiences } else { &request.resources },
            ),
            redirect_uri: Some(&checked.redirect_uri)
                .filter(|uri| client.is_agent() && client.allows_redirect_uri(uri))
                .cloned(),
            organization: organizations.find(|own| Some(own.id) == organization).map(|own| own.name.clone()),
            organization_id: organization,
            manages_all_organizations: entry.tenant.settings.organizations.is_some()
                && request.scope.iter().any(|scope| scope.as_str() == ACCOUNT_SCOPE)
                && (client.first_party || organization.is_none()),
            email: user.label().to_owned(),
            locale: user.locale.clone(),
            below_tenant: input.path.is_some(),
            ui_locales: input.params.get("ui_locales").filter(|text| text.len() <= 128).map(str::to_owned),
            return_to: self.return_to(input, &checked.tenant_client, begun.unwrap_or(now))?,
        })))
    }
}
