//! The hook that allows or refuses a new account.

use hellojohn_control::ClientId;
use hellojohn_control::documents::{HookFailureRule, HookKind, Tenant};
use hellojohn_domain::accounts::user::User;
use serde_json::json;

use super::{HookCaller, HookFault, TIMEOUT};
use crate::audit::{AccountAction, AccountEvent, Requester};
use crate::{Code, Error, Result};

/// Most characters of a refusal's text.
const MAX_MESSAGE: usize = 300;

/// Proof that the tenant's hook, if it has one, allows a new account. Only [`HookCaller::check_registration`] makes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RegistrationVerdict(());

/// An account that is about to be created.
#[derive(Debug)]
pub(crate) struct RegistrationAttempt<'a> {
    pub(crate) requester: &'a Requester,
    /// The `method` of the hook's request.
    pub(crate) method: &'static str,
    pub(crate) client_id: Option<&'a ClientId>,
    pub(crate) user: &'a User,
    /// The name of the identity provider.
    pub(crate) provider: Option<&'a str>,
    /// The organization of the invitation or of the provider.
    pub(crate) organization_id: Option<String>,
}

impl<'a> RegistrationAttempt<'a> {
    /// One without a provider and an organization.
    pub(crate) fn new(
        requester: &'a Requester,
        method: &'static str,
        client_id: Option<&'a ClientId>,
        user: &'a User,
    ) -> Self {
        Self { requester, method, client_id, user, provider: None, organization_id: None }
    }
}

impl HookCaller {
    /// Calls the tenant's registration hook, and audits a refusal.
    ///
    /// # Errors
    /// `registration_refused` with the hook's text; `hook_failed`; `busy`.
    pub(crate) async fn check_registration(
        &self,
        tenant: &Tenant,
        attempt: RegistrationAttempt<'_>,
    ) -> Result<RegistrationVerdict> {
        let Some(hook) = tenant.settings.hooks.as_ref().and_then(|hooks| hooks.registration.as_ref()) else {
            return Ok(RegistrationVerdict(()));
        };
        let RegistrationAttempt { requester, method, client_id, user, provider, organization_id } = attempt;
        let client_id = client_id.map(ClientId::as_str);
        let body = json!({
            "method": method,
            "client_id": client_id,
            "provider": provider,
            "organization_id": organization_id,
            "language": requester.language.tag(),
            "user": {
                "email": user.email.as_str(),
                "email_verified": user.email_verified,
                "given_name": user.given_name,
                "family_name": user.family_name,
                "custom": user.custom,
            },
        });
        let calls = (HookKind::Registration, &self.0.registration_calls);
        let error = match Box::pin(self.ask_for_verdict(tenant, calls, requester, body)).await {
            Ok(response) if response.allow => return Ok(RegistrationVerdict(())),
            Ok(response) => refusal_with(&response.message),
            Err(HookFault::Failed) if hook.on_failure == HookFailureRule::Allow => {
                return Ok(RegistrationVerdict(()));
            }
            Err(HookFault::Failed) => Error::new(Code::HookFailed)
                .detail("settings.hooks.registration gave no valid response in time; try again later"),
            // Also with `onFailure: allow`, or a flood of registrations would get past the hook.
            Err(HookFault::Busy) => Error::busy(TIMEOUT).context("too many calls of the registration hook"),
        };
        let event = AccountEvent {
            action: AccountAction::Register,
            ..AccountEvent::of_login(requester, &tenant.slug, None, client_id)
        };
        Box::pin(self.0.stores.audit_refusal(&event, Err(error))).await
    }
}

fn refusal_with(message: &str) -> Error {
    let one_line = message.trim().chars().map(|c| if c.is_control() { ' ' } else { c });
    let (error, text) =
        (Error::new(Code::RegistrationRefused), one_line.take(MAX_MESSAGE).collect::<String>());
    if text.is_empty() { error } else { error.detail(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_a_refusal_is_one_short_line() {
        assert_eq!(refusal_with(" Use your\nwork email. ").public_text(), "Use your work email.");
        assert_eq!(refusal_with(&"é".repeat(999)).public_text(), "é".repeat(MAX_MESSAGE));
        assert_eq!(refusal_with(" ").public_text(), Code::RegistrationRefused.title());
    }
}
